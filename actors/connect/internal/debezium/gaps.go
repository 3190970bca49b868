package debezium

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
)

const (
	unloggedMode   = "unlogged.change.handling.mode"
	convertingMode = "event.converting.failure.handling.mode"
	// Resnapshot is the advice for targets that may differ from the source.
	Resnapshot = "compare with troupe connect verify, or empty the targets and reset the connector's offsets"
)

// Unlogged reports that something has changed the rows of a table without events. It returns an error or warns, as
// configured.
func (r *Run) Unlogged(table, cause string) error {
	err := fmt.Errorf("%s: %s, and there are no events for the rows that this affects: %s", table, cause, Resnapshot)
	if r.task.Config.Text(unloggedMode) == "fail" {
		return fmt.Errorf("%w; set %s=warn to continue", err, unloggedMode)
	}
	if r.hasCopy(r.Topic(table)) && !r.CopyOf(r.Topic(table)).DropsDeletes {
		err = fmt.Errorf("%s: %s. Its Iceberg table follows that, or says that it is incomplete. Any other target "+
			"gets no deletes for it: %s", table, cause, Resnapshot)
	}
	connect.Warn(r.task.Log, "%v", err)
	return nil
}

// SkippedTruncate reports a TRUNCATE for which skipped.operations allows no event.
func (r *Run) SkippedTruncate(table string) error {
	return r.Unlogged(table, "it was truncated while skipped.operations has t")
}

// DeletesLost warns that a new snapshot cannot tell of the rows that were deleted since the last event.
func (r *Run) DeletesLost(cause error) {
	r.diverged("")
	connect.Warn(r.task.Log, "rows that were deleted before the new snapshot stay in the targets: %s. The cause: %v",
		Resnapshot, cause)
}

// Removal adds to out only the delete that a change contains. A repeated snapshot begins with those since the previous
// one, because its rows replace the others but cannot remove any.
func (r *Run) Removal(out []connect.Record, t *Table, c *Change) ([]connect.Record, error) {
	if r.Skipped[OpDelete] || c.Op != OpDelete && !t.moved(c.Before, c.After) {
		return out, nil
	}
	defer func(metadata bool) { r.Metadata = metadata }(r.Metadata)
	r.Metadata = false
	return r.Change(out, t, &Change{Op: OpDelete, Before: c.Before, Whole: c.Whole})
}

// Checkpoint is a record that only moves the offset; see connect.SourceTask.Checkpoints.
func Checkpoint() connect.Record { return connect.Record{Partition: connect.NoPartition} }

// altered warns once that events do not have the database's value of a column.
func (r *Run) altered(t *Table, column, reason string) {
	if id := [2]string{t.ID, column}; !r.warned[id] && r.task.Config.Text(convertingMode) != "skip" {
		r.warned[id] = true
		connect.Warn(r.task.Log, "the column %s of %s: %s", column, t.ID, reason)
	}
}

// checkNames fails if two tables would share a topic, or two columns a field.
func (r *Run) checkNames(t *Table, name [2]string) error {
	if other, ok := r.tablesByTopic[t.topic]; ok && other != name {
		return fmt.Errorf("the tables %q and %q would share the topic %s: rename or exclude one", other, name, t.topic)
	}
	r.tablesByTopic[t.topic] = name
	if err := t.row.CheckNames(); err != nil {
		return fmt.Errorf("two columns of %s get one name; try field.name.adjustment.mode=avro_unicode: %w", t.ID, err)
	}
	return nil
}

// checkOldKey looks for a part of the key that the log lacks of a deleted or moved row. Events have a null or a zero
// for it. That selects no row if the key includes the replica identity; otherwise a zero may select another row.
func (r *Run) checkOldKey(t *Table, c *Change) error {
	at := slices.IndexFunc(t.keys, func(i int) bool { return i < len(c.Before) && c.Before[i].Kind == IsNull })
	if c.Whole || at < 0 {
		return nil
	}
	f := &t.fields[t.keys[at]]
	cause := "deletes lack the column " + f.name + " of message.key.columns without REPLICA IDENTITY FULL"
	for i, cell := range c.Before {
		if f.required && cell.Kind != IsNull && !slices.Contains(t.keys, i) {
			return fmt.Errorf("%s: %s: set that and reset the offsets, or change the key", t.ID, cause)
		}
	}
	r.diverged(t.topic)
	return r.Unlogged(t.ID, cause)
}

// BeyondMillis is Column.Inexact for times and timestamps with time.precision.mode=connect.
func BeyondMillis(text string) string {
	for i, digits := 0, -1; i < len(text); i++ {
		if text[i] == '.' || digits >= 0 {
			digits++
		}
		if digits > 3 && text[i] >= '1' && text[i] <= '9' {
			return "time.precision.mode=connect cuts values to milliseconds"
		}
	}
	return ""
}

// BeyondDouble is Column.Inexact for decimals with decimal.handling.mode=double.
func BeyondDouble(text string) string {
	const exactDigits = 15
	digits := 0
	for _, c := range text {
		if c >= '1' && c <= '9' || c == '0' && digits > 0 {
			digits++
			if digits > exactDigits && c != '0' {
				return "decimal.handling.mode=double rounds values of more than 15 digits"
			}
		}
	}
	return ""
}

// Captures reports whether the settings let events have a column.
func (r *Run) Captures(table, column string) bool { return r.columns.wanted.Has(table + "." + column) }
