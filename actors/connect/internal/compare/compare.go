// Package compare finds the rows that differ between a table and a copy that follows it with a delay.
//
// It walks the source in ranges of keys and reads the rows of a range only if the checksums differ. A row that differs
// is a suspect: it is reported only if it is unchanged on both sides, and still differs, after the copy has caught up
// twice. Memory is bounded by a range and by suspectsMax, whatever the size of the table.
package compare

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
)

const (
	// ChunkRows is the size of a range.
	ChunkRows   = 20_000
	suspectsMax = 20_000
	roundsMax   = 5
)

// Digest stands for the values of a row; the zero value for no row.
type Digest [16]byte

// Row is a row by its key. Equal keys have the same ID on both sides.
type Row struct {
	ID     string
	Key    []any
	Digest Digest
}

// Range has the keys above After and up to Last; nil is no bound. The two sides may order keys differently, since
// consecutive ranges cover a table in any order.
type Range struct{ After, Last []any }

// Table is one side.
type Table interface {
	// Boundary returns the n-th key after the given one, or nil.
	Boundary(ctx context.Context, after []any, n int) ([]any, error)
	// Checksum is equal on both sides only if their rows are; "" if it cannot be computed.
	Checksum(ctx context.Context, r Range) (sum string, rows int64, err error)
	Scan(ctx context.Context, r Range, visit func(Row) error) error
	Lookup(ctx context.Context, keys [][]any) (map[string]Digest, error)
}

// Comparison compares two tables into Report.
type Comparison struct {
	Source, Target Table
	Limit          int
	CatchUp        func(context.Context) error
	Progress       func()
	Report         *connect.TableReport

	suspects       map[string]*suspect
	source, target func(ctx context.Context, keys [][]any) (map[string]Digest, error)
}

type suspect struct {
	key            []any
	source, target Digest
	confirmed      bool // it was the same after one catch-up
}

var errLimit = errors.New("the limit of differences is reached")

// Run compares the tables.
func (c *Comparison) Run(ctx context.Context) (err error) {
	c.suspects, c.source, c.target = map[string]*suspect{}, c.Source.Lookup, c.Target.Lookup
	for r, more := (Range{}), true; more && err == nil; r.After = r.Last {
		r.Last, err = c.Source.Boundary(ctx, r.After, ChunkRows)
		if err == nil {
			err = c.compare(ctx, r)
		}
		more = r.Last != nil
		c.Progress()
	}
	return c.finish(ctx, err)
}

// finish takes the result of the search for suspects.
func (c *Comparison) finish(ctx context.Context, err error) error {
	if err == nil {
		err = c.settle(ctx)
	}
	c.Report.Truncated = errors.Is(err, errLimit)
	if c.Report.Truncated {
		return nil
	}
	return err
}

func (c *Comparison) compare(ctx context.Context, r Range) error {
	want, count, err := c.Source.Checksum(ctx, r)
	if err != nil {
		return err
	}
	if got, _, err := c.Target.Checksum(ctx, r); err != nil || got == want && want != "" {
		c.Report.Rows += count
		return err
	}
	rows := map[string]Row{}
	err = c.Source.Scan(ctx, r, func(row Row) error {
		c.Report.Rows++
		if len(rows) >= 2*ChunkRows { // inserted since the range was chosen
			return c.suspect(ctx, row)
		}
		rows[row.ID] = row
		return nil
	})
	if err == nil {
		err = c.Target.Scan(ctx, r, func(row Row) error {
			same := rows[row.ID].Digest == row.Digest
			delete(rows, row.ID)
			if same {
				return nil
			}
			return c.suspect(ctx, row)
		})
	}
	for _, row := range rows {
		if err == nil {
			err = c.suspect(ctx, row)
		}
	}
	return err
}

func (c *Comparison) suspect(ctx context.Context, row Row) error {
	c.suspects[row.ID] = (&suspect{key: row.Key})
	if len(c.suspects) < suspectsMax {
		return nil
	}
	return c.settle(ctx)
}

// settle clears or reports every suspect.
func (c *Comparison) settle(ctx context.Context) error {
	for round := 0; round <= roundsMax && len(c.suspects) > 0; round++ {
		if round > 0 {
			if err := c.CatchUp(ctx); err != nil {
				return err
			}
		}
		if err := c.recheck(ctx, round == 0); err != nil {
			return err
		}
	}
	c.Report.Changing += int64(len(c.suspects))
	clear(c.suspects)
	return nil
}

func (c *Comparison) recheck(ctx context.Context, first bool) error {
	ids := slices.Sorted(maps.Keys(c.suspects))
	keys := make([][]any, len(ids))
	for i, id := range ids {
		keys[i] = c.suspects[id].key
	}
	target, err := c.target(ctx, keys)
	if err != nil {
		return err
	}
	source, err := c.source(ctx, keys)
	for i := 0; i < len(ids) && err == nil; i++ {
		id, s := ids[i], c.suspects[ids[i]]
		still := !first && s.source == source[id] && s.target == target[id]
		switch {
		case target[id] == source[id], !first && target[id] == s.source:
			delete(c.suspects, id)
		case still && s.confirmed:
			delete(c.suspects, id)
			err = c.report(id, s)
		default:
			s.source, s.target, s.confirmed = source[id], target[id], still
		}
	}
	return err
}

func (c *Comparison) report(id string, s *suspect) error {
	d := connect.Difference{Kind: "changed", Key: id}
	switch (Digest{}) {
	case s.target:
		d.Kind = "missing"
	case s.source:
		d.Kind = "extra"
	}
	if slices.Contains(c.Report.Differences, d) { // ranges can overlap in the target
		return nil
	}
	if len(c.Report.Differences) >= c.Limit {
		return errLimit
	}
	c.Report.Differences = append(c.Report.Differences, d)
	return nil
}
