package node

import (
	"errors"
	"log/slog"
	"net"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/transport/peer"
)

// Whoever started a node that waits reads who is there, who is missing and what to do; it is a warning if waiting does not help.
func TestANodeThatWaitsSaysForWhat(t *testing.T) {
	gone := func(w *wait) { w.note("b:1", false, peer.EndedGone, "connection refused") }
	for name, c := range map[string]struct {
		known  []protocol.NodeID
		expect int
		news   func(*wait)
		says   []string
	}{
		"nobody to join":        {nil, 0, gone, []string{"level=INFO", "a cluster to join", "b:1: connection refused", "peer.join"}},
		"nobody will found":     {[]protocol.NodeID{3, 2}, 0, gone, []string{"level=INFO", "no discovered node belongs to one", "[1 2 3]", "--bootstrap-expect", "=3"}},
		"too few":               {[]protocol.NodeID{2}, 3, gone, []string{"level=INFO", "1 more of 3 nodes", "[1 2]", "b:1", "start them"}},
		"another secret":        {nil, 2, func(w *wait) { w.note("b:1", false, peer.EndedSecret, "give all the same") }, []string{"level=WARN", "b:1: give all the same"}},
		"somebody else founds":  {[]protocol.NodeID{0}, 2, func(*wait) {}, []string{"the lowest node.id"}},
		"it has come meanwhile": {nil, 3, func(w *wait) { gone(w); w.note("b:1", true, 0, "") }, []string{"2 more", "unreached=[]"}},
	} {
		var out strings.Builder
		w := wait{slog.New(slog.NewTextHandler(&out, nil)), map[string]trouble{}}
		c.news(&w)
		w.say(1, c.known, c.expect)
		for _, want := range c.says {
			if !strings.Contains(out.String(), want) {
				t.Errorf("%s: %s does not say %q", name, out.String(), want)
			}
		}
	}
}

// The second node of a machine cannot have the default port of http.listener. Nobody asked for it, so the node runs without and says so; a port that
// somebody did ask for ends the start.
func TestATakenDefaultPortDoesNotStopANodeOfACluster(t *testing.T) {
	taken, err := net.Listen("tcp", testkit.Address(t))
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	of := func(more ...protocol.ConfigEntry) (*Node, string, error) {
		var out strings.Builder
		b := settings(t, append(more, protocol.ConfigEntry{Key: "listeners", Value: "PLAINTEXT://" +
			testkit.Address(t)}, protocol.ConfigEntry{Key: "log.dirs", Value: t.TempDir()},
			protocol.ConfigEntry{Key: "peer.listeners", Value: testkit.Address(t)})...)
		b.HTTPListener = taken.Addr().String() // as if it were the default
		n, err := Start(t.Context(), osenv.New(), Config{Settings: b, Logger: slog.New(slog.NewTextHandler(&out, nil))})
		if err == nil {
			err = n.Stop(t.Context())
		}
		return n, out.String(), err
	}
	n, log, err := of()
	if err != nil || len(n.HTTPAddresses()) != 0 || strings.Count(log, "health and metrics endpoints are disabled") != 1 || !strings.Contains(log, "--set http.listener=HOST:PORT") {
		t.Errorf("%v\n%s", err, log)
	}
	_, _, err = of(protocol.ConfigEntry{Key: "http.listener", Value: taken.Addr().String()})
	if at := (*ListenError)(nil); !errors.As(err, &at) || at.Setting != "http.listener" {
		t.Errorf("a port that was asked for: %v", err)
	}
}
