// Package upgrade keeps a node whose metadata is below image.LevelOldest from running beside an earlier release. The
// first controller raises such metadata, which cannot be undone and stops the releases that do not support the level.
package upgrade

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/transport/peer"
)

const (
	// Feature is in the peer.Identity of every node from 0.6.0 on.
	Feature = "upgrades-metadata"
	// surveyTimeout is how long a node waits for an address that does not respond, and then for its connections to end.
	surveyTimeout = 3 * time.Second
)

// IsEarlierRelease reports whether a node with these features can run below image.LevelOldest.
func IsEarlierRelease(features []string) bool { return !slices.Contains(features, Feature) }

// Node is one that is about to start.
type Node struct {
	Env      env.Env
	Settings *config.Broker
	// Self is the identity with which it greets the others. Check adds the cluster.
	Self peer.Identity
	// LastAddresses reads where the other nodes were, from the directory of the metadata log.
	LastAddresses func(env.FS) map[protocol.NodeID]string
}

// Check reports whether the node belongs to a cluster whose stored metadata needs an upgrade. It then fails if another
// node runs an earlier release. It writes nothing.
func (n Node) Check(ctx context.Context) (bool, error) {
	if n.Settings.Peer.Listener == "" {
		return false, nil
	}
	img, addresses := n.readStored()
	if img == nil || img.Level() >= image.LevelOldest {
		return false, nil
	}
	n.Self.Cluster = img.ClusterID
	node, err := n.findEarlierRelease(ctx, append(addresses, n.Settings.Peer.Join...))
	if node != protocol.NoNode {
		err = fmt.Errorf("%w, and node %d runs an earlier release; nothing was changed", cluster.ErrOldLevel, node)
	}
	return true, err
}

// readStored returns the node's metadata and the last addresses of the other nodes. It returns nil if there is no
// readable metadata: the start explains that.
func (n Node) readStored() (*image.Image, []string) {
	for _, path := range append([]string{n.Settings.MetadataLogDir}, n.Settings.LogDirs...) {
		files, err := n.Env.LookFS(path)
		if err != nil {
			continue
		}
		stored, err := cluster.Salvage(files)
		addresses := n.LastAddresses(files)
		_ = files.Close() // nothing was written
		if err == nil {
			return stored.Image, slices.Sorted(maps.Values(addresses))
		}
	}
	return nil, nil
}

// findEarlierRelease greets the nodes at the addresses, and returns one that runs an earlier release, or NoNode.
func (n Node) findEarlierRelease(ctx context.Context, addresses []string) (protocol.NodeID, error) {
	waiting, cancel := context.WithTimeout(ctx, surveyTimeout)
	system := actors.NewSystem(actors.Config{Address: n.Self.Address(), Env: n.Env})
	defer func() {
		cancel()
		stopping, stopped := context.WithTimeout(context.WithoutCancel(ctx), surveyTimeout)
		defer stopped()
		_ = system.Shutdown(stopping) // its actors hold nothing but connections
	}()
	s := &survey{pending: slices.Clone(addresses), result: make(chan protocol.NodeID, 1)}
	subscriber, err := system.Spawn(actors.Spec{Name: "survey", New: func() actors.Actor { return s }})
	if err != nil {
		return protocol.NoNode, err
	}
	links, err := peer.Listen(system, peer.Config{
		Self: n.Self, Secret: n.Settings.Peer.Secret, Net: n.Env.Net, Table: protocol.Table(),
		Metrics: &peer.Metrics{}, Subscriber: subscriber,
	})
	if err != nil {
		return protocol.NoNode, err
	}
	for _, address := range addresses {
		links.Seek(address)
	}
	select {
	case node := <-s.result:
		return node, nil
	case <-waiting.Done():
		return protocol.NoNode, ctx.Err()
	}
}

// survey is the actor that hears what is at each address.
type survey struct {
	pending []string
	result  chan protocol.NodeID
}

// Receive implements actors.Actor.
func (s *survey) Receive(ctx *actors.Context, msg any) {
	if m, ok := msg.(*peer.Sought); ok {
		if m.Node != protocol.NoNode && IsEarlierRelease(m.Features) {
			s.end(ctx, m.Node)
			return
		}
		s.pending = slices.DeleteFunc(s.pending, func(address string) bool { return address == m.Address })
	}
	if len(s.pending) == 0 {
		s.end(ctx, protocol.NoNode)
	}
}

func (s *survey) end(ctx *actors.Context, node protocol.NodeID) {
	select {
	case s.result <- node:
	default: // the first result stands
	}
	ctx.StopSelf()
}
