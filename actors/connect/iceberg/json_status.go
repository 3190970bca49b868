package iceberg

import (
	"context"
	"fmt"
	"strconv"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/columns"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/jsondoc"
	"github.com/troupe-broker/troupe/actors/connect/internal/placeholder"
)

// Table properties with what the writers have seen. The status has a line for each until a setting resolves it.
const (
	plainJSONKey  = "troupe.seen.plain.json"
	mongoKey      = "troupe.seen.mongodb"
	misfitKey     = "troupe.seen.misfit" // the first key of a value that did not fit its column
	misfitKeysKey = "troupe.seen.misfit.keys"
	fullKey       = "troupe.seen.max.columns" // the value of that setting when it left out a column
)

// hint begins a warning that is only advice. The cluster's health leaves those out.
const hint = "hint: "

// notePlainJSON is told of the values that the format auto keeps as bytes.
func (w *writer) notePlainJSON(ctx context.Context, b []byte) error {
	if len(b) == 0 || b[0] != '{' && b[0] != '[' || w.table.Properties[plainJSONKey] != "" {
		return nil
	} else if _, err := w.values.document.Parse(b); err != nil {
		return nil
	}
	return w.setProperty(ctx, plainJSONKey, "true")
}

func (w *writer) noteReading(ctx context.Context, row rowDocument, reading columns.Reading) error {
	isEvent := row.wrapped || w.upserts != nil && w.upserts.copy.Database
	if isEvent && row.Kind() == jsondoc.Object && placeholder.IsMentioned(reading.Overflow) {
		w.warn(columns.Overflow + " has Debezium's placeholder for unchanged data: give the source table " +
			"REPLICA IDENTITY FULL")
	}
	if reading.Misfit == "" {
		return nil
	}
	w.upserts.noteMisfit(reading.Misfit)
	if w.table.Properties[misfitKey] != "" {
		return nil
	}
	return w.setProperty(ctx, misfitKey, reading.Misfit)
}

// formatWarnings returns what the status says about the formats of a table's keys and values.
func (w *writer) formatWarnings() (lines []string) {
	m, c := w.table.Metadata, w.task.Config
	p, wanted := m.Properties, c.Text(formatSetting)
	add := func(applies bool, text string, arguments ...any) {
		if applies {
			lines = append(lines, fmt.Sprintf(text, arguments...))
		}
	}
	if column, _ := m.Schema().ByName("value"); column != nil {
		kind := column.Type.Kind
		add(wanted == asText && kind != format.String || wanted == asBytes && kind != format.Binary,
			"%s=%s has no effect on the type of the column value, which stays %s: %s", formatSetting, wanted, kind,
			startOver)
	}
	add(wanted == auto && p[formatKey] != bySchema && p[plainJSONKey] != "",
		hint+"the values are JSON, and are kept as bytes: set %s=json for a column for each field", formatSetting)
	add(p[mongoKey] != "" && p[modeKey] == appendMode && c.Text(modeSetting) == auto,
		"MongoDB's change events are appended, so deleted documents stay: for a row for each document, set %s=json "+
			"and rebuild the table; or set %s=append", formatSetting, modeSetting)
	add(w.awaitedColumn() != "", "%s has no effect until a record gives the table the column %s", partitionBy,
		w.awaitedColumn())
	add(p[fullKey] == strconv.FormatInt(c.Int(columnsMaxSetting), 10),
		"the table has reached its limit of columns or schema versions, so further fields are in %s: raise %s",
		columns.Overflow, columnsMaxSetting)
	add(p[misfitKey] != "", hint+"some values, first of the field %q, do not fit their columns and are in %s",
		p[misfitKey], columns.Overflow)
	add(p[misfitKeysKey] != "" && keyFormatOf(c) != asBytes,
		hint+"some keys do not fit %s, and are complete only in %s", columns.DecodedKey, columns.Key)
	return lines
}
