package secret

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// FuzzReferences has a setting, in which ~ is a directory. Nothing is had that is not allowed, and what was had is hidden again.
func FuzzReferences(f *testing.F) {
	const allowed, forbidden = "se/same", "for/bidden"
	for _, value := range []string{
		"pg://u:${env:PG_PASSWORD}@h?password=${file:~/in/p:key}", "${directory:~/in:p}${other:x}${", "${file:~/in/../p:key}", "${directory:~/in:../p}", "${env:NO_PASSWORD}", "${env:${env:PG_PASSWORD}}",
	} {
		f.Add(value)
	}
	dir := f.TempDir()
	os.Mkdir(filepath.Join(dir, "in"), 0o700)
	for name, value := range map[string]string{"in/p": allowed, "p": forbidden, "inn": forbidden} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("key="+value), 0o600); err != nil {
			f.Fatal(err)
		}
	}
	f.Setenv("PG_PASSWORD", allowed)
	f.Setenv("NO_PASSWORD", forbidden)
	providers, err := New(connect.Config{
		"config.providers": "env,file,directory", "config.providers.env.param.allowlist.pattern": "PG_PASS.*",
		"config.providers.file.param.allowed.paths": dir + "/in", "config.providers.directory.param.allowed.paths": dir + "/in",
	})
	if err != nil {
		f.Fatal(err)
	}
	fuzztest.Run(f, func(t *testing.T, value string) {
		Masked(value)
		if strings.Contains(value, "same") || strings.Contains(value, "bidden") { // it knows them already
			return
		}
		resolved, hide, err := providers.Resolve(connect.Config{"a": strings.ReplaceAll(value, "~", dir)})
		shown := hide.Replace(resolved["a"]) + hide.Refer(resolved["a"])
		if err != nil {
			shown = err.Error()
		}
		if strings.Contains(resolved["a"]+shown, forbidden) || strings.Contains(shown, allowed) {
			t.Errorf("it is %q, and shown as %q", resolved["a"], shown)
		}
	})
}
