package iceberg

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/catalog"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/columns"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/rules"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/table"
	"github.com/troupe-broker/troupe/actors/record"
)

// deadLetters is the table of the records that do not fit. Its fields are nil until it exists.
type deadLetters struct {
	table   *table.Table
	rows    *buffer
	project columns.Projection
}

// openDeadLetters loads the table. With create, it creates a missing one.
func (w *writer) openDeadLetters(ctx context.Context, create bool) error {
	name := w.lettersName()
	row := columns.RowShape(columns.DeadLetterShape())
	t, err := w.openTable(ctx, name)
	if errors.Is(err, catalog.ErrNoTable) && create {
		if err = w.createTable(ctx, name, row, appendMode, rules.Checkpoint{}); err == nil {
			t, err = w.openTable(ctx, name)
		}
	}
	if errors.Is(err, catalog.ErrNoTable) && !create {
		return nil
	} else if err != nil {
		return err
	}
	if change, err := w.evolve(t, row); err != nil || change != nil || len(t.Spec().Fields) > 0 {
		return &StopError{"the dead-letter table " + name.String() + " has lost columns or was partitioned", "drop it"}
	}
	rows := newBuffer(w, t, w.table)
	rows.layout, err = t.Layout()
	if err == nil {
		w.dead = deadLetters{t, rows, columns.Project(row, rows.layout.Fields, rows.layout.Row)}
	}
	return err
}

// reject adds a record to the dead letters of the batch.
func (w *writer) reject(ctx context.Context, r *columns.Row, why error) error {
	if w.dead.table == nil {
		if err := w.openDeadLetters(ctx, true); err != nil {
			return err
		}
	}
	w.noteLetter(r.Key)
	reason, copied := strings.ToValidUTF8(fmt.Sprintf("%.2000s", why), "?"), *r.Record
	if copied.Timestamp > math.MaxInt64/1000 || copied.Timestamp < math.MinInt64/1000 {
		reason += fmt.Sprintf(" (the record's timestamp is %d)", copied.Timestamp)
		copied.Timestamp = record.NoTimestamp
	}
	copied.Headers = nil
	for _, h := range r.Headers {
		if !utf8.ValidString(h.Key) {
			h.Key = strconv.Quote(h.Key)
		}
		copied.Headers = append(copied.Headers, h)
	}
	letter := columns.DeadLetter{Reason: reason, Value: bytes.Clone(r.Original)}
	row, err := w.dead.project(&columns.Row{Partition: r.Partition, Record: &copied, Fields: letter})
	if err == nil {
		_, err = w.dead.rows.add(row, sizeOf(r), nil)
	}
	connect.Warn(w.task.Log, "records that do not fit table %s are in %s%s.%s", w.name, w.name.Namespace,
		deadLetterSuffix, w.name.Table)
	return err
}

// files returns those of the batch, or nil.
func (d *deadLetters) files() *rules.DeadLetters {
	if d.rows.count() == 0 {
		return nil
	}
	letters := &rules.DeadLetters{ID: rand.Text(), To: d.table.UUID}
	for _, f := range d.rows.files {
		letters.Files = append(letters.Files, rules.DeadLetterFile{Path: f.Path, Records: f.Records, Size: f.Size})
	}
	return letters
}

// deliverDeadLetters makes sure that the dead-letter table has those of the table's checkpoint.
func (w *writer) deliverDeadLetters(ctx context.Context) error {
	letters := w.table.Checkpoint.DeadLetters
	if letters != nil && w.dead.table == nil {
		if err := w.openDeadLetters(ctx, false); err != nil {
			return err
		}
	}
	t := w.dead.table
	if t == nil {
		return nil
	}
	return t.Commit(ctx, table.NewSnapshotID(), func() (*table.Edit, error) {
		if !letters.PendingFor(t.UUID, t.Checkpoint) {
			return nil, nil
		}
		if latest, err := w.table.LatestCheckpoint(ctx); err != nil {
			return nil, err
		} else if latest.DeadLetters == nil || latest.DeadLetters.ID != letters.ID {
			return nil, t.Refresh(ctx) // another writer has delivered them, which Sweep must see
		}
		e := &table.Edit{Checkpoint: t.Checkpoint.Deliver(letters), Removed: map[string]bool{}}
		for _, pending := range letters.Files {
			if err := w.dead.add(ctx, e, pending); err != nil {
				return nil, err
			}
		}
		return e, nil
	})
}

// place identifies a record of the topic.
type place struct {
	partition int32
	offset    int64
}

// add adds a file to an edit, without the rows that the table has because their records were read before.
func (d *deadLetters) add(ctx context.Context, e *table.Edit, pending rules.DeadLetterFile) error {
	t := d.table
	f, err := t.Stored(pending.Path, pending.Records, pending.Size)
	if err != nil || slices.ContainsFunc(t.Data, func(has format.File) bool { return has.Path == pending.Path }) {
		return err
	}
	places, err := placesOf(ctx, d.table, f.File)
	if err != nil {
		return err
	}
	reread := map[place]int64{} // positions in f
	for position, at := range places {
		if at.offset < t.Checkpoint.Offsets[at.partition].Next {
			reread[at] = int64(position)
		} else if at.offset >= e.Checkpoint.Offsets[at.partition].Next {
			e.Checkpoint.Offsets[at.partition] = rules.Position{Next: at.offset + 1}
		}
	}
	repeated, err := d.find(ctx, reread)
	if err != nil || len(repeated) == len(places) {
		return err
	}
	e.Added = append(e.Added, f)
	if repeated == nil {
		return nil
	}
	return t.Delete(e, f.File, repeated)
}

// find removes the places that have a live row from wanted, and returns their values.
func (d *deadLetters) find(ctx context.Context, wanted map[place]int64) (found []int64, _ error) {
	for _, f := range d.table.Data {
		if len(wanted) == 0 {
			break
		}
		places, err := placesOf(ctx, d.table, f)
		if err != nil {
			return nil, err
		}
		deleted, err := d.table.Deleted(ctx, f)
		if err != nil {
			return nil, err
		}
		for position, at := range places {
			if value, ok := wanted[at]; ok {
				if _, gone := slices.BinarySearch(deleted, int64(position)); !gone {
					found = append(found, value)
					delete(wanted, at)
				}
			}
		}
	}
	return found, nil
}

// placesOf returns the record of each row of a file.
func placesOf(ctx context.Context, t *table.Table, f format.File) ([]place, error) {
	ids, err := columnIDs(t, columns.Partition, columns.Offset)
	if err != nil {
		return nil, err
	}
	places := make([]place, f.Records)
	return places, t.ReadColumns(ctx, f, ids, func(_ int, row int64, v any) error {
		switch v := v.(type) {
		case int32:
			places[row].partition = v
		case int64:
			places[row].offset = v
		}
		return nil
	})
}
