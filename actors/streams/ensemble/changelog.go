package ensemble

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/state"
)

// position is an offset, with the leader epoch of the record before it or NoLeaderEpoch.
type position struct {
	offset int64
	epoch  protocol.LeaderEpoch
}

// changelog is the partition that has the changes of one store of a task. Its Cursor restores the store.
type changelog struct {
	client.Cursor
	topic      string
	partitions int32 // of the topic
	store      state.Spec
	source     bool              // it is an input of the task, which does not write to it
	queued     []protocol.Record // read, and not yet in the store

	// committed is where the committed state ends: by the task's offsets until the store is restored.
	committed position
	// verified says that the log was found to have everything before committed, and no leader change was seen since.
	verified bool
	probe    *client.Cursor // reads at committed to find that out; nil if no such read is in flight
	decisive bool           // the high watermark had reached committed when probe began
}

// newChangelog returns a changelog of which nothing is read yet. offsets are those of its task.
func newChangelog(t client.Topic, partition int32, store state.Spec, offsets []protocol.CommitOffset) *changelog {
	l := &changelog{topic: t.Name, partitions: t.Partitions, store: store, committed: position{0, protocol.NoLeaderEpoch}}
	l.Partition, l.End = protocol.TopicPartition{Topic: t.ID, Partition: partition}, protocol.OffsetLatest
	l.TrackEpochs(protocol.NoLeaderEpoch)
	for _, o := range offsets {
		if noted := noted(o.Metadata, t.ID); noted.offset > l.committed.offset && !mutation.Is(mutation.EndOfThePast) {
			l.committed = noted
		}
	}
	return l
}

// newSourceChangelog is newChangelog for StoreConfig.SourceAsChangelog: it is restored up to the committed offset.
func newSourceChangelog(t client.Topic, partition int32, store state.Spec, offsets []protocol.CommitOffset) *changelog {
	l := newChangelog(t, partition, store, nil)
	l.source = true
	for _, o := range offsets {
		if o.Topic == t.Name && o.Offset > 0 {
			l.committed = position{o.Offset, o.LeaderEpoch}
		}
	}
	l.End = l.committed.offset
	l.verified = l.End == 0
	return l
}

// note returns the metadata of a task's offsets. Each word of streams.NoteEnd is followed by one with the leader epoch,
// such as @7, which streams.NotedEnd ignores.
func note(logs []*changelog, w *client.Written) (metadata string) {
	for _, l := range logs {
		if l.source {
			continue
		}
		end := l.after(w)
		if metadata = streams.NoteEnd(metadata, l.Partition.Topic, end.offset); end.epoch >= 0 {
			metadata += " @" + strconv.Itoa(int(end.epoch))
		}
	}
	return metadata
}

// noted returns the end of a changelog that note has written, or offset 0.
func noted(metadata string, topic protocol.TopicID) position {
	end, words := position{streams.NotedEnd(metadata, topic), protocol.NoLeaderEpoch}, strings.Fields(metadata)
	if i := slices.Index(words, streams.NoteEnd("", topic, end.offset)); i >= 0 && i+1 < len(words) {
		text, ok := strings.CutPrefix(words[i+1], "@")
		if epoch, err := strconv.ParseInt(text, 10, 32); ok && err == nil {
			end.epoch = protocol.LeaderEpoch(epoch)
		}
	}
	return end
}

// after returns where the changelog ends once a transaction is committed.
func (l *changelog) after(w *client.Written) position {
	if end, ok := w.Ends[l.Partition]; ok && !l.source {
		return position{end, w.Epochs[l.Partition]}
	}
	return l.committed
}

// written checks what a transaction has appended. A running task does not read its changelogs, so after a leader change
// it must verify that the new leader has the earlier state, before it commits offsets that no longer show the loss.
func (l *changelog) written(ctx *actors.Context, reader *client.Reader, w *client.Written) error {
	end, ok := w.Ends[l.Partition]
	switch {
	case !ok || l.source:
	case end <= l.committed.offset:
		return l.lost(end - 1)
	case w.Epochs[l.Partition] != l.committed.epoch:
		l.verify(ctx, reader, true)
	}
	return nil
}

// verify begins to find out whether the log was truncated below committed. A leader can miss a divergence above its
// high watermark, so only a decisive read shows that there is none.
func (l *changelog) verify(ctx *actors.Context, reader *client.Reader, decisive bool) {
	if l.probe != nil {
		l.probe.Close()
	}
	if l.probe, l.verified = nil, decisive && l.committed.epoch < 0; l.verified {
		return
	}
	l.probe, l.decisive = &client.Cursor{Partition: l.Partition, Next: l.committed.offset}, decisive
	l.probe.TrackEpochs(l.committed.epoch)
	reader.Read(ctx, l.probe, false)
}

// probed takes the result of verify.
func (l *changelog) probed() error {
	if l.probe.Truncated > 0 {
		return l.lost(l.probe.Next)
	}
	l.probe, l.verified = nil, l.decisive
	return nil
}

// lost is the error for a log that no longer has what the store was made of, from an offset on.
func (l *changelog) lost(from int64) error {
	return fmt.Errorf("%w: partition %d of %s was truncated to offset %d or below, and has lost committed state of "+
		"store %q: stop the application and reset it (troupe streams reset), to rebuild the store from the input",
		streams.ErrStateMissing, l.Partition.Partition, l.topic, from, l.store.Name)
}
