package ensemble

import (
	"fmt"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/state"
)

// changelog is the partition that has the changes of one store of a task. Next is up to where the store has them.
type changelog struct {
	client.Cursor
	topic string
	store state.Spec
	noted int64 // where it ended with the last commit, if that says it
}

// newChangelog is one of which nothing is read yet. offsets are those of its task.
func newChangelog(t client.Topic, partition int32, store state.Spec, offsets []protocol.CommitOffset) *changelog {
	l := &changelog{topic: t.Name, store: store}
	l.Cursor = client.Cursor{Partition: protocol.TopicPartition{Topic: t.ID, Partition: partition}, End: protocol.OffsetLatest}
	for _, o := range offsets {
		if !mutation.Is(mutation.EndOfThePast) {
			l.noted = max(l.noted, streams.NotedEnd(o.Metadata, t.ID))
		}
	}
	return l
}

// note is the metadata of a task's offsets.
func note(logs []*changelog, written client.Ends) (metadata string) {
	for _, l := range logs {
		metadata = streams.NoteEnd(metadata, l.Partition.Topic, l.after(written))
	}
	return metadata
}

// after is where the changelog ends once a transaction is committed.
func (l *changelog) after(written client.Ends) int64 { return max(l.Next, written[l.Partition]) }

// restored reports that the store has all that was committed.
func (l *changelog) restored() bool {
	if mutation.Is(mutation.RestoreWaitsForNobody) && l.Dry {
		return true
	}
	return l.End != protocol.OffsetLatest && l.Next >= max(l.End, l.noted)
}

// restore takes records of a changelog into its store, and reads on.
func (t *task) restore(ctx *actors.Context, l *changelog, records []protocol.Record) error {
	s, err := state.Open(l.store, t.backend)
	for i := 0; i < len(records) && err == nil; i++ {
		err = s.Restore(records[i].Key, records[i].Value, records[i].Timestamp)
	}
	if err == nil {
		err = state.Commit(t.backend, []*state.Store{s}, map[string]int64{s.Name: l.Next})
	}
	if err != nil {
		return fmt.Errorf("restoring from %s: %w", l.topic, err)
	}
	if !l.restored() {
		t.reader.Read(ctx, &l.Cursor, l.Dry)
	}
	return nil
}
