package connect_test

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// startKafkaConnect runs a worker of Apache Kafka Connect with the file connectors, until the function that it returns is called.
func startKafkaConnect(t *testing.T, brokers []string) (at string, stop func()) {
	t.Helper()
	t.Setenv(secretName, secretValue)
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	jars, err := process.KafkaJars(t.Context(), "", filepath.Join(cache, "troupe-suites", "java"))
	if err != nil {
		t.Fatal(err)
	}
	files, err := process.KafkaFileConnectors(t.Context(), filepath.Join(cache, "troupe-suites", "connect"))
	if err != nil {
		t.Fatal(err)
	}
	classes := t.TempDir()
	if out, err := exec.Command("javac", "-cp", jars+"/*", "-d", classes, "testdata/AppInfoParser.java").CombinedOutput(); err != nil {
		t.Fatalf("javac: %v\n%s", err, out)
	}
	addr := testkit.Address(t)
	java, err := process.Start(process.KafkaConnect(jars, addr, files, classes), t.TempDir(), map[string]string{
		"bootstrap.servers": strings.Join(brokers, ","),
		"config.providers":  "env", "config.providers.env.class": "org.apache.kafka.common.config.provider.EnvVarConfigProvider",
	})
	if err != nil {
		t.Fatal(err)
	}
	// A leaked worker would keep its port and create its topics in the clusters of later tests.
	stop = sync.OnceFunc(java.Stop)
	t.Cleanup(func() {
		if stop(); t.Failed() {
			t.Logf("the log of Kafka Connect ends:\n%s", java.Tail())
		}
	})
	return "http://" + addr, stop
}

// askKafkaConnect writes what it answers, on a broker of ours.
func askKafkaConnect(t *testing.T) {
	at, stop := startKafkaConnect(t, troupetest.Start(t).Bootstrap())
	defer stop()
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", " ")
	if err := encoder.Encode(interview(t, at).answers()); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(restAnswers, text.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}
