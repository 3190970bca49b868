package cli

import (
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/server"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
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
	t.Parallel()
	brokers, worker := testkit.Address(t), testkit.Address(t)
	taken, err := net.Listen("tcp", worker)
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	dev := []string{"dev", "-v", "--data", t.TempDir(), "--port", strconv.Itoa(testkit.PortOf(brokers)),
		"--http-port", testkit.PortText(t)}
	log, stop := startServer(t, append(dev, withWorker("http://"+worker)...)...)
	log.waitFor(t, "--set connect.listeners=")
	run := func(line, says string) {
		t.Helper()
		if out, said, code := runToEnd(t, "", line); code != 0 || !strings.Contains(out, says) {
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
	t.Parallel()
	worker := testkit.Address(t)
	data := filepath.Join(t.TempDir(), "data")
	start := []string{"start", "--secure", "--set", "log.dirs=" + data,
		"--set", "listeners=SASL_SSL://" + testkit.Address(t), "--set", "http.listener="}
	log, _ := startServer(t, append(start, withWorker("https://"+worker)...)...)
	log.waitFor(t, `"rest":"https://`)
	at := " --worker https://" + worker + " --tls-ca " + filepath.Join(data, "secure", server.AuthorityFile)
	if _, said, code := command(t, "", "connect list"+at); code != shell.ExitAuth {
		t.Errorf("exit %d, %s", code, said)
	}
	file := filepath.Join(data, "secure", server.AdminSecretFile)
	if out, said, code := command(t, "", "connect create c connector.class=generator topic=t value=x rate=1 --user admin --password-file "+file+at); code != 0 {
		t.Errorf("exit %d, %s%s", code, out, said)
	}
	if password, err := shell.PasswordFile(file); err != nil || strings.Contains(log.String(), password) {
		t.Errorf("the password is in the log (%v)", err)
	}
}
