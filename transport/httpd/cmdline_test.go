package httpd

import (
	"strings"
	"testing"
)

func TestCmdlineRedactsSecrets(t *testing.T) {
	for _, want := range []string{
		"troupe start -c server.properties --open --set node.id=1 --set=log.dirs=/data --set",
		"troupe start --set peer.secret=[hidden] --set=ssl.key.password=[hidden] --set [hidden]",
		"troupe dev --set listener.name.a.plain.sasl.jaas.config=[hidden] --set unknown=[hidden]",
	} {
		args := strings.Fields(strings.ReplaceAll(want, "[hidden]", "s3cret"))
		if got := strings.Join(redactArgs(args), " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	for _, line := range []string{
		"--password s3cret", "--password=s3cret", "-Xsasl.password=s3cret", "--token -s3cret", "--config key=s3cret",
		"--set tracing.endpoint=http://u:s3cret@localhost", "--set tracing.endpoint=http://localhost/?s3cret",
	} {
		if got := strings.Join(redactArgs(strings.Fields("app "+line)), " "); strings.Contains(got, "s3cret") {
			t.Errorf("%s is shown as %s", line, got)
		}
	}
}
