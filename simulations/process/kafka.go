package process

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// KafkaVersion is the Apache Kafka troupe is held against: the broker and its command-line tools.
const KafkaVersion = "4.4.0"

// KafkaAppVersion is that of what Apache Kafka offers to applications: Maven has no newer Streams examples, MirrorMaker and file
// connectors, and Streams and Connect need the clients of their own release.
const KafkaAppVersion = "4.3.1"

// Kafka is Apache Kafka in KRaft combined mode, from a directory of jars (KafkaJars), with its Kafka listener on addr and its
// controller's on votes. troupe's own settings are left out; java are options of the JVM. A fresh data directory is formatted.
func Kafka(jars, addr, votes string, java ...string) Subject {
	return kafkaMember(jars, 1, []string{"1@" + votes}, addr, votes, java)
}

// KafkaMembers are n of them that are one cluster. Broker i has node.id i+1 and the ports port+2i and port+2i+1: clients', controllers'.
func KafkaMembers(jars string, n, port int, java ...string) (out []Subject) {
	var voters []string
	at := func(i int) string { return fmt.Sprintf("127.0.0.1:%d", port+i) }
	for i := range n {
		voters = append(voters, fmt.Sprintf("%d@%s", i+1, at(2*i+1)))
	}
	for i := range n {
		out = append(out, kafkaMember(jars, i+1, voters, at(2*i), at(2*i+1), java))
	}
	return out
}

func kafkaMember(jars string, id int, voters []string, addr, votes string, java []string) Subject {
	return Subject{Name: "kafka", Addr: addr, Command: func(dir string, settings map[string]string) (*exec.Cmd, error) {
		props := filepath.Join(dir, "..", filepath.Base(dir)+".properties")
		factor := fmt.Sprint(min(len(voters), 3))
		lines := []string{
			"process.roles=broker,controller", fmt.Sprint("node.id=", id), "controller.quorum.voters=" + strings.Join(voters, ","),
			"listeners=PLAINTEXT://" + addr + ",CONTROLLER://" + votes, "advertised.listeners=PLAINTEXT://" + addr,
			"controller.listener.names=CONTROLLER", "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT", "log.dirs=" + dir,
			"offsets.topic.replication.factor=" + factor, "transaction.state.log.replication.factor=" + factor, "transaction.state.log.min.isr=1",
			"share.coordinator.state.topic.replication.factor=" + factor, "share.coordinator.state.topic.min.isr=1",
		}
		if id > 1 { // Kafka 3.9 loses its metadata.version if another candidate interrupts the first controller
			lines = append(lines, "controller.quorum.election.timeout.ms=5000")
		}
		for _, kv := range Properties(settings) {
			if !strings.HasPrefix(kv, "log.durability=") {
				lines = append(lines, kv)
			}
		}
		if err := os.WriteFile(props, []byte(strings.Join(lines, "\n")+"\n"), 0o644); err != nil {
			return nil, err
		}
		run := func(class string, args ...string) *exec.Cmd {
			return exec.Command("java", append(append(append([]string{}, java...), "-Dlog4j2.level=WARN", "-cp", jars+"/*", class), args...)...)
		}
		first, _, _ := strings.Cut(cmp.Or(settings["log.dirs"], dir), ",")
		if _, err := os.Stat(filepath.Join(first, "meta.properties")); err != nil {
			if out, err := run("kafka.tools.StorageTool", "format", "-t", "dHJvdXBlLXNpbXVsYXRpbw", "-c", props).CombinedOutput(); err != nil {
				return nil, fmt.Errorf("formatting kafka's directory: %w\n%s", err, out)
			}
		}
		return run("kafka.Kafka", props), nil
	}}
}

// KafkaJars is the directory of Apache Kafka's jars, tools included: the one given, or one fetched with Maven below dir, once.
func KafkaJars(ctx context.Context, given, dir string) (string, error) {
	if given == "" {
		return fetchJars(ctx, dir, KafkaVersion, "kafka-tools", "kafka_2.13")
	}
	jars, err := filepath.Abs(given)
	if err == nil && !hasJar(jars, "kafka-tools") {
		err = fmt.Errorf("there is no kafka-tools jar in %s", given)
	}
	return jars, err
}

// KafkaBrokerJars is a directory below dir with the broker of a release of Apache Kafka. It is fetched with Maven once.
func KafkaBrokerJars(ctx context.Context, dir, release string) (string, error) {
	return fetchJars(ctx, dir, release, "kafka_2.13")
}

// KafkaAppJars is a directory below dir with what Apache Kafka offers to applications: Streams and its examples, Connect with the file
// connectors, MirrorMaker. It is fetched with Maven once.
func KafkaAppJars(ctx context.Context, dir string) (string, error) {
	return fetchJars(ctx, dir, KafkaAppVersion, "kafka-streams-examples", "connect-runtime", "connect-file", "connect-mirror")
}

// KafkaFileConnectors is the jar of Apache Kafka's file connectors, fetched below dir with Maven once.
func KafkaFileConnectors(ctx context.Context, dir string) (string, error) {
	jars, err := fetchJars(ctx, dir, KafkaAppVersion, "connect-file")
	return filepath.Join(jars, "connect-file-"+KafkaAppVersion+".jar"), err
}

// KafkaStreamsJars is a directory below dir with Kafka Streams and its test driver. It is fetched with Maven once.
func KafkaStreamsJars(ctx context.Context, dir string) (string, error) {
	return fetchJars(ctx, dir, KafkaVersion, "kafka-streams-test-utils")
}

func hasJar(dir, artifact string) bool {
	found, _ := filepath.Glob(filepath.Join(dir, artifact+"-*.jar"))
	return len(found) > 0
}

// fetchJars fetches artifacts of a version of Apache Kafka, and what they need, unless the first of them is there.
func fetchJars(ctx context.Context, dir, version string, artifacts ...string) (string, error) {
	needed := []string{"org.apache.logging.log4j:log4j-core:2.24.3", "org.apache.logging.log4j:log4j-slf4j-impl:2.24.3"}
	for i, a := range artifacts {
		needed = slices.Insert(needed, i, "org.apache.kafka:"+a+":"+version)
	}
	return fetchMaven(ctx, filepath.Join(dir, "lib-"+version), needed...)
}

// fetchMaven fetches artifacts, each as group:artifact:version, and what they need into a directory,
// unless the first of them is there. It returns the directory's absolute name.
func fetchMaven(ctx context.Context, jars string, artifacts ...string) (string, error) {
	jars, err := filepath.Abs(jars)
	if err == nil {
		err = os.MkdirAll(jars, 0o755)
	}
	if err != nil {
		return "", err
	}
	parent, err := os.Open(filepath.Dir(jars)) // test packages run at the same time, and share the directory
	if err != nil {
		return "", err
	}
	defer func() { _ = parent.Close() }()
	if err := syscall.Flock(int(parent.Fd()), syscall.LOCK_EX); err != nil {
		return "", fmt.Errorf("locking %s: %w", parent.Name(), err)
	}
	if hasJar(jars, strings.Split(artifacts[0], ":")[1]) {
		return jars, nil
	}
	var pom strings.Builder
	pom.WriteString(`<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>
<groupId>troupe</groupId><artifactId>jars</artifactId><version>1</version><packaging>pom</packaging>
<dependencies>
`)
	for _, a := range artifacts {
		part := strings.Split(a, ":")
		pom.WriteString("<dependency>")
		for i, tag := range []string{"groupId", "artifactId", "version"} {
			fmt.Fprintf(&pom, "<%s>%s</%[1]s>", tag, part[i])
		}
		pom.WriteString("</dependency>\n")
	}
	pom.WriteString("</dependencies></project>\n")
	name := filepath.Join(jars, "..", "pom.xml")
	if err := os.WriteFile(name, []byte(pom.String()), 0o644); err != nil {
		return "", err
	}
	mvn := exec.CommandContext(ctx, "mvn", "-q", "-B", "-ntp", "-f", name, "dependency:copy-dependencies", "-DincludeScope=runtime", "-DoutputDirectory="+jars)
	mvn.Env = append(os.Environ(), "MAVEN_OPTS=-XX:TieredStopAtLevel=1 "+os.Getenv("MAVEN_OPTS"))
	if out, err := mvn.CombinedOutput(); err != nil {
		return "", fmt.Errorf("fetching %s with mvn: %w (give the jars of Apache Kafka with -kafka DIR)\n%s", artifacts[0], err, out)
	}
	return jars, nil
}
