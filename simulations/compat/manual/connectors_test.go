package manual

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

// connectorSystems groups the pages in docs/connectors by the external system that their examples share.
var connectorSystems = []struct {
	name    string
	prepare func(*testing.T, exampleShell) exampleShell
	pages   []string
}{
	{"mariadb", withMariaDB, []string{"mysql-cdc"}},
	{"postgres", withPostgres, []string{"postgres-cdc", "sql-source", "sql-sink"}},
	{"minio", withMinIO, []string{"s3-source", "s3-sink"}},
	{"pyiceberg", withPyIceberg, []string{"iceberg-sink"}},
	{"http", withHTTPPort, []string{"http-source", "http-sink"}},
	{"broker", withSourceBrokerPorts, []string{"mirror"}},
	{"local", nil, []string{"file-source", "file-sink", "generator"}},
}

var (
	createdConnector = regexp.MustCompile(`(?m)^troupe connect create (\S+) .*connector\.class=(\S+)`)
	connectorParts   = []string{"Prerequisites", "Example", "Delivery guarantee", "Failures", "Limits"}
)

func TestConnectorPages(t *testing.T) {
	worker := startExampleWorker(t)
	t.Run("complete", func(t *testing.T) { checkEveryConnectorHasAPage(t, worker) })
	for _, system := range connectorSystems {
		t.Run(system.name, func(t *testing.T) {
			t.Parallel()
			shell := worker
			if system.prepare != nil {
				shell = system.prepare(t, shell)
			}
			for _, page := range system.pages {
				t.Run(page, func(t *testing.T) { runConnectorPage(t, shell, "connectors/"+page+".md") })
			}
		})
	}
}

// runConnectorPage runs every sh block. One that a text block follows is repeated until it prints that text, so it
// must only read.
func runConnectorPage(t *testing.T, shell exampleShell, page string) {
	shell.dir = t.TempDir()
	steps := blocks(t, page, "sh text")
	if len(steps) == 0 || steps[len(steps)-1].language != "text" {
		t.Fatal("the example does not end with its result")
	}
	for len(steps) > 0 {
		step := steps[0]
		steps = steps[1:]
		switch {
		case step.language != "sh":
			t.Fatalf("no command prints %q", step.code)
		case strings.HasPrefix(step.code, anotherTerminal):
			shell.serve(t, step.code)
		case len(steps) > 0 && steps[0].language == "text":
			shell.expect(t, step.code, steps[0].code)
			steps = steps[1:]
		default:
			shell.run(t, step.code)
			shell = shell.withExportsOf(step.code)
			for _, created := range createdConnector.FindAllStringSubmatch(step.code, -1) {
				t.Cleanup(func() { removeConnector(t, shell, created[1]) })
			}
		}
	}
}

// removeConnector keeps a connector from using ports that the test is about to release.
func removeConnector(t *testing.T, shell exampleShell, name string) {
	if t.Failed() {
		t.Log(shell.output("troupe connect status " + name + " || true; troupe why " + name))
	}
	shell.run(t, "troupe connect delete --yes "+name)
}

func checkEveryConnectorHasAPage(t *testing.T, shell exampleShell) {
	pageOf := map[string]string{} // by class
	tested := 0
	for _, system := range connectorSystems {
		for _, name := range system.pages {
			tested++
			page := "connectors/" + name + ".md"
			text := read(t, "docs/"+page)
			for _, part := range connectorParts {
				if !strings.Contains(text, "\n## "+part+"\n") {
					t.Errorf("%s has no section %q", page, part)
				}
			}
			for _, step := range blocks(t, page, "sh") {
				for _, created := range createdConnector.FindAllStringSubmatch(step.code, -1) {
					pageOf[created[2]] = page
				}
			}
		}
	}
	files, err := filepath.Glob(filepath.Join(root, "docs/connectors/*.md"))
	check(t, err)
	if len(files) != tested {
		t.Errorf("connectorSystems lists %d of the %d pages", tested, len(files))
	}

	var plugins []struct{ Class string }
	check(t, json.Unmarshal([]byte(shell.run(t, "troupe connect plugins -o json")), &plugins))
	if len(plugins) != len(pageOf) {
		t.Errorf("the worker has %d connectors, and the examples use %d", len(plugins), len(pageOf))
	}
	index := read(t, "docs/connectors.md")
	for _, plugin := range plugins {
		class := plugin.Class[strings.LastIndex(plugin.Class, ".")+1:]
		if pageOf[class] == "" {
			t.Errorf("%s has no page with a tested example", class)
		} else if !strings.Contains(index, "[`"+class+"`]("+pageOf[class]+")") {
			t.Errorf("the index does not link %s to %s", class, pageOf[class])
		}
	}
}

// startExampleWorker runs the broker and worker of the index page, and returns a shell whose commands use them.
func startExampleWorker(t *testing.T) exampleShell {
	binary, err := process.Build(t.TempDir())
	check(t, err)
	port, flags := reserveDevPorts(t)
	broker, worker := testkit.Loopback(port), testkit.Address(t)
	shell := newExampleShell(t, binary).withEnv("TROUPE_BROKERS="+broker, "TROUPE_CONNECT="+worker)

	dev := shell.replacing("troupe dev", "troupe dev "+flags+" --set connect.listeners=http://"+worker)
	dev.serverPort = port
	for _, step := range blocks(t, "connectors.md", "sh") {
		if strings.HasPrefix(step.code, anotherTerminal) {
			dev.serve(t, step.code)
		}
	}
	testkit.Eventually(t, func() error {
		_, err := shell.output("troupe connect list")
		return err
	})
	return shell.replacing("127.0.0.1:9092", broker)
}

// reserveDevPorts returns a Kafka port, and the flags that move every listener of troupe dev to a reserved port.
func reserveDevPorts(t *testing.T) (port int, flags string) {
	port = testkit.Ports(t, 21) // the peer port is port+20
	flags = fmt.Sprintf("--port %d", port)
	for i, listener := range []string{"http", "console", "registry", "catalog"} {
		flags += fmt.Sprintf(" --%s-port %d", listener, port+1+i)
	}
	return port, flags
}

func withSourceBrokerPorts(t *testing.T, shell exampleShell) exampleShell {
	port, flags := reserveDevPorts(t)
	shell.serverPort = port
	return shell.replacing("--port 9192 --http-port 9744", flags, "9192", strconv.Itoa(port))
}

func withHTTPPort(t *testing.T, shell exampleShell) exampleShell {
	need.Programs(t, "python3")
	shell.serverPort = testkit.Port(t)
	return shell.replacing("8000", strconv.Itoa(shell.serverPort))
}

func withPostgres(t *testing.T, shell exampleShell) exampleShell {
	need.Postgres(t)
	need.Programs(t, "psql", "jq")
	port := testkit.Port(t)
	server, err := process.StartPostgres(testkit.Loopback(port), nil)
	check(t, err)
	t.Cleanup(server.Remove)
	check(t, server.Exec("ALTER ROLE postgres PASSWORD 'secret'"))
	return shell.replacing("5432", strconv.Itoa(port))
}

func withMariaDB(t *testing.T, shell exampleShell) exampleShell {
	need.MariaDB(t)
	need.Programs(t, "mysql", "jq")
	port := testkit.Port(t)
	server, err := process.StartMariaDB(testkit.Loopback(port), map[string]string{"binlog-row-metadata": "FULL"})
	check(t, err)
	t.Cleanup(server.Remove)
	return shell.replacing("3306", strconv.Itoa(port))
}

func withMinIO(t *testing.T, shell exampleShell) exampleShell {
	need.Programs(t, "aws")
	server, err := process.StartMinIO(need.MinIO(t), t.TempDir(), testkit.Ports(t, 2))
	check(t, err)
	t.Cleanup(server.Kill)
	return shell.replacing("http://127.0.0.1:9000", server.Endpoint,
		"my-key", process.ObjectAccessKey, "my-secret", process.ObjectSecretKey)
}

func withPyIceberg(t *testing.T, shell exampleShell) exampleShell {
	need.Programs(t, "python3")
	return shell.withEnv("PYTHONPATH=" + need.Installed(t, "iceberg"))
}
