package parquet

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"unsafe"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"

	"github.com/troupe-broker/troupe/actors/connect"
)

// codecs are the values of parquet.codec.
var codecs = map[string]compress.Codec{"snappy": &parquet.Snappy, "gzip": &parquet.Gzip, "zstd": &parquet.Zstd, "none": &parquet.Uncompressed}

// rowGroupMax is how many bytes of rows, about, are kept until their columns are written.
const rowGroupMax = 8 << 20

// Bounds of a schema, which whoever writes a record chooses. The library panics beyond 255 levels and 65,534 columns.
const (
	depthMax   = 100 // a list and a map are two levels
	columnsMax = 10_000
)

// finishedPages keeps them until their group of rows is written, in small pieces: each column takes one at least.
var finishedPages = parquet.NewChunkBufferPool(4 << 10)

// Writer writes Parquet: the fields of structs as columns.
type Writer struct {
	schema   *connect.Schema
	writer   *parquet.GenericWriter[any]
	cells    [][]parquet.Value // of the rows that the library does not have yet, by column
	lengths  []int             // of cells, before the current row
	types    []parquet.Type    // of the columns of a table; otherwise nil
	waiting  int               // bytes in cells, about
	size     int               // of the rows that are kept, about
	groupMax int               // bytes of a row group, about
}

// NewWriter returns a writer of structs of schema s. codec is snappy, gzip, zstd or none.
func NewWriter(w io.Writer, s *connect.Schema, codec string) (*Writer, error) {
	schema, err := fileSchema(s, false)
	if err != nil {
		return nil, err
	}
	return newWriter(w, s, schema, rowGroupMax, parquet.Compression(codecs[codec])), nil
}

func fileSchema(s *connect.Schema, table bool) (*parquet.Schema, error) {
	if s == nil || s.Type != connect.TypeStruct {
		return nil, errors.New("Parquet requires values to be structs with a schema")
	}
	if depth(s) > depthMax || leaves(s) > columnsMax {
		return nil, fmt.Errorf("the schema has more than %d columns, or one that is more than %d levels deep", columnsMax, depthMax)
	}
	node, err := requiredNode(s, table)
	if err != nil {
		return nil, err
	}
	return parquet.NewSchema(cmp.Or(s.Name, "record"), node), nil
}

func newWriter(w io.Writer, s *connect.Schema, file *parquet.Schema, groupMax int, more ...parquet.WriterOption,
) *Writer {
	n := len(file.Columns())
	page := min(parquet.DefaultPageBufferSize, rowGroupMax/n) // the writer takes it for each column at once
	options := []parquet.WriterOption{file, parquet.PageBufferSize(page), parquet.ColumnPageBuffers(finishedPages)}
	row := *s
	row.Optional = false
	return &Writer{
		schema: &row, writer: parquet.NewGenericWriter[any](w, append(options, more...)...), groupMax: groupMax,
		cells: make([][]parquet.Value, n), lengths: make([]int, n),
	}
}

// Write changes nothing if it answers an error about the value. The bytes in d must not change until Close.
func (c *Writer) Write(d connect.Data) error {
	for i := range c.cells {
		c.lengths[i] = len(c.cells[i])
	}
	waiting := c.waiting
	if _, err := c.shred(0, c.schema, d.Value, levels{}); err != nil {
		for i := range c.cells {
			c.cells[i] = c.cells[i][:c.lengths[i]]
		}
		c.waiting = waiting
		return err
	}
	if c.waiting < waitingMax {
		return nil
	}
	err := c.drain()
	if err == nil && c.size > c.groupMax {
		c.size, err = 0, c.writer.Flush()
	}
	return err
}

// waitingMax is how many bytes of rows, about, go to the library at once. Single rows cost it several times as much.
const waitingMax = 64 << 10

func (c *Writer) drain() error {
	for i, column := range c.writer.ColumnWriters() {
		if len(c.cells[i]) == 0 {
			continue
		}
		if _, err := column.WriteRowValues(c.cells[i]); err != nil {
			return err
		}
		clear(c.cells[i])
		c.cells[i] = c.cells[i][:0]
	}
	c.size, c.waiting = c.size+c.waiting, 0
	return nil
}

// Close writes the remaining rows and the footer.
func (c *Writer) Close() error {
	if err := c.drain(); err != nil {
		return err
	}
	return c.writer.Close()
}

// levels say where a value belongs: depth is the number of lists that it is in, repetition that of the lists that go on with it, and definition how much of the
// way to it is there. Source: the Dremel paper.
type levels struct{ depth, repetition, definition int }

// shred puts a value into the columns from the given one on, and answers the column behind them.
func (c *Writer) shred(column int, s *connect.Schema, v any, l levels) (int, error) {
	if s.Optional {
		if v == nil {
			return c.nothing(column, s, l), nil
		}
		l.definition++
	}
	switch s.Type {
	case connect.TypeStruct:
		value, ok := v.(*connect.Struct)
		if !ok || len(value.Values) != len(s.Fields) {
			return 0, fmt.Errorf("%T is not a struct that matches the schema", v)
		}
		var err error
		for i, f := range s.Fields {
			if column, err = c.shred(column, f.Schema, value.Values[i], l); err != nil {
				return 0, fmt.Errorf("%s: %w", f.Name, err)
			}
		}
		return column, nil
	case connect.TypeArray:
		list, _ := v.([]any)
		return c.repeat(column, [][]any{list}, []*connect.Schema{s.Element}, l)
	case connect.TypeMap:
		keys, values := Pairs(v)
		key := s.Key
		if key.Optional { // which it is not in Parquet
			key = key.Clone()
			key.Optional = false
		}
		return c.repeat(column, [][]any{keys, values}, []*connect.Schema{key, s.Element}, l)
	}
	var value parquet.Value
	var err error
	switch v := v.(type) {
	case string:
		value = parquet.ByteArrayValue(unsafe.Slice(unsafe.StringData(v), len(v))) // the library only reads it
		c.waiting += len(v)
	case int64:
		value = parquet.Int64Value(v)
	default:
		if value, err = c.cell(column, s, v); value.Kind() == parquet.ByteArray {
			c.waiting += len(value.ByteArray())
		}
	}
	c.waiting += 8
	c.cells[column] = append(c.cells[column], value.Level(l.repetition, l.definition, column))
	return column + 1, err
}

// repeat shreds lists of the same length that stand beside each other.
func (c *Writer) repeat(column int, lists [][]any, schemas []*connect.Schema, l levels) (end int, err error) {
	if len(lists[0]) == 0 {
		for _, s := range schemas {
			column = c.nothing(column, s, l)
		}
		return column, nil
	}
	l.depth, l.definition = l.depth+1, l.definition+1
	for i := range lists[0] {
		end = column
		for j, s := range schemas {
			if end, err = c.shred(end, s, lists[j][i], l); err != nil {
				return 0, err
			}
		}
		l.repetition = l.depth
	}
	return end, nil
}

// nothing says in all columns of a schema that the way to them ends here.
func (c *Writer) nothing(column int, s *connect.Schema, l levels) int {
	for range leaves(s) {
		c.cells[column] = append(c.cells[column], parquet.NullValue().Level(l.repetition, l.definition, column))
		column++
		c.waiting += 8
	}
	return column
}

// leaves is how many columns a schema has.
func leaves(s *connect.Schema) (n int) {
	switch s.Type {
	case connect.TypeStruct:
		for _, f := range s.Fields {
			n += leaves(f.Schema)
		}
		return n
	case connect.TypeArray:
		return leaves(s.Element)
	case connect.TypeMap:
		return leaves(s.Key) + leaves(s.Element)
	}
	return 1
}

// Pairs are the keys and values of a map, in an order that is always the same.
func Pairs(v any) (keys, values []any) {
	switch m := v.(type) {
	case Entries:
		return m.Keys, m.Values
	case map[string]any:
		return sorted(m)
	case map[any]any:
		return sorted(m)
	}
	return nil, nil
}

func sorted[K comparable](m map[K]any) (keys, values []any) {
	for _, k := range connect.SortedKeys(m) {
		keys, values = append(keys, k), append(values, m[k])
	}
	return keys, values
}
