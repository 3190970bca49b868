package cli

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/hex"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/debug"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

// The system takes connections for a process that hangs.
func TestABundleDoesNotWaitForEver(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", testkit.Address(t))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	defer time.AfterFunc(testkit.Timeout, func() { l.Close() }).Stop() // or the test would
	_, errs, code := execute(t, "127.0.0.1:1", "debug bundle "+filepath.Join(t.TempDir(), "b.zip")+" --seconds 1 --timeout 100ms --http "+l.Addr().String())
	if code == 0 || !strings.Contains(errs, "timeout") {
		t.Errorf("exit %d: %s", code, errs)
	}
}

// TestNoSecretIsInABundle plants secrets wherever a broker can be told one, and looks for them in all that it writes and that a bundle has (CVE-2026-33558).
func TestNoSecretIsInABundle(t *testing.T) {
	t.Parallel()
	guarded := testkit.Address(t)
	addr, web := testkit.Address(t), testkit.Address(t)
	planted := func(name string) string { return "planted-" + strings.ReplaceAll(name, ".", "-") }
	args := []string{"start", "--set", "listeners=PLAINTEXT://" + addr + ",SASL_PLAINTEXT://" + guarded,
		"--set", "http.listener=" + web, "--set", "log.dirs=" + t.TempDir(),
		"--set", "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256",
		"--set", "sasl.secrets.without.tls=true", "--log-level", "debug"}
	audit, secrets := t.TempDir(), 0
	args = append(args, "--set", "audit.dir="+audit)
	for _, k := range config.BrokerKeys() {
		if !k.Sensitive() {
			continue
		}
		value := planted(k.Name)
		if k.Name == "sasl.jaas.config" {
			value = `org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="planted-1" user_alice="planted-2";`
		}
		if k.Name == config.BackupKey {
			value += "-of-32-characters"
		}
		if k.Check(value) != nil && strings.HasPrefix(k.Name, config.IcebergPrefix) {
			value = "user:" + value
		}
		if k.Name == "tracing.headers" {
			value = "Authorization=" + value
		}
		if k.Name == "tracing.endpoint" {
			args = append(args, "--set", k.Name+"=http://troupe:planted-4@127.0.0.1:1/v1/traces?token=planted-6", "--set", "tracing.sample.ratio=1")
			continue
		}
		args = append(args, "--set", k.Name+"="+value, "--set", "listener.name.sasl_plaintext."+k.Name+"="+value)
		secrets++
	}
	if secrets < 5 {
		t.Fatalf("only %d settings are secrets", secrets)
	}
	s, _ := startServer(t, args...)
	s.waitFor(t, "ready")
	for _, line := range []string{
		"user create bob", "topic create t", "topic list -b " + guarded + " --user bob --password planted-wrong",
		"topic list -b " + guarded + " --user bob --password planted-3",
		"topic list -b " + guarded + " --user alice --password planted-2 --sasl-mechanism PLAIN",
	} {
		if out, errs, code := (&session{addr: addr}).run("planted-3\n", splitWords(line)); (code != 0) != strings.Contains(line, "wrong") {
			t.Errorf("%s: exit %d: %s%s", line, code, out, errs)
		}
	}
	if _, errs, code := (&session{addr: addr}).run("planted-record\n", splitWords("produce t -q")); code != 0 {
		t.Fatal(errs)
	}
	issued := tellSecrets(t, addr, guarded)
	s.waitFor(t, "cannot send traces")
	file := filepath.Join(t.TempDir(), "b.zip")
	out, errs, code := execute(t, addr, "debug bundle "+file+" --seconds 1 --http "+web)
	if code != 0 {
		t.Fatalf("exit %d: %s%s", code, out, errs)
	}
	archive, err := zip.OpenReader(file)
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	told := map[string]string{"settings.json": `"name": "ssl.key.password"`, "log.jsonl": `"authentication failed"`, "partitions.json": `"topic": "t"`, "metrics.txt": "troupe_build_info",
		"flight.txt": "*protocol.Produce"}
	hidden := func(where string, content []byte) {
		for _, secret := range append(issued, "planted-") {
			if at := bytes.Index(content, []byte(secret)); at >= 0 {
				t.Errorf("%s has a secret: %s", where, content[max(0, at-100):min(len(content), at+50)])
			}
		}
	}
	hidden("what the broker prints", []byte(s.String()))
	if trail, err := os.ReadFile(filepath.Join(audit, "00000000000000000001.jsonl")); err != nil {
		t.Error(err)
	} else {
		hidden("the audit trail", trail)
	}
	for _, f := range archive.File {
		r, err := f.Open()
		if err != nil {
			t.Fatal(err)
		}
		content, err := io.ReadAll(r)
		if err != nil || len(content) == 0 {
			t.Errorf("%s is empty, %v", f.Name, err)
		}
		if unzipped, err := gzip.NewReader(bytes.NewReader(content)); err == nil { // a profile
			content, _ = io.ReadAll(unzipped)
		}
		if want := told[f.Name]; !bytes.Contains(content, []byte(want)) {
			t.Errorf("%s does not tell %s: %s", f.Name, want, content)
		}
		hidden(f.Name, content)
	}
	if len(archive.File) != len(debug.Bundled)+1 {
		t.Errorf("%d parts", len(archive.File))
	}
	if _, errs, code := execute(t, addr, "debug bundle "+file+" --http "+web); code != shell.ExitFailed || !strings.Contains(errs, "another FILE") {
		t.Errorf("a file that was there: exit %d, %s", code, errs)
	}
}

// tellSecrets gives a broker those that the command line does not, and returns what it then has that is not planted: a salt, a salted password, a token's proof.
func tellSecrets(t *testing.T, open, guarded string) (out []string) {
	dial := func(options ...kgo.Opt) *kadm.Client {
		cl, err := kgo.NewClient(options...)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(cl.Close)
		return kadm.NewClient(cl)
	}
	admin, salt, salted := dial(kgo.SeedBrokers(open)), []byte("planted-salt"), []byte("planted-salted-password-32-bytes")
	if made, err := admin.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{{User: "carol", Mechanism: kadm.ScramSha256, Iterations: 4096, Salt: salt, SaltedPassword: salted}}); err != nil || made.Error() != nil {
		t.Fatal(err, made)
	}
	if _, err := admin.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Name: "listener.name.sasl_plaintext.ssl.key.password", Value: new("planted-5")}}, 1); err != nil {
		t.Fatal(err)
	}
	token, err := dial(kgo.SeedBrokers(guarded), kgo.SASL(scram.Auth{User: "bob", Pass: "planted-3"}.AsSha256Mechanism())).CreateDelegationToken(t.Context(), kadm.CreateDelegationToken{})
	if err != nil {
		t.Fatal(err)
	}
	holder := scram.Auth{User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true}
	if _, err := dial(kgo.SeedBrokers(guarded), kgo.SASL(holder.AsSha256Mechanism())).ListTopics(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, secret := range [][]byte{salt, salted, token.HMAC} {
		out = append(out, string(secret), base64.RawStdEncoding.EncodeToString(secret), hex.EncodeToString(secret))
	}
	return out
}
