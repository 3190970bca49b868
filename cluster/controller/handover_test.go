package controller

import (
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

// confirmation is what the leader of a partition sends once its successor has caught up.
func confirmation(img *image.Image, tp protocol.TopicPartition) *protocol.AlterPartitions {
	_, p := img.Find(tp)
	n, _ := img.Node(p.Leader)
	return &protocol.AlterPartitions{Node: n.ID, Incarnation: n.Incarnation, Partitions: []protocol.InSyncChange{{
		Partition: tp, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch, HandedOver: true,
	}}}
}

// confirmHandovers returns the records that end all pending handovers.
func confirmHandovers(img *image.Image, now Now) (out []image.Record) {
	for t := range img.EachTopic {
		for i, p := range t.EachPartition {
			if p.Handover() != nil {
				tp := protocol.TopicPartition{Topic: t.ID, Partition: i}
				out = append(out, Decide(img, now, confirmation(img, tp)).Records...)
			}
		}
	}
	return out
}

func (e *election) shutDown(node protocol.NodeID) {
	n, _ := e.img.Node(node)
	e.apply(&image.BrokerChanged{Node: node, Epoch: n.Epoch, InControlledShutdown: true})
}

func (e *election) command(c any) (response any) {
	decided := Decide(e.img, e.now, c)
	e.apply(decided.Records...)
	return decided.Answer
}

var electionNamed = protocol.NamedPartition{Topic: "t"}

// reassignTo cancels the reassignment if there are no replicas.
func (e *election) reassignTo(replicas ...protocol.NodeID) {
	e.command(&protocol.ReassignPartitions{Partitions: []protocol.Reassignment{
		{NamedPartition: electionNamed, Replicas: replicas, Cancel: len(replicas) == 0},
	}})
}

func (e *election) electPreferred() any {
	return e.command(&protocol.ElectLeaders{Partitions: []protocol.NamedPartition{electionNamed}})
}

func (e *election) force() {
	e.apply(ForceHandovers(e.img, e.now, []protocol.TopicPartition{electionPartition})...)
}

func (e *election) expectPending(t *testing.T, leader, successor protocol.NodeID) {
	t.Helper()
	e.expect(t, "during the handover", leader)
	p := e.partition()
	if p.Handover() == nil || p.Handover().Successor != successor || !slices.Contains(p.ISR, leader) {
		t.Fatalf("handover %+v with ISR %v, want one to node %d", p.Handover(), p.ISR, successor)
	}
}

// plannedChanges each move the leadership from node 1 to node 2.
var plannedChanges = map[string]func(*election){
	"controlled shutdown": func(e *election) { e.shutDown(1) },
	"preferred election":  func(e *election) { e.reassignTo(2, 1, 3); e.electPreferred(); e.electPreferred() },
	"reassignment":        func(e *election) { e.reassignTo(2, 3) },
	"leader balancing": func(e *election) {
		e.reassignTo(2, 1, 3)
		for range 2 {
			records, _ := Balance(e.img, e.now, 10)
			e.apply(records...)
		}
	},
	"maintenance": func(e *election) {
		e.apply(&image.ConfigChanged{
			Resource: protocol.ResourceBroker, Name: image.BrokerResource(1), Key: "broker.maintenance", Value: "true",
		})
		e.apply(Demote(e.img, e.now, 10)...)
		e.apply(Demote(e.img, e.now, 10)...)
	},
	"cancelled reassignment": func(e *election) {
		change := changeOf(electionPartition.Topic, 0, e.partition())
		change.Replicas, change.Adding = []protocol.NodeID{1, 9, 2, 3}, []protocol.NodeID{1, 9}
		e.apply(change)
		e.reassignTo()
	},
	"shutdown of the last ISR member": func(e *election) {
		change := changeOf(electionPartition.Topic, 0, e.partition())
		change.ISR, change.ELR = []protocol.NodeID{1}, []protocol.NodeID{2}
		e.apply(change)
		e.shutDown(1)
	},
}

func TestPlannedLeaderChangeWaitsForConfirmationOrTimeout(t *testing.T) {
	for name, plan := range plannedChanges {
		for _, forced := range []bool{false, true} {
			t.Run(name, func(t *testing.T) {
				e := newLineage(1, 2, 3)
				plan(e)
				e.img, _ = image.Empty().Apply(e.img.MetadataOffset, slices.Collect(e.img.Records))
				e.expectPending(t, 1, 2)
				if !slices.ContainsFunc(e.img.ServingNodes(), func(n *image.Node) bool { return n.ID == 1 }) {
					t.Error("clients are not told of the leader")
				}
				if forced {
					e.force()
				} else {
					e.apply(confirmHandovers(e.img, e.now)...)
				}
				e.expect(t, "afterwards", 2)
				p := e.partition()
				if p.Handover() != nil || p.Moving() || p.LeaderEpoch != 6 || (p.ForcedEpoch(1) == 6) != forced {
					t.Errorf("%+v, handover %+v, forced %+v", p, p.Handover(), p.ForcedHandovers())
				}
			})
		}
	}
}

func TestConfirmationCountsOnlyForTheSuccessorThatItMeant(t *testing.T) {
	e := newLineage(1, 2, 3)
	e.shutDown(1)
	stale := confirmation(e.img, electionPartition)
	e.fence(2)
	e.command(stale)
	e.expectPending(t, 1, 3)
	e.command(confirmation(e.img, electionPartition))
	e.expect(t, "after the second confirmation", 3)
}

func TestFailoverDoesNotWaitForAHandover(t *testing.T) {
	e := newLineage(1, 2, 3)
	e.reassignTo(3, 1, 2)
	e.electPreferred()
	e.fence(1)
	if p := e.partition(); p.Leader != 3 || p.Handover() != nil || p.ForcedEpoch(1) != p.LeaderEpoch {
		t.Errorf("%+v, handover %+v, forced %+v", p, p.Handover(), p.ForcedHandovers())
	}
}

func TestElectionFailsIfItsSuccessorIsLost(t *testing.T) {
	for name, lose := range map[string]func(*election){
		"fenced": func(e *election) { e.fence(2) },
		"silent": func(e *election) {
			e.now.Alive = func(id protocol.NodeID) bool { return id != 2 }
			e.force()
		},
	} {
		e := newLineage(1, 2, 3)
		e.reassignTo(2, 1, 3)
		response := e.electPreferred().(*protocol.LeadersElected)
		if !AwaitsHandover(e.img, response) {
			t.Fatalf("%s: the response does not wait", name)
		}
		lose(e)
		e.expect(t, name, 1)
		ReviseElections(e.img, &protocol.ElectLeaders{}, response)
		code := response.Partitions[0].Code
		if e.partition().Handover() != nil || code != protocol.PreferredLeaderNotAvailable {
			t.Errorf("%s: handover %+v, response %v", name, e.partition().Handover(), code)
		}
	}
}
