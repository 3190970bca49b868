package iceberg

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/columns"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/jsondoc"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/table"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/partitioning"
)

const (
	// New columns are inferred from up to this many records and bytes at once, which saves commits and finds better
	// types.
	sampleRecords, sampleBytes = 1000, 4 << 20
	// Each version of a table's schema stays in its metadata. So nothing is inferred after versionsMin versions, or one
	// for every columnsPerVersion of iceberg.json.max.columns if that is more.
	versionsMin, columnsPerVersion = 100, 5
)

// treeCache has a tree for one version of the table's schema.
type treeCache struct {
	tree     *columns.Tree
	schemaID int
}

func (c *treeCache) of(t *table.Table, build func([]format.Field, columns.Sources) *columns.Tree) *columns.Tree {
	if c.tree == nil || c.schemaID != t.SchemaID {
		var sources columns.Sources
		_ = json.Unmarshal([]byte(t.Properties[columns.SourcesKey]), &sources) // without them, names decide
		c.tree, c.schemaID = build(t.Schema().Fields, sources), t.SchemaID
	}
	return c.tree
}

func (w *writer) tree() *columns.Tree { return w.values.tree.of(w.table, columns.NewTree) }

// rowDocument is the part of a value that is a row.
type rowDocument struct {
	jsondoc.Value      // Missing after a delete
	wrapped       bool // it is in an envelope, so a registered schema does not describe it
	integers      bool // see columns.Growth
}

// rowIn removes JsonConverter's envelope, and in upsert mode that of a change event.
func (w *writer) rowIn(doc jsondoc.Value) (rowDocument, error) {
	row := rowDocument{Value: doc}
	if isConnectEnvelope(doc) {
		row = rowDocument{Value: doc.Get("payload"), wrapped: true, integers: true}
	}
	if w.upserts != nil && isChangeEvent(row.Value) {
		w.upserts.copy.Database = true
		return rowAfter(row.Value)
	}
	return row, nil
}

// columnsValue converts a value by the table's columns, after adding those that it declares or needs.
func (w *writer) columnsValue(ctx context.Context, r *columns.Row, text jsonText, doc jsondoc.Value) (value, error) {
	row, err := w.rowIn(doc)
	if err != nil || row.Kind() == jsondoc.Missing {
		return value{}, err
	} else if row.wrapped {
		text.schema = nil
	}
	return w.rowValue(ctx, r, text, row)
}

func (w *writer) rowValue(ctx context.Context, r *columns.Row, text jsonText, row rowDocument) (value, error) {
	if err := w.declare(ctx, text.schema); err != nil {
		return value{}, err
	}
	reading := w.tree().Read(row.Value)
	if reading.Unknown {
		if err := w.addColumns(ctx, r, text, row); err != nil {
			return value{}, err
		}
	}
	if tree := w.tree(); reading.Shape != tree.Shape() {
		reading = tree.Read(row.Value)
	}
	if err := w.noteReading(ctx, row, reading); err != nil {
		return value{}, err
	}
	return value{reading.Shape, reading.Fields}, w.setOverflow(ctx, r, reading.Overflow)
}

// addColumns is for a row with values that have no column.
func (w *writer) addColumns(ctx context.Context, r *columns.Row, text jsonText, row rowDocument) (err error) {
	if !text.framed && !row.wrapped { // the producer may have a newer version
		text.schema, err = w.values.topicSchema(ctx, schemaAgeMin)
		if err != nil {
			return err
		} else if err := w.declare(ctx, text.schema); err != nil {
			return err
		}
	}
	if w.values.format != asJSON || text.schema != nil && text.schema.hasColumns {
		return nil
	}
	return w.infer(ctx, row, r.Value[:len(r.Value)-len(text.payload)])
}

// growthOf returns what the settings say of new columns.
func growthOf(c connect.Config) columns.Growth {
	how := columns.Growth{ColumnsMax: int(c.Int(columnsMaxSetting)), Partitions: map[string]string{}}
	terms, _ := partitioning.Parse(c.Text(partitionBy)) // followSettings reports an error
	for _, term := range terms {
		if term.Column != columns.Timestamp {
			how.Partitions[term.Column] = term.Transform
		}
	}
	return how
}

// growth adds what the table says.
func (w *writer) growth() columns.Growth {
	how := w.values.growth
	for _, spec := range w.table.Specs {
		for _, f := range spec.Fields {
			how.Taken = append(how.Taken, f.Name)
		}
	}
	return how
}

// awaitedColumn returns a column of iceberg.partition.by that a later JSON value may add, or nothing. The first values
// need not have all fields, so that does not stop the table.
func (w *writer) awaitedColumn() string {
	if w.values.format != asJSON {
		return ""
	}
	for _, path := range slices.Sorted(maps.Keys(w.values.growth.Partitions)) {
		if column, _ := w.table.Schema().ByName(path); column == nil {
			return path
		}
	}
	return ""
}

// declare gives the table the columns of a schema, which may be nil.
func (w *writer) declare(ctx context.Context, s *jsonSchema) error {
	if s == nil || s.declared {
		return nil
	}
	if s.shape != nil && (w.values.format != asJSON || s.fromConnect) {
		if err := w.extend(ctx, columns.RowShape(s.shape)); !isUnfit(err) {
			s.declared, s.hasColumns = err == nil, true
			return err
		}
	}
	err := w.grow(ctx, func(tree *columns.Tree) (grown columns.Grown) {
		grown, s.hasColumns = tree.Declare(s.model, w.growth())
		return grown
	})
	s.declared = err == nil
	return err
}

// infer gives the table columns for a row, and for the next records that begin with the same prefix.
func (w *writer) infer(ctx context.Context, row rowDocument, prefix []byte) error {
	how := w.growth()
	how.Integers = row.integers
	if w.table.SchemaID >= max(versionsMin, how.ColumnsMax/columnsPerVersion) {
		how.ColumnsMax = 0
	}
	if grown := w.tree().Infer(row.Value, how); !grown.Added {
		return w.noteGrowth(ctx, grown)
	}
	return w.grow(ctx, func(tree *columns.Tree) columns.Grown {
		grown := tree.Infer(row.Value, how)
		for _, later := range w.sample(prefix) {
			var document jsondoc.Document
			doc, _ := document.Parse(later) // or it is Missing, and adds nothing
			row, _ := w.rowIn(doc)
			how.Integers = row.integers
			grown.Added = tree.Infer(row.Value, how).Added || grown.Added
		}
		return grown
	})
}

// sample returns the values of the next records, without a prefix.
func (w *writer) sample(prefix []byte) (sample [][]byte) {
	records, size := w.values.attempt.records, 0
	for i := 1; i < min(len(records), sampleRecords) && size < sampleBytes; i++ {
		if records[i].Topic != w.topic {
			continue
		}
		b, _ := records[i].Value.Value.([]byte)
		if text, ok := records[i].Value.Value.(string); ok {
			b = []byte(text)
		}
		if payload, ok := bytes.CutPrefix(b, prefix); ok {
			sample, size = append(sample, payload), size+len(payload)
		}
	}
	return sample
}

// grow commits the columns that a function adds to the tree of the latest schema. If another task adds one of them
// first, its type stays.
func (w *writer) grow(ctx context.Context, add func(*columns.Tree) columns.Grown) error {
	w.values.tree = treeCache{}
	if err := w.table.Refresh(ctx); err != nil {
		return err
	}
	tree := w.tree()
	w.values.tree = treeCache{}
	grown := add(tree)
	if grown.Added {
		if err := w.extend(ctx, columns.WithOverflow(tree.Shape())); err != nil {
			return err
		}
	}
	return w.noteGrowth(ctx, grown)
}

func (w *writer) noteGrowth(ctx context.Context, grown columns.Grown) error {
	if !grown.Full {
		return nil
	}
	return w.setProperty(ctx, fullKey, strconv.Itoa(w.values.growth.ColumnsMax))
}
