package server

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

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
		"listeners=PLAINTEXT://a:1 connect.security.protocol=SSL":        "try set connect.security.protocol",
	} {
		broker, err := BrokerSettings("", nil, strings.Fields(flags))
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
	err := &problem.Error{What: "cannot start the worker",
		Cause: fmt.Errorf("creating topic connect-configs: %w", kerr.InvalidReplicationFactor)}
	if got := insideAdvice(err, problem.Explain(err)); !strings.Contains(got, "wait for the other nodes to join") {
		t.Error(got)
	}
}
