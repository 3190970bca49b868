package parquet

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"math/big"
	"slices"
	"strconv"
	"sync"

	"github.com/klauspost/compress/zstd"
	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"github.com/troupe-broker/troupe/actors/connect"
)

// The files of an Iceberg table have field IDs, and schemas with these names. Their values are plain numbers and bytes,
// maps are Entries, and a decimal has the scale of its column.
const (
	DateName        = "date"        // int32: days
	TimeName        = "time"        // int64: microseconds
	TimestampName   = "timestamp"   // likewise
	TimestampTZName = "timestamptz" // likewise
	UUIDName        = "uuid"        // 16 bytes
	FixedName       = "fixed"       // LengthParameter bytes

	PrecisionParameter = "connect.decimal.precision"
	LengthParameter    = "length"
	idParameter        = "field.id"
)

const (
	tableGroupMax = 32 << 20  // bytes of a row group before compression
	tablePageMax  = 256 << 10 // bytes
	columnReadMax = 1 << 20   // bytes of a ranged read
)

// tableCodec is zstd at level 1. The library's codec takes 8 MiB for a window, again after each garbage collection.
type tableCodec struct{ compress.Codec }

var tableEncoder = sync.OnceValue(func() *zstd.Encoder {
	encoder, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(tablePageMax),
		zstd.WithZeroFrames(true), zstd.WithEncoderCRC(false)) // the options are valid
	return encoder
})

func (tableCodec) Encode(dst, src []byte) ([]byte, error) {
	return tableEncoder().EncodeAll(src, dst[:0]), nil
}

// Entries is a map whose keys may be of any type.
type Entries struct{ Keys, Values []any }

// FieldID returns the field ID of a schema, or 0.
func FieldID(s *connect.Schema) int {
	id, _ := strconv.Atoi(s.Parameters[idParameter])
	return id
}

// SetFieldID changes s.
func SetFieldID(s *connect.Schema, id int) {
	if s.Parameters == nil {
		s.Parameters = map[string]string{}
	}
	s.Parameters[idParameter] = strconv.Itoa(id)
}

// TableWriter writes a file of an Iceberg table, in memory.
type TableWriter struct {
	*Writer
	parts parts
}

// parts collects bytes without the spare capacity of a growing buffer.
type parts [][]byte

func (p *parts) Write(b []byte) (int, error) {
	*p = append(*p, bytes.Clone(b))
	return len(b), nil
}

// NewTableWriter uses only plain encoding and version 1 pages, which every engine reads.
func NewTableWriter(s *connect.Schema) (*TableWriter, error) {
	schema, err := fileSchema(s, true)
	if err != nil {
		return nil, err
	}
	options := []parquet.WriterOption{
		parquet.Compression(tableCodec{&parquet.Zstd}), parquet.DataPageVersion(1), parquet.DataPageStatistics(false),
		parquet.DefaultEncodingFor(parquet.ByteArray, &parquet.Plain), parquet.WriteBufferSize(0),
		parquet.PageBufferSize(min(tablePageMax, rowGroupMax/len(schema.Columns()))),
	}
	w := &TableWriter{}
	w.Writer = newWriter(&w.parts, s, schema, tableGroupMax, options...)
	for _, path := range schema.Columns() {
		column, _ := schema.Lookup(path...)
		w.types = append(w.types, column.Node.Type())
	}
	return w, nil
}

// boundMax is the longest minimum or maximum that a footer keeps, in bytes.
const boundMax = 1024

// Finish returns the file and the statistics of its columns, by field ID, apart from those in lists and maps.
//
// It removes the bounds of floats, which exclude NaN although engines treat that as the greatest value. The library's
// option for this leaves zeros in the column index, so the footer is written again.
func (w *TableWriter) Finish() ([]byte, map[int]ColumnStats, error) {
	if err := w.Close(); err != nil {
		return nil, nil, err
	}
	footer := w.writer.File().Metadata()
	eachChunk(footer, func(c *format.ColumnChunk, s *format.Statistics) {
		if t := c.MetaData.Type; t == format.Float || t == format.Double {
			s.MinValue, s.MaxValue, c.ColumnIndexOffset, c.ColumnIndexLength = nil, nil, 0, 0
		}
	})
	stats := w.stats(footer)
	eachChunk(footer, func(_ *format.ColumnChunk, s *format.Statistics) {
		if max(len(s.MinValue), len(s.MaxValue)) > boundMax {
			s.MinValue, s.MaxValue = nil, nil
		}
	})
	encoded, err := thrift.Marshal(new(thrift.CompactProtocol), footer)
	file := slices.Concat(w.parts...)
	end := len(file) - 8
	file = append(file[:end-int(binary.LittleEndian.Uint32(file[end:]))], encoded...)
	return append(binary.LittleEndian.AppendUint32(file, uint32(len(encoded))), "PAR1"...), stats, err
}

func eachChunk(footer *format.FileMetaData, visit func(*format.ColumnChunk, *format.Statistics)) {
	for _, group := range footer.RowGroups {
		for i := range group.Columns {
			visit(&group.Columns[i], &group.Columns[i].MetaData.Statistics)
		}
	}
}

func tableLeaf(s *connect.Schema) parquet.Node {
	switch s.Name {
	case connect.DecimalName:
		scale, _ := scaleOf(s)
		precision, _ := strconv.Atoi(s.Parameters[PrecisionParameter])
		return parquet.Decimal(scale, precision, decimalType(precision))
	case DateName:
		return parquet.Date()
	case TimeName:
		return parquet.TimeAdjusted(parquet.Microsecond, false)
	case TimestampName, TimestampTZName:
		return parquet.TimestampAdjusted(parquet.Microsecond, s.Name == TimestampTZName)
	case UUIDName:
		return parquet.UUID()
	case FixedName:
		length, _ := strconv.Atoi(s.Parameters[LengthParameter])
		return parquet.Leaf(parquet.FixedLenByteArrayType(length))
	}
	return leaf(s)
}

// decimalType is the smallest that holds the digits, as Iceberg's specification requires.
func decimalType(precision int) parquet.Type {
	switch {
	case precision <= 9:
		return parquet.Int32Type
	case precision <= 18:
		return parquet.Int64Type
	}
	return parquet.FixedLenByteArrayType(int(math.Ceil((float64(precision)*math.Log2(10) + 1) / 8)))
}

// cell gives the decimals of a table their physical type.
func (c *Writer) cell(column int, s *connect.Schema, v any) (parquet.Value, error) {
	if d, ok := v.(connect.Decimal); ok && c.types != nil {
		return decimalCell(c.types[column], d.Unscaled)
	}
	return cell(s, v)
}

func decimalCell(t parquet.Type, n *big.Int) (parquet.Value, error) {
	switch {
	case t.Kind() == parquet.Int32 && n.BitLen() < 32:
		return parquet.Int32Value(int32(n.Int64())), nil
	case t.Kind() == parquet.Int64 && n.IsInt64():
		return parquet.Int64Value(n.Int64()), nil
	case t.Kind() == parquet.FixedLenByteArray && n.BitLen() < 8*t.Length():
		b := connect.TwosComplement(n)
		padding := slices.Repeat([]byte{byte(int8(b[0]) >> 7)}, t.Length()-len(b))
		return parquet.FixedLenByteArrayValue(append(padding, b...)), nil
	}
	return parquet.Value{}, errors.New("the decimal has more digits than its column")
}

// Size estimates the bytes of the file so far.
func (c *Writer) Size() int64 { return c.writer.Size() + int64(c.waiting) }

// ColumnStats describes one column of a file.
type ColumnStats struct {
	Bytes, Values, Nulls int64
	Min, Max             any // values as they were written; nil if they are not known
}

func (c *Writer) stats(footer *format.FileMetaData) map[int]ColumnStats {
	all := map[int]ColumnStats{}
	for i, path := range c.writer.Schema().Columns() {
		column, _ := c.writer.Schema().Lookup(path...)
		if column.MaxRepetitionLevel > 0 {
			continue
		}
		var stats ColumnStats
		var bounds []parquet.Value
		t, known := c.types[i], true
		for _, group := range footer.RowGroups {
			m := &group.Columns[i].MetaData
			stats.Bytes, stats.Values = stats.Bytes+m.TotalCompressedSize, stats.Values+m.NumValues
			stats.Nulls += m.Statistics.NullCount
			if m.Statistics.MinValue != nil && m.Statistics.MaxValue != nil {
				bounds = append(bounds, t.Kind().Value(m.Statistics.MinValue), t.Kind().Value(m.Statistics.MaxValue))
			} else if m.Statistics.NullCount < m.NumValues {
				known = false
			}
		}
		if known && bounds != nil {
			_, read := tableValues(t)
			stats.Min, stats.Max = read(slices.MinFunc(bounds, t.Compare)), read(slices.MaxFunc(bounds, t.Compare))
		}
		all[column.Node.ID()] = stats
	}
	return all
}

// NewTableReader reads a file of a table, which it trusts: only pages are verified, by their checksums.
func NewTableReader(file io.ReaderAt, size int64) (_ *Reader, err error) {
	defer damaged(&err)
	return newReader(file, size, math.MaxInt, true)
}

// NewRangedTableReader is NewTableReader for a file whose reads are slow. It buffers some bytes of each column.
func NewRangedTableReader(file io.ReaderAt, size int64, buffer int) (_ *Reader, err error) {
	defer damaged(&err)
	return newReader(file, size, math.MaxInt, true, parquet.SkipMagicBytes(true), parquet.OptimisticRead(true),
		parquet.ReadBufferSize(min(max(buffer, 4<<10), columnReadMax)))
}

// Columns returns how many a schema has in a file.
func Columns(s *connect.Schema) int { return leaves(s) }

// Footprint estimates the bytes that a value of a table takes in memory, and in a writer. There a null takes a cell in
// each of its columns.
func Footprint(s *connect.Schema, v any) (bytes int64) {
	const cell = 40
	switch v := v.(type) {
	case nil:
		return cell * int64(leaves(s))
	case string:
		bytes = int64(len(v))
	case []byte:
		bytes = int64(len(v))
	case *connect.Struct:
		for i, f := range s.Fields {
			bytes += Footprint(f.Schema, v.Values[i])
		}
	case []any:
		for _, element := range v {
			bytes += Footprint(s.Element, element)
		}
	case Entries:
		for i := range v.Keys {
			bytes += Footprint(s.Key, v.Keys[i]) + Footprint(s.Element, v.Values[i])
		}
	}
	return cell + bytes
}

// SkipTo makes row, counted from 0, the next that is read.
func (r *Reader) SkipTo(row int64) (err error) {
	defer damaged(&err)
	r.left = r.file.NumRows() - row
	return r.file.SeekToRow(row)
}

func tableValues(t parquet.Type) (*connect.Schema, func(parquet.Value) any) {
	s, read := leafOf(t)
	if s.Name == "" || s.Name == connect.DecimalName {
		return s, read
	}
	if _, ok := t.LogicalType().Value.(*format.DateType); ok {
		return &connect.Schema{Type: connect.TypeInt32}, func(v parquet.Value) any { return v.Int32() }
	}
	return &connect.Schema{Type: connect.TypeInt64}, func(v parquet.Value) any { return v.Int64() }
}

func (r *Reader) entries(column int, s *connect.Schema, l levels) (e Entries) {
	r.each(column, s, l, func(l levels) {
		e.Keys = append(e.Keys, r.assemble(column, s.Key, l))
		e.Values = append(e.Values, r.assemble(column+leaves(s.Key), s.Element, l))
	})
	return e
}

// ReadColumns calls visit for each value of some top-level columns of a table's file, column by column, with the
// index of the field ID. It reads nothing else of the file. A null is nil.
func ReadColumns(file io.ReaderAt, size int64, ids []int, visit func(column int, row int64, v any) error) (err error) {
	defer damaged(&err)
	f, err := parquet.OpenFile(file, size, parquet.SkipPageIndex(true), parquet.SkipBloomFilters(true),
		parquet.SkipMagicBytes(true), parquet.OptimisticRead(true), parquet.ReadBufferSize(columnReadMax))
	if err != nil {
		return err
	}
	for i, id := range ids {
		columns := f.Root().Columns()
		at := slices.IndexFunc(columns, func(c *parquet.Column) bool { return c.ID() == id && c.Leaf() })
		if at < 0 {
			return fmt.Errorf("the file has no column with the field ID %d", id)
		}
		rows := int64(0)
		err := readColumn(columns[at], func(v any) error {
			rows++
			return visit(i, rows-1, v)
		})
		if err != nil {
			return err
		} else if rows != f.NumRows() {
			return fmt.Errorf("the column %s has %d of %d rows", columns[at].Name(), rows, f.NumRows())
		}
	}
	return nil
}

func readColumn(c *parquet.Column, visit func(any) error) error {
	_, read := tableValues(c.Type())
	pages := c.Pages()
	defer func() { _ = pages.Close() }() // it was only read
	var values []parquet.Value
	for {
		page, err := pages.ReadPage()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		values = slices.Grow(values[:0], int(page.NumValues()))[:page.NumValues()]
		n, _ := page.Values().ReadValues(values) // the caller counts the rows
		for _, v := range values[:n] {
			var value any
			if !v.IsNull() {
				value = read(v)
			}
			if err := visit(value); err != nil {
				return err
			}
		}
		parquet.Release(page)
	}
}
