package mirror

import (
	"context"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
	"github.com/troupe-broker/troupe/actors/record"
)

// gap begins at an offset that the source had deleted before it was copied. A copy does not show it, since it soon begins behind it as its topic does, and its task keeps
// no offsets. So gaps are the keys of a compacted topic at the target, as ID PARTITION OFFSET, with the offset behind them as the value. Whoever finds one again writes the
// same key, and it counts once.
type gap struct {
	remote    string // the id of the copy: one that is made anew has no gaps
	partition int32
	from      int64
}

const gapFormat = "%s %d %d"

// lose writes down that a copy lacks the offsets between its end and where it is read on. That comes before it goes on: nobody could tell afterwards.
func (t *exactTask) lose(ctx context.Context, e link.Loss) error {
	if t.properties(atSource, "consumer").Text("auto.offset.reset") == "none" {
		return fmt.Errorf("partition %d of topic %s in cluster %s: %s; %w",
			e.Partition.Partition, e.Topic, t.source, deleted(e.From, e.To), errStopAtLoss)
	}
	cl, err := t.open(atTarget, "producer", kgo.DisableIdempotentWrite()) // which would outlast ctx
	if err != nil {
		return err
	}
	defer cl.Close()
	key := fmt.Appendf(nil, gapFormat, e.CopyID, e.Partition.Partition, e.From)
	r := &kgo.Record{Topic: t.policy.gaps(t.source), Key: key, Value: fmt.Append(nil, e.To)}
	if err = ensure(ctx, t.clusters.target, r.Topic, t.config, "replication.factor"); err == nil {
		err = cl.ProduceSync(ctx, r).FirstErr()
	}
	if err != nil {
		return t.away(atTarget, "recording data loss", err)
	}
	t.losses.report(t.log, t.source, connect.Partition(e.Partition), deleted(e.From, e.To), e.To-e.From)
	return nil
}

// addGaps gives positions what their copies have lost. A gap that a copy has not passed yet is left to position.resume.
func (f *flow) addGaps(ctx context.Context, at map[connect.Partition]position) error {
	ends := map[gap]int64{}
	err := f.readAll(ctx, atTarget, f.policy.gaps(f.source), func(r record.Record) {
		var g gap
		if _, err := fmt.Sscanf(string(r.Key), gapFormat, &g.remote, &g.partition, &g.from); err == nil {
			ends[g], _ = strconv.ParseInt(string(r.Value), 10, 64)
		}
	})
	if err != nil {
		return f.away(atTarget, "reading data loss records", err)
	}
	of := map[gap]connect.Partition{}
	for p := range at {
		of[gap{remote: at[p].copy, partition: p.Partition}] = p
	}
	for g, end := range ends {
		p, ok := of[gap{remote: g.remote, partition: g.partition}]
		if now := at[p]; ok && g.from <= now.offset {
			now.lost += max(0, end-g.from)
			at[p] = now
		}
	}
	return nil
}
