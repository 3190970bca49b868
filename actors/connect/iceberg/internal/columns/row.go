package columns

import (
	"fmt"
	"strconv"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/internal/parquet"
	"github.com/troupe-broker/troupe/actors/record"
)

// The columns that every table has.
const (
	Partition = ReservedPrefix + "partition"
	Offset    = ReservedPrefix + "offset"
	Timestamp = ReservedPrefix + "timestamp"
	Key       = ReservedPrefix + "key"
	Headers   = ReservedPrefix + "headers"
)

// Row is what the shape from RowShape reads.
type Row struct {
	Partition int32
	*record.Record
	Original []byte // the value before any converter or transform
	Fields   any    // the decoded value, or nil; SetValue sets it

	Overflow   string // for that column, unless it is empty
	KeyShape   *Shape // of DecodedKey; nil without one
	DecodedKey any
}

// SetValue gives a row a value of a shape.
func (r *Row) SetValue(s *Shape, value any) (err error) {
	r.Fields = value
	if value != nil && s.Kind == format.Struct {
		r.Fields, err = s.Convert(value)
	}
	return err
}

func orNil(b []byte) any {
	if b == nil {
		return nil
	}
	return b
}

func recordMembers() []*Member {
	member := func(name string, s *Shape, get func(*Row) any) *Member {
		return &Member{Name: name, Shape: s, Get: func(v any) any { return get(v.(*Row)) }}
	}
	header := structOf([]*Member{
		{Name: "key", Shape: Text(), Get: func(v any) any { return v.(*record.Header).Key }},
		{Name: "value", Shape: Bytes, Get: func(v any) any { return orNil(v.(*record.Header).Value) }},
	})
	return []*Member{
		member(Partition, &Shape{Kind: format.Int}, func(r *Row) any { return r.Partition }),
		member(Offset, &Shape{Kind: format.Long}, func(r *Row) any { return r.Offset }),
		member(Timestamp, moment(format.TimestampTZ, millis), func(r *Row) any {
			if r.Timestamp == record.NoTimestamp {
				return nil
			}
			return r.Timestamp
		}),
		member(Key, Bytes, func(r *Row) any { return orNil(r.Key) }),
		member(Headers, listOf(header, nil), func(r *Row) any {
			if len(r.Headers) == 0 {
				return []any(nil)
			}
			all := make([]any, len(r.Headers))
			for i := range all {
				all[i] = &r.Headers[i]
			}
			return all
		}),
	}
}

// RowShape returns the shape of rows whose values have a shape, which may be nil. The fields of a struct are columns.
// Anything else is the column "value".
func RowShape(value *Shape) *Shape {
	members := recordMembers() // first, so that they keep their names
	if value != nil && value.Kind != format.Struct {
		members = append(members, &Member{Name: valueColumn, Shape: value, Get: fieldsOf})
	} else if value != nil {
		for _, m := range value.Members {
			column := *m
			column.Get = func(v any) any {
				if fields := v.(*Row).Fields; fields != nil {
					return m.Get(fields)
				}
				return nil
			}
			members = append(members, &column)
		}
	}
	return &Shape{Kind: format.Struct, Members: members, Inferred: value != nil && value.Inferred}
}

func fieldsOf(row any) any { return row.(*Row).Fields }

// NewSchema returns the schema of a new table for rows of a shape.
func NewSchema(row *Shape) (format.Schema, error) {
	e := Evolution{Sources: Sources{}}
	err := e.Evolve(row)
	return format.Schema{Type: format.Struct, Fields: e.Fields}, err
}

// DeadLetter is the value of a row in a dead-letter table.
type DeadLetter struct {
	Reason string
	Value  []byte
}

// DeadLetterShape returns the shape of DeadLetter.
func DeadLetterShape() *Shape {
	return structOf([]*Member{
		{Name: "reason", Shape: Text(), Get: func(v any) any { return v.(DeadLetter).Reason }},
		{Name: "value", Shape: Bytes, Get: func(v any) any { return orNil(v.(DeadLetter).Value) }},
	})
}

// AppendIdentity appends text that is equal for equal values, whatever the names and widths of their fields.
func AppendIdentity(b []byte, s *Shape, v any) (_ []byte, err error) {
	if v == nil {
		return append(b, "null,"...), nil
	}
	if v, err = s.Convert(v); err != nil {
		return nil, err
	}
	var parts []any
	switch s.Kind {
	case format.Struct:
		for _, m := range s.Members {
			parts = append(parts, m.Get(v))
		}
	case format.List:
		parts = v.([]any)
	case format.Map:
		e := v.(parquet.Entries)
		for i := range e.Keys {
			parts = append(parts, e.Keys[i], e.Values[i])
		}
	case format.Binary:
		return fmt.Appendf(b, "%x,", v), nil
	default:
		if r := rational(v); r != nil {
			return append(append(b, r.RatString()...), ','), nil
		}
		return append(strconv.AppendQuote(b, connect.TextOf(v)), ','), nil
	}
	b = append(b, '(')
	for i := 0; i < len(parts) && err == nil; i++ {
		b, err = AppendIdentity(b, s.Members[i%len(s.Members)].Shape, parts[i])
	}
	return append(b, ')'), err
}
