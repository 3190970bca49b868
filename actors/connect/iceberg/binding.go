package iceberg

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/columns"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/table"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/partitioning"
)

// partitionKey is the table property with the last value of iceberg.partition.by. While they are equal, the spec is
// left as it is, also if another engine has changed it.
const partitionKey = "troupe.partition.by"

// cacheMax bounds each cache of schemas. A full one is emptied.
const cacheMax = 1000

func remember[K comparable, V any](cache map[K]V, key K, value V) {
	if len(cache) >= cacheMax {
		clear(cache)
	}
	cache[key] = value
}

// binding has the conversions from the shapes of values to the layout of the batch.
type binding struct {
	layout      *table.Layout
	projections map[*columns.Shape]columns.Projection
}

// project converts a record to a row.
func (w *writer) project(ctx context.Context, v value, r *columns.Row) (*connect.Struct, error) {
	if err := r.SetValue(v.shape, v.data); err != nil {
		return nil, unfit(err)
	}
	var project columns.Projection
	if w.isBound() || w.binding != nil && w.hasBatch() {
		project = w.binding.projections[v.shape]
	}
	if project == nil {
		var err error
		if project, err = w.bind(ctx, v.shape); err != nil {
			return nil, err
		}
	}
	row, err := project(r)
	if err != nil {
		return nil, unfit(err)
	}
	return row, w.addExtras(row, r)
}

// isBound reports whether the binding is to the table's current layout.
func (w *writer) isBound() bool {
	b := w.binding
	return b != nil && b.layout.SchemaID == w.table.SchemaID && b.layout.SpecID == w.table.SpecID
}

// bind gives the table columns for a shape. The rows of a batch have one layout, so a new one commits the batch.
func (w *writer) bind(ctx context.Context, shape *columns.Shape) (project columns.Projection, _ error) {
	row := columns.RowShape(shape)
	change, err := w.evolve(w.table, row)
	if err != nil { // remembered, or each such record would repeat the work
		project = func(any) (*connect.Struct, error) { return nil, err }
		if w.binding != nil {
			remember(w.binding.projections, shape, project)
		}
		return project, nil
	}
	repartition := w.table.Properties[partitionKey] != w.partitioning() && w.awaitedColumn() == ""
	if change != nil || !w.isBound() || repartition {
		if err := w.changeLayout(ctx, row, shape != nil); err != nil {
			return nil, err
		}
	}
	project = columns.Project(row, w.binding.layout.Fields, w.binding.layout.Row)
	remember(w.binding.projections, shape, project)
	return project, nil
}

func (w *writer) changeLayout(ctx context.Context, row *columns.Shape, hasValue bool) error {
	for w.binding != nil && w.hasBatch() {
		if err := w.commit(ctx); err != nil {
			return err
		}
	}
	for attempt, done := 0, false; !done; attempt++ { // until the IDs in row are those of the latest version
		if attempt == 5 {
			return connect.Retriable(errors.New("the table's schema changes faster than it can be extended"))
		}
		err := w.table.Alter(ctx, func() (*format.Change, error) {
			change, err := w.evolve(w.table, row)
			return change, unfit(err)
		})
		if err == nil {
			err = w.followSettings(ctx, hasValue)
		}
		if err != nil {
			return err
		}
		change, err := w.evolve(w.table, row)
		done = change == nil && err == nil
	}
	layout, err := w.table.Layout()
	if err != nil {
		return &StopError{err.Error(), "set " + partitionBy}
	}
	w.binding, w.rows.layout = &binding{layout, map[*columns.Shape]columns.Projection{}}, layout
	return nil
}

// evolve sets the IDs in row, and returns the change that the table needs for them, or nil.
func (w *writer) evolve(t *table.Table, row *columns.Shape) (*format.Change, error) {
	e := evolutionOf(t)
	if u := w.upserts; u != nil && t == w.table {
		e.Exact, e.Latest = u.copy.Exact && u.declared, u.latest
	}
	if err := e.Evolve(row); err != nil {
		return nil, err
	}
	change := changeOf(t, e)
	if change == nil {
		return nil, nil
	}
	for _, warning := range e.Warnings {
		w.warn(warning)
	}
	if e.Replaced != nil {
		w.upserts.noteReplaced()
	}
	if slices.ContainsFunc(e.Replaced, w.isPartitionSource) {
		change.Properties[partitionKey] = "replaced" // followSettings finds the new column
	}
	return change, nil
}

func evolutionOf(t *table.Table) *columns.Evolution {
	e := &columns.Evolution{Fields: t.Schema().Fields, LastID: t.LastColumnID}
	if json.Unmarshal([]byte(t.Properties[columns.SourcesKey]), &e.Sources) != nil || e.Sources == nil {
		e.Sources = columns.Sources{}
	}
	return e
}

// changeOf returns the commit of an evolution, or nil.
func changeOf(t *table.Table, e *columns.Evolution) *format.Change {
	if !e.SchemaChanged && !e.SourcesChanged {
		return nil
	}
	sources, _ := json.Marshal(e.Sources) // it cannot fail
	change := &format.Change{Properties: map[string]string{columns.SourcesKey: string(sources)}}
	if e.SchemaChanged {
		schema := *t.Schema()
		schema.ID, schema.Fields = t.NextSchemaID(), e.Fields
		change.Schema = &schema
	}
	return change
}

// forgetProjections has each shape bound again.
func (w *writer) forgetProjections() {
	if w.binding != nil {
		clear(w.binding.projections)
	}
}

// followSettings applies a new iceberg.partition.by. Its columns may be missing until the table has a value.
func (w *writer) followSettings(ctx context.Context, hasValue bool) error {
	t, wanted := w.table, w.partitioning()
	if t.Properties[partitionKey] == wanted || w.awaitedColumn() != "" {
		return nil
	}
	terms, err := partitioning.Parse(wanted)
	if err != nil {
		return err
	}
	err = t.Alter(ctx, func() (*format.Change, error) {
		spec, err := t.SpecFor(terms)
		if err == nil {
			return &format.Change{Spec: &spec, Properties: map[string]string{partitionKey: wanted}}, nil
		}
		var names []string
		for _, f := range t.Schema().Fields {
			names, hasValue = append(names, f.Name), hasValue || !strings.HasPrefix(f.Name, columns.ReservedPrefix)
		}
		if !hasValue {
			return nil, nil
		}
		return nil, &StopError{fmt.Sprintf("%s=%s: %v", partitionBy, wanted, err),
			fmt.Sprintf("correct the setting; the columns are %.500s", strings.Join(names, ", "))}
	})
	return w.afterRefusedSpec(ctx, wanted, err)
}

// columnIDs finds columns that every table has.
func columnIDs(t *table.Table, names ...string) (ids []int, _ error) {
	for _, name := range names {
		column, _ := t.Schema().ByName(name)
		if column == nil {
			return nil, &StopError{"the table has lost its column " + name, startOver}
		}
		ids = append(ids, column.ID)
	}
	return ids, nil
}

// setProperty commits a table property unless it has that value.
func (w *writer) setProperty(ctx context.Context, key, value string) error {
	if w.table.Properties[key] == value {
		return nil
	}
	return w.table.Alter(ctx, func() (*format.Change, error) {
		return &format.Change{Properties: map[string]string{key: value}}, nil
	})
}
