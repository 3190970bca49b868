package cli

import (
	"bytes"
	"context"
	"io"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

func TestAFileIsAdvisedWhereItWouldBeRead(t *testing.T) {
	for line, want := range map[string]string{
		"start --set num.partitions=many --set ssl.key.password=geheim":          "; use --config FILE",
		"security check --set num.partitions=many --set ssl.key.password=geheim": "; use --config FILE",
		"config docs retention.ms -X sasl.password=geheim":                       "; use --config FILE",
		"topic alter t -X sasl.password=geheim":                                  "; use --command-config FILE",
		"config alter nothing --set ssl.key.password=geheim":                     "",
		"dev --nodes 0 --set ssl.key.password=geheim":                            "",
	} {
		if _, errs, _ := (home{}).run(line); !strings.Contains(errs, "process list"+want+"\n") {
			t.Errorf("%s: %q", line, errs)
		}
	}
}

func TestSecretsOnTheCommandLineAreSaid(t *testing.T) {
	for _, c := range []struct {
		line string
		want string // part of what is said, empty for nothing
	}{
		{"config docs retention.ms --password geheim --user a", "--password-file FILE"},
		{"config docs retention.ms -X sasl.password=geheim -X client.id=x", "--property sasl.password is visible to other users"},
		{"start --set listener.name.a.ssl.keystore.password=geheim --set num.partitions=many", "--set listener.name.a.ssl.keystore.password is visible to other users"},
		{"config docs retention.ms --password-file " + t.TempDir(), ""},
		{"config docs retention.ms -X client.id=x", ""},
		{"config alter nothing --add-config a=b,ssl.key.password=geheim", "ssl.key.password is visible to other users"},
		{"config docs retention.ms -X ssl.key.pem=geheim", "--property ssl.key.pem is visible to other users"},
		{"connect create a database.password=geheim --worker 127.0.0.1:1", "database.password is visible to other users"},
		{"connect validate a http.headers.authorization=geheim --worker 127.0.0.1:1", "http.headers.authorization is visible to other users"},
		{"connect config a --set connection.url=mysql://me:geheim@db/x --worker 127.0.0.1:1", "connection.url is visible to other users"},
		{"connect create a database.password=${env:P} connection.url=mysql://db/x --worker 127.0.0.1:1", ""},
		{"start --set num.partitions=many --set connect.listeners=http://:1", ""},
		{"start --set num.partitions=many --set connect.sasl.password=geheim", "--set connect.sasl.password is visible to other users"},
	} {
		var errs bytes.Buffer
		run(context.Background(), shell.Terminal{In: strings.NewReader(""), Out: io.Discard, Err: &errs, Getenv: func(string) string { return "" }}, splitWords(c.line))
		if said := strings.Contains(errs.String(), "process list"); said != (c.want != "") || !strings.Contains(errs.String(), c.want) || strings.Contains(errs.String(), "geheim") {
			t.Errorf("%s: %q", c.line, errs.String())
		}
	}
}
