package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/server"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

func TestSecurityCheck(t *testing.T) {
	t.Parallel()
	const login = "--set listeners=SASL_PLAINTEXT://:9092"
	const strangers = "--set authorizer.class.name=" + config.StandardAuthorizer + " --set super.users="
	open, data := filepath.Join(t.TempDir(), "server.properties"), t.TempDir()
	if err := os.WriteFile(open, []byte("protected.mode=false"), 0o600); err != nil {
		t.Fatal(err)
	}
	const registry, catalog = "--set schema.registry.listeners=", "--set iceberg.catalog.listeners="
	for _, c := range []struct {
		set  string
		exit int
		says []string
	}{
		{"", 0, []string{"PLAINTEXT://:9092", "this machine anybody", "do everything"}},
		{"--set protected.mode=false", shell.ExitUnhealthy, []string{"any machine", "open", "start with --secure"}},
		{"--set protected.mode=false --set listeners=PLAINTEXT://127.0.0.1:9092", 0, []string{"this machine"}},
		{"--set protected.mode=false --set http.listener=:9644 --set listeners=PLAINTEXT://127.0.0.1:9092", shell.ExitUnhealthy, []string{"http.listener :9644", "metrics"}},
		{"--set http.listener=:9644 --set http.security.protocol=SSL --set ssl.client.auth=required", 0, []string{":9644 any machine " + server.Certified + " see health and metrics"}},
		{login, 0, []string{"users that authenticate with SCRAM-SHA-256, SCRAM-SHA-512", "readable", "enable TLS"}},
		{login + " --set authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer --set super.users=User:admin", 0, []string{"what ACLs allow; full access for User:admin"}},
		{strangers + "User:admin", 0, []string{"any machine anybody, as User:ANONYMOUS"}},
		{strangers + "User:ANONYMOUS", 0, []string{"PLAINTEXT://:9092 this machine anybody"}},
		{strangers + "User:ANONYMOUS --set protected.mode=false", shell.ExitUnhealthy, []string{"any machine anybody do what ACLs allow; full access for User:ANONYMOUS open"}},
		{"--set peer.listeners=10.0.0.5:9095", shell.ExitUnhealthy, []string{"full access, as a node", "set peer.secret"}},
		{"--set peer.listeners=10.0.0.5:9095 --set peer.secret=changeit", 0, []string{"as a node guessable", "peer.secret can be guessed", "enable TLS"}},
		{"--set peer.listeners=10.0.0.5:9095 --set peer.secret=0123456789abcdef", 0, []string{"full access, as a node readable"}},
		{"--open", shell.ExitUnhealthy, []string{"any machine"}},
		{"--config " + open, shell.ExitUnhealthy, []string{"any machine"}},
		{"--set connect.enable=true", 0, []string{"connect.listeners http://:8083 this machine anybody run connectors"}},
		{"--set connect.enable=true --set connect.protected.mode=false", shell.ExitUnhealthy, []string{"connect.rest.basic.auth.file=FILE"}},
		{"--secure --set connect.enable=true --set peer.listeners=10.0.0.5:9095 --set log.dirs=" + data, 0, []string{
			"SASL_SSL://:9092 any machine users that authenticate", "nodes with the peer.secret full access, as a node ok", "https://:8083 any machine users in",
		}},
		{registry + "http://:8081", 0, []string{"http://:8081 this machine anybody"}},
		{registry + "http://:8081 --open", shell.ExitUnhealthy, []string{":8081 any machine anybody"}},
		{registry + "https://:8081 --secure", 0, []string{"https://:8081 any machine authenticated users"}},
		{registry + "http://:8081 --secure", shell.ExitUsage, []string{"cleartext: use https"}},
		{registry + "http://:8081 --secure --set schema.registry.allow.anonymous=true", 0, []string{"User:ANONYMOUS"}},
		{registry + "http://:8081 --set listeners=SSL://:9092 --set ssl.client.auth=required", shell.ExitUsage,
			[]string{"by certificate"}},
		{catalog + "https://:8181 --secure", 0, []string{":8181 any machine authenticated users"}},
		{catalog + "http://:8181 --secure", shell.ExitUsage, []string{"cleartext: use https"}},
		{catalog + "http://:8181 --open", shell.ExitUnhealthy, []string{":8181 any machine anybody"}},
		{registry + "localhost:8081", shell.ExitUsage, []string{"is not http://host:port"}},
		{"--set console.listener=:9680 --open", shell.ExitUnhealthy, []string{"http://:9680 this machine anybody"}},
		{"--set console.listener=:9680 --secure --set listeners=SASL_SSL://:9092", 0,
			[]string{"https://:9680 any machine authenticated users"}},
		{"--set console.listener=localhost:9680 --set listeners=PLAINTEXT://:1,SASL_PLAINTEXT://:2", 0,
			[]string{":9680 this machine authenticated users"}},
		{"--set console.listener=:9680 --set listeners=SASL_PLAINTEXT://:1", shell.ExitUsage, []string{"cleartext"}},
		{"--set console.listener=:9680 --set listeners=PLAINTEXT://:1,SSL://:2 --set ssl.client.auth=required",
			shell.ExitUsage, []string{"client certificate"}},
		{"--set console.listener=9680", shell.ExitUsage, []string{"console.listener"}},
		{"--set listeners=NOWHERE://:1", shell.ExitUsage, []string{"NOWHERE"}},
	} {
		out, said, code := runToEnd(t, "", "security check "+c.set)
		for _, want := range c.says {
			if !strings.Contains(strings.Join(strings.Fields(out+said), " "), want) {
				t.Errorf("%q does not say %q: %s%s", c.set, want, out, said)
			}
		}
		if code != c.exit {
			t.Errorf("%q: exit %d, %s", c.set, code, said)
		}
	}
	if made, _ := os.ReadDir(data); len(made) > 0 {
		t.Errorf("a check made %v", made)
	}
}
