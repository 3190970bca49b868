package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/transport/native"
)

// produceNatively writes to the first three partitions of the topic "orders".
func produceNatively(t *testing.T, address string) error {
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	c, err := native.Connect(ctx, native.Config{Addresses: []string{address}})
	if err != nil {
		return err
	}
	defer func() { _ = c.Close(t.Context()) }()
	c.AutoCreate("orders")
	producer, err := c.System().Spawn(client.Produce(client.Production{Routes: c.Routes()}))
	for p := int32(0); p < 3 && err == nil; p++ {
		var reply any
		m := &protocol.ProduceRecords{Topic: "orders", Partition: p, Records: []protocol.Record{{}}}
		reply, err = c.System().AskWait(t.Context(), producer, m)
		if r, ok := reply.(*protocol.RecordsProduced); ok && r.Failed() {
			err = r.Code
		}
	}
	return err
}

func TestDevServesNativeClients(t *testing.T) {
	t.Parallel()
	const acls = "--topics orders:3 --set authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
	for name, c := range map[string]struct {
		flags string
		want  error
	}{
		"one node":     {flags: "--set num.partitions=3"},
		"three nodes":  {flags: "--nodes 3 --topics orders:3"},
		"ACLs apply":   {acls, protocol.TopicAuthorizationFailed},
		"a super user": {flags: acls + " --set super.users=User:ANONYMOUS"},
		"disabled":     {"--set native.clients.enable=false", protocol.UnsupportedVersion},
	} {
		t.Run(name, func(t *testing.T) {
			port, httpPort := devPorts(t)
			args := strings.Fields(fmt.Sprintf("dev --port %d --http-port %d %s", port, httpPort, c.flags))
			s, _ := startServer(t, append(args, "--data", t.TempDir())...)
			s.waitFor(t, "Stop:")
			if err := produceNatively(t, testkit.Loopback(port)); !errors.Is(err, c.want) {
				t.Fatalf("got %v, want %v", err, c.want)
			}
		})
	}
}
