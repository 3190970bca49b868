package transform

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

var timezonePlugin = connect.TransformPlugin{
	Class: debeziumClasses + "TimezoneConverter",
	Doc:   "Writes zoned timestamps of change events in a time zone, and reads those without a zone as local to it.",
	Settings: connect.Settings{
		{Name: "converted.timezone", Type: connect.Text, Required: true, Doc: "A name such as Asia/Tokyo, or +05:30."},
		{Name: "include.list", Type: connect.List,
			Doc: "What to convert: source:TABLE or topic:TOPIC, each with an optional :FIELD. By default everything."},
		{Name: "exclude.list", Type: connect.List, Doc: "What not to convert, in the same form."},
	},
	New: newTimezone,
}

// timezoneRule is an entry of include.list or exclude.list. An empty kind or field matches all.
type timezoneRule struct{ kind, name, field string }

type timezone struct {
	zone    *time.Location
	rules   []timezoneRule
	include bool
}

func newTimezone(config connect.Config) (connect.Transform, error) {
	zone, err := connect.ParseZone(config.Text("converted.timezone"))
	if err != nil {
		return nil, fmt.Errorf("converted.timezone: %w", err)
	}
	c := timezone{zone: zone, include: config.List("include.list") != nil}
	if c.include && config.List("exclude.list") != nil {
		return nil, errors.New("set either include.list or exclude.list")
	}
	for _, entry := range append(config.List("include.list"), config.List("exclude.list")...) {
		var rule timezoneRule
		if kind, rest, ok := strings.Cut(entry, ":"); ok && (kind == "source" || kind == "topic") {
			rule.kind, entry = kind, rest
		}
		rule.name, rule.field, _ = strings.Cut(entry, ":")
		if c.include && strings.HasPrefix(rule.field, "source.") {
			return nil, fmt.Errorf("include.list: %s is not supported, only fields of rows are", rule.field)
		}
		c.rules = append(c.rules, rule)
	}
	return c.apply, nil
}

func (c timezone) apply(r connect.Record) (connect.Record, bool, error) {
	envelope, _ := r.Value.Value.(*connect.Struct)
	if _, ok := eventOf(r.Value); !ok || envelope == nil {
		return r, true, nil
	}
	source, _ := fieldOf(r.Value, "source")
	table, _ := fieldOf(source, "table")
	changed, _ := fieldOf(source, "ts_ms")
	millis, _ := changed.Value.(int64)
	envelope = &connect.Struct{Schema: envelope.Schema, Values: slices.Clone(envelope.Values)}
	for _, side := range []string{"before", "after"} {
		row, ok := envelope.Get(side).(*connect.Struct)
		if !ok {
			continue
		}
		values := slices.Clone(row.Values)
		for i, f := range row.Schema.Fields {
			listed := slices.ContainsFunc(c.rules, func(rule timezoneRule) bool {
				named := rule.kind != "topic" && rule.name == table.Value ||
					rule.kind != "source" && rule.name == r.Topic
				return named && (rule.field == "" || rule.field == f.Name || rule.field == side+"."+f.Name)
			})
			if listed == c.include {
				values[i] = c.convert(f.Schema.Name, values[i], millis)
			}
		}
		envelope.Set(side, &connect.Struct{Schema: row.Schema, Values: values})
	}
	r.Value.Value = envelope
	return r, true, nil
}

var unitsPerSecond = map[string]int64{
	"io.debezium.time.Timestamp": 1e3, "io.debezium.time.MicroTimestamp": 1e6, "io.debezium.time.NanoTimestamp": 1e9,
}

// convert leaves infinite timestamps as they are. A time of day gets the zone's offset at the given time.
func (c timezone) convert(schema string, value any, millis int64) any {
	const finiteMax = 9223200000000000000 // just below the numbers that stand for infinity
	switch v := value.(type) {
	case int64:
		if units := unitsPerSecond[schema]; units != 0 && -finiteMax < v && v < finiteMax {
			return v + c.shift(time.Unix(v/units, 0))*units
		}
	case time.Time:
		if schema == connect.TimestampName && -finiteMax < v.UnixMilli() && v.UnixMilli() < finiteMax {
			return v.Add(time.Duration(c.shift(v)) * time.Second)
		}
	case string:
		layout := map[string]string{
			"io.debezium.time.ZonedTimestamp": time.RFC3339Nano,
			"io.debezium.time.ZonedTime":      "15:04:05.999999999Z07:00",
		}[schema]
		if t, err := time.Parse(layout, v); err == nil && layout != "" {
			at := t
			if layout != time.RFC3339Nano {
				at = time.UnixMilli(millis)
			}
			_, offset := at.In(c.zone).Zone()
			return t.In(time.FixedZone("", offset/60*60)).Format(layout)
		}
	}
	return value
}

// shift returns the seconds from t to the instant at which the zone's clocks show what UTC's show at t.
func (c timezone) shift(t time.Time) int64 {
	t = t.UTC()
	return time.Date(t.Year(), t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), 0, c.zone).Unix() - t.Unix()
}
