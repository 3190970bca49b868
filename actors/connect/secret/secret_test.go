package secret

import (
	"errors"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
)

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestReferences(t *testing.T) {
	dir, other := t.TempDir(), t.TempDir()
	write(t, filepath.Join(dir, "db.properties"), "password = hunter22\nurl=a:b")
	write(t, filepath.Join(dir, "whole"), "line\n")
	write(t, filepath.Join(other, "whole"), "no")
	t.Setenv("PG_PASSWORD", "s3cret")
	t.Setenv("HOME_SECRET", "no")
	p, err := New(connect.Config{
		"config.providers": "env, file, dirs",
		"config.providers.env.param.allowlist.pattern":  "PG_.*",
		"config.providers.file.class":                   "org.apache.kafka.common.config.provider.FileConfigProvider",
		"config.providers.file.param.allowed.paths":     dir,
		"config.providers.dirs.class":                   "DirectoryConfigProvider",
		"config.providers.dirs.param.allowed.paths":     "/nowhere," + dir,
		"config.providers.unused.param.allowlist.patte": "(",
	})
	if err != nil {
		t.Fatal(err)
	}
	for value, want := range map[string]string{
		"plain":              "plain",
		"${topic}":           "${topic}",
		"${other:thing}":     "${other:thing}",
		"${env:PG_PASSWORD}": "s3cret",
		"a ${env:PG_PASSWORD} b ${env:PG_PASSWORD}":                   "a s3cret b s3cret",
		"${file:" + dir + "/db.properties:password}":                  "hunter22",
		"${file:" + dir + "/db.properties:url}":                       "a:b",
		"${dirs:" + dir + ":whole}":                                   "line\n",
		"${env:PG_NONE}":                                              "!no such variable",
		"${env:HOME_SECRET}":                                          "!allowlist.pattern",
		"${env:/x:PG_PASSWORD}":                                       "!take no path",
		"${file:" + dir + "/db.properties:none}":                      "!no such key",
		"${file:" + dir + "/none:none}":                               "!no such file",
		"${file:" + other + "/whole:a}":                               "!allowed.paths",
		"${file:" + dir + "/../" + filepath.Base(other) + "/whole:a}": "!allowed.paths",
		"${file:" + dir + "x/whole:a}":                                "!allowed.paths",
		"${file:" + dir + ":a}":                                       "!not a regular file",
		"${file:password}":                                            "!missing file path",
		"${dirs:" + dir + ":../" + filepath.Base(other) + "/whole}":   "!invalid file name",
		"${directory:" + dir + ":whole}":                              "!config.providers=directory",
	} {
		got, _, err := p.Resolve(connect.Config{"k": value})
		if why, fails := strings.CutPrefix(want, "!"); fails {
			var unresolved Unresolved
			if !errors.As(err, &unresolved) || !strings.Contains(unresolved["k"], why) || !strings.HasPrefix(err.Error(), "k: "+value) {
				t.Errorf("%s: %v, want %q", value, err, why)
			}
		} else if err != nil || got["k"] != want {
			t.Errorf("%s: %q, %v", value, got["k"], err)
		}
	}
}

func TestValuesAreHiddenAgain(t *testing.T) {
	t.Setenv("LONG", "s3cret")
	t.Setenv("SHORT", "a")
	p, err := New(connect.Config{"config.providers": "env"})
	if err != nil {
		t.Fatal(err)
	}
	_, hide, err := p.Resolve(connect.Config{"a": "${env:LONG}", "b": "${env:SHORT}", "c": "plain text"})
	if got := hide.Replace("a plain login with s3cret failed"); err != nil || got != "a plain login with ${env:LONG} failed" {
		t.Error(got, err)
	}
	t.Setenv("LONGER", "s3cret-of-mine")
	t.Setenv("TWIN", "s3cret-of-mine")
	for range 20 { // in whatever order the settings come
		_, hide, err := p.Resolve(connect.Config{"a": "${env:LONG}", "b": "${env:TWIN}", "c": "${env:LONGER}"})
		if got := hide.Replace("not s3cret-of-mine"); err != nil || got != "not ${env:LONGER}" {
			t.Fatal(got, err)
		}
	}
}

func TestProvidersThatCannotBe(t *testing.T) {
	for setting, want := range map[string]string{
		"class=com.example.VaultConfigProvider":                "has unknown class",
		"param.allowed.paths=relative":                         "does not begin with /",
		"class=EnvVarConfigProvider,param.allowlist.pattern=(": "missing closing",
	} {
		config := connect.Config{"config.providers": "file"}
		for _, pair := range strings.Split(setting, ",") {
			key, value, _ := strings.Cut(pair, "=")
			config["config.providers.file."+key] = value
		}
		if _, err := New(config); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", setting, err)
		}
	}
	if _, err := New(connect.Config{"config.providers": "vault"}); err == nil || !strings.Contains(err.Error(), "directory, env, file") {
		t.Error(err)
	}
}

func TestErrorsHaveNothingOfAFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "other")
	if err := os.WriteFile(path, []byte(`sesame=\usesame`), 0o600); err != nil {
		t.Fatal(err)
	}
	value, _ := propertiesFiles(nil, false)
	if _, err := value(path, "key"); err == nil || strings.Contains(err.Error(), "sesa") {
		t.Error(err)
	}
}

func TestValuesAreHiddenAsErrorsQuoteThem(t *testing.T) {
	p, err := New(connect.Config{"config.providers": "env"})
	if err != nil {
		t.Fatal(err)
	}
	for _, value := range []string{"s3cret\n", `s3cret"\`, "s3cret +/="} {
		t.Setenv("KEY", value)
		_, hide, err := p.Resolve(connect.Config{"a": "${env:KEY}"})
		for _, text := range []string{strconv.Quote(value), url.QueryEscape(value), url.PathEscape(value), strings.TrimSpace(value)} {
			if got := hide.Replace(text); err != nil || strings.Contains(got, "s3cret") {
				t.Error(got, err)
			}
		}
	}
}

func TestAnUnknownProviderIsNeverUsedAsASecret(t *testing.T) {
	for _, c := range []struct {
		setting, value string
		worker, broker bool // whether each takes it literally
	}{
		{"database.password", "${own:db:password}", false, false},
		{"http.headers.authorization", "Bearer ${own:token}", false, false},
		{"database.hostname", "${secrets:ns/db:host}", false, false},
		{"peer.secret", "${vault:peer}", false, false},
		{"peer.secret", "${v:kafka/peer:secret}", false, false},
		{"database.password", "${a:b}", true, true},
		{"database.password", "x${abc:d}y", true, true},
		{"sasl.jaas.config", `M required password="x${a:b}";`, true, true},
		{"sasl.jaas.config", `M required password="${own:b}";`, false, false},
		{"value", "${own:template}", true, false},
		{"database.password", "${PASSWORD:-default}", true, true},
	} {
		settings := connect.Config{c.setting: c.value}
		_, _, worker := Providers{}.Resolve(settings)
		_, _, broker := ResolveSettings(settings)
		if (worker == nil) != c.worker || (broker == nil) != c.broker {
			t.Errorf("%s=%s: %v; %v", c.setting, c.value, worker, broker)
		}
	}
}
