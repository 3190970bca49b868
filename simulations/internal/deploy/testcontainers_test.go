package deploy

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/internal/wire"
)

// module is how a Kafka module of Testcontainers starts a container. The command waits for a script, which the module
// copies in once it knows the published port. Then the module waits for a log line, or for the health check.
type module struct {
	env        string
	scriptPath string
	shell      string // runs the script; empty: the script is executable
	script     []string
	logLine    string // a regular expression; empty: the health check
	port       int
}

// The facts are from Testcontainers for Java 1.21.3 and 2.0.2, Go 0.40.0, Python 4.15.0, Node.js 12.2.0 and .NET 4.
const (
	published = "localhost:32768"
	clusterID = "4L6g3nShT-eMCtK--X86sw"
	confluent = "/etc/confluent/docker/"
	tmpScript = "/tmp/testcontainers_start.sh"

	commonEnv = `KAFKA_INTER_BROKER_LISTENER_NAME=BROKER KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS=0
		KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1 KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS=1
		KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR=1 KAFKA_TRANSACTION_STATE_LOG_MIN_ISR=1
		KAFKA_LOG_FLUSH_INTERVAL_MESSAGES=9223372036854775807 `
	kraftEnv = commonEnv + `KAFKA_NODE_ID=1 KAFKA_PROCESS_ROLES=broker,controller
		KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:9094
		KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT `
	kraft9092 = kraftEnv + "CLUSTER_ID=" + clusterID +
		" KAFKA_LISTENERS=PLAINTEXT://0.0.0.0:9092,BROKER://0.0.0.0:9093,CONTROLLER://0.0.0.0:9094 "
	kraft9093 = kraftEnv + `KAFKA_BROKER_ID=1
		KAFKA_LISTENERS=PLAINTEXT://0.0.0.0:9093,BROKER://0.0.0.0:9092,CONTROLLER://0.0.0.0:9094 `
	zooKeeperEnv = commonEnv + `KAFKA_BROKER_ID=1 KAFKA_LISTENERS=PLAINTEXT://0.0.0.0:9093,BROKER://0.0.0.0:9092
		KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT `
	withID        = "CLUSTER_ID=" + clusterID + " "
	withZooKeeper = "KAFKA_ZOOKEEPER_CONNECT=localhost:2181 "

	advertise      = "export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://" + published + ",BROKER://"
	emptyEnsure    = "echo '' >" + confluent + "ensure"
	editConfigure  = "sed -i /KAFKA_ZOOKEEPER_CONNECT/d " + confluent + "configure"
	running        = "Transitioning from RECOVERY to RUNNING"
	startedWithID  = `\[KafkaServer id=\d+\] started`
	sourceSettings = ". " + confluent + "bash-config"
)

func appendFormat(arguments string) string {
	return "echo 'kafka-storage format --ignore-formatted -c /etc/kafka/kafka.properties " + arguments + "' >>" +
		confluent + "configure"
}

func startZooKeeper(file string) string {
	return "echo clientPort=2181 >" + file + "\nzookeeper-server-start " + file + " &"
}

var modules = map[string]module{
	"Java-KafkaContainer": {kraft9092, tmpScript, "",
		[]string{advertise + "box:9093", "/etc/kafka/docker/run"}, running, 9092},
	"Java-ConfluentKafkaContainer": {kraft9092, tmpScript, "",
		[]string{advertise + "box:9093", confluent + "run"}, running, 9092},
	"Java-old-ZooKeeper": {zooKeeperEnv + withZooKeeper, tmpScript, "", []string{advertise + "box:9092", emptyEnsure,
		startZooKeeper("/tmp/zookeeper.properties"), confluent + "run"}, startedWithID, 9093},
	"Java-old-KRaft": {kraft9093 + withID, tmpScript, "", []string{advertise + "box:9092", emptyEnsure, editConfigure,
		appendFormat(`-t "` + clusterID + `"`), confluent + "run"}, running, 9093},
	"Go": {kraft9093 + "KAFKA_REST_BOOTSTRAP_SERVERS=PLAINTEXT://0.0.0.0:9093", "/usr/sbin/testcontainers_start.sh",
		"bash", []string{"source " + confluent + "bash-config", advertise + "box:9092", editConfigure,
			appendFormat(`-t "$(kafka-storage random-uuid)"`), emptyEnsure, confluent + "configure",
			confluent + "launch"}, running, 9093},
	"Python-ZooKeeper": {zooKeeperEnv, "/tc-start.sh", "sh", []string{startZooKeeper("zookeeper.properties"),
		"export " + withZooKeeper, advertise + "$(hostname -i):9092", sourceSettings, confluent + "configure",
		confluent + "launch"}, startedWithID, 9093},
	"Python-KRaft": {kraft9093 + withID, "/tc-start.sh", "sh", []string{editConfigure, appendFormat("-t " + clusterID),
		advertise + "$(hostname -i | cut -d' ' -f1):9092", sourceSettings, confluent + "configure",
		confluent + "launch"}, "Kafka Server started", 9093},
	"Node": {kraft9093 + withID + "KAFKA_CONFLUENT_SUPPORT_METRICS_ENABLE=false", tmpScript, "",
		[]string{advertise + "box:9092", confluent + "run"}, "", 9093},
	"DotNet": {kraft9092, "/testcontainers.sh", "",
		[]string{advertise + "box:9093,", "exec /etc/kafka/docker/run"}, running, 9092},
}

// newTestcontainer lays out the file system of the Dockerfile's target testcontainers, and what an engine adds.
func newTestcontainer(t *testing.T) *container {
	needNetwork(t)
	need.Programs(t, "bash-static")
	busybox := need.Installed(t, "busybox/bin/busybox")
	c := newContainer(t, "box")
	dockerfile, err := os.ReadFile("../../../Dockerfile")
	must(t, err)
	find := func(pattern string) string {
		match := regexp.MustCompile(pattern).FindStringSubmatch(strings.ReplaceAll(string(dockerfile), "\\\n", ""))
		if match == nil {
			t.Fatalf("the Dockerfile has no %s", pattern)
		}
		return match[1]
	}
	paths := strings.NewReplacer(" /image", " "+c.root, " /bin/busybox", " "+busybox)
	for _, pattern := range []string{`RUN (install -d .*)`, `RUN (\.ci/dist/testcontainers/install .*)`} {
		build := exec.Command("sh", "-c", paths.Replace(find(pattern)))
		build.Dir = "../../.."
		if out, err := build.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	find(`(?s)AS testcontainers\n.*\n(ENTRYPOINT \[\])\n`) // some modules replace only the command
	c.dir = find(`(?s)AS testcontainers\n.*\nWORKDIR (\S+)`)
	c.env = []string{"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}
	for _, device := range []string{"/dev/null", "/dev/urandom"} {
		c.write(device, nil)
		must(t, syscall.Mount(device, c.root+device, "", syscall.MS_BIND, ""))
		t.Cleanup(func() { must(t, wire.Unmount(c.root+device)) })
	}
	return c
}

// launch starts the container, and copies the script in as root.
func (m module) launch(t *testing.T, c *container) {
	c.env = append(c.env, strings.Fields(m.env)...)
	c.run("/bin/sh", "-c", fmt.Sprintf("while [ ! -f %s ]; do sleep 0.1; done; %s %[1]s", m.scriptPath, m.shell))
	host, err := os.Hostname()
	must(t, err)
	c.write("/etc/hosts", fmt.Appendf(nil, "127.0.0.1 localhost\n%s %s\n", c.ip(), host))
	c.write("/script", []byte("#!/bin/bash\n"+strings.Join(m.script, "\n")))
	if m.shell != "sh" {
		must(t, os.Chmod(c.root+"/script", 0o755))
	}
	must(t, os.Rename(c.root+"/script", c.root+m.scriptPath))
}

// start returns when the module would, with the options of a client outside the container.
func (m module) start(t *testing.T, c *container, secure *tls.Config) []kgo.Opt {
	m.launch(t, c)
	testkit.Eventually(t, func() error {
		if m.logLine == "" {
			return c.exec(entrypoint, "healthcheck")
		} else if !regexp.MustCompile(m.logLine).MatchString(c.output()) {
			return fmt.Errorf("the log has no %s", m.logLine)
		}
		return nil
	})
	must(t, c.get(endpoint{"/readyz", 9644})) // at once
	return []kgo.Opt{kgo.SeedBrokers(published), kgo.Dialer(func(ctx context.Context, _, to string) (net.Conn, error) {
		if to != published {
			return nil, fmt.Errorf("%s is not published", to)
		}
		conn, err := dialer.DialContext(ctx, "tcp", fmt.Sprint(c.ip(), ":", m.port))
		if err == nil && secure != nil {
			conn = tls.Client(conn, secure)
		}
		return conn, err
	})}
}

func TestTestcontainersModulesStartTheImage(t *testing.T) {
	needNetwork(t)
	t.Parallel()
	for name, m := range modules {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newTestcontainer(t)
			options := m.start(t, c, nil)
			startLoad(t, options).verify(name)
			if id := metadata(t, options, published).Cluster; strings.Contains(m.env, withID) && id != clusterID {
				t.Errorf("cluster ID %s", id)
			}
			for line := range strings.Lines(c.output()) {
				if !regexp.MustCompile(`^(\{|troupe is ready|ZooKeeper is not started)`).MatchString(line) {
					t.Errorf("a script failed: %s", line)
				}
			}
		})
	}
}

// The module for Node.js creates a SCRAM user with kafka-storage.
func TestTestcontainersCreatesAUser(t *testing.T) {
	c, m := newTestcontainer(t), modules["Node"]
	t.Parallel()
	must(t, c.exec(entrypoint, "cert", "init", "/tmp/ca"))
	must(t, c.exec(entrypoint, "cert", "issue", "localhost", "--dir=/tmp/ca", "--host=localhost", "--out=/tmp/b.pem"))
	m.env += ` KAFKA_LISTENERS=SECURE://0.0.0.0:9096,BROKER://0.0.0.0:9092,CONTROLLER://0.0.0.0:9094
		KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=BROKER:PLAINTEXT,SECURE:SASL_SSL,CONTROLLER:PLAINTEXT
		KAFKA_SSL_PROTOCOL=TLSv1.2 KAFKA_SSL_KEYSTORE_TYPE=PEM KAFKA_SSL_KEYSTORE_LOCATION=/tmp/b.pem
		KAFKA_SASL_ENABLED_MECHANISMS=SCRAM-SHA-512`
	c.env = append(c.env, "KAFKA_LISTENER_NAME_SECURE_SCRAM-SHA-512_SASL_JAAS_CONFIG="+
		"org.apache.kafka.common.security.scram.ScramLoginModule required;")
	m.port, m.script = 9096, []string{strings.Replace(advertise, "PLAINTEXT", "SECURE", 1) + "box:9092",
		appendFormat(`-t "` + clusterID + `" --add-scram "SCRAM-SHA-512=[name=app,password=secret]"`),
		confluent + "run"}
	ca, err := os.ReadFile(c.root + "/tmp/ca/ca.pem")
	must(t, err)
	secure := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "localhost"}
	secure.RootCAs.AppendCertsFromPEM(ca)
	user := kgo.SASL(scram.Auth{User: "app", Pass: "secret"}.AsSha512Mechanism())
	startLoad(t, append(m.start(t, c, secure), user)).verify("SCRAM")
}

func TestTestcontainersSeesAFailedStart(t *testing.T) {
	c, m := newTestcontainer(t), modules["Go"]
	t.Parallel()
	m.env += " KAFKA_NUM_PARTITIONS=many"
	m.launch(t, c)
	err := c.process.Wait()
	c.process = nil
	if log := c.output(); err == nil || strings.Contains(log, running) || !strings.Contains(log, "num.partitions") {
		t.Errorf("%v: %s", err, log)
	}
}
