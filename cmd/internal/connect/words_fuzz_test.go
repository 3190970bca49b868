package connect

import (
	"io"
	"path/filepath"
	"testing"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

// FuzzSettingsFiles has the file of profiles, and the same as that of a connector. Profiles that are read are applied.
func FuzzSettingsFiles(f *testing.F) {
	for _, text := range []string{
		"in_use: a\nprofiles:\n  a: &a\n    bootstrap.servers: h:1,g\n    linger.ms: 5\n    security.protocol: SASL_SSL\n    sasl.jaas.config: x.PlainLoginModule required username=\"u\";\n  b: *a\n  c:\n",
		`{"name":"n","config":{"a":1,"b":null}}`, `{"name":"n","config":null}`, "connector.class=x\\\n y",
	} {
		f.Add([]byte(text))
	}
	path := filepath.Join(f.TempDir(), "profiles.yaml")
	fuzztest.Budget{Fixed: 1 << 20, PerByte: 8 << 10}.Run(f, func(t *testing.T, text []byte) { // a name of one letter that nobody knows is compared with all that are known
		clitest.AsFile(t, path, text)
		a := &shell.App{Terminal: shell.Terminal{Err: io.Discard, Getenv: func(string) string { return path }}}
		definitionFile(a, path)
		if l, err := a.SavedLayer(""); err == nil {
			s := &shell.Settler{App: a, Cmd: &cobra.Command{Use: "consume"}}
			s.Apply([]shell.Layer{l})
			s.Finish()
		}
	})
}
