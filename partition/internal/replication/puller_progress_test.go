package replication

import (
	"testing"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/replication/window"
)

func TestTheNextPullCarriesTheProgressUnlessTheDiskIsSlow(t *testing.T) {
	leader, replica := actors.NewPID("2", "feeder"), actors.NewPID("1", "replica")
	reach := func(protocol.NodeID, string) actors.PID { return leader }
	h := actortest.New(t, NewPuller(PullerConfig{Node: 1, Reach: reach}).New())
	turn := func(msg any) []actortest.Effect { return append(h.Deliver(msg), h.EndTurn()...) }
	respond := func(m *protocol.PullRecords) {
		t.Helper()
		parts := []protocol.PulledPartition{{Partition: tp0, LeaderEpoch: 3, Batches: batchOf(t, "v")}}
		sent := turn(&protocol.RecordsPulled{Answer: protocol.Answer{ID: m.ID}, Partitions: parts})
		actortest.Take[*Pulled](t, sent)
		if len(actortest.Messages(sent)) != 1 {
			t.Fatalf("the next request did not wait: %#v", sent)
		}
	}
	at := protocol.PullPosition{Partition: tp0, LeaderEpoch: 3}
	respond(actortest.Take[*protocol.PullRecords](t, turn(&Follow{From: replica, Leader: 2, At: at})))

	flushed := protocol.ReplicaPosition{Partition: tp0, LeaderEpoch: 3, End: 1, Flushed: 1}
	sent := turn(&Progress{From: replica, At: flushed, Settled: 1})
	m := actortest.Take[*protocol.PullRecords](t, sent)
	if len(sent) != 1 || len(m.Progress) != 1 || m.Progress[0] != flushed {
		t.Fatalf("want one request with the progress: %#v", sent)
	}

	respond(m)
	actortest.Take[*protocol.PullRecords](t, append(h.Advance(window.ProgressWait), h.EndTurn()...))
}
