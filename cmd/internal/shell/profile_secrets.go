package shell

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// The entries of a profile that name a properties file, and the properties that are read from it at each use.
const (
	secretsFile       = "secrets.file"
	secretsProperties = "secrets.properties"
)

// ReferTo replaces properties by a reference to the file that has them.
func (p SavedProfile) ReferTo(file string, properties []string) {
	for _, key := range properties {
		delete(p, key)
	}
	p[secretsFile] = file
	p[secretsProperties] = strings.Join(properties, ",")
}

// WithSecrets returns the profile with the properties that it refers to.
func (p SavedProfile) WithSecrets() (SavedProfile, error) {
	properties := config.SplitList(p[secretsProperties])
	if len(properties) == 0 {
		return p, nil
	}
	entries, err := readProperties(p[secretsFile])
	if err != nil {
		return nil, err
	}
	out := maps.Clone(p)
	delete(out, secretsFile)
	delete(out, secretsProperties)
	for _, e := range entries {
		if key := Canonical(e.Key); slices.Contains(properties, key) {
			out[key] = e.Value
		}
	}
	for _, key := range properties {
		if _, found := out[key]; !found {
			return nil, fmt.Errorf("%s no longer has %s", p[secretsFile], key)
		}
	}
	return out, nil
}

// layer returns the properties of the profile, with all references resolved.
func (p SavedProfile) layer(name string) (Layer, error) {
	complete, err := p.WithSecrets()
	if err != nil {
		return Layer{}, &problem.Error{
			What: "cannot read the secrets of profile " + name, Why: err.Error(), Kind: problem.Invalid,
			Next: "restore " + p[secretsFile] + ", or replace the profile with troupe profile create --force",
		}
	}
	return localLayer("profile "+name, complete.Entries())
}
