package cli

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/transport/native"
)

// devNative starts dev and returns what its banner says after Native.
func devNative(t *testing.T, flags string) string {
	t.Helper()
	port, httpPort := devPorts(t)
	line := fmt.Sprintf("dev --port %d --http-port %d %s", port, httpPort, flags)
	args := append(strings.Fields(line), "--data", t.TempDir())
	s, _ := startServer(t, args...)
	s.waitFor(t, "Stop:")
	return regexp.MustCompile(`Native +(.*)`).FindStringSubmatch(s.String())[1]
}

// produceNatively writes to the first three partitions of the topic "orders".
func produceNatively(t *testing.T, address, secret string, connect time.Duration) error {
	ctx, cancel := context.WithTimeout(t.Context(), connect)
	defer cancel()
	c, err := native.Connect(ctx, native.Config{Addresses: []string{address}, Secret: secret})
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
	nativePort := testkit.PortText(t)
	const acls = "--topics orders:3 --set authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
	for name, c := range map[string]struct {
		flags, secret string
		want          error
	}{
		"one node":    {flags: "--set num.partitions=3"},
		"three nodes": {flags: "--nodes 3 --topics orders:3"},
		"ACLs apply":  {acls + " --set peer.client.secret=s", "s", protocol.TopicAuthorizationFailed},
	} {
		t.Run(name, func(t *testing.T) {
			address := devNative(t, c.flags)
			err := produceNatively(t, address, c.secret, time.Minute)
			if !errors.Is(err, c.want) || !strings.HasPrefix(address, "127.0.0.1:") {
				t.Fatalf("at %s: %v, want %v", address, err, c.want)
			}
		})
	}
	t.Run("the Kafka listener without a secret", func(t *testing.T) {
		address := strings.Fields(devNative(t, acls+" --set super.users=User:ANONYMOUS"))[0]
		if err := produceNatively(t, address, "", time.Minute); err != nil {
			t.Fatal(address, err)
		}
	})
	t.Run("off without a secret", func(t *testing.T) {
		if got := devNative(t, acls+" --set native.clients.enable=false"); !strings.HasPrefix(got, "off: ") {
			t.Fatal(got)
		}
	})
	t.Run("fixed port and wrong secret", func(t *testing.T) {
		address := devNative(t, "--native-port "+nativePort+" --topics orders:3 --set peer.client.secret=s")
		if err := produceNatively(t, address, "", 300*time.Millisecond); err == nil ||
			address != "127.0.0.1:"+nativePort {
			t.Fatal(address, err)
		}
		second := strings.Fields("dev --port " + testkit.PortText(t) + " --http-port " + testkit.PortText(t) +
			" --native-port " + nativePort + " --data")
		_, errs, code := (&session{}).run("", append(second, t.TempDir()))
		if code == 0 || !strings.Contains(errs, "cannot serve native clients") {
			t.Fatalf("exit %d: %s", code, errs)
		}
	})
}
