package native

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/peer"
)

func TestNewRequestsAreNotSentToAnOlderBroker(t *testing.T) {
	p := present{&Client{}}
	p.known.Store(&routes{
		home: 1, topics: map[protocol.TopicID]*protocol.RouteTopic{{}: {Leaders: []protocol.NodeID{1, 2, 3}}},
		linked: map[protocol.NodeID]peer.Identity{1: {Node: 1}, 2: {Node: 2, Features: []string{FeatureExtended}}},
	})
	for i, want := range []protocol.Code{protocol.UnsupportedVersion, protocol.None, protocol.LeaderNotAvailable} {
		tp := protocol.TopicPartition{Partition: int32(i)}
		_, finder := p.OffsetFinder(tp)
		_, leader := p.ShareLeader(tp)
		if finder.Code != want || leader.Code != want {
			t.Errorf("partition %d: %+v and %+v", i, finder, leader)
		}
	}
	_, coordinator := p.ShareCoordinator("g")
	_, explainer := p.TopicExplainer()
	if coordinator.Code != protocol.UnsupportedVersion || explainer.Code != protocol.UnsupportedVersion {
		t.Errorf("%+v and %+v", coordinator, explainer)
	}
}
