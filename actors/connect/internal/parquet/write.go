package parquet

import (
	"cmp"
	"errors"
	"fmt"
	"io"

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
	schema *connect.Schema
	writer *parquet.GenericWriter[any]
	cells  [][]parquet.Value // of one row, by column
	size   int               // of the rows that are kept, about
}

// NewWriter returns a writer of structs of schema s. codec is snappy, gzip, zstd or none.
func NewWriter(w io.Writer, s *connect.Schema, codec string) (*Writer, error) {
	if s == nil || s.Type != connect.TypeStruct {
		return nil, errors.New("Parquet requires values to be structs with a schema")
	}
	if depth(s) > depthMax || leaves(s) > columnsMax {
		return nil, fmt.Errorf("the schema has more than %d columns, or one that is more than %d levels deep", columnsMax, depthMax)
	}
	node, err := requiredNode(s)
	if err != nil {
		return nil, err
	}
	schema := parquet.NewSchema(cmp.Or(s.Name, "record"), node)
	page := min(parquet.DefaultPageBufferSize, rowGroupMax/len(schema.Columns())) // the writer takes it for each column at once
	writer := parquet.NewGenericWriter[any](w, schema, parquet.Compression(codecs[codec]), parquet.PageBufferSize(page), parquet.ColumnPageBuffers(finishedPages))
	return &Writer{schema: s, writer: writer, cells: make([][]parquet.Value, len(schema.Columns()))}, nil
}

// Write changes nothing if it answers an error about the value.
func (c *Writer) Write(d connect.Data) error {
	for i := range c.cells {
		c.cells[i] = c.cells[i][:0]
	}
	row := *c.schema
	row.Optional = false
	if _, err := c.shred(0, &row, d.Value, levels{}); err != nil {
		return err
	}
	values := parquet.MakeRow(c.cells...)
	for _, v := range values {
		c.size += 8
		if v.Kind() == parquet.ByteArray {
			c.size += len(v.ByteArray())
		}
	}
	_, err := c.writer.WriteRows([]parquet.Row{values})
	if err == nil && c.size > rowGroupMax {
		c.size, err = 0, c.writer.Flush()
	}
	return err
}

// Close writes the remaining rows and the footer.
func (c *Writer) Close() error { return c.writer.Close() }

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
		key := *s.Key
		key.Optional = false // Parquet has no other
		return c.repeat(column, [][]any{keys, values}, []*connect.Schema{&key, s.Element}, l)
	}
	value, err := cell(s, v)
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
