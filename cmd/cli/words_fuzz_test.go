package cli

import (
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

// FuzzArguments has one for the flags and variables that have a grammar of their own.
func FuzzArguments(f *testing.F) {
	for _, s := range []string{"broker/1", "orders:0,2", "a=1,b=[x,y],c", "7:" + strings.Repeat("0f", 32), "KAFKA_LOG_DIRS=/a", "TROUPE_A__B___C=1"} {
		f.Add(s)
	}
	fuzztest.Run(f, func(t *testing.T, s string) {
		admin.ParseResource(s)
		parseOverrides([]string{s})
		parseTopics([]string{s})
		admin.ParseSelections([]string{s})
		readEnvironment([]string{s})
		oneSetting("k", s)
		splitKafkaList(s)
		harmless(t, display.Visible(s))
		if head, err := parseHead(s); err == nil && s != "" && !strings.HasSuffix(strings.ToLower(s), fmt.Sprintf("%d:%x", head.Number, head.Hash)) {
			t.Errorf("%q is the head %v", s, head)
		}
	})
}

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
		asFile(t, path, text)
		a := &app{terminal: terminal{err: io.Discard, getenv: func(string) string { return path }}}
		a.definitionFile(path)
		if l, err := a.savedLayer(""); err == nil {
			s := &settler{app: a, cmd: &cobra.Command{Use: "consume"}}
			s.apply([]layer{l})
			s.finish()
		}
	})
}
