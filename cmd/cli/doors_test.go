package cli

import (
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

const aManifest = "../internal/apply/testdata/shop/strimzi.yaml"

// asking is what each command that speaks to a broker is to be asked, so that nothing is wrong but the broker.
var asking = map[string]string{
	"role list": "", "role add": "r alice", "role remove": "r alice",
	"acl allow": "a read topic:t", "acl check": "a read topic:t", "acl deny": "a read topic:t", "acl list": "", "acl remove": "a read topic:t",
	"bench consume": "t", "bench e2e": "", "bench produce": "", "cluster delete-strays": "--yes", "cluster info": "", "cluster logdirs": "", "cluster move-logs": "t --broker 1 --to /x", "cluster nodes": "", "cluster quorum": "", "cluster remove-node": "3 --yes",
	"config alter": "cluster --set log.retention.ms=1", "config describe": "broker/0",
	"cluster decommission": "1", "cluster drain": "1", "cluster health": "", "cluster rebalance": "", "cluster upgrade": "", "topic elect": "t", "topic reassign": "t --replication 1",
	"consume": "t", "doctor": "", "group alter": "g --set consumer.session.timeout.ms=45000", "group delete": "g --yes", "group describe": "g", "group export": "g", "group import": "-",
	"group lag": "g", "group list": "", "group members": "g", "group seek": "g --to start", "peek": "g", "produce": "t", "quota list": "", "quota remove": "user:a", "quota set": "user:a producer_byte_rate=1", "share describe": "g", "share list": "", "share offsets": "g", "topic alter": "t --set retention.ms=1", "topic create": "x",
	"topic delete": "t --yes", "topic describe": "t", "topic list": "", "topic offsets": "t", "topic trim": "t --to end --yes", "txn abort": "t:0 --yes", "txn describe": "x",
	"topic redrive": "t", "topic rebuild": "t",
	"apply": "-f " + aManifest, "diff": "-f " + aManifest, "export": "",
	"cluster verify": "", "cluster actors": "", "cluster maintenance": "1",
	"cluster set-aside list": "", "cluster set-aside export": "--to saved", "cluster set-aside discard": "--yes",
	"cluster tiering claim": "--yes", "cluster tiering discard": "t --yes", "cluster tiering move-status": "",
	"backup status": "", "topic restore": "t",
	"cluster accept-loss": "--yes",
	"streams describe":    "g", "streams list": "", "streams reset": "g --yes", "streams topology": "g",
	"txn hanging": "", "txn list": "", "user create": "bob", "user delete": "alice --yes", "user list": "", "why": "g",
}

// otherWays are lines of commands that go another way to the broker than the one above.
var otherWays = []string{
	"consume t -e", "consume t -g g", "consume t -g g -e --protocol consumer", "consume t --share g -e", "share offsets g --to start -t t", "produce t --transaction", "produce t --echo", "topic create x --dry-run", "group seek g --to start --dry-run",
	"topic delete t --dry-run", "bench e2e t", "group lag", "topic offsets", "cluster logdirs t", "audit verify t --node 1",
}

// speaking are command lines for every command that speaks to a broker. One that is neither among those above nor offline fails the test.
func speaking(t *testing.T) (lines []string) {
	t.Helper()
	leaves(rootCommand((&shell.App{})), func(c *cobra.Command) {
		path := strings.TrimPrefix(c.CommandPath(), "troupe ")
		args, ok := asking[path]
		switch {
		case ok:
			lines = append(lines, strings.TrimSpace(path+" "+args))
		case path == "console": // it offers a sign-in where the other commands fail
		case !shell.IsOffline(path):
			t.Errorf("%s speaks to brokers: say in asking what it is to be asked", path)
		}
	})
	return append(lines, otherWays...)
}

// TestEveryCommandSaysWhatIsBehindThePort lets every command speak to what is no broker, or one that does not let it in. Each ends at once, says
// why in one sentence and what to do in another, and nothing else: above all not that it did something.
func TestEveryCommandSaysWhatIsBehindThePort(t *testing.T) {
	t.Parallel()
	web, silent, secure := testkit.Address(t), testkit.Address(t), testkit.Address(t)
	closed := testkit.Address(t)
	l, _ := newLiveNode(t)
	listen := func(addr string) net.Listener {
		ln, err := net.Listen("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { ln.Close() })
		return ln
	}
	serve := func(addr string, start func(*httptest.Server)) {
		s := httptest.NewUnstartedServer(http.NotFoundHandler())
		s.Listener.Close()
		s.Listener, s.Config.ErrorLog = listen(addr), slog.NewLogLogger(slog.DiscardHandler, 0)
		start(s)
		t.Cleanup(s.Close)
	}
	serve(web, (*httptest.Server).Start)
	listen(silent) // and never answers
	serve(secure, (*httptest.Server).StartTLS)
	lines := speaking(t)
	for _, door := range []struct {
		name, flags string
		exit        int
		says        []string
	}{
		{"nobody listens", "-b " + closed, shell.ExitFailed, []string{closed, "connection refused", "troupe dev"}},
		{"a port that says nothing", "-b " + silent + " --timeout 300ms", shell.ExitTimeout,
			[]string{silent, "timed out", "--timeout"}},
		{"a web server", "-b " + web, shell.ExitFailed, []string{web, "it is an HTTP server", "9092"}},
		{"a port that speaks TLS", "-b " + secure, shell.ExitFailed, []string{secure, "TLS", "--tls"}},
		{"a wrong password", "-b " + l.guarded + " --user alice", shell.ExitAuth, []string{`authentication of user "alice" with SCRAM-SHA-256`, "check the name, the password"}},
		{"no login where one is wanted", "-b " + l.guarded, shell.ExitAuth, []string{l.guarded, "it requires authentication", "--user"}},
		{"a login where none is wanted", "-b " + l.open + " --user alice", shell.ExitAuth, []string{l.open, "does not use authentication", "leave --user out"}},
	} {
		for _, line := range lines {
			t.Run(door.name+"/"+line, func(t *testing.T) {
				t.Parallel()
				stdout, stderr, code := runToEnd(t, "g,t,0,0\n", line+noTimeout+" "+door.flags)
				if strings.HasPrefix(line, "doctor") { // what it found is its data
					if code != shell.ExitUnhealthy || strings.Count(stderr, "\n") != 1 {
						t.Errorf("%s: exit %d, %q", line, code, stderr)
					}
					stderr = stdout
				} else if said := strings.Split(stderr, "\n"); code != door.exit || stdout != "" || len(said) != 3 || !strings.HasPrefix(said[0], "troupe: ") || !strings.HasPrefix(said[1], "  try: ") {
					t.Errorf("%s: exit %d, %q, %q", line, code, stdout, stderr)
				}
				if missing := slices.DeleteFunc(slices.Clone(door.says), func(s string) bool { return strings.Contains(stderr, s) }); len(missing) > 0 {
					t.Errorf("%s: %q does not say %q", line, stderr, missing)
				}
			})
		}
	}
}
