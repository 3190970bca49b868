package compat

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/transport/ssl/ssltest"
)

// TestOthersComeByTLS: librdkafka shows a certificate, and Apache Kafka's console tools log in, the latter if KAFKA_JARS names their directory; what one
// wrote the other reads.
func TestOthersComeByTLS(t *testing.T) {
	secure, login := testkit.Address(t), testkit.Address(t)
	ca := ssltest.Authority(t, "ca")
	trust, alice := ca.Truststore(t), ca.Sign(t, "alice")
	start(t, map[string]string{
		"listeners": "PLAINTEXT://" + addr + ",SSL://" + secure + ",SASL_SSL://" + login, "ssl.client.auth": "required", "group.initial.rebalance.delay.ms": "0",
		"ssl.keystore.type": "PEM", "ssl.keystore.location": ca.Sign(t, "broker").Keystore(t), "ssl.truststore.type": "PEM", "ssl.truststore.location": trust,
	})
	var input bytes.Buffer
	for i := range records() {
		input.Write(append(line(i), '\n'))
	}
	t.Run("librdkafka", func(t *testing.T) {
		need.Programs(t, "kcat")
		with := []string{"-b", secure, "-t", "by-kcat", "-X", "security.protocol=ssl", "-X", "ssl.ca.location=" + trust,
			"-X", "ssl.certificate.location=" + ssltest.File(t, alice.Chain()), "-X", "ssl.key.location=" + ssltest.File(t, alice.Private(t))}
		kcat(t, input.Bytes(), append(with, "-P")...)
		if got := kcat(t, nil, append(with, "-C", "-o", "beginning", "-e", "-q")...); !bytes.Equal(got, input.Bytes()) {
			t.Errorf("%d bytes read, %d written, or another order", len(got), input.Len())
		}
	})
	t.Run("Apache Kafka", func(t *testing.T) {
		jars := need.KafkaJars(t)
		user(t, "alice", "secret")
		properties := ssltest.File(t, "security.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-256\nssl.truststore.type=PEM\nssl.truststore.location="+trust+
			"\nsasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=\"alice\" password=\"secret\";\n")
		with := []string{"--bootstrap-server", login, "--topic", "by-java", "--command-config", properties}
		java(t, jars, input.Bytes(), "ConsoleProducer", with...)
		got := java(t, jars, nil, "consumer.ConsoleConsumer", append(with, "--from-beginning", "--max-messages", fmt.Sprint(records()))...)
		if !bytes.Equal(got, input.Bytes()) {
			t.Errorf("%d bytes read, %d written, or another order", len(got), input.Len())
		}
	})
}

// user makes one over the plaintext listener.
func user(t *testing.T, name, password string) {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(addr))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	made, err := kadm.NewClient(cl).AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{{User: name, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: password}})
	if err != nil || made.Error() != nil {
		t.Fatal(err, made)
	}
}

// java runs one of Kafka's tools and returns what it printed.
func java(t *testing.T, jars string, stdin []byte, tool string, args ...string) []byte {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "java", append([]string{"-Dlog4j2.level=ERROR", "-cp", jars + "/*", "org.apache.kafka.tools." + tool}, args...)...)
	cmd.Stdin = bytes.NewReader(stdin)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", tool, strings.Join(args, " "), err, stderr.Bytes())
	}
	return out
}
