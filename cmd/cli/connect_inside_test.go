package cli

import (
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// withWorker are the flags of a broker that has one, and few partitions to make.
func withWorker(listener string) (out []string) {
	for _, s := range []string{
		"connect.enable=true", "connect.listeners=" + listener, "connect.offset.storage.partitions=1", "connect.status.storage.partitions=1",
		"group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
	} {
		out = append(out, "--set", s)
	}
	return out
}

// TestABrokerHasAWorker that cannot listen at first, which is nothing to the broker. When they stop, the worker still writes that its task has ended.
func TestABrokerHasAWorker(t *testing.T) {
	const brokers, worker = "127.0.0.1:22160", "127.0.0.1:22161"
	taken, err := net.Listen("tcp", worker)
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	dev := []string{"dev", "-v", "--data", t.TempDir(), "--port", "22160", "--http-port", "22162"}
	log, stop := startServer(t, append(dev, withWorker("http://"+worker)...)...)
	log.waitFor(t, "--set connect.listeners=")
	run := func(line, says string) {
		t.Helper()
		if out, said, code := within(t, 20*time.Second, "", line); code != 0 || !strings.Contains(out, says) {
			t.Fatalf("%s: exit %d, %s%s\n%s", line, code, out, said, log)
		}
	}
	run("topic create made -b "+brokers, "created")
	taken.Close()
	log.waitFor(t, `"rest":"http://`+worker)
	run("connect create c connector.class=generator topic=made value=hello count=1 --worker "+worker, "RUNNING")
	run("consume made -n 1 --committed -b "+brokers, "hello")
	run("why c-0 -b "+brokers+" --worker "+worker, "1 record moved")
	if code := stop(); code != 0 || strings.Contains(log.String(), "cleanly") {
		t.Errorf("exit %d: %s", code, log)
	}
	log, _ = startServer(t, dev...)
	log.waitFor(t, "Ctrl-C")
	run("consume connect-status -e -b "+brokers, "UNASSIGNED")
}

// TestASecureBrokerHasAWorker with nothing else set, and lets nobody in by it.
func TestASecureBrokerHasAWorker(t *testing.T) {
	data := filepath.Join(t.TempDir(), "data")
	start := []string{"start", "--secure", "--set", "log.dirs=" + data, "--set", "listeners=SASL_SSL://127.0.0.1:22165", "--set", "http.listener="}
	log, _ := startServer(t, append(start, withWorker("https://127.0.0.1:22166")...)...)
	log.waitFor(t, `"rest":"https://`)
	at := " --worker https://127.0.0.1:22166 --tls-ca " + filepath.Join(data, "secure", authorityFile)
	if _, said, code := command(t, "", "connect list"+at); code != exitAuth {
		t.Errorf("exit %d, %s", code, said)
	}
	file := filepath.Join(data, "secure", adminSecretFile)
	if out, said, code := command(t, "", "connect create c connector.class=generator topic=t value=x rate=1 --user admin --password-file "+file+at); code != 0 {
		t.Errorf("exit %d, %s%s", code, out, said)
	}
	if password, err := passwordFile(file); err != nil || strings.Contains(log.String(), password) {
		t.Errorf("the password is in the log (%v)", err)
	}
}

func TestWhatAWorkerTakesFromItsBroker(t *testing.T) {
	const users, login = " connect.rest.basic.auth.file=users", " connect.sasl.username=worker"
	for flags, want := range map[string]string{
		"listeners=PLAINTEXT://:1":                                      "PLAINTEXT localhost:1 factor ",
		"listeners=PLAINTEXT://:0":                                      "PLAINTEXT localhost:7 factor ",
		"listeners=PLAINTEXT://:1 advertised.listeners=PLAINTEXT://k:2": "PLAINTEXT k:2 factor ",
		"connect.bootstrap.servers=far:3":                               " far:3 factor ",
		"listeners=PLAINTEXT://localhost:1 peer.listeners=localhost:2 peer.join=localhost:2 peer.bootstrap.expect=5": "factor 3",
		"listeners=SASL_PLAINTEXT://a:1" + login:                         "try connect.rest.basic.auth.file=FILE",
		"listeners=SASL_PLAINTEXT://a:1" + users:                         "try connect.sasl.username=NAME",
		"listeners=SASL_PLAINTEXT://a:1,PLAINTEXT://a:2" + users:         "PLAINTEXT a:2",
		"listeners=PLAINTEXT://a:2,SASL_PLAINTEXT://a:1" + users + login: "SASL_PLAINTEXT a:1",
		"listeners=PLAINTEXT://a:1 connect.security.protocol=SSL":        "try connect.security.protocol",
	} {
		broker, err := brokerSettings("", nil, strings.Fields(flags))
		if err != nil {
			t.Fatalf("%s: %v", flags, err)
		}
		settings, _ := broker.Worker()
		err = completeInside(connect.Config(settings), broker, []string{"[::]:7"})
		got := fmt.Sprintf("%s %s factor %s", settings["security.protocol"], settings["bootstrap.servers"], settings["config.storage.replication.factor"])
		if err != nil {
			got = "try " + insideAdvice(err, problem.Explain(err))
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: %s", flags, got)
		}
	}
}

// TestAWorkerThatIsBeforeTheOtherNodesSaysSo: a node may serve before all have joined that found its cluster.
func TestAWorkerThatIsBeforeTheOtherNodesSaysSo(t *testing.T) {
	err := &problem.Error{What: "this worker cannot run", Cause: fmt.Errorf("creating topic connect-configs: %w", kerr.InvalidReplicationFactor)}
	if got := insideAdvice(err, problem.Explain(err)); !strings.Contains(got, "still to join") {
		t.Error(got)
	}
}
