package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/server"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

// TestSecureStart follows what --secure says to do, and does what it is there to prevent.
func TestSecureStart(t *testing.T) {
	t.Parallel()
	addr, certified := testkit.Address(t), testkit.Address(t)
	data := filepath.Join(t.TempDir(), "data")
	start := func() func() int {
		s, stop := startServer(t, "start", "--secure", "--set", "log.dirs="+data, "--set", "listeners=SASL_SSL://"+addr+",SSL://"+certified, "--set", "http.listener=",
			"--set", "listener.name.ssl.ssl.client.auth=required", "--set", "audit.topic=audit")
		s.waitFor(t, "secured: clients need")
		if strings.Contains(s.String(), "no users exist") {
			t.Errorf("it asks for the user that it makes: %s", s)
		}
		return stop
	}
	stop := start()
	file := func(name string) string { return filepath.Join(data, "secure", name) }
	billing := filepath.Join(t.TempDir(), "billing.pem")
	admin := fmt.Sprintf(" -b %s --tls-ca %s --user admin --password-file %s", addr, file(server.AuthorityFile), file(server.AdminSecretFile))
	for _, c := range []struct {
		line string
		exit int
		says string
	}{
		{"topic create orders" + admin, 0, "created"},
		{"topic list -b " + addr, shell.ExitFailed, "closed the connection"},
		{"topic list -b " + addr + " --tls-ca " + file(server.AuthorityFile), shell.ExitAuth, "it requires authentication"},
		{"topic list -b " + addr + " --tls --user admin --password-file " + file(server.AdminSecretFile), shell.ExitFailed, "certificate"},
		{"acl list" + admin, 0, ""},
		{"audit verify audit --node 7 -b " + addr + " --config " + file(server.AdminFile), shell.ExitNotFound, "audit"},
		{"cert issue billing --dir " + file("") + " --out " + billing, 0, "billing"},
		{"cert issue billing --dir " + file("") + " --out " + billing, 0, "billing"},
		{"cert issue ca --dir " + file("") + " --out " + file(server.AuthorityFile), shell.ExitUsage, "not an earlier certificate of ca"},
		{"acl allow CN=billing describe topic:orders" + admin, 0, ""},
		{fmt.Sprintf("topic list -b %s --tls-ca %s --tls-cert %s --tls-key %[3]s", certified, file(server.AuthorityFile), billing), 0, "orders"},
	} {
		if out, said, code := runToEnd(t, "", c.line); code != c.exit || !strings.Contains(out+said, c.says) {
			t.Errorf("%s: exit %d, %q, %q", c.line, code, out, said)
		}
	}
	stop()
	for _, line := range []string{"start --set http.listener= --set log.dirs=" + data +
		" --set listeners=PLAINTEXT://" + addr, "dev --port " + strconv.Itoa(testkit.PortOf(addr)) +
		" --set http.listener= --data " + data} {
		if _, said, code := runToEnd(t, "", line); code != shell.ExitUsage ||
			!strings.Contains(said, "with --secure before") {
			t.Errorf("%s: exit %d, %q", line, code, said)
		}
	}
	before, err := os.ReadFile(file(server.AuthorityFile))
	if err != nil {
		t.Fatal(err)
	}
	stop = start()
	if out, said, code := runToEnd(t, "", "topic list"+admin); code != 0 || !strings.Contains(out, "orders") {
		t.Errorf("after another start: exit %d, %q, %q", code, out, said)
	}
	stop()
	if after, err := os.ReadFile(file(server.AuthorityFile)); err != nil || string(after) != string(before) {
		t.Errorf("another authority: %v", err)
	}
	if out, said, code := runToEnd(t, "", "audit verify "+file("audit")); code != 0 {
		t.Errorf("the audit trail: %q, %q", out, said)
	}
}

func TestSecureRefusesOpenDoors(t *testing.T) {
	port := testkit.PortText(t)
	for _, c := range []struct{ set, says string }{
		{"listeners=PLAINTEXT://0.0.0.0:" + port, "requires authentication on every listener"},
		{"listeners=SSL://:" + port, "requires authentication on every listener"},
		{"peer.listeners=127.0.0.1:" + port, "troupe cert init"},
	} {
		_, said, code := runToEnd(t, "", "start --secure --set http.listener= --set log.dirs="+t.TempDir()+" --set "+
			c.set)
		if code == 0 || !strings.Contains(said, c.says) {
			t.Errorf("%s: exit %d, %q", c.set, code, said)
		}
	}
}

// Kafka does not start on a directory that has one called secure in it.
func TestASecureStartThatIsRefusedLeavesNothing(t *testing.T) {
	data := t.TempDir()
	if err := os.Mkdir(filepath.Join(data, "orders-0"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(data, "meta.properties"), []byte("version=1\ncluster.id=MkU3OEVBNTcwNTJENDM2Qk\nnode.id=1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(data, "secure")
	for _, had := range []bool{false, true} {
		if had {
			if err := server.MakeAuthority(dir); err != nil {
				t.Fatal(err)
			}
		}
		_, said, code := runToEnd(t, "",
			"start --secure --set node.id=1 --set http.listener= --set listeners=SASL_SSL://"+testkit.Address(t)+
				" --set log.dirs="+data)
		if _, err := os.Stat(dir); code == 0 || !strings.Contains(said, "not troupe's") || (err == nil) != had {
			t.Errorf("there was an authority: %v; there is one: %v; exit %d, %q", had, err == nil, code, said)
		}
	}
}
