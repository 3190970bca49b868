package avro

import (
	"strconv"
	"strings"
	"time"
	"uuid"
)

// debeziumTimes maps the connect.name of Debezium's temporal types to the logical type of the same meaning.
var debeziumTimes = map[string]string{
	"io.debezium.time.Date":           "date",
	"io.debezium.time.Time":           "time-millis",
	"io.debezium.time.MicroTime":      "time-micros",
	"io.debezium.time.Timestamp":      "local-timestamp-millis",
	"io.debezium.time.MicroTimestamp": "local-timestamp-micros",
	"io.debezium.time.NanoTimestamp":  "local-timestamp-nanos",
}

var fractions = map[string]string{"millis": ".000", "micros": ".000000", "nanos": ".000000000"}

// ToReadableJSON is ToJSON with dates, times and UUIDs as strings. A time has all the digits of its unit, so that the
// strings of one field sort as the times do.
func (s *Schema) ToReadableJSON(payload []byte) ([]byte, error) { return s.toJSON(payload, true) }

// temporal returns the family (date, time, timestamp or local-timestamp) and unit of an integer type, if it has one.
func (n *node) temporal() (family, unit string) {
	name := n.logical
	if name == "" {
		name = debeziumTimes[n.source.get("connect.name").str()]
	}
	if n.kind != kindInt && n.kind != kindLong {
		return "", ""
	} else if dash := strings.LastIndexByte(name, '-'); dash >= 0 {
		return name[:dash], name[dash+1:]
	}
	return name, ""
}

// formatTime returns "" for a plain integer, and for one outside the range that parseTime reads.
func formatTime(n *node, i int64) string {
	family, unit := n.temporal()
	const limit = 1 << 48 // beyond the year 9999 as milliseconds or days, and far from an overflow
	var t time.Time
	switch {
	case family == "", unit != "micros" && unit != "nanos" && (i > limit || i < -limit):
		return ""
	case unit == "millis":
		t = time.UnixMilli(i)
	case unit == "micros":
		t = time.UnixMicro(i)
	case unit == "nanos":
		t = time.Unix(0, i)
	default:
		t = time.Unix(max(-1<<32, min(i, 1<<32))*24*60*60, 0)
	}
	t = t.UTC()
	if t.Year() < 0 || t.Year() > 9999 || family == "time" && (i < 0 || t.Unix() >= 24*60*60) {
		return ""
	}
	return t.Format(strings.Replace(timeLayouts[family], "05", "05"+fractions[unit], 1))
}

func (d *decoder) integer(n *node) {
	i := d.long()
	if d.readable {
		if text := formatTime(n, i); text != "" {
			d.quoted(text)
			return
		}
	}
	d.token(strconv.FormatInt(i, 10))
}

// timeIsAmbiguous reports whether FromJSON would take a branch's time for the string of another branch.
func timeIsAmbiguous(union, branch *node) bool {
	family, _ := branch.temporal()
	return family != "" && len(union.spelledAs[jsonString]) > 0
}

func (n *node) isFixedUUID() bool { return n.kind == kindFixed && n.logical == "uuid" }

// fixedContent reads the string of a bytes or fixed value.
func fixedContent(n *node, text string) ([]byte, error) {
	if id, err := uuid.Parse(text); n.isFixedUUID() && len(text) == 36 && err == nil {
		return id[:], nil
	}
	return latin1(text)
}
