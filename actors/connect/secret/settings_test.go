package secret

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
)

func TestResolveSettingsFailsClosed(t *testing.T) {
	t.Setenv("A", "value")
	for text, want := range map[string]string{
		"config.providers=env v=<${env:A}>":                                               "map[v:<value>]",
		"config.providers=s config.providers.s.class=" + strimziEnvironment + " v=${s:A}": "map[v:value]",
		"v=a${b:c}":                         "map[v:a${b:c}]",
		"v=a${vault:c}":                     "v: it has a ${PROVIDER:...} reference",
		"v=${env:A}":                        "v: provider env is not enabled",
		"config.providers=env v=${vault:A}": "v: it has a ${PROVIDER:...} reference",
		"config.providers=env v=${env:NO}":  "v: ${env:NO}: the environment has no such variable",
		"config.providers=vault":            "config.providers.vault.class must be",
		"config.providers=file config.providers.file.class=my.FileConfigProvider":       "cannot be loaded",
		"config.providers=file config.providers.file.param.allowed.path=/":              "allowed.path is unknown",
		"config.providers=env config.providers.env.param.allowlist.pattern= v=${env:A}": "not allowed",
	} {
		settings := map[string]string{}
		for pair := range strings.FieldsSeq(text) {
			key, value, _ := strings.Cut(pair, "=")
			settings[key] = value
		}
		if got, _, err := ResolveSettings(settings); !strings.Contains(fmt.Sprint(got, err), want) {
			t.Errorf("%s: %v, %v", text, got, err)
		}
	}
}

func TestHandlerHidesValuesInEveryKindOfAttribute(t *testing.T) {
	var out strings.Builder
	hider := NewHider([]Resolution{{"s", "${env:A}", "hunter2,hunter3"}})
	slog.New(hider.Handler(slog.NewJSONHandler(&out, nil))).With("a", "hunter2").WithGroup("g").Info("hunter3",
		"b", errors.New("hunter2"), "c", []string{"hunter3"},
		slog.Group("d", "e", struct{ F string }{"hunter2"}), "n", 1)
	if text := out.String(); strings.Count(text, "${env:A}") != 5 || !strings.Contains(text, `"n":1`) {
		t.Error(text)
	}
}

// FuzzResolveSettings checks that no value, in which ~ is a directory, reads a file outside allowed.paths.
func FuzzResolveSettings(f *testing.F) {
	for _, value := range []string{"${file:~/in/p:k}", "${file:~/in/link:k}",
		"${directory:~/in/..:p}${x:y}${", "${:}"} {
		f.Add(value)
	}
	dir := f.TempDir()
	err := errors.Join(os.Mkdir(dir+"/in", 0o700), os.WriteFile(dir+"/in/p", []byte("k=se/same"), 0o600),
		os.WriteFile(dir+"/p", []byte("k=for/bidden"), 0o600), os.Symlink("../p", filepath.Join(dir, "in/link")))
	if err != nil {
		f.Fatal(err)
	}
	fuzztest.Run(f, func(t *testing.T, value string) {
		if strings.Contains(value, "same") || strings.Contains(value, "bidden") ||
			strings.Contains(value, "directory") && strings.Contains(value, "link") { // Kafka follows that link too
			return
		}
		got, _, err := ResolveSettings(map[string]string{
			"config.providers": "file,directory", "config.providers.file.param.allowed.paths": dir + "/in",
			"config.providers.directory.param.allowed.paths": dir + "/in", "v": strings.ReplaceAll(value, "~", dir)})
		if strings.Contains(fmt.Sprint(got, err), "for/bidden") || strings.Contains(fmt.Sprint(err), "se/same") {
			t.Errorf("%q, %v", got, err)
		}
	})
}
