package node

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/peer"
)

// waitingFirst and waitingAgain are when a node that cannot serve yet says what it waits for.
const (
	waitingFirst = time.Second
	waitingAgain = 5 * time.Second
)

// awaitReady waits until clients can be served, and says now and then what is missing.
func (n *Node) awaitReady(ctx context.Context, ready <-chan struct{}) error {
	again := time.NewTimer(waitingFirst)
	defer again.Stop()
	for {
		select {
		case <-ready:
			return nil
		case err := <-n.broken:
			return err
		case <-ctx.Done():
			return ctx.Err()
		case <-again.C:
			n.sayNotReady()
			again.Reset(waitingAgain)
		}
	}
}

// sayNotReady tells which nodes the metadata may wait for: most of those that vote on it must be there.
func (n *Node) sayNotReady() {
	if n.links == nil {
		var next []any
		if len(lastAddresses(n.metadata.fs)) > 0 {
			next = []any{"next", "this node has been in a cluster: if the others still exist, set peer.listeners again"}
		}
		n.log.Info(errNotReady.Error(), next...)
		return
	}
	if err := n.checkBootstrap(); err != nil {
		n.log.Info(err.Error(), "linked", n.links.Linked(),
			"next", "start the missing nodes; to do without them, restart with a lower peer.bootstrap.expect")
		return
	}
	linked, unlinked := n.links.Linked(), []string{}
	for node, address := range lastAddresses(n.metadata.fs) {
		if !slices.Contains(linked, node) {
			unlinked = append(unlinked, fmt.Sprintf("node %d at %s", node, address))
		}
	}
	if n.images.InTouch() {
		n.log.Info(errNotReady.Error(), "linked", linked)
		return
	}
	slices.Sort(unlinked)
	n.log.Info("waiting for the cluster: no metadata quorum; a majority of the voters must run with their metadata",
		"linked", linked, "missing", unlinked,
		"next", "start the missing nodes; if most voters have lost their data, see troupe cluster recover --help")
}

// checkBootstrap fails while a new cluster waits for the nodes of peer.bootstrap.expect.
func (n *Node) checkBootstrap() error {
	img := n.images.Load()
	if expected := img.ExpectedNodes(); expected > 0 {
		return fmt.Errorf("waiting for the new cluster: %d of %d nodes have joined", len(img.LiveNodes()), expected)
	}
	return nil
}

// sayWaiting is the timer of a node that belongs to no cluster yet.
type sayWaiting struct{}

// wait is what a node that belongs to no cluster yet tells whoever started it: why nothing happens, and what to do.
type wait struct {
	log     *slog.Logger       // may be nil
	trouble map[string]trouble // by address, or by node once that is known
}

// trouble is why there is no link to another node.
type trouble struct {
	end peer.End
	why string
}

// note takes news of an address or a node.
func (w *wait) note(where string, up bool, end peer.End, why string) {
	if delete(w.trouble, where); !up {
		w.trouble[where] = trouble{end, why}
	}
}

// say writes one line: a warning if waiting longer does not help. known are the other nodes that are linked and in no cluster either.
func (w *wait) say(self protocol.NodeID, known []protocol.NodeID, expect int) {
	if w.log == nil {
		return
	}
	text, next := "waiting for a cluster to join", "start the nodes of the cluster, or check the addresses in peer.join (--join)"
	level, missing := slog.LevelInfo, expect-len(known)-1
	switch {
	case expect == 0 && len(known) > 0:
		text = "waiting for a cluster to join: no discovered node belongs to one"
		next = fmt.Sprintf("to bootstrap one, start each node with peer.bootstrap.expect=%d (--bootstrap-expect)", len(known)+1)
	case missing > 0:
		text = fmt.Sprintf("waiting for %d more of %d nodes to bootstrap a cluster", missing, expect)
		next = "start them, with the same peer.join (--join) and peer.bootstrap.expect (--bootstrap-expect)"
	case expect > 0:
		text = "waiting for the node with the lowest node.id to bootstrap the cluster"
		next = "start all nodes with the same peer.bootstrap.expect (--bootstrap-expect)"
	}
	unreached, refused := w.troubles()
	if len(refused) > 0 {
		level, next = slog.LevelWarn, strings.Join(refused, "; ")
	}
	here := slices.Sorted(slices.Values(append(known, self)))
	w.log.Log(context.Background(), level, text, "here", here, "unreached", unreached, "next", next)
}

// troubles are those that may pass by themselves, and those of nodes that are there and will not have this one: they say what to do.
func (w *wait) troubles() (unreached, refused []string) {
	for _, where := range slices.Sorted(maps.Keys(w.trouble)) {
		switch t := w.trouble[where]; {
		case t.end >= peer.EndedForeign:
			refused = append(refused, where+": "+t.why)
		case t.end == peer.EndedGone:
			unreached = append(unreached, where+": connection refused")
		case t.end == peer.EndedUnreachable:
			unreached = append(unreached, where+": no response")
		default:
			unreached = append(unreached, where+": "+t.why)
		}
	}
	return unreached, refused
}
