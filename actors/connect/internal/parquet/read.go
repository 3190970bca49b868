package parquet

import (
	"errors"
	"fmt"
	"io"
	"math/big"
	"strconv"
	"time"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"

	"github.com/troupe-broker/troupe/actors/connect"
)

// Reader reads Parquet.
type Reader struct {
	file    *parquet.Reader
	schema  *connect.Schema
	columns []func(parquet.Value) any
	cells   [][]parquet.Value // of one row, by column; what was read of them is cut off
	left    int64             // rows
	room    int
	bytes   int  // about, of the rows that were read
	table   bool // values are those of NewTableWriter
	row     [1]parquet.Row
	whole   [][]parquet.Value // the memory of cells
}

// NewReader refuses a file of which more than room bytes, about, would be in memory at once.
func NewReader(file io.ReaderAt, size int64, room int) (_ *Reader, err error) {
	defer damaged(&err)
	if err := checkFile(io.NewSectionReader(file, 0, size), room); err != nil {
		return nil, fmt.Errorf("cannot read as Parquet: %w", err)
	}
	return newReader(file, size, room, false)
}

func newReader(file io.ReaderAt, size int64, room int, table bool, options ...parquet.FileOption) (*Reader, error) {
	options = append(options, parquet.SkipPageIndex(!table), parquet.SkipBloomFilters(true))
	f, err := parquet.OpenFile(file, size, options...)
	if err != nil {
		return nil, err
	}
	r := &Reader{file: parquet.NewReader(f), left: f.NumRows(), room: room, table: table}
	if r.schema, err = r.group(f.Schema()); err != nil {
		return nil, err
	}
	r.schema.Name = f.Schema().Name()
	r.cells, r.whole = make([][]parquet.Value, len(r.columns)), make([][]parquet.Value, len(r.columns))
	return r, nil
}

// Bytes estimates the size of the rows that have been read.
func (r *Reader) Bytes() int { return r.bytes }

// damaged makes an error of a panic, of which the library has many for files whose parts contradict each other.
func damaged(err *error) {
	if r := recover(); r != nil {
		*err = fmt.Errorf("cannot read as Parquet: %v", r)
	}
}

// Read answers io.EOF behind the last row, and only there.
func (r *Reader) Read() (_ connect.Data, err error) {
	defer damaged(&err)
	if r.left == 0 {
		return connect.Data{}, io.EOF
	}
	if n, err := r.file.ReadRows(r.row[:]); n == 0 {
		return connect.Data{}, fmt.Errorf("%d rows are missing: %v", r.left, err) // not wrapped: it may be io.EOF
	}
	r.left--
	size := 0
	for i := range r.whole {
		r.whole[i] = r.whole[i][:0]
	}
	for _, v := range r.row[0] {
		r.whole[v.Column()] = append(r.whole[v.Column()], v)
		if size += ValueCost; v.Kind() == parquet.ByteArray || v.Kind() == parquet.FixedLenByteArray {
			size += len(v.ByteArray())
		}
	}
	if r.bytes += size; size > r.room { // all of a list can be one long entry of a dictionary
		return connect.Data{}, fmt.Errorf("a row has more than %d bytes", r.room)
	}
	copy(r.cells, r.whole)
	return connect.Data{Schema: r.schema, Value: r.assemble(0, r.schema, levels{})}, nil
}

// assemble is the reverse of shred.
func (r *Reader) assemble(column int, s *connect.Schema, l levels) any {
	if s.Optional {
		if r.ends(column, l) {
			r.skip(column, s)
			return nil
		}
		l.definition++
	}
	switch s.Type {
	case connect.TypeStruct:
		value := connect.NewStruct(s)
		for i, f := range s.Fields {
			value.Values[i] = r.assemble(column, f.Schema, l)
			column += leaves(f.Schema)
		}
		return value
	case connect.TypeArray:
		list := []any{}
		r.each(column, s, l, func(l levels) { list = append(list, r.assemble(column, s.Element, l)) })
		return list
	case connect.TypeMap:
		if r.table {
			return r.entries(column, s, l)
		}
		values, texts := map[any]any{}, map[string]any{}
		r.each(column, s, l, func(l levels) {
			k := r.assemble(column, s.Key, l)
			v := r.assemble(column+leaves(s.Key), s.Element, l)
			if text, ok := k.(string); ok {
				texts[text] = v
			} else {
				values[k] = v
			}
		})
		if s.Key.Type == connect.TypeString {
			return texts
		}
		return values
	}
	v := r.cells[column][0]
	r.cells[column] = r.cells[column][1:]
	return r.columns[column](v)
}

// each calls element for every element of a list.
func (r *Reader) each(column int, s *connect.Schema, l levels, element func(levels)) {
	if r.ends(column, l) {
		r.skip(column, s)
		return
	}
	l.depth, l.definition = l.depth+1, l.definition+1
	for again := true; again; again = len(r.cells[column]) > 0 && r.cells[column][0].RepetitionLevel() == l.depth {
		element(l)
	}
}

// ends says that there is nothing behind l.
func (r *Reader) ends(column int, l levels) bool {
	return len(r.cells[column]) == 0 || r.cells[column][0].DefinitionLevel() <= l.definition
}

func (r *Reader) skip(column int, s *connect.Schema) {
	for i := range leaves(s) {
		r.cells[column+i] = r.cells[column+i][min(1, len(r.cells[column+i])):]
	}
}

// node is the schema of a node, whose columns are put behind those before.
func (r *Reader) node(n parquet.Node) (s *connect.Schema, err error) {
	switch {
	case n.Repeated():
		return nil, errors.New("repeated field is neither a list nor a map")
	case n.Leaf():
		if s = r.leaf(n.Type()); s.Name == connect.DecimalName {
			_, err = scaleOf(s)
		}
	default:
		s, err = r.group(n)
	}
	if err == nil && n.Optional() {
		s.Optional = true
	}
	if err == nil && r.table {
		SetFieldID(s, n.ID())
	}
	return s, err
}

func (r *Reader) group(n parquet.Node) (s *connect.Schema, err error) {
	fields := n.Fields()
	if len(fields) == 0 { // a list of these would have no end
		return nil, errors.New("it has no columns")
	}
	if logical := n.Type().LogicalType(); logical != nil && len(fields) == 1 && fields[0].Repeated() {
		switch inner := fields[0].Fields(); logical.Value.(type) {
		case *format.ListType:
			if len(inner) == 1 {
				s = &connect.Schema{Type: connect.TypeArray}
				s.Element, err = r.node(inner[0])
				return s, err
			}
		case *format.MapType:
			if len(inner) == 2 {
				s = &connect.Schema{Type: connect.TypeMap}
				if s.Key, err = r.node(inner[0]); err == nil {
					s.Element, err = r.node(inner[1])
				}
				return s, err
			}
		}
	}
	s = &connect.Schema{Type: connect.TypeStruct}
	for _, f := range fields {
		field, err := r.node(f)
		if err != nil {
			return nil, fmt.Errorf("the column %s: %w", f.Name(), err)
		}
		s.Fields = append(s.Fields, connect.Field{Name: f.Name(), Schema: field})
	}
	return s, s.CheckNames()
}

func (r *Reader) leaf(t parquet.Type) *connect.Schema {
	schema, read := leafOf(t)
	if r.table {
		schema, read = tableValues(t)
	}
	r.columns = append(r.columns, read)
	return schema
}

// leafOf is what a column is to Connect, and how its values are read.
func leafOf(t parquet.Type) (*connect.Schema, func(parquet.Value) any) {
	if logical := t.LogicalType(); logical != nil {
		switch l := logical.Value.(type) {
		case *format.StringType, *format.EnumType, *format.JsonType:
			return &connect.Schema{Type: connect.TypeString}, func(v parquet.Value) any { return string(v.ByteArray()) }
		case *format.IntType:
			if l.BitWidth == 8 && l.IsSigned {
				return &connect.Schema{Type: connect.TypeInt8}, func(v parquet.Value) any { return int8(v.Int32()) }
			}
			if l.BitWidth == 16 && l.IsSigned {
				return &connect.Schema{Type: connect.TypeInt16}, func(v parquet.Value) any { return int16(v.Int32()) }
			}
		case *format.DecimalType:
			schema := &connect.Schema{Type: connect.TypeBytes, Name: connect.DecimalName, Version: 1, Parameters: map[string]string{"scale": strconv.Itoa(int(l.Scale))}}
			return schema, func(v parquet.Value) any { return connect.Decimal{Unscaled: unscaled(v), Scale: l.Scale} }
		case *format.DateType:
			return &connect.Schema{Type: connect.TypeInt32, Name: connect.DateName, Version: 1}, func(v parquet.Value) any { return time.Unix(86400*int64(v.Int32()), 0).UTC() }
		case *format.TimeType:
			return &connect.Schema{Type: connect.TypeInt32, Name: connect.TimeName, Version: 1}, moment(l.Unit)
		case *format.TimestampType:
			return &connect.Schema{Type: connect.TypeInt64, Name: connect.TimestampName, Version: 1}, moment(l.Unit)
		}
	}
	switch t.Kind() {
	case parquet.Boolean:
		return &connect.Schema{Type: connect.TypeBoolean}, func(v parquet.Value) any { return v.Boolean() }
	case parquet.Int32:
		return &connect.Schema{Type: connect.TypeInt32}, func(v parquet.Value) any { return v.Int32() }
	case parquet.Int64:
		return &connect.Schema{Type: connect.TypeInt64}, func(v parquet.Value) any { return v.Int64() }
	case parquet.Float:
		return &connect.Schema{Type: connect.TypeFloat32}, func(v parquet.Value) any { return v.Float() }
	case parquet.Double:
		return &connect.Schema{Type: connect.TypeFloat64}, func(v parquet.Value) any { return v.Double() }
	}
	return &connect.Schema{Type: connect.TypeBytes}, func(v parquet.Value) any { return append([]byte{}, v.Bytes()...) }
}

// moment reads what counts units since 1970 or midnight.
func moment(unit format.TimeUnit) func(parquet.Value) any {
	each := unit.Value.Duration()
	perSecond := int64(time.Second / each)
	return func(v parquet.Value) any {
		n := v.Int64()
		if v.Kind() == parquet.Int32 {
			n = int64(v.Int32())
		}
		return time.Unix(n/perSecond, n%perSecond*int64(each)).UTC()
	}
}

// unscaled reads the digits of a decimal.
func unscaled(v parquet.Value) *big.Int {
	switch v.Kind() {
	case parquet.Int32:
		return big.NewInt(int64(v.Int32()))
	case parquet.Int64:
		return big.NewInt(v.Int64())
	}
	return connect.FromTwosComplement(v.Bytes())
}
