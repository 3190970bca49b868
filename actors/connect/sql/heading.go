package sql

import (
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

// heading is what the rows that a query answers look like in records.
type heading struct {
	schema  *connect.Schema
	columns []reading
}

// reading is how the values of a column are read.
type reading struct {
	name string
	kind kind
	wall *time.Location // of a clock without a zone; nil for all other columns
	// scale is that of decimals; unit that of timestamps that are numbers since 1970, 0 for all others.
	scale int32
	unit  time.Duration
	// precision is set only for decimals with more digits than Avro assumes.
	precision int64
	// optional says that there may be nulls.
	optional bool
}

// style is what settings say about types.
type style struct {
	zone        *time.Location // db.timezone
	numeric     string         // numeric.mapping
	granularity string         // timestamp.granularity
}

// heading describes columns; required are those that are never null.
func (d *dialect) heading(name string, types []*sql.ColumnType, required []string, s style) *heading {
	h := &heading{schema: &connect.Schema{Type: connect.TypeStruct, Name: name}}
	for _, t := range types {
		typeName, _, _ := strings.Cut(strings.ToUpper(t.DatabaseTypeName()), "(")
		r := reading{name: t.Name(), kind: texts}
		if k, ok := d.types[strings.TrimSpace(typeName)]; ok {
			r.kind = k
		}
		if slices.Contains(d.wall, typeName) {
			r.wall = s.zone
		}
		if r.kind == decimals {
			r.decimal(t.DecimalSize, s.numeric)
		}
		if r.kind == timestamps {
			r.unit = map[string]time.Duration{"micros_long": time.Microsecond, "nanos_long": time.Nanosecond}[s.granularity]
		}
		schema := r.schema()
		if r.optional = !slices.Contains(required, r.name); r.optional {
			schema = schema.OrNull()
		}
		h.columns = append(h.columns, r)
		h.schema.Fields = append(h.schema.Fields, connect.Field{Name: r.name, Schema: schema})
	}
	return h
}

// find answers where columns are that a setting names.
func (h *heading) find(setting string, names ...string) (at []int, err error) {
	for _, name := range names {
		i := slices.IndexFunc(h.columns, func(c reading) bool { return strings.EqualFold(c.name, name) })
		if i < 0 { // a join names it as table.column
			last := strings.Trim(name[strings.LastIndex(name, ".")+1:], "\"`")
			i = slices.IndexFunc(h.columns, func(c reading) bool { return strings.EqualFold(c.name, last) })
		}
		if i < 0 {
			return nil, fmt.Errorf("column %s (%s) does not exist", name, setting)
		}
		at = append(at, i)
	}
	return at, nil
}

// decimal decides by numeric.mapping what a number of many digits is. One without a fixed number of them behind the point has no schema as a Decimal: it is
// text, unless it may be a float. Source: io.confluent.connect.jdbc.source.JdbcSourceConnectorConfig.NumericMapping.
func (r *reading) decimal(size func() (precision, scale int64, fixed bool), mapping string) {
	precision, scale, fixed := size()
	if scale >= 1<<10 { // a negative one of PostgreSQL, whose 11 bits pgx reads without their sign: it stands for more digits before the point
		precision, scale = precision+1<<11-scale, 0
	}
	r.scale = int32(scale)
	const assumedPrecision = 64
	if precision > assumedPrecision {
		r.precision = precision
	}
	fits := func(digits int64) bool {
		return fixed && scale == 0 && precision < digits && mapping != "none"
	}
	switch {
	case fits(3):
		r.kind = int8s
	case fits(5):
		r.kind = int16s
	case fits(10):
		r.kind = int32s
	case fits(19):
		r.kind = int64s
	case !fixed && strings.HasPrefix(mapping, "best_fit"), scale > 0 && (mapping == "best_fit_eager_double" || mapping == "best_fit" && precision < 19):
		r.kind = float64s
	case !fixed:
		r.kind = texts
	}
}

func (r *reading) schema() *connect.Schema {
	switch r.kind {
	case int8s:
		return connect.Int8Schema
	case int16s:
		return connect.Int16Schema
	case int32s:
		return connect.Int32Schema
	case int64s:
		return connect.Int64Schema
	case float32s:
		return connect.Float32Schema
	case float64s:
		return connect.Float64Schema
	case booleans:
		return connect.BooleanSchema
	case binaries:
		return connect.BytesSchema
	case decimals:
		parameters := map[string]string{"scale": strconv.Itoa(int(r.scale))}
		if r.precision > 0 {
			parameters["connect.decimal.precision"] = strconv.FormatInt(r.precision, 10)
		}
		return &connect.Schema{Type: connect.TypeBytes, Name: connect.DecimalName, Version: 1, Parameters: parameters}
	case dates:
		return &connect.Schema{Type: connect.TypeInt32, Name: connect.DateName, Version: 1}
	case times:
		return &connect.Schema{Type: connect.TypeInt32, Name: connect.TimeName, Version: 1}
	case timestamps:
		if r.unit != 0 {
			return connect.Int64Schema
		}
		return &connect.Schema{Type: connect.TypeInt64, Name: connect.TimestampName, Version: 1}
	}
	return connect.StringSchema
}

// value makes of what a driver answers what the schema says.
func (r *reading) value(v any) (any, error) {
	if v == nil {
		return nil, nil
	}
	switch r.kind {
	case int8s, int16s, int32s, int64s:
		return r.integer(v)
	case float32s, float64s:
		f, err := strconv.ParseFloat(text(v), 64)
		if r.kind == float32s {
			return float32(f), err
		}
		return f, err
	case booleans:
		if b, ok := v.(bool); ok {
			return b, nil
		}
		return strconv.ParseBool(text(v))
	case binaries:
		if b, ok := v.([]byte); ok {
			return b, nil
		}
		return []byte(text(v)), nil
	case decimals:
		return connect.ParseDecimal(text(v), r.scale)
	case dates, timestamps:
		return r.moment(v)
	case times:
		return timeOfDay(v)
	}
	return text(v), nil
}

func (r *reading) integer(v any) (any, error) {
	bits := map[kind]int{int8s: 8, int16s: 16, int32s: 32, int64s: 64}[r.kind]
	n, err := strconv.ParseInt(text(v), 10, bits)
	switch r.kind {
	case int8s:
		return int8(n), err
	case int16s:
		return int16(n), err
	case int32s:
		return int32(n), err
	}
	return n, err
}

// text is a value as SQL writes it.
func text(v any) string {
	switch v := v.(type) {
	case []byte:
		return string(v)
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64)
	case float32:
		return strconv.FormatFloat(float64(v), 'f', -1, 32)
	case time.Time:
		return v.Format("2006-01-02 15:04:05.999999999")
	}
	return fmt.Sprint(v)
}

var errZeroDate = errors.New("zero date: add zeroDateTimeBehavior=convertToNull to connection.url")

// loss returns what a record does not keep of a value that the driver returned, or "".
func (r *reading) loss(raw, value any) string {
	switch v := value.(type) {
	case time.Time:
		if v.Nanosecond()%1e6 != 0 {
			return "the Connect type truncates values to milliseconds; see timestamp.granularity"
		}
	case float64:
		if _, ok := raw.(float64); !ok && (&storedColumn{kind: float64s, scale: anyScale}).rounds(nil, text(raw)) {
			return "values are rounded to a double; see numeric.mapping"
		}
	}
	return ""
}

func (r *reading) moment(v any) (any, error) {
	t, ok := v.(time.Time)
	switch s := text(v); {
	case ok:
	case strings.HasSuffix(s, "infinity"):
		return r.infinite(s), nil
	case strings.HasPrefix(s, "0000-00-00"):
		return nil, errZeroDate
	default:
		var err error
		if t, err = time.Parse("2006-01-02 15:04:05.999999999", strings.Replace(s, "T", " ", 1)); err != nil {
			if t, err = time.Parse(time.DateOnly, s); err != nil {
				return nil, err
			}
		}
	}
	if r.wall != nil && t.Location() == time.UTC { // as drivers have times without a zone; in SQLite any may have one
		t = showing(t, r.wall)
	}
	if r.unit == time.Nanosecond && !time.Unix(0, t.UnixNano()).Equal(t) ||
		r.unit != 0 && !time.UnixMicro(t.UnixMicro()).Equal(t.Truncate(time.Microsecond)) {
		return nil, fmt.Errorf("the year %d is out of range for timestamp.granularity", t.Year())
	}
	switch r.unit {
	case time.Microsecond:
		return t.UnixMicro(), nil
	case time.Nanosecond:
		return t.UnixNano(), nil
	}
	return t.UTC(), nil
}

// showing is when the clocks of a zone show what those of t's do.
func showing(t time.Time, zone *time.Location) time.Time {
	return time.Date(t.Year(), t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), zone)
}

// instant is the time that a value of moment stands for.
func (r *reading) instant(v any) (time.Time, bool) {
	switch v := v.(type) {
	case time.Time:
		return v, true
	case int64:
		return time.Unix(0, 0).Add(time.Duration(v) * r.unit).UTC(), r.unit != 0
	}
	return time.Time{}, false
}

// timeOfDay reads hours, minutes and seconds; MySQL has more than 24 hours, and fewer than none.
func timeOfDay(v any) (any, error) {
	s := text(v)
	if t, ok := v.(time.Time); ok {
		s = t.Format("15:04:05.999999999")
	}
	digits, negative := strings.CutPrefix(s, "-")
	parts := strings.SplitN(digits, ":", 3)
	if len(parts) != 3 {
		return nil, fmt.Errorf("%q is not a valid time", s)
	}
	d, err := time.ParseDuration(parts[0] + "h" + parts[1] + "m" + parts[2] + "s")
	if negative {
		d = -d
	}
	return time.Unix(0, 0).UTC().Add(d), err
}
