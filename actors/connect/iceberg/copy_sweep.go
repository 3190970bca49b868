package iceberg

import (
	"context"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/columns"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/rules"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/table"
	"github.com/troupe-broker/troupe/actors/connect/internal/copymark"
)

// A sweep deletes the rows that a refresh has not replaced, in the commit of a batch. Each row has the mark of its
// event in its headers.

// softDeleteColumn is "true" in the rows that ExtractNewRecordState keeps after their deletion. They stay.
const softDeleteColumn = "__deleted"

// findSweepOffsets notes how far the table must be before a sweep. Other partitions may still have rows of the refresh,
// which would be missing for a while.
func (u *upserts) findSweepOffsets(ctx context.Context) error {
	if u == nil || u.sweepAt != nil || u.copy.Sweeps(u.topic) == nil {
		return nil
	}
	ends, err := u.task.Topics.Offsets(ctx, u.topic)
	switch {
	case err != nil:
		return err
	case len(ends) == 1:
		u.sweepAt = []connect.OffsetRange{}
	case !slices.ContainsFunc(ends, func(r connect.OffsetRange) bool { return r.End < 0 }):
		u.sweepAt = ends
	}
	return nil
}

// dueSweeps returns the sweeps of the next commit.
func (u *upserts) dueSweeps() []rules.Sweep {
	if u == nil || u.sweepAt == nil {
		return nil
	}
	for partition, log := range u.sweepAt {
		if at := u.partitions[int32(partition)]; at == nil || at.read.Next < log.End {
			return nil
		}
	}
	return u.copy.Sweeps(u.topic)
}

// sweeper finds the stale rows for one attempt to commit.
type sweeper struct {
	table   *table.Table
	sweeps  []rules.Sweep
	unknown map[string]bool // by source
}

// takesAll reports whether all rows of a file that the table has are stale.
func (s *sweeper) takesAll(f format.File) bool {
	soft, _ := s.table.Schema().ByName(softDeleteColumn)
	takes := func(sweep rules.Sweep) bool { return f.Sequence <= sweep.Before }
	return soft == nil && slices.ContainsFunc(s.sweeps, takes)
}

func (s *sweeper) isIdle() bool {
	return !slices.ContainsFunc(s.sweeps, func(sweep rules.Sweep) bool { return !sweep.Idle })
}

// stale returns the positions of the stale rows of a stored file, apart from some that are deleted. Both are sorted.
func (s *sweeper) stale(ctx context.Context, f format.File, deleted []int64) (positions []int64, _ error) {
	if s.isIdle() {
		return nil, nil
	}
	fields := slices.DeleteFunc(slices.Clone(s.table.Schema().Fields), func(f format.Field) bool {
		return f.Name != columns.Headers && f.Name != softDeleteColumn
	})
	if _, err := columnIDs(s.table, columns.Headers); err != nil {
		return nil, err
	}
	layout, err := s.table.Layout()
	if err != nil {
		return nil, err
	}
	layout.Fields, layout.Row = fields, columns.FileSchema(fields)
	in, err := s.table.NewInput(ctx, f.Path, layout)
	if err != nil {
		return nil, err
	}
	for position := range f.Records {
		if _, gone := slices.BinarySearch(deleted, position); gone {
			continue
		}
		row, err := in.Read(position)
		if err != nil {
			return nil, err
		}
		if (len(fields) == 1 || row.Get(softDeleteColumn) != "true") && s.isStale(row) {
			positions = append(positions, position)
		}
	}
	return positions, nil
}

func (s *sweeper) isStale(row *connect.Struct) bool {
	var m copymark.Mark
	var connector string
	headers, _ := row.Get(columns.Headers).([]any)
	for _, element := range headers {
		h, ok := element.(*connect.Struct)
		if !ok {
			continue
		}
		switch value, _ := h.Get("value").([]byte); h.Get("key") {
		case copymark.Header:
			m = markOf(value)
		case connectorHeader:
			connector = string(value)
		}
	}
	for _, sweep := range s.sweeps {
		stale, unknown := sweep.Judge(m, connector)
		if stale {
			return true
		}
		s.unknown[sweep.Source] = s.unknown[sweep.Source] || unknown
	}
	return false
}

// finish notes the sweeps in the state that is committed with them.
func (s *sweeper) finish(c *rules.Copy) {
	for _, sweep := range s.sweeps {
		c.Swept(sweep, s.unknown[sweep.Source], now())
	}
}
