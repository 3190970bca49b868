package apply

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

var plainAddr, saslAddr, controllerAddr = testkit.ProcessAddress(), testkit.ProcessAddress(), testkit.ProcessAddress()

const authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"

// cli runs commands. On the plaintext listener they are a super user's.
type cli struct {
	testing.TB
	binary string
}

func newCLI(t testing.TB) cli {
	binary, err := process.Build(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return cli{t, binary}
}

// start runs a broker, "troupe" or "kafka", until the test ends.
func (c cli) start(name string) {
	settings := map[string]string{
		"authorizer.class.name": authorizer, "super.users": "User:ANONYMOUS", "node.id": "1",
		"listeners":               "PLAINTEXT://" + plainAddr + ",SASL_PLAINTEXT://" + saslAddr,
		"advertised.listeners":    "PLAINTEXT://" + plainAddr + ",SASL_PLAINTEXT://" + saslAddr,
		"sasl.enabled.mechanisms": "SCRAM-SHA-512",
	}
	subject := process.Troupe(c.binary, plainAddr, "")
	if name == "kafka" {
		subject = process.Kafka(need.KafkaJars(c), plainAddr, controllerAddr, "-Xmx1g", "-XX:+UseSerialGC")
		settings["listeners"] += ",CONTROLLER://" + controllerAddr
		settings["listener.security.protocol.map"] = "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT," +
			"SASL_PLAINTEXT:SASL_PLAINTEXT"
		settings["listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config"] =
			"org.apache.kafka.common.security.scram.ScramLoginModule required;"
	}
	broker, err := process.Start(subject, filepath.Join(c.TempDir(), "data"), settings)
	if err != nil {
		c.Fatal(err)
	}
	c.Cleanup(broker.Kill)
	c.await("", "export")
}

// await repeats a command until it succeeds.
func (c cli) await(stdin, line string) {
	for deadline := time.Now().Add(5 * time.Minute); ; time.Sleep(time.Second / 2) {
		if _, said, code := c.run(stdin, line); code == 0 {
			return
		} else if time.Now().After(deadline) {
			c.Fatal(line, ": ", said)
		}
	}
}

func (c cli) run(stdin, line string, env ...string) (out, said string, code int) {
	cmd := exec.Command(c.binary, append(strings.Fields(line), "--timeout", "60s")...)
	var stdout, stderr strings.Builder
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &stdout, &stderr
	cmd.Env = append([]string{
		"TROUPE_BROKERS=" + plainAddr, "HOME=" + os.DevNull, "ALICE_PASSWORD=alice-hunter2", "OPS_PASSWORD=ops-hunter2",
		"TROUPE_PASSWORD=ops-hunter2",
	}, env...)
	if err := cmd.Run(); err != nil && !errors.As(err, new(*exec.ExitError)) {
		c.Fatal(err)
	}
	return stdout.String(), stderr.String(), cmd.ProcessState.ExitCode()
}

// expect checks the exit code, and that the output has each of wants and no password. A want with = and no space is
// a variable for the command instead. It returns standard output.
func (c cli) expect(stdin, line string, code int, wants ...string) string {
	c.Helper()
	var env []string
	for len(wants) > 0 && strings.Contains(wants[0], "=") && !strings.Contains(wants[0], " ") {
		env, wants = append(env, wants[0]), wants[1:]
	}
	out, said, got := c.run(stdin, line, env...)
	for _, want := range append(wants, "") {
		if all := out + said; got != code || !strings.Contains(all, want) || strings.Contains(all, "hunter2") {
			c.Fatalf("%s: exit %d, want %d and %q:\n%s", line, got, code, want, all)
		}
	}
	return out
}

func topics(n int) string {
	var text strings.Builder
	for i := range n {
		fmt.Fprintf(&text, "---\nkind: Topic\nname: topic-%d\npartitions: 1\nreplication: 1\n", i)
		fmt.Fprintf(&text, "config:\n  retention.ms: %d\n  cleanup.policy: delete\n", 86400000+i)
	}
	return text.String()
}
