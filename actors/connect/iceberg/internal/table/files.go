package table

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/catalog"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/columns"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/rules"
	"github.com/troupe-broker/troupe/actors/connect/internal/parquet"
)

const parquetFormat = "PARQUET"

// NewFile is a file that no snapshot has yet.
type NewFile struct {
	format.File
	content []byte // nil once it is stored
}

// Stored returns a NewFile for a data file of an unpartitioned spec that is in the store.
func (t *Table) Stored(path string, records, size int64) (*NewFile, error) {
	at := slices.IndexFunc(t.Specs, func(s format.Spec) bool { return len(s.Fields) == 0 })
	if at < 0 {
		return nil, fmt.Errorf("the table %s has no unpartitioned spec", t.config.Name)
	}
	f := format.File{Path: path, Format: parquetFormat, SpecID: t.Specs[at].ID, Records: records, Size: size}
	return &NewFile{File: f}, nil
}

// Layout is the schema and the partition spec of new files.
type Layout struct {
	SchemaID, SpecID int
	Fields           []format.Field
	Row              *connect.Schema // of rows
	Columns          int             // in a file

	sources    [][]int // the path to the source of each partition field
	transforms []format.Transform
	misread    []func(any) bool
}

// Layout returns the current layout.
func (t *Table) Layout() (*Layout, error) {
	schema := t.Schema()
	l := &Layout{SchemaID: schema.ID, SpecID: t.SpecID, Fields: schema.Fields, Row: columns.FileSchema(schema.Fields)}
	l.Columns = parquet.Columns(l.Row)
	for _, f := range t.Spec().Fields {
		source, path := schema.ByID(f.SourceID)
		if source == nil {
			return nil, fmt.Errorf("the partition field %s has no source column", f.Name)
		}
		transform, err := format.NewTransform(f.Transform, source.Type.Kind)
		if err != nil {
			return nil, fmt.Errorf("column %s: %w", source.Name, err)
		}
		l.sources, l.transforms = append(l.sources, path), append(l.transforms, transform)
		l.misread = append(l.misread, format.MisreadBy(f.Transform, source.Type.Kind))
	}
	return l, nil
}

// Partition appends the partition values of a row.
func (l *Layout) Partition(values []any, row *connect.Struct) (_ []any, err error) {
	for i, path := range l.sources {
		v := valueAt(row, path)
		if v != nil {
			if v, err = l.transforms[i].Apply(v); err != nil {
				return nil, fmt.Errorf("%s: %w", l.Fields[path[0]].Name, err)
			}
		}
		values = append(values, v)
	}
	return values, nil
}

// Misread returns a column for whose value DuckDB computes another partition than Partition does, or nothing.
func (l *Layout) Misread(row *connect.Struct) string {
	for i, path := range l.sources {
		if l.misread[i] == nil {
			continue
		}
		if v := valueAt(row, path); v != nil && l.misread[i](v) {
			return l.Fields[path[0]].Name
		}
	}
	return ""
}

func valueAt(row *connect.Struct, path []int) any {
	var v any = row
	for j := 0; j < len(path) && v != nil; j++ {
		v = v.(*connect.Struct).Values[path[j]]
	}
	return v
}

// Output is a file that is being written, in memory.
type Output struct {
	file   format.File
	schema *connect.Schema
	writer *parquet.TableWriter
}

// NewOutput begins a file with the content, spec and partition of like.
func NewOutput(schema *connect.Schema, like format.File) (_ *Output, err error) {
	o := &Output{schema: schema, file: format.File{
		Content: like.Content, Format: parquetFormat, SpecID: like.SpecID, Partition: slices.Clone(like.Partition),
	}}
	o.writer, err = parquet.NewTableWriter(schema)
	return o, err
}

// Write adds a row.
func (o *Output) Write(row *connect.Struct) error {
	o.file.Records++
	return o.writer.Write(connect.Data{Value: row})
}

// Size estimates the bytes of the file so far.
func (o *Output) Size() int64 { return o.writer.Size() }

// Finish names the file for t. It is committed to governor, or handed on by that.
func (o *Output) Finish(t, governor *Table) (*NewFile, error) {
	return o.finish(t, governor, t.now())
}

func (o *Output) finish(t, governor *Table, date int64) (*NewFile, error) {
	content, written, err := o.writer.Finish()
	if err != nil {
		return nil, err
	}
	f := &NewFile{File: o.file, content: content}
	f.Path = t.directory(dataDirectory) + "/" + rules.DataName(governor.Metadata, rules.Dated(random()+random(), date))
	f.Size = int64(len(content))
	stats := map[int]format.ColumnStats{}
	for id, s := range written {
		stats[id] = format.ColumnStats(s)
	}
	f.Metrics = format.Metrics(stats, leafIDs(nil, o.schema))
	return f, nil
}

// leafIDs appends the IDs of the columns that are not in lists or maps.
func leafIDs(ids []int, s *connect.Schema) []int {
	for _, f := range s.Fields {
		ids = leafIDs(ids, f.Schema)
	}
	if s.Fields == nil && s.Element == nil {
		ids = append(ids, parquet.FieldID(s))
	}
	return ids
}

// Input reads the rows of a data file in a layout.
type Input struct {
	path    string
	ranges  catalog.Ranges
	reader  *parquet.Reader
	layout  *Layout
	project columns.Projection
	next    int64
}

// inputBufferMax is the bytes of a file that an Input holds, apart from one page of each column.
const inputBufferMax = 8 << 20

// NewInput downloads a small file, or one that is not in Data. It reads others in parts.
func (t *Table) NewInput(ctx context.Context, path string, l *Layout) (in *Input, err error) {
	in = &Input{path: path, layout: l, ranges: catalog.Ranges{Context: ctx, Files: t.config.Files, Path: path}}
	if i := slices.IndexFunc(t.Data, func(f format.File) bool { return f.Path == path }); i >= 0 {
		in.ranges.Size = t.Data[i].Size
	}
	if in.ranges.Size > inputBufferMax {
		buffer := inputBufferMax / l.Columns
		in.reader, err = parquet.NewRangedTableReader(&in.ranges, in.ranges.Size, buffer)
	} else {
		var b []byte
		if b, err = t.config.Files.Read(ctx, path); err != nil {
			return nil, err
		}
		in.reader, err = parquet.NewTableReader(bytes.NewReader(b), int64(len(b)))
	}
	if err = cmp.Or(in.ranges.Err, err); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return in, nil
}

// Read returns the row at a position, which must be higher than the last.
func (in *Input) Read(position int64) (*connect.Struct, error) {
	row, err := in.read(position)
	if err = cmp.Or(in.ranges.Err, err); err != nil {
		return nil, fmt.Errorf("row %d of %s: %w", position, in.path, err)
	}
	return row, nil
}

// skipMin is the distance in rows from which a seek is faster than reading.
const skipMin = 256

func (in *Input) read(position int64) (_ *connect.Struct, err error) {
	if position-in.next >= skipMin {
		in.next = position
		if in.reader.SkipTo(position) != nil {
			return nil, io.ErrUnexpectedEOF
		}
	}
	var d connect.Data
	for ; in.next <= position; in.next++ {
		if d, err = in.reader.Read(); err != nil {
			return nil, err
		}
	}
	if in.project == nil {
		shape, err := columns.FromFile(d.Schema)
		if err != nil {
			return nil, err
		} else if shape.Members[0].ID == 0 {
			return nil, errors.New("the file has no field IDs")
		}
		in.project = columns.Project(shape, in.layout.Fields, in.layout.Row)
	}
	return in.project(d.Value)
}

// ReadColumns is parquet.ReadColumns for a file of the table.
func (t *Table) ReadColumns(ctx context.Context, f format.File, ids []int, visit func(int, int64, any) error) error {
	ranges := &catalog.Ranges{Context: ctx, Files: t.config.Files, Path: f.Path, Size: f.Size}
	err := parquet.ReadColumns(ranges, f.Size, ids, func(column int, row int64, v any) error {
		if row >= f.Records {
			return errors.New("it has more rows than its manifest says")
		}
		return visit(column, row, v)
	})
	if err = cmp.Or(ranges.Err, err); err != nil {
		return fmt.Errorf("reading %s: %w", f.Path, err)
	}
	return nil
}
