package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/storage"
)

// recoverInto rebuilds the cluster on a stopped node, or follows the given one, and returns the new cluster id.
func (s *ship) recoverInto(clusterID string) string {
	survivor, err := OpenSurvivor(s.Boot().Env(), settings(s.fleet.t,
		protocol.ConfigEntry{Key: "node.id", Value: fmt.Sprint(s.id)},
		protocol.ConfigEntry{Key: "log.dirs", Value: s.dirs}))
	s.noError(err)
	if clusterID == "" {
		found, err := survivor.Metadata()
		s.noError(err)
		s.noError(survivor.Rebuild(found))
	} else {
		s.noError(survivor.Follow(clusterID))
	}
	s.noError(survivor.Close())
	s.Process().Kill()
	return survivor.ClusterID()
}

// Node 1 is behind, and its metadata has it in every ISR.
func TestRecoveryFromStaleMetadataFencesOldVotersAndKeepsEveryRecord(t *testing.T) {
	c := newCopies(t, "a,b")
	c.produce(2)
	c.world.RunFor(time.Second)
	stale := c.ships[0]
	stale.Process().Kill()
	c.world.RunFor(3 * time.Second)
	stale.node = c.ships[1].node // produce looks up the leaders there
	c.produce(2)
	lost := c.ships[1].node.Images().Load()
	stale.recoverInto("")
	id := stale.recoverInto("") // as after an interruption
	stale.boot(0)
	c.ready(stale)
	c.world.RunFor(10 * time.Second)
	img := stale.node.Images().Load()
	if len(stale.node.links.Linked()) > 0 || img.NextProducerID <= lost.NextProducerID {
		t.Errorf("linked to %v, next producer id %d", stale.node.links.Linked(), img.NextProducerID)
	}
	topic, _ := img.Topic("t")
	before, _ := lost.Topic("t")
	for i, p := range topic.EachPartition {
		if was, _ := before.Partition(i); p.Leader != protocol.NoNode || p.LeaderEpoch <= was.LeaderEpoch {
			t.Errorf("partition %d has leader %d in epoch %d", i, p.Leader, p.LeaderEpoch)
		}
	}
	for _, s := range c.ships[1:] {
		s.Process().Kill()
		s.recoverInto(id)
		s.boot(0)
	}
	c.ready(c.ships...)
	c.whole()
	c.votes(c.ships[1])
}

func TestRecoveredNodeKeepsAReplicaThatItsMetadataAssignsElsewhere(t *testing.T) {
	f := newFleet(t, 2)
	for _, s := range f.ships {
		s.boot(2)
	}
	f.ready(f.ships...)
	s := f.ships[0]
	moved := protocol.TopicPartition{Topic: s.createUnreplicated("t", 2).ID}
	if s.node.Table().Get(moved) != nil {
		moved.Partition = 1
	}
	s.Process().Kill()
	files := s.Disk.Inspect("logs")
	b := record.NewBuilder(record.Options{ProducerID: -1, Epoch: -1, BaseSequence: -1})
	b.Append(1000, nil, []byte("the only copy"), nil)
	batch, err := b.Build()
	s.noError(err)
	s.noError(files.Mkdir(storage.DirName(moved)))
	s.noError(storage.ReplaceFile(files, storage.DirName(moved), "00000000000000000000.log", batch))
	s.recoverInto("")
	s.boot(0)
	f.until("set aside", func() bool { return s.ready && len(s.node.Table().SetAside()) == 1 })
}
