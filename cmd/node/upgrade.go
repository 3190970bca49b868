package node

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

// The first controller raises metadata below image.LevelOldest to that level, which cannot be undone and stops the
// nodes of releases that do not support it. So a node with such metadata does not run beside an earlier release.
const (
	// featureUpgrades is in the peer.Identity of every node from 0.6.0 on.
	featureUpgrades = "upgrades-metadata"
	// surveyTimeout is how long such a node waits for an address that does not respond.
	surveyTimeout = 3 * time.Second
)

func isEarlierRelease(features []string) bool { return !slices.Contains(features, featureUpgrades) }

// checkUpgrade reports whether the node belongs to a cluster whose stored metadata needs an upgrade. It then fails if
// another node runs an earlier release. It writes nothing.
func checkUpgrade(ctx context.Context, e env.Env, settings *config.Broker) (bool, error) {
	if settings.Peer.Listener == "" {
		return false, nil
	}
	img, addresses := readStored(e, settings)
	if img == nil || img.Level() >= image.LevelOldest {
		return false, nil
	}
	node, err := findEarlierRelease(ctx, e, settings, img.ClusterID, append(addresses, settings.Peer.Join...))
	if node != protocol.NoNode {
		err = fmt.Errorf("%w, and node %d runs an earlier release; nothing was changed", cluster.ErrOldLevel, node)
	}
	return true, err
}

// readStored returns the node's metadata and the last addresses of the other nodes. It returns nil if there is no
// readable metadata: Build explains that.
func readStored(e env.Env, settings *config.Broker) (*image.Image, []string) {
	for _, path := range append([]string{settings.MetadataLogDir}, settings.LogDirs...) {
		files, err := e.LookFS(path)
		if err != nil {
			continue
		}
		stored, err := cluster.Salvage(files)
		addresses := lastAddresses(files)
		_ = files.Close() // nothing was written
		if err == nil {
			return stored.Image, slices.Sorted(maps.Values(addresses))
		}
	}
	return nil, nil
}

// findEarlierRelease greets the nodes at the addresses, and returns one that runs an earlier release, or NoNode.
func findEarlierRelease(
	ctx context.Context, e env.Env, settings *config.Broker, clusterID string, addresses []string,
) (protocol.NodeID, error) {
	waiting, cancel := context.WithTimeout(ctx, surveyTimeout)
	self := peer.Identity{
		Cluster: clusterID, Node: settings.NodeID, Directory: NewID(e.Rand), Incarnation: newIncarnation(e.Rand),
	}
	system := actors.NewSystem(actors.Config{Address: self.Address(), Env: e})
	defer func() {
		cancel()
		stopping, stopped := context.WithTimeout(context.WithoutCancel(ctx), undoTimeout)
		defer stopped()
		_ = system.Shutdown(stopping) // its actors hold nothing but connections
	}()
	s := &survey{pending: addresses, result: make(chan protocol.NodeID, 1)}
	subscriber, err := system.Spawn(actors.Spec{Name: "survey", New: func() actors.Actor { return s }})
	if err != nil {
		return protocol.NoNode, err
	}
	links, err := peer.Listen(system, peer.Config{
		Self: self, Secret: settings.Peer.Secret, Net: e.Net, Table: protocol.Table(), Metrics: &peer.Metrics{},
		Subscriber: subscriber,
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
	pending []string // not changed in place
	result  chan protocol.NodeID
}

// Receive implements actors.Actor.
func (s *survey) Receive(ctx *actors.Context, msg any) {
	if m, ok := msg.(*peer.Sought); ok {
		if m.Node != protocol.NoNode && isEarlierRelease(m.Features) {
			s.end(ctx, m.Node)
			return
		}
		s.pending = slices.DeleteFunc(slices.Clone(s.pending), func(address string) bool { return address == m.Address })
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
