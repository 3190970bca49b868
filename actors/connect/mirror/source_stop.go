package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
)

// Refused implements connect.Isolator.
func (t *sourceTask) Refused(r connect.Record, reason error) connect.SourceOffset {
	at := t.at[r.Original]
	at.offset = r.Offset - 1
	t.at[r.Original] = at
	return t.suspend(r.Original, fmt.Sprintf("cannot write the batch at offset %d to cluster %s: %v",
		r.Offset, t.target, reason))
}

// suspend stops reading a partition until the reader is reopened. The reason is stored with the returned offset, where
// Progress finds it.
func (t *sourceTask) suspend(p connect.Partition, reason string) connect.SourceOffset {
	at := t.at[p]
	at.stopped = reason
	t.at[p] = at
	t.reader.RemoveConsumePartitions(map[string][]int32{p.Topic: {p.Partition}})
	if t.again.IsZero() {
		t.again = time.Now().Add(lookAgain)
	}
	connect.Warn(t.log, "partition %d of topic %s is retried every %v: %s", p.Partition, p.Topic, lookAgain, reason)
	return connect.SourceOffset{Partition: sourcePartition(t.source, p), Offset: at.place()}
}

// unreadable suspends a partition that the source does not let the mirror read, and returns a checkpoint that says so.
func (t *sourceTask) unreadable(p connect.Partition) []connect.Record {
	at := t.suspend(p, "no READ permission in cluster "+t.source+": grant it, or exclude the topic")
	if !t.checkpoints {
		return nil
	}
	return []connect.Record{{Original: p, SourcePartition: at.Partition, SourceOffset: at.Offset}}
}

// claimsAge is how often a task checks its source and its topics.
const claimsAge = 5 * time.Second

// checkClaims checks the source's cluster ID, and reads which topics can be written: the stored assignment of a task
// may be older than a promotion. claims is nil if the mirror has no state.
func (t *sourceTask) checkClaims(ctx context.Context) error {
	t.claimsTime = time.Now()
	claims, err := t.session.translated.Claimed(ctx)
	if err != nil {
		return t.away(atTarget, "reading the mirror's state", err)
	}
	if err := t.session.checkSource(ctx); err != nil {
		return err
	}
	t.claims = claims
	if t.session.link.Store().SourceID() == "" {
		t.claims = nil
	}
	return nil
}

// watchClaims has the reader reopened if the claims have changed.
func (t *sourceTask) watchClaims(ctx context.Context) error {
	if t.reader == nil || time.Since(t.claimsTime) < claimsAge {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, claimsAge/2)
	defer cancel()
	before := t.claims
	if err := t.checkClaims(ctx); errors.Is(err, link.ErrWrongCluster) { // the reader and the producer report the rest
		return err
	}
	if !maps.Equal(before, t.claims) {
		t.again = t.claimsTime
	}
	return nil
}
