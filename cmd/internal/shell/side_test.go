package shell

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func describeSides(t *testing.T, from, file, to, flags string) string {
	env := map[string]string{"TROUPE_PROFILES": "profiles", "TROUPE_PROFILE": "old", "TROUPE_BROKERS": "env:1"}
	a := &App{Terminal: Terminal{Err: io.Discard, Getenv: func(name string) string { return env[name] }}}
	cmd := &cobra.Command{}
	a.TLS.Register(cmd.Flags())
	a.SASL.Register(cmd.Flags())
	a.Connection.Register(cmd.Flags())
	if err := cmd.ParseFlags(strings.Fields(flags)); err != nil {
		t.Fatal(err)
	}
	source, err := a.Side(cmd, from, file)
	if err != nil {
		return err.Error()
	}
	target, err := a.Side(cmd, to, "")
	if err == nil {
		err = CheckSides(cmd, "", source, target)
	}
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%s/%s%s %s/%s%s", source.SASL.User, source.SASL.Password, source.Brokers,
		target.SASL.User, target.SASL.Password, target.Brokers)
}

func TestEachSideGetsOnlyItsOwnCredentials(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"profiles": "in_use: old\nprofiles: {old: {bootstrap.servers: 'old:1', sasl.username: o, sasl.password: op}}",
		"file":     "bootstrap.servers=file:1\nsasl.username=f\nsasl.password=fp",
		"empty":    "",
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct{ from, file, to, flags, want string }{
		{"old", "", "b:1", "", "o/op[old:1] /[b:1]"},
		{"old", "", "b:1", "--user u --password up", "o/op[old:1] u/up[b:1]"},
		{"a:1,a:2", "", "b:1", "--config file --user u", "u/fp[a:1 a:2] u/fp[b:1]"},
		{"", "file", "b:1", "", "f/fp[file:1] /[b:1]"},
		{"a:1", "empty", "b:1", "--config file", "/[a:1] f/fp[b:1]"},
		{"", "empty", "b:1", "", `no brokers in "empty"`},
		{"a:1", "file", "old", "--tls", "--tls applies to none of the clusters"},
		{"a:1", "", "b:1", "--profile old", "--profile applies to none of the clusters"},
		{"a:1", "", "b:1", "-X bootstrap.servers=c:1", "-X bootstrap.servers applies to none of the clusters"},
	} {
		if got := describeSides(t, c.from, c.file, c.to, c.flags); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestASideReadsTheSecretsThatItsProfileRefersTo(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("PROVIDED", "provided")
	const profiles = "profiles: {old: {bootstrap.servers: 'old:1', sasl.username: o, config.providers: env, " +
		"my.own: '${vault:a}', secrets.file: file, secrets.properties: sasl.password}}"
	for file, want := range map[string]string{
		"sasl.password=x${a:b}\nbootstrap.servers=other:1": "o/x${a:b}[old:1]",
		"sasl.password=${env:PROVIDED}":                    "o/provided[old:1]",
		"":                                                 "file no longer has sasl.password",
	} {
		err := errors.Join(os.WriteFile("profiles", []byte(profiles), 0o600), os.WriteFile("file", []byte(file), 0o600))
		if err != nil {
			t.Fatal(err)
		}
		if got := describeSides(t, "old", "", "new:1", ""); !strings.Contains(got, want) {
			t.Errorf("%q: %s", file, got)
		}
	}
}
