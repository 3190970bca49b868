package cluster

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/audit"
)

// auditRoutes lead to a topic that takes everything.
type auditRoutes struct{ client.Routes }

func (auditRoutes) Topic(name string) (client.Topic, bool) {
	return client.Topic{Name: name, Partitions: 1}, true
}

func (auditRoutes) Leader(protocol.TopicPartition) (actors.PID, protocol.Code) {
	return actors.PID{}, protocol.None
}

func (auditRoutes) Admit(_ protocol.TopicPartition, batch []byte, _ time.Time) ([]byte, protocol.Fault) {
	return batch, protocol.Fault{}
}

func (auditRoutes) ProducerIDs() actors.PID { return actors.PID{} }

// A producer that gives a batch up sends the next one: of a piece in two batches the end could be in the topic before the beginning.
func TestAPieceOfTheTrailIsOneBatch(t *testing.T) {
	const entries = 4000
	s := newStudy(t)
	s.note("e", "", entries)
	s.run()
	copier := actortest.New(t, NewAuditCopier(AuditCopy{Topic: "audit", Cursor: audit.OpenCursor(s.fs, entries), Routes: auditRoutes{}}).New())
	child := copier.Start()[0].(actortest.Spawned)
	copier.Deliver(TrailGrew{Last: entries})
	copier.EndTurn()
	piece := actortest.Take[*protocol.ProduceRecords](t, copier.RunOffload())
	if len(piece.Records) == entries {
		t.Fatal("the piece is not full")
	}

	producer := actortest.New(t, copier.Specs[child.PID.String()].New())
	producer.Start()
	producer.Deliver(piece)
	asked := actortest.Take[*protocol.TakeProducerID](t, producer.EndTurn())
	producer.Deliver(&protocol.ProducerIDTaken{Answer: protocol.Answer{ID: asked.ID}, ProducerID: 1})
	sent := 0
	_ = record.Batch(actortest.Take[*protocol.Produce](t, producer.EndTurn()).Batch).Each(nil, func(record.Record) error { sent++; return nil })
	if sent != len(piece.Records) {
		t.Errorf("the first batch has %d of %d entries", sent, len(piece.Records))
	}
}
