package controller

import (
	"fmt"
	"strconv"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
)

// One node bootstraps a cluster, and the others register later. A topic created in between would get too few replicas,
// and min.insync.replicas is capped by the replica count. So the cluster's first entry records how many nodes are
// expected. While that record stands, also after a restart, no broker is ready and no topic is created.

const expectSetting = "peer.bootstrap.expect"

func expectedNodes(n int) image.Record {
	r := &image.ConfigChanged{
		Resource: protocol.ResourceBroker, Name: image.BootstrapResource, Key: expectSetting, Null: n == 0,
	}
	if n > 0 {
		r.Value = strconv.Itoa(n)
	}
	return r
}

func configuredNodes(static []protocol.ConfigEntry) int {
	b, err := config.NewBroker(config.Values{Static: static})
	invariant.Check(err == nil, "unchecked settings: %v", err)
	return b.Peer.Expect
}

// beginBootstrap returns the records that accompany image.ClusterFounded.
func beginBootstrap(now *Now) (records []image.Record) {
	if n := configuredNodes(now.Static); n > 1 {
		records = append(records, expectedNodes(n))
	}
	if now.Restore != nil {
		records = append(records, &image.RestoreSet{Restore: *now.Restore})
	}
	return records
}

// EndBootstrap returns the record that makes a new cluster ready, once the expected nodes are live and the metadata
// quorum has as many voters as they allow, up to quorumSize. A controller that was restarted with a lower
// peer.bootstrap.expect other than 0 waits for that many.
func EndBootstrap(img *image.Image, now Now, voters, quorumSize int) []image.Record {
	expected := img.ExpectedNodes()
	if expected == 0 {
		return nil
	}
	if configured := configuredNodes(now.Static); configured > 0 {
		expected = min(expected, configured)
	}
	size := min(expected, quorumSize)
	if len(img.LiveNodes()) < expected || voters < size-1+size%2 {
		return nil
	}
	return []image.Record{expectedNodes(0)}
}

// bootstrapping refuses new topics, with a retriable error, until the expected nodes have joined.
func (d *decider) bootstrapping() protocol.Fault {
	expected := d.img.ExpectedNodes()
	if expected == 0 {
		return protocol.Fault{}
	}
	return fault(protocol.LeaderNotAvailable, fmt.Sprintf("The new cluster is not ready: %d of %d nodes have joined.",
		len(d.img.LiveNodes()), expected))
}
