package mysql

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// relation is a table, as the catalog or the log describes it. Both must come to the same events.
type relation struct {
	tableName
	kind    string // as the catalog has it
	columns []column
	key     []string // none: nothing tells rows apart
}

// column is one of a table.
type column struct {
	name               string
	kind               string // as data_type in the catalog: int, varchar; "": one of the server's own, which nobody is to see
	optional, unsigned bool
	length             int      // digits of a decimal number, bits, bytes of BINARY
	characters         int      // of CHAR and VARCHAR
	scale              int      // digits behind the point, also of seconds
	labels             []string // of ENUM and SET
	charset            string   // of texts in the log
}

// forms are the settings that say how values go into events.
type forms struct{ decimal, time, binary, bigint string }

func newForms(config connect.Config) forms {
	return forms{config.Text("decimal.handling.mode"), config.Text("time.precision.mode"), config.Text("binary.handling.mode"), config.Text("bigint.unsigned.handling.mode")}
}

// column is how events have one.
func (f forms) column(c column) debezium.Column {
	if c.kind == "" {
		return debezium.Column{}
	}
	name := strings.ToUpper(c.kind)
	if c.unsigned && c.kind != "year" {
		name += " UNSIGNED"
	}
	about := debezium.TypeParameters(name, c.name, c.length, c.scale)
	if c.kind != "decimal" { // the log has lengths in other units than the catalog
		maps.DeleteFunc(about, func(key, _ string) bool { return strings.HasSuffix(key, ".length") || strings.HasSuffix(key, ".scale") })
	}
	return debezium.Column{
		Codec: f.codec(c), Name: c.name, Optional: c.optional, Characters: c.characters, Type: name, About: about,
		Inexact: f.inexact(c),
	}
}

// inexact names what Debezium's form of a value loses.
func (f forms) inexact(c column) func(string) string {
	switch {
	case c.kind == "decimal" && f.decimal == "double":
		return debezium.BeyondDouble
	case c.kind == "time" && f.time == "connect":
		return debezium.BeyondMillis
	case c.kind == "bigint" && c.unsigned && f.bigint != "precise":
		return func(text string) string {
			if _, err := strconv.ParseInt(text, 10, 64); err != nil {
				return "values from 2^63 on become negative without bigint.unsigned.handling.mode=precise"
			}
			return ""
		}
	case c.kind == "date" || c.kind == "datetime" || c.kind == "timestamp":
		return func(text string) string {
			if zeroDate(text) {
				return "dates with a zero month or day become null, or 1970-01-01 in a NOT NULL column"
			}
			if day := text[:min(len(text), len(time.DateOnly))]; len(day) > 8 && day[8:] > "28" {
				if _, err := time.Parse(time.DateOnly, day); err != nil {
					return "invalid dates move into the next month"
				}
			}
			if c.kind == "datetime" && f.time == "connect" {
				return debezium.BeyondMillis(text)
			}
			return ""
		}
	}
	return nil
}

// whole are the codecs of whole numbers, with a sign and without.
var whole = map[string][2]debezium.Codec{
	"tinyint": {debezium.Int8, debezium.Int16}, "smallint": {debezium.Int16, debezium.Int32}, "mediumint": {debezium.Int32, debezium.Int32}, "int": {debezium.Int32, debezium.Int64},
}

// codec reads the texts that cell.go makes. Source: BinlogValueConverters.
func (f forms) codec(c column) debezium.Codec {
	switch c.kind {
	case "tinyint", "smallint", "mediumint", "int":
		if c.unsigned {
			return whole[c.kind][1]
		}
		return whole[c.kind][0]
	case "bigint":
		return f.bigints(c.unsigned)
	case "float":
		return debezium.Float32
	case "double":
		return debezium.Float64
	case "decimal":
		return debezium.Numeric(f.decimal, c.length, c.scale)
	case "bit":
		return bits(c.length)
	case "year":
		return debezium.NewCodec(debezium.Named(connect.TypeInt32, "io.debezium.time.Year"), debezium.Int32.Parse, int32(0))
	case "date":
		return debezium.Date(f.time)
	case "time":
		return duration(f.time, c.scale)
	case "datetime":
		return debezium.Timestamp(f.time, c.scale)
	case "timestamp":
		return debezium.Instant(c.scale)
	case "char", "varchar", "tinytext", "text", "mediumtext", "longtext":
		return debezium.Text
	case "enum":
		return debezium.Labelled(debezium.EnumName, escaped(c.labels))
	case "set":
		return debezium.Labelled("io.debezium.data.EnumSet", c.labels)
	case "json":
		return debezium.JSON
	case "uuid":
		return debezium.UUID
	case "inet4", "inet6":
		return debezium.NewCodec(connect.StringSchema, func(s string) (any, error) { a, err := netip.ParseAddr(s); return a.String(), err }, "")
	case "vector":
		return vector
	}
	if slices.Contains(figures, c.kind) || c.kind == "geomcollection" {
		return figure(c.kind == "point")
	}
	return debezium.Binary(f.binary, func(s string) ([]byte, error) { return []byte(s), nil })
}

func (f forms) bigints(unsigned bool) debezium.Codec {
	switch {
	case !unsigned:
		return debezium.Int64
	case f.bigint == "precise":
		return debezium.Numeric("precise", 20, 0)
	}
	return debezium.NewCodec(connect.Int64Schema, func(s string) (any, error) { n, err := strconv.ParseUint(s, 10, 64); return int64(n), err }, int64(0))
}

// bits are as many bytes as the column has, the lowest first, of a number.
func bits(length int) debezium.Codec {
	c := debezium.Bits(length)
	if length > 1 {
		c.Parse = func(s string) (any, error) {
			n, err := strconv.ParseUint(s, 10, 64)
			return binary.LittleEndian.AppendUint64(nil, n)[:min(8, (length+7)/8)], err
		}
	}
	return c
}

// duration is for TIME, which is from -838:59:59 to 838:59:59. Connect's own type is for times of day.
func duration(mode string, precision int) debezium.Codec {
	c := debezium.TimeOfDay(mode, precision)
	c.Parse = func(s string) (any, error) {
		length, negative := strings.CutPrefix(s, "-")
		micros, err := debezium.ParseHours(length)
		if negative {
			micros = -micros
		}
		switch {
		case mode != "connect" || err != nil:
			return micros, err
		case micros < 0 || micros >= debezium.MicrosPerDay:
			return nil, fmt.Errorf("%s is not a time of day: set time.precision.mode=adaptive_time_microseconds", s)
		}
		return time.UnixMilli(micros / 1000).UTC(), nil
	}
	return c
}

// escaped are labels that can stand between commas.
func escaped(labels []string) []string {
	out := make([]string, len(labels))
	for i, label := range labels {
		out[i] = strings.ReplaceAll(label, ",", `\,`)
	}
	return out
}

// figures are the types of geometry, by the numbers that the log has for them.
var figures = []string{"geometry", "point", "linestring", "polygon", "multipoint", "multilinestring", "multipolygon", "geometrycollection"}

// figure reads 4 bytes for the system of reference, and the Well-Known Binary format, the lowest bytes first.
func figure(point bool) debezium.Codec {
	const system, header = 4, 5
	schema, least := debezium.GeometrySchema, system+header
	if point {
		schema, least = debezium.PointSchema, least+16
	}
	parse := func(s string) (any, error) {
		b := []byte(s)
		if len(b) < least {
			return nil, fmt.Errorf("%d bytes are too few for a geometry", len(b))
		}
		v := connect.NewStruct(schema).Set("wkb", b[system:])
		if srid := int32(binary.LittleEndian.Uint32(b)); srid != 0 {
			v.Set("srid", srid)
		}
		if point {
			v.Set("x", math.Float64frombits(binary.LittleEndian.Uint64(b[system+header:]))).Set("y", math.Float64frombits(binary.LittleEndian.Uint64(b[system+header+8:])))
		}
		return v, nil
	}
	return debezium.NewCodec(schema, parse, nil)
}

var vector = debezium.NewCodec(&connect.Schema{Type: connect.TypeArray, Name: "io.debezium.data.FloatVector", Version: 1, Element: connect.Float32Schema}, func(s string) (any, error) {
	all := make([]any, len(s)/4)
	for i := range all {
		all[i] = math.Float32frombits(binary.LittleEndian.Uint32([]byte(s[4*i : 4*i+4])))
	}
	return all, nil
}, []any{})
