package profile

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// descriptorPath matches the paths that mean another file in the next process.
var descriptorPath = regexp.MustCompile(`^/(dev/(stdin$|fd/)|proc/)`)

// leaveSecretsInFile replaces the secrets of a profile by a reference to the file whose entries are written. It
// returns the file's absolute path, or "" if there is no secret. A secret from another source is an error.
func leaveSecretsInFile(p shell.SavedProfile, file string, written []protocol.ConfigEntry) (string, error) {
	var secrets []string
	for _, e := range p.Entries() {
		if !holdsSecret(e) {
			continue
		}
		same := func(w protocol.ConfigEntry) bool { return shell.Canonical(w.Key) == e.Key && w.Value == e.Value }
		if !slices.ContainsFunc(written, same) {
			return "", problem.Usage("put it into --config FILE or --password-file FILE, or add --store-secrets",
				"%s would be saved in cleartext", e.Key)
		}
		secrets = append(secrets, e.Key)
	}
	if len(secrets) == 0 {
		return "", nil
	}
	path, err := filepath.Abs(file)
	if err != nil {
		return "", err
	}
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() || descriptorPath.MatchString(path) {
		return "", problem.Usage("give --config a regular file, or add --store-secrets",
			"%s would be saved in cleartext, because %s cannot be read again", secrets[0], file)
	}
	p.ReferTo(path, secrets)
	return path, nil
}

// holdsSecret excludes a Kerberos login, which only names files.
func holdsSecret(e protocol.ConfigEntry) bool {
	login, err := config.ParseJaas(e.Value)
	kerberos := err == nil && login.Module == config.KerberosModule
	return IsSecret(e.Key) && e.Value != "" && !kerberos
}
