package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/server"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/ssl/ssltest"
)

// TestAWorkerRunsAndIsTalkedTo: with the settings of a file, whose secrets are elsewhere, and a connector that needs nothing but a file.
func TestAWorkerRunsAndIsTalkedTo(t *testing.T) {
	worker := testkit.Address(t)
	brokers := troupeAt(t)
	dir := t.TempDir()
	file := filepath.Join(dir, "worker.properties")
	t.Setenv("CONNECT_BROKERS", brokers)
	text := "bootstrap.servers=${env:CONNECT_BROKERS}\nconfig.providers=env\nlisteners=http://" + worker +
		"\noffset.storage.partitions=1\nstatus.storage.partitions=1\nproducer.linger.ms=5\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	log, stop := startServer(t, "connect", file)
	log.waitFor(t, `"msg":"ready"`)
	at := " --worker " + worker
	for _, c := range []struct {
		line, says string
		code       int
	}{
		{"connect plugins", "sql-sink", 0},
		{"connect create rows connector.class=sql-sink topics=t connection.url=sqlite:" + dir + "/rows.db", "RUNNING  1/1", 0},
		{"connect stop rows", "STOPPED  0/0", 0},
		{"connect delete rows --yes", "deleted", 0},
		{"connect show rows", "Connector rows not found", shell.ExitNotFound},
	} {
		if stdout, stderr, code := command(t, "", c.line+at); code != c.code || !strings.Contains(stdout+stderr, c.says) {
			t.Errorf("%s: exit %d, %s%s", c.line, code, stdout, stderr)
		}
	}
	if _, stderr, code := command(t, "", "connect "+file); code != shell.ExitFailed ||
		!strings.Contains(stderr, "cannot listen on "+worker+": the address is in use") {
		t.Errorf("a second one: exit %d, %s", code, stderr)
	}
	if code := stop(); code != 0 {
		t.Errorf("exit %d: %s", code, log)
	}
}

func TestWorkersThatCannotStartSayWhy(t *testing.T) {
	empty := filepath.Join(t.TempDir(), "users")
	if err := os.WriteFile(empty, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for line, want := range map[string]string{
		"connect not/there.properties":                            "cannot read the settings",
		"connect --set x":                                         `"x" is not KEY=VALUE`,
		"connect --set a=${env:X}":                                "config.providers=env",
		"connect --set security.protocol=SASL_SSL -b 127.0.0.1:1": "SASL_SSL needs a user",
		"connect --set rest.extension.classes=org.apache.kafka.connect.rest.basic.auth.extension." + server.BasicAuthClass: "rest.basic.auth.file=FILE",
		"connect --set rest.extension.classes=com.example.Guard":                                                           "com.example.Guard is not supported",
		"connect --set rest.basic.auth.file=" + os.DevNull:                                                                 "is not a regular file",
		"connect --set rest.basic.auth.file=" + empty:                                                                      "has no line of the form NAME: PASSWORD",
		"connect surprise": `unknown command "troupe connect surprise"`,
		"connect delet x":  "try: troupe connect delete",
	} {
		if _, stderr, code := command(t, "", line); code != shell.ExitUsage || !strings.Contains(stderr, want) {
			t.Errorf("%s: exit %d, %s", line, code, stderr)
		}
	}
}

// TestWorkersSpeakTLS, also to each other: one of the two has to ask the other who decides, as the user who asked. The brokers' listener has nothing to do with it. The second time all
// certificates are others, of another authority.
func TestWorkersSpeakTLS(t *testing.T) {
	t.Parallel()
	brokers, ca := troupeAt(t), ssltest.Authority(t, "ca")
	ports := []string{testkit.PortText(t), testkit.PortText(t)}
	own := ca.Sign(t, "worker").Keystore(t)
	trust, users := ca.Truststore(t), ssltest.File(t, "alice: sesame")
	for _, port := range ports {
		log, stop := startServer(t, "connect", "-b", brokers, "--set", "listeners=https://127.0.0.1:"+port, "--set", "ssl.client.auth=required", "--set", "ssl.keystore.type=PEM", "--set", "ssl.keystore.location="+own,
			"--set", "ssl.truststore.type=PEM", "--set", "ssl.truststore.location="+trust, "--set", "rest.basic.auth.file="+users)
		defer stop()
		log.waitFor(t, `"msg":"ready"`)
	}
	for _, port := range ports {
		at, shown := " --worker https://127.0.0.1:"+port, " --tls-cert "+own+" --tls-ca "+trust
		for _, c := range []struct {
			line, says string
			code       int
		}{
			{"connect create c" + port + " connector.class=generator topic=t value=x rate=1 --user alice --password-file " + ssltest.File(t, "sesame") + shown + at, "RUNNING", 0},
			{"connect list" + at, "--tls-ca FILE", shell.ExitFailed},
			{"connect list --tls-ca " + trust + at, "--tls-cert FILE", shell.ExitFailed},
			{"connect list" + shown + at, "--user NAME", shell.ExitAuth},
			{"connect list --worker https://alice:sesame@127.0.0.1:" + port + shown, "c" + ports[0], 0},
			{"connect list --worker https://alice:barley@127.0.0.1:" + port + shown, "alice:[hidden]@", shell.ExitAuth},
		} {
			if stdout, stderr, code := command(t, "", c.line); code != c.code || !strings.Contains(stdout+stderr, c.says) {
				t.Errorf("%s: exit %d, %s%s", c.line, code, stdout, stderr)
			}
		}
		ca = ssltest.Authority(t, "next")
		next := ca.Sign(t, "worker")
		ssltest.Replace(t, own, next.Chain()+next.Private(t))
		ssltest.Replace(t, trust, ca.Chain())
	}
}

// TestAWorkerLogsIn, and so do the clients of its connectors.
func TestAWorkerLogsIn(t *testing.T) {
	t.Parallel()
	worker := testkit.Address(t)
	l, _ := newLiveNode(t)
	log, stop := startServer(t, "connect", "--set", "bootstrap.servers="+l.guarded, "--set", "listeners=http://"+worker,
		"--set", "security.protocol=SASL_PLAINTEXT", "--set", "sasl.mechanism=SCRAM-SHA-256",
		"--set", `sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="alice" password="secret";`)
	defer stop()
	log.waitFor(t, `"msg":"ready"`)
	if stdout, stderr, code := command(t, "",
		"connect create c connector.class=generator topic=t value=x rate=1 --worker "+worker); code != 0 {
		t.Errorf("exit %d, %s%s", code, stdout, stderr)
	}
}
