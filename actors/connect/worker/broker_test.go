package worker

import (
	"context"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/troupe-broker/troupe/actors/testkit"
)

// hall is a fake broker with workers around it.
type hall struct {
	*floor
	brokers []string
	cluster *kfake.Cluster
	listen  func(network, address string) (net.Listener, error)
	dial    func(ctx context.Context, network, address string) (net.Conn, error) // nil for TCP
}

func open(t *testing.T) *hall {
	t.Helper()
	return openWith(t, net.Listen)
}

// inVirtualTime runs a test on an in-memory network, where durations do not depend on the machine.
func inVirtualTime(t *testing.T, test func(*testing.T, *hall)) {
	synctest.Test(t, func(t *testing.T) {
		var network kfake.VirtualNetwork
		h := openWith(t, network.Listen)
		h.dial = func(ctx context.Context, kind, address string) (net.Conn, error) {
			conn, err := testkit.LikeSockets(network.DialContext)(ctx, kind, address)
			if err != nil && ctx.Err() == nil {
				return nil, syscall.ECONNREFUSED
			}
			return conn, err
		}
		test(t, h)
		time.Sleep(time.Minute) // the clock stops at the end, and goroutines that sleep would remain
	})
}

func openWith(t *testing.T, listen func(network, address string) (net.Listener, error)) *hall {
	t.Helper()
	cluster, err := kfake.NewCluster(kfake.Ports(testkit.Port(t)), kfake.ListenFn(listen),
		kfake.GroupMinSessionTimeout(time.Second))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	return &hall{&floor{t: t, running: map[string]string{}, begun: map[string]int{}}, cluster.ListenAddrs(), cluster,
		listen, nil}
}
