package ensemble

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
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
		for word := range strings.FieldsSeq(o.Metadata) {
			text, its := strings.CutPrefix(word, t.ID.String()+":")
			if end, err := strconv.ParseInt(text, 10, 64); its && err == nil && !mutation.Is(mutation.EndOfThePast) {
				l.noted = max(l.noted, end)
			}
		}
	}
	return l
}

// note is the metadata of a task's offsets: for each changelog the id of its topic, a colon and its end, with spaces between them. By the id it says nothing
// about a topic that was made anew.
func note(logs []*changelog, written client.Ends) string {
	words := make([]string, len(logs))
	for i, l := range logs {
		words[i] = fmt.Sprint(l.Partition.Topic, ":", l.after(written))
	}
	return strings.Join(words, " ")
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
