package iceberg

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/columns"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/rules"
	"github.com/troupe-broker/troupe/actors/connect/internal/copymark"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// connectorHeader has the topic.prefix of the connector that wrote a change event. Transforms keep it.
const connectorHeader = "__debezium.context.connectorLogicalName"

// copying is the part of upserts that keeps a copy of a database table equal to it, or knows that it is not.
type copying struct {
	// copy is the table's state with the records of the batch. unsaved says that it needs a commit even without any.
	copy    *rules.Copy
	unsaved bool
	mark    copymark.Mark // of the current record
	// declared says that the current record has columns with a schema, and latest that they are the source's latest.
	declared, latest bool
	columns          map[*columns.Shape][]rules.Column

	// sweepAt are the ends of the partitions when the last refresh ended. It is nil until they are known.
	sweepAt  []connect.OffsetRange
	readAt   int64 // when a refresh last made progress, in Unix milliseconds
	reported string
	texts    texts
}

// loadCopy continues from the table's state.
func (u *upserts) loadCopy() {
	u.copy, u.unsaved = u.table.Checkpoint.Copy.Clone(), false
	if u.table.Checkpoint.Copy == nil && len(u.table.Data) > 0 {
		u.copy.AddRow(0)
		u.copy.Streamed = 1 // before any snapshot that follows
	}
}

// headerText undoes what JsonConverter does as header.converter.
func headerText(b []byte) string {
	if bytes.HasPrefix(b, []byte(`{"schema":{"type":"string"`)) {
		return gjson.GetBytes(b, "payload").Str
	}
	return string(b)
}

func markOf(header []byte) copymark.Mark {
	return copymark.Parse(strings.Trim(headerText(header), `"`))
}

// beginRecord reads the headers that the connector has given a record.
func (u *upserts) beginRecord(r *columns.Row) {
	u.mark = markOf(lastHeader(r, copymark.Header))
	if u.mark.Source != "" || lastHeader(r, connectorHeader) != nil {
		u.copy.Database = true
	}
	if u.mark.Generation > 0 {
		u.beExact()
	}
}

func (u *upserts) beExact() {
	if !u.copy.Exact {
		u.copy.Exact = true
		u.forgetProjections()
	}
}

// endRecord follows the mark of a record that is now in the batch, or a dead letter.
func (u *upserts) endRecord(r *columns.Row) {
	m := u.mark
	u.declared = false // the next record's key has the usual rules
	if m.Source == "" {
		return
	}
	var connector string
	if m.Alone {
		connector = string(lastHeader(r, connectorHeader))
	}
	if m.Generation > u.copy.Sources[m.Source].Ended && m.Phase != copymark.Stale {
		u.readAt = now()
		if m.Phase == copymark.Ended {
			u.sweepAt = nil
		}
	}
	u.copy.Observe(m, connector, u.table.LastSequence, now())
}

// observeColumns compares the columns of a row with those of the rows before.
func (u *upserts) observeColumns(row *columns.Shape, r *columns.Row) {
	u.declared = u.copy.Database && row != nil && row.Kind == format.Struct && !row.Inferred
	if !u.declared {
		return
	}
	list, ok := u.columns[row]
	if !ok {
		for _, m := range row.Members {
			list = append(list, rules.Column{Name: m.Name, Type: m.Shape.Signature(), Filled: m.Filled})
		}
		remember(u.columns, row, list)
	}
	before := u.copy.Columns.List
	u.latest = u.copy.ObserveColumns(list, u.copy.EpochOf(u.mark), r.Timestamp, len(u.starts) == 1, now())
	if u.latest && !slices.Equal(before, list) { // they take their names again
		u.forgetProjections()
	}
}

// observeEnvelope looks for a snapshot in an event without a mark, as Debezium itself writes them.
func (u *upserts) observeEnvelope(event value, r *columns.Row) {
	u.copy.Database = true
	if u.mark.Source == "" {
		read := textAt(event, "op") == debezium.OpRead
		first := read && strings.HasPrefix(textAt(event, "source", "snapshot"), "first")
		u.copy.ObserveSnapshot(read, first, r.Timestamp, now())
	}
}

// noteLoss takes a fault that no record of the batch shows. Only a refresh that begins after at repairs it.
func (u *upserts) noteLoss(reason string, at int64) {
	if u != nil {
		u.copy.Add(rules.Fault{Reason: reason, Epoch: max(at, u.copy.Epoch), Time: now()})
		u.unsaved = true
	}
}

// leaveOut takes a record that leaves its row as it was. That is a dead letter, unless it is a valid event that only
// lacks an unchanged value, and its connector can send the row again.
func (w *writer) leaveOut(ctx context.Context, r *columns.Row, why error) error {
	u := w.upserts
	if u == nil || !u.copy.Database {
		return w.reject(ctx, r, why)
	}
	m := markOf(lastHeader(r, copymark.Header))
	curable := errors.Is(why, errUnchanged)
	f := rules.Fault{
		Reason: "changes without a key are dead letters: the source table needs a primary key",
		Epoch:  u.copy.EpochOf(m), Time: now(), Source: m.Source, Manual: !curable,
	}
	if r.Key != nil {
		hash, err := u.hash(ctx, r.Key)
		if err != nil {
			return err
		}
		f.Reason, f.Key = "the latest change of a row is a dead letter", faultKey(hash)
	}
	if curable && m.Source != "" {
		f.Reason = "the latest change of a row lacks an unchanged TOAST value"
		u.copy.Add(f)
		return nil
	}
	u.copy.Add(f)
	return w.reject(ctx, r, why)
}

// noteMisfit takes a field of an event without a schema whose column is null, because it has another type.
func (u *upserts) noteMisfit(field string) {
	if u == nil || u.mark.Source == "" {
		return
	}
	reason := fmt.Sprintf("the column %.100q has another type than some values, which are in %s: events need a "+
		"schema for the table to follow types", field, columns.Overflow)
	u.copy.Add(rules.Fault{Reason: reason, Epoch: u.mark.Epoch, Time: now(), Source: u.mark.Source, Manual: true})
}

func faultKey(h keyHash) string { return fmt.Sprintf("%x", h[:8]) }

// noteWholeRow takes the key of a record that owes nothing to the row before.
func (u *upserts) noteWholeRow(h keyHash) {
	if slices.ContainsFunc(u.copy.Faults, func(f rules.Fault) bool { return f.Key != "" }) {
		key := faultKey(h)
		u.copy.Remove(func(f rules.Fault) bool { return f.Key == key })
	}
}

// noteReplaced is told that a column has a successor, which is null in the rows so far.
func (u *upserts) noteReplaced() {
	if c := u.copy; len(c.Faults) == 0 && len(u.table.Data) > 0 {
		c.Add(rules.Fault{Reason: "a column of the source table has changed its type", Time: now(),
			Epoch: max(c.Epoch, u.mark.Generation-1)})
		u.unsaved = true
	}
}

// accept removes the faults that the operator has accepted.
func (u *upserts) accept() {
	until := u.task.Config.Int(acceptSetting)
	if u.copy.Remove(func(f rules.Fault) bool { return f.Time <= until }) {
		u.unsaved = true
	}
}

// sealCopy returns the state that a batch commits. Tables of other topics have none.
func (u *upserts) sealCopy() *rules.Copy {
	if u == nil || !u.copy.Database && len(u.copy.Faults) == 0 && u.table.Checkpoint.Copy == nil {
		return nil
	}
	return u.copy.Clone()
}

// dropFormerColumns follows a flush. The columns are null in all rows by then.
func (u *upserts) dropFormerColumns(ctx context.Context) error {
	if !u.copy.Clean || u.rebuild != nil { // the table must first get the IDs of all columns in the draft's files
		return nil
	}
	var current []string
	if u.task.Config.Text(droppedSetting) == "drop" {
		for _, c := range u.copy.Columns.List {
			current = append(current, c.Name)
		}
	}
	plan := func() (*format.Change, error) {
		e := evolutionOf(u.table)
		e.DropFormer(current, u.isPartitionSource)
		return changeOf(u.table, e), nil
	}
	if change, _ := plan(); change == nil { // it cannot fail
		return nil
	}
	return u.table.Alter(ctx, plan)
}

// isPartitionSource reports whether any spec of the table needs a column.
func (w *writer) isPartitionSource(id int) bool {
	column, path := w.table.Schema().ByID(id)
	return column != nil && slices.ContainsFunc(w.table.Specs, func(s format.Spec) bool {
		return slices.ContainsFunc(s.Fields, func(f format.PartitionField) bool {
			_, source := w.table.Schema().ByID(f.SourceID)
			return source != nil && source[0] == path[0]
		})
	})
}
