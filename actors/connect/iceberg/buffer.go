package iceberg

import (
	"context"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/columns"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/table"
	"github.com/troupe-broker/troupe/actors/connect/internal/parquet"
)

// Bounds of memory, in bytes. At a bound the largest partition is written as a file. memory.go has those of all tables.
const (
	// bufferExtra is what a table may buffer beyond one file of the target size.
	bufferExtra = 8 << 20
	// A file takes fileCost, and columnCost for each column, from its first row until its commit.
	fileCost, columnCost = 1 << 10, 256
	// keyCost is for a rowKey in a slice that grows.
	keyCost = 48
	// keyedRowsMax bounds the rows of a file in upsert mode, whose keys are read at once.
	keyedRowsMax = 1 << 20
	// A partition keeps its rows as they are until they have encodeMin bytes, because an encoder takes about
	// encoderCost, and encoderColumnCost for each column, besides its output.
	// At most encodersMax partitions have one.
	encodeMin         = 2 << 20
	encoderCost       = 6 << 20
	encoderColumnCost = 16 << 10
	encodersMax       = 4
	// sizeEvery is after how many bytes of rows an encoder is asked for its size.
	sizeEvery = 64 << 10
	// pageSize is that of Parquet's pages, for each of which an encoder keeps copies of the least and greatest value.
	pageSize = 256 << 10
)

// buffer turns the rows of a batch into files.
type buffer struct {
	lake            *Lake
	table, governor *table.Table // see table.Output.Finish
	target          int64
	layout          *table.Layout // of all rows

	open     map[string]*file // by partition
	files    []*file          // that are complete
	unstored []*table.NewFile
	full     []*file // open files that have reached the target size
	bytes    int64   // of open
	kept     int64   // bytes that only a commit releases
	encoders int
	misread  string // see table.Layout.Misread

	partition []any // scratch
	key       []byte
}

// file is a data file of the batch.
type file struct {
	*table.NewFile // nil while it is open

	key       string
	partition []any
	rows      []*connect.Struct // that out does not have
	out       *table.Output
	bytes     int64 // in memory
	unsized   int64 // bytes of rows since out was asked
	bounds    int64 // bytes of those copies, which matter for large values

	keys    []rowKey // of each row, in upsert mode
	deleted []int64  // positions that later records of the batch have replaced
}

func newBuffer(w *writer, t, governor *table.Table) *buffer {
	return &buffer{
		lake: w.lake, table: t, governor: governor, target: w.targetSize(),
		open: map[string]*file{},
	}
}

// sizeOf estimates the bytes of a record.
func sizeOf(r *columns.Row) int64 {
	size := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += len(h.Key) + len(h.Value)
	}
	return int64(size)
}

// add returns the file that has the row. key is nil in append mode.
func (b *buffer) add(row *connect.Struct, size int64, key *rowKey) (_ *file, err error) {
	partition, err := b.layout.Partition(b.partition[:0], row)
	if err != nil {
		return nil, unfit(err)
	}
	b.partition, b.key = partition, format.AppendPartitionKey(b.key[:0], partition)
	if b.misread == "" {
		b.misread = b.layout.Misread(row)
	}
	f := b.open[string(b.key)]
	var footprint int64
	if f == nil || f.out == nil || size*int64(b.layout.Columns) > 1<<20 { // otherwise it is small and is not kept
		footprint = size + parquet.Footprint(b.layout.Row, row)
	}
	if most := b.lake.memory.batchMax + 2*size; footprint > most {
		return nil, unfit(fmt.Errorf("the row takes %d bytes of memory, and the limit is %d", footprint, most))
	}
	if f == nil {
		b.kept += fileCost + columnCost*int64(b.layout.Columns)
		f = &file{key: string(b.key), partition: slices.Clone(partition)}
		b.open[f.key] = f
	}
	if key != nil {
		f.keys = append(f.keys, *key)
		b.kept += keyCost
		if len(f.keys) == keyedRowsMax && !slices.Contains(b.full, f) {
			b.full = append(b.full, f)
		}
	}
	f.rows = append(f.rows, row)
	f.bounds += 3 * size * min(size, pageSize) / pageSize
	if f.out != nil {
		f.unsized += size + 64
		return f, b.encode(f)
	}
	b.resize(f, f.bytes+footprint)
	if f.bytes >= min(encodeMin+b.columnsCost(), b.target) && b.encoders < encodersMax {
		return f, b.encode(f)
	}
	return f, nil
}

// columnsCost is that of an encoder. It leaves room for output also with thousands of columns.
func (b *buffer) columnsCost() int64 {
	return min(encoderColumnCost*int64(b.layout.Columns), defaultTarget/4*3)
}

func (b *buffer) resize(f *file, bytes int64) {
	b.bytes, f.bytes = b.bytes+bytes-f.bytes, bytes
}

func (b *buffer) encode(f *file) (err error) {
	if f.out == nil {
		like := format.File{SpecID: b.layout.SpecID, Partition: f.partition}
		f.out, err = table.NewOutput(b.layout.Row, like)
		if err != nil {
			return err
		}
		b.encoders, f.unsized = b.encoders+1, sizeEvery
	}
	for _, row := range f.rows {
		if err := f.out.Write(row); err != nil {
			return err
		}
	}
	clear(f.rows)
	f.rows = f.rows[:0]
	if f.unsized >= sizeEvery {
		size := f.out.Size()
		b.resize(f, size+f.bounds+min(encoderCost, 2*size)+b.columnsCost())
		f.unsized = 0
		if size >= b.target && !slices.Contains(b.full, f) {
			b.full = append(b.full, f)
		}
	}
	return nil
}

func (b *buffer) finish(f *file) (err error) {
	b.lake.memory.finishing <- struct{}{}
	defer func() { <-b.lake.memory.finishing }()
	if err = b.encode(f); err == nil {
		f.NewFile, err = f.out.Finish(b.table, b.governor)
	}
	if err != nil {
		return err
	}
	b.resize(f, 0)
	delete(b.open, f.key)
	b.full = slices.DeleteFunc(b.full, func(other *file) bool { return other == f })
	f.out, f.rows, b.encoders = nil, nil, b.encoders-1
	b.files, b.unstored = append(b.files, f), append(b.unstored, f.NewFile)
	return nil
}

// trim stores files until the buffer is within its bounds. b may be nil.
func (b *buffer) trim(ctx context.Context) error {
	if b == nil {
		return nil
	}
	for len(b.full) > 0 || b.bytes > b.target+bufferExtra {
		if err := b.finishLargest(); err != nil {
			return err
		}
	}
	return b.upload(ctx)
}

// finishLargest completes a file that is full, or else the largest. There must be an open one.
func (b *buffer) finishLargest() error {
	if len(b.full) > 0 {
		return b.finish(b.full[0])
	}
	var largest *file
	for _, f := range b.open {
		if largest == nil || f.bytes > largest.bytes {
			largest = f
		}
	}
	return b.finish(largest)
}

func (b *buffer) upload(ctx context.Context) (err error) {
	if b.unstored != nil {
		if err = b.table.Upload(ctx, b.unstored); err == nil {
			b.unstored = nil
		}
	}
	return err
}

// store stores all rows. b may be nil.
func (b *buffer) store(ctx context.Context) error {
	if b == nil {
		return nil
	}
	for _, f := range b.open {
		if err := b.finish(f); err != nil {
			return err
		}
	}
	return b.upload(ctx)
}

// footprint returns the bytes in memory. b may be nil.
func (b *buffer) footprint() int64 {
	if b == nil {
		return 0
	}
	return b.bytes + b.kept
}

// complete returns the files that have been written. b may be nil.
func (b *buffer) complete() (files []*table.NewFile) {
	for i := range b.count() {
		files = append(files, b.files[i].NewFile)
	}
	return files
}

func (b *buffer) count() int {
	if b == nil {
		return 0
	}
	return len(b.files)
}

// reset forgets the batch. b may be nil.
func (b *buffer) reset() {
	if b != nil {
		b.open, b.kept, b.misread = map[string]*file{}, 0, ""
		b.files, b.unstored, b.full, b.bytes, b.encoders = nil, nil, nil, 0, 0
	}
}
