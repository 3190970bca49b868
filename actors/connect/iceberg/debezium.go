package iceberg

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/tidwall/gjson"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/columns"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
	"github.com/troupe-broker/troupe/actors/connect/internal/parquet"
	"github.com/troupe-broker/troupe/actors/connect/internal/placeholder"
)

// isEnvelope reports whether values of a shape, which may be nil, are Debezium's change events.
func isEnvelope(s *columns.Shape) bool {
	if s == nil || s.Inferred || s.Member("op") == nil || s.Member("source") == nil || s.Member("before") == nil {
		return false
	}
	after := s.Member("after")
	return after != nil && after.Shape.Kind == format.Struct
}

var errTruncate = errors.New("the table was truncated")

// rowOf returns the row after an event, which is null after a delete.
func rowOf(event value) (value, error) {
	fields, err := event.shape.Convert(event.data)
	if err != nil {
		return value{}, err
	}
	kind, after := event.shape.Member("op"), event.shape.Member("after")
	op := kind.Get(fields)
	if op != nil {
		op, _ = kind.Shape.Convert(op) // or it is no operation
	}
	switch op {
	case debezium.OpDelete:
		return value{}, nil
	case debezium.OpTruncate:
		return value{}, errTruncate
	case debezium.OpRead, debezium.OpCreate, debezium.OpUpdate:
		if row := after.Get(fields); row != nil {
			return value{after.Shape, row}, nil
		}
	}
	return value{}, fmt.Errorf("the event has no row for its operation %.20q", connect.TextOf(op))
}

// plainOperation returns the operation of a change event in JSON without a schema, and otherwise nothing.
func plainOperation(value []byte) string {
	if !bytes.Contains(value, []byte(`"op"`)) || !gjson.ValidBytes(value) {
		return ""
	}
	fields := gjson.GetManyBytes(value, "op", "source.connector", "after")
	if !fields[1].Exists() || !fields[2].Exists() {
		return ""
	}
	return fields[0].Str
}

// plainEvent is rowOf for a value that has no columns. The row is the whole event.
func (u *upserts) plainEvent(v value, raw []byte) (value, error) {
	if placeholder.IsMentioned(string(raw)) {
		u.warn("values without a schema have Debezium's placeholder for unchanged data: write them with a schema, or " +
			"give the source table REPLICA IDENTITY FULL")
	}
	op := plainOperation(raw)
	u.copy.Database = u.copy.Database || op != ""
	switch op {
	case debezium.OpDelete:
		return value{}, nil
	case debezium.OpTruncate:
		return value{}, errTruncate
	}
	return v, nil
}

// incompleteRows are the rows of the batch with placeholders for TOAST values that an update has not changed. They get
// those from the previous row with their key when the batch is sealed, so that each file is read once.
type incompleteRows struct {
	incomplete      map[keyHash]*incomplete
	incompleteBytes int64
}

type incomplete struct {
	row     *connect.Struct
	record  *columns.Row
	key     rowKey
	missing []int  // indexes of columns
	from    change // the previous row, if the batch has it
}

// missingColumns returns the indexes of the columns that have a placeholder.
func missingColumns(row *connect.Struct, r *columns.Row) (missing []int) {
	for i, v := range row.Values {
		if e, ok := v.(parquet.Entries); ok && len(e.Keys) == 1 && e.Keys[0] == placeholder.Text {
			v = e.Values[0]
		}
		if s, ok := v.(*connect.Struct); ok && s.Schema.Field(placeholder.Text) >= 0 { // a map without a schema
			v = s.Get(placeholder.Text)
		}
		name, named := row.Schema.Fields[i].Name, false
		for _, h := range r.Headers {
			named = named || h.Key == connect.UnavailableHeader && string(h.Value) == name
		}
		if named || placeholder.Is(v) {
			missing = append(missing, i)
		}
	}
	return missing
}

// hold keeps a row that has placeholders.
func (u *upserts) hold(row *connect.Struct, r *columns.Row, key rowKey) (bool, error) {
	in := &incomplete{row: row, record: r, key: key, missing: missingColumns(row, r)}
	if in.missing == nil {
		return false, nil
	}
	earlier, changed := u.changes[key.hash]
	if before := u.incomplete[key.hash]; before != nil {
		in.missing = slices.DeleteFunc(in.missing, func(i int) bool {
			row.Values[i] = before.row.Values[i]
			return !slices.Contains(before.missing, i)
		})
		in.from = before.from
		if len(in.missing) == 0 {
			return false, nil
		}
	} else {
		in.from = earlier
		if earlier.file == nil && (changed || u.truncated) {
			return false, unfit(in.failure())
		}
	}
	if u.incomplete == nil {
		u.incomplete = map[keyHash]*incomplete{}
	}
	r.Original = bytes.Clone(r.Original)
	r.Value = r.Original
	u.incomplete[key.hash], u.incompleteBytes = in, u.incompleteBytes+sizeOf(r)
	return true, nil
}

var errUnchanged = errors.New("the event lacks this unchanged value, and the table has no earlier row with it: " +
	"give the source table REPLICA IDENTITY FULL")

func (in *incomplete) failure() error {
	return fmt.Errorf("%s: %w", in.row.Schema.Fields[in.missing[0]].Name, errUnchanged)
}

// completeRows adds the incomplete rows to the batch, whose files are stored. It may be repeated after an error.
func (u *upserts) completeRows(ctx context.Context) error {
	if len(u.incomplete) == 0 {
		return nil
	}
	if err := u.table.Refresh(ctx); err != nil {
		return err
	}
	sources := map[string]map[int64]*incomplete{} // by file and position
	need := func(path string, position int64, in *incomplete) {
		if sources[path] == nil {
			sources[path] = map[int64]*incomplete{}
		}
		sources[path][position] = in
	}
	for _, in := range u.incomplete {
		if in.from.file != nil {
			need(in.from.file.Path, in.from.position, in)
		}
	}
	inTable := func(h keyHash) bool { return u.incomplete[h] != nil && u.incomplete[h].from.file == nil }
	for _, f := range u.table.Data {
		_, err := u.scan(ctx, f, inTable, func(at int64, key rowKey) { need(f.Path, at, u.incomplete[key.hash]) })
		if err != nil {
			return err
		}
	}
	for path, rows := range sources {
		if err := u.completeFrom(ctx, path, rows); err != nil {
			return err
		}
	}
	for _, in := range u.incomplete {
		if err := u.giveUp(ctx, in, in.failure()); err != nil {
			return err
		}
	}
	u.incompleteBytes = 0
	return nil
}

func (u *upserts) completeFrom(ctx context.Context, path string, rows map[int64]*incomplete) error {
	input, err := u.table.NewInput(ctx, path, u.rows.layout)
	if err != nil {
		return err
	}
	for _, position := range slices.Sorted(maps.Keys(rows)) {
		in := rows[position]
		previous, err := input.Read(position)
		if err = cmp.Or(err, u.rows.trim(ctx)); err != nil {
			return err
		}
		if u.incomplete[in.key.hash] == nil ||
			slices.ContainsFunc(in.missing, func(i int) bool { return previous.Values[i] == nil }) {
			continue
		}
		size := sizeOf(in.record)
		for _, i := range in.missing {
			in.row.Values[i] = previous.Values[i]
			size += int64(len(connect.TextOf(previous.Values[i])))
		}
		latest, err := u.write(in.row, size, in.key)
		if unfit, ok := errors.AsType[unfitError](err); ok {
			err = u.giveUp(ctx, in, unfit.error)
		} else if err == nil {
			u.changes[in.key.hash] = latest
			delete(u.incomplete, in.key.hash)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// giveUp makes a dead letter of an event, and leaves the previous row in place.
func (u *upserts) giveUp(ctx context.Context, in *incomplete, why error) error {
	if err := u.leaveOut(ctx, in.record, why); err != nil {
		return err
	}
	delete(u.incomplete, in.key.hash)
	delete(u.changes, in.key.hash)
	if in.from.file != nil {
		f := in.from.file
		f.deleted = slices.DeleteFunc(f.deleted, func(position int64) bool { return position == in.from.position })
		u.changes[in.key.hash] = in.from
	}
	return nil
}
