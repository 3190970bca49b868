package server

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/container"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

func TestOnlyOtherImagesVariablesArePropertiesText(t *testing.T) {
	const text = "hunter2\\\\w\\\n  \\u0041"
	for prefix, want := range map[string]string{"KAFKA_": `hunter2\wA`, "KAFKA_CFG_": `hunter2\wA`, "TROUPE_": text} {
		var d container.Deployment
		environ := []string{prefix + "SSL_KEY_PASSWORD=" + text, `KAFKA_OPTS=\u`}
		b, err := readSettings(hostOf(environ), "", environ, nil, &d)
		if err != nil || b.String("ssl.key.password") != want {
			t.Fatalf("%s: %v, %v", prefix, b, err)
		}
		if strings.Contains(fmt.Sprint(d.Warnings), "hunter2") {
			t.Errorf("%s: warnings %v", prefix, d.Warnings)
		}
	}
}

func TestVariablesThatKafkaWouldMisreadAreRefusedAsPropertiesText(t *testing.T) {
	for variables, want := range map[string]string{
		"KAFKA_SSL_KEY_PASSWORD=a\nhunter2":        "KAFKA_SSL_KEY_PASSWORD has several lines",
		"KAFKA_CFG_SSL_KEY_PASSWORD=a\nhunter2\\u": "KAFKA_CFG_SSL_KEY_PASSWORD has a malformed",
		`KAFKA_SSL_KEY_PASSWORD=hunter2\`:          "ends with a backslash",
	} {
		_, err := BrokerSettings("", []string{variables}, nil)
		if text := fmt.Sprint(err); !strings.Contains(text, want) || strings.Contains(text, "hunter2") {
			t.Errorf("%q: %v", variables, err)
		}
	}
}

func TestCredentialFilesArePropertiesText(t *testing.T) {
	const words = "KAFKA_LISTENERS=SSL://:9093 KAFKA_SSL_KEYSTORE_FILENAME=k KAFKA_SSL_KEYSTORE_CREDENTIALS=c"
	for text, want := range map[string]string{`a\\b` + "\n": `ssl.keystore.password=a\b;`,
		"a\nb": "has several lines", "a\nnum.io.threads=5": "has several lines"} {
		if got := inImage(t, words, mounted{"/etc/kafka/secrets/c": text}); !strings.Contains(got, want) {
			t.Errorf("%q: %s", text, got)
		}
	}
}

func TestAVariableThatMisspellsItsListenerStopsTheStart(t *testing.T) {
	start := func(variables ...string) (*config.Broker, error) {
		return BrokerSettings("", append(variables, "KAFKA_LISTENERS=MY_EXT://127.0.0.1:9092",
			"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=MY_EXT:SASL_PLAINTEXT"), nil)
	}
	const right = "KAFKA_LISTENER_NAME_MY__EXT_SASL_ENABLED_MECHANISMS"
	_, err := start("KAFKA_LISTENER_NAME_MY_EXT_SASL_ENABLED_MECHANISMS=SCRAM-SHA-512")
	if err == nil || !strings.Contains(problem.Explain(err).Next, right) {
		t.Errorf("got %v", err)
	}
	b, err := start(right+"=SCRAM-SHA-512", "KAFKA_LISTENER_NAME_MY_EXT_SCRAM_SHA_512_SASL_JAAS_CONFIG=unused")
	if err != nil || len(b.SaslMechanisms("MY_EXT")) != 1 {
		t.Errorf("got %v", err)
	}
}

func TestCheckStartReadsTheJaasFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "jaas.conf")
	const jaas = `KafkaServer { org.apache.kafka.common.security.plain.PlainLoginModule required user_a="b"; };`
	if err := os.WriteFile(file, []byte(jaas), 0o600); err != nil {
		t.Fatal(err)
	}
	flags := []string{
		"listeners=SASL_PLAINTEXT://127.0.0.1:9092", "sasl.enabled.mechanisms=PLAIN", "sasl.secrets.without.tls=true",
	}
	t.Setenv("KAFKA_OPTS", "-Djava.security.auth.login.config="+file)
	if err := CheckStart("", flags); err != nil {
		t.Error(err)
	}
	t.Setenv("KAFKA_OPTS", "-Djava.security.auth.login.config="+file+".missing")
	if CheckStart("", flags) == nil {
		t.Error("a missing JAAS file passes")
	}
}
