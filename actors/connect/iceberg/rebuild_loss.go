package iceberg

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/catalog"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/rules"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/table"
)

// A rebuild stops if the old table has rows that the new one would lack, until the operator accepts that.

// acceptsLoss may be called on nil.
func (r *rebuild) acceptsLoss() bool {
	return r != nil && r.w.task.Config.Int(lossSetting) == r.state.ID
}

func (r *rebuild) isSameTopic() bool { return r.old.Properties[topicIDKey] == r.w.topicID }

// observe takes each record. r may be nil.
func (r *rebuild) observe(partition int32, f rules.Fingerprint) {
	if r == nil {
		return
	}
	if last := r.before.Offsets[partition].Last; last != nil && last.Offset == f.Offset && !last.Matches(f) {
		r.state.Diverged = true
	}
}

// refuse returns nil for an empty loss.
func (r *rebuild) refuse(loss string) error {
	r.loss = loss
	if loss == "" {
		return nil
	}
	return &StopError{"the rebuild would lose rows: " + loss,
		fmt.Sprintf("set %s=%d to accept that, or remove %s to cancel", lossSetting, r.state.ID, rebuildSetting)}
}

// checkLossAtStart spares the work of a rebuild that would be refused. A refresh may yet restore the rows of a copy.
func (r *rebuild) checkLossAtStart(ctx context.Context) error {
	mode := r.w.task.Config.Text(modeSetting)
	becomesCopy := mode == upsertMode && r.old.Properties[modeKey] == appendMode
	if r.acceptsLoss() || becomesCopy || mode != appendMode && r.before.Copy.Clone().Database {
		return nil
	}
	starts := map[int32]int64{}
	for partition, log := range r.ends {
		starts[int32(partition)] = log.Start
	}
	loss, err := r.lostRecords(ctx, starts)
	if err != nil {
		return err
	}
	return r.refuse(loss)
}

func (r *rebuild) checkLossAtEnd(ctx context.Context) error {
	if r.acceptsLoss() || !r.appends() && r.state.Restores(r.before.Copy) {
		return nil
	}
	loss, err := r.lostRecords(ctx, r.state.Starts)
	if err == nil && loss == "" {
		loss, err = r.lostRows(ctx)
	}
	if err != nil {
		return err
	}
	return r.refuse(loss)
}

// lostRecords says why the topic, from some offsets on, lacks records that the old tables have, or nothing.
func (r *rebuild) lostRecords(ctx context.Context, starts map[int32]int64) (string, error) {
	if !r.isSameTopic() {
		return "the table is of an earlier topic of this name, which was deleted", nil
	}
	trimmed := false
	for _, partition := range slices.Sorted(maps.Keys(r.before.Offsets)) {
		next := r.before.Offsets[partition].Next
		if r.state.Diverged || int(partition) >= len(r.ends) || next > r.ends[partition].End {
			return "the log has lost records that the table has, or was restored from a backup", nil
		}
		trimmed = trimmed || next > 0 && starts[partition] > 0
	}
	if r.old.Properties[modeKey] == appendMode && r.w.task.Config.Text(modeSetting) == appendMode {
		// Append mode needs no permission for this. Without it, lostRows is the only check.
		if settings, _ := r.w.task.Topics.Settings(ctx, r.w.topic); isCompacted(settings) {
			return "compaction may have removed records that the table has", nil
		}
	}
	if !trimmed {
		return "", nil
	}
	for _, name := range []catalog.Name{r.w.name, r.w.lettersName()} {
		at, err := r.rowBefore(ctx, name, starts)
		switch {
		case errors.Is(err, connect.ErrRetriable) || ctx.Err() != nil:
			return "", errors.Join(err, ctx.Err())
		case err != nil:
			return fmt.Sprintf("the topic has deleted its first records, and %s cannot be read: %v", name, err), nil
		case at != nil:
			return fmt.Sprintf("%s has offset %d of partition %d, and the topic has deleted the offsets before %d",
				name, at.offset, at.partition, starts[at.partition]), nil
		}
	}
	return "", nil
}

// rowBefore returns the record of a live row that is before the start of its partition, or nil.
func (r *rebuild) rowBefore(ctx context.Context, name catalog.Name, starts map[int32]int64) (*place, error) {
	t, err := table.Open(ctx, r.w.realTable(name), func(*format.Metadata) error { return nil })
	if errors.Is(err, catalog.ErrNoTable) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	for _, f := range t.Data {
		places, err := placesOf(ctx, t, f)
		if err != nil {
			return nil, err
		}
		deleted, err := t.Deleted(ctx, f)
		if err != nil {
			return nil, err
		}
		for position, at := range places {
			if _, gone := slices.BinarySearch(deleted, int64(position)); !gone && at.offset < starts[at.partition] {
				return &at, nil
			}
		}
		t.Forget()
	}
	return nil, nil
}

// lostRows says why the finished draft has too few rows, or nothing. In upsert mode, later records may delete rows.
func (r *rebuild) lostRows(ctx context.Context) (string, error) {
	now := r.w.table.Checkpoint
	if now.Skipped > 0 {
		return fmt.Sprintf("the topic has deleted %d offsets before the rebuild read them", now.Skipped), nil
	}
	var letters int64 // more than before
	if r.state.Letters != nil {
		v, err := r.Catalog.Load(ctx, r.w.lettersName())
		if err != nil {
			return "", err
		}
		letters = rules.LastCheckpoint(r.state.Letters.Metadata).Rows - rules.LastCheckpoint(v.Metadata).Rows
	}
	switch {
	case now.Rows < r.before.Rows && letters > 0:
		return fmt.Sprintf("the table would have %d rows instead of %d, and %d more dead letters", now.Rows,
			r.before.Rows, letters), nil
	case now.Rows < r.before.Rows && r.appends():
		return fmt.Sprintf("the table would have %d rows instead of %d", now.Rows, r.before.Rows), nil
	}
	return "", nil
}
