package controller

import (
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
)

func newLineage(isr ...protocol.NodeID) *election {
	e := newElection("disk", isr...)
	e.now.Rand = func() uint64 { return 12345 }
	e.apply(StartTerm(e.img, e.now, Election{ID: 1, RaftTerm: 2})...)
	return e
}

func TestOnlyAnElectionWithoutSomeVoterIsAPossibleLoss(t *testing.T) {
	for name, c := range map[string]struct {
		election      Election
		skips, marked bool
	}{
		"a failover":     {Election{RaftTerm: 3, PreviousTerm: 2}, false, false},
		"a full restart": {Election{RaftTerm: 3, PreviousTerm: 2, Unanimous: true}, false, false},
		"one with observers": {
			Election{RaftTerm: 900, PreviousTerm: 2, Unanimous: true, Observers: true}, true, false,
		},
		"a voter is absent":         {Election{RaftTerm: 900, PreviousTerm: 2}, true, true},
		"that winner wrote nothing": {Election{RaftTerm: 901, PreviousTerm: 900, Unanimous: true}, true, true},
	} {
		e := newLineage(1, 2, 3)
		c.election.ID = 2
		e.apply(StartTerm(e.img, e.now, c.election)...)
		p := e.partition()
		skipped, marked := p.LeaderEpoch > protocol.RecoveryEpochGap, p.PossibleLossEpoch() == p.LeaderEpoch
		if skipped != c.skips || marked != c.marked || e.img.Term().Discontinuous != c.marked {
			t.Errorf("%s: epoch %d, possible loss in %d, %+v", name, p.LeaderEpoch, p.PossibleLossEpoch(), e.img.Term())
		}
		if again := StartTerm(e.img, e.now, c.election); again != nil {
			t.Errorf("%s: the term starts twice", name)
		}
	}
}

func TestRollbackIsDetectedEvenAfterASnapshot(t *testing.T) {
	e := newLineage(1, 2, 3)
	fork := e.img
	e.apply(&image.ProducerIDsReserved{First: 1 << 50, Next: 1<<50 + 1})
	sameTerm := e.img.Seen()
	e.apply(StartTerm(e.img, e.now, Election{ID: 2, RaftTerm: 900})...)
	laterTerm := e.img.Seen()
	for name, seen := range map[string]protocol.MetadataSeen{
		"kept": fork.Seen(), "one entry lost": sameTerm, "a term lost": laterTerm,
	} {
		e.img = fork
		e.apply(StartTerm(e.img, e.now, Election{ID: 3, RaftTerm: 3})...)
		e.fence(1)
		before := e.img
		e.img, _ = image.Empty().Apply(before.MetadataOffset, slices.Collect(before.Records))
		if e.img.Term() != before.Term() {
			t.Fatal("a snapshot changes the lineage")
		}
		e.apply(register(e.img, &e.now, &protocol.Registration{Node: 1, Seen: seen}, true)...)
		_, detected := config.Find(e.img.DefaultBrokerConfig(), config.RollbackDetected)
		p := e.partition()
		advanced := e.img.NextProducerID > seen.NextProducerID && p.PossibleLossEpoch() > seen.LeaderEpoch
		if want := name != "kept"; detected != want || advanced != want || e.img.Term().Discontinuous != want {
			t.Errorf("%s: detected %v, next producer ID %d, partition %+v", name, detected, e.img.NextProducerID, p)
		}
	}
}

func TestElectionsThatMayLoseRecordsAreRecorded(t *testing.T) {
	for name, c := range map[string]struct {
		logs   [3]string // nodes 1 and 2 are the ISR
		marked bool
	}{
		"all were heard":                 {[3]string{"|11", "|11", "|1"}, false},
		"a replica is absent":            {[3]string{"|11", "|11", ""}, true},
		"a replica is offline":           {[3]string{"|11", "|11", "offline"}, true},
		"both members may be restored":   {[3]string{"|1", "|1", "|111"}, true},
		"a later leader replaced a tail": {[3]string{"|12", "|12", "|111"}, false},
	} {
		e := newLineage(1, 2)
		e.fence(1, 2, 3)
		for id, log := range slices.Backward(c.logs[:]) {
			if log != "" {
				e.restart(protocol.NodeID(id+1), 0)
				e.report(protocol.NodeID(id+1), log)
			}
		}
		e.survey.Expired = true
		e.apply()
		e.expect(t, name, 1)
		p := e.partition()
		if (p.PossibleLossEpoch() == p.LeaderEpoch) != c.marked || p.RestartEpoch() != p.LeaderEpoch {
			t.Errorf("%s: epoch %d, possible loss in %d, restart in %d", name, p.LeaderEpoch, p.PossibleLossEpoch(),
				p.RestartEpoch())
		}
	}
}

func TestRemovedNodeRegistersAgainAfterACleanShutdown(t *testing.T) {
	e := newLineage(1, 2, 3)
	e.fence(3)
	e.apply(Decide(e.img, e.now, &protocol.UnregisterBroker{Node: 3}).Records...)
	e.restart(3, 1)
	if _, ok := e.img.Node(3); !ok {
		t.Error("the node is not registered")
	}
}

// The voters cannot tell a restart from a restore of them all.
func TestRestartOfTheQuorumMarksTheSchemaLog(t *testing.T) {
	for _, observers := range []bool{false, true} {
		e, schemas := newLineage(1, 2, 3), protocol.TopicPartition{Topic: protocol.TopicID{2}}
		e.apply(&image.TopicCreated{Name: protocol.SchemasTopic, ID: schemas.Topic},
			&image.PartitionAdded{Topic: schemas.Topic, Leader: 1, Replicas: []protocol.NodeID{1}})
		for i, restart := range []bool{false, true, false} {
			term := uint64(i + 3)
			election := Election{ID: term, RaftTerm: term, Unanimous: restart, Observers: observers}
			e.apply(StartTerm(e.img, e.now, election)...)
			if _, p := e.img.Find(schemas); e.img.Term().Restarted != (i > 0) || (p.RestartEpoch() > 0) != (i > 0) {
				t.Errorf("%+v: %+v, restart in epoch %d", election, e.img.Term(), p.RestartEpoch())
			}
		}
	}
}
