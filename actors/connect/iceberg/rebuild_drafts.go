package iceberg

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/catalog"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/columns"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/rules"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/table"
)

// drafts is the catalog of a writer during a rebuild. Its two tables are drafts, which it keeps in a property of the
// old table. So a rebuild needs no further table, permission or kind of storage.
type drafts struct {
	catalog.Catalog // the real one

	w     *writer
	state rules.Rebuild
	old   catalog.Version // as it was last seen
	found string          // rules.RebuildKey when this writer took over
}

// catalog returns the one that has the tables that the writer fills.
func (w *writer) catalog() catalog.Catalog {
	if w.rebuild != nil {
		return &w.rebuild.drafts
	}
	return w.lake.catalog
}

// realTable is for a table that readers see.
func (w *writer) realTable(name catalog.Name) table.Config {
	return table.Config{Catalog: w.lake.catalog, Files: w.lake.files, Name: name, Now: w.lake.now}
}

func (w *writer) lettersName() catalog.Name {
	return catalog.Name{Namespace: w.name.Namespace + deadLetterSuffix, Table: w.name.Table}
}

// slot returns the field of a state that has the draft of a table.
func (d *drafts) slot(state *rules.Rebuild, name catalog.Name) **rules.Draft {
	if name == d.w.name {
		return &state.Rows
	}
	return &state.Letters
}

// Load implements catalog.Catalog.
func (d *drafts) Load(_ context.Context, name catalog.Name) (catalog.Version, error) {
	draft := *d.slot(&d.state, name)
	if draft == nil {
		return catalog.Version{}, catalog.ErrNoTable
	}
	return catalog.Version{Metadata: draft.Table(), File: d.old.File}, nil
}

// Create implements catalog.Catalog.
func (d *drafts) Create(ctx context.Context, name catalog.Name, schema format.Schema, properties map[string]string,
) (err error) {
	next := d.state
	if name != d.w.name {
		next.Letters, err = d.newLetters(ctx, schema, properties)
		if err != nil {
			return err
		}
		return d.save(ctx, next)
	}
	base, err := d.loadOld(ctx)
	if err != nil {
		return err
	}
	kept, sources := keptColumns(base.Metadata)
	next.Rows, next.Starts = rules.NewDraft(base.Metadata, kept, properties), map[int32]int64{}
	next.Rows.Metadata.Properties[columns.SourcesKey] = sources
	for partition, at := range rules.LastCheckpoint(next.Rows.Metadata).Offsets {
		next.Starts[partition] = at.Next
	}
	return d.save(ctx, next)
}

// keptColumns returns the columns that keep their IDs, and their columns.SourcesKey. They are those of the record, and
// the sources of the table's specs, without which Iceberg's Java library cannot read it.
func keptColumns(m *format.Metadata) (kept []format.Field, sources string) {
	names := []string{columns.Partition, columns.Offset, columns.Timestamp, columns.Key, columns.Headers}
	for _, spec := range m.Specs {
		for _, f := range spec.Fields {
			if source, path := m.Schema().ByID(f.SourceID); source != nil {
				names = append(names, m.Schema().Fields[path[0]].Name)
			}
		}
	}
	kept = slices.DeleteFunc(slices.Clone(m.Schema().Fields), func(f format.Field) bool {
		return !slices.Contains(names, f.Name)
	})
	schema, notes := format.Schema{Fields: kept}, columns.Sources{}
	_ = json.Unmarshal([]byte(m.Properties[columns.SourcesKey]), &notes) // a table need not have any
	maps.DeleteFunc(notes, func(id int, _ []string) bool {
		column, _ := schema.ByID(id)
		return column == nil
	})
	text, _ := json.Marshal(notes) // it cannot fail
	return kept, string(text)
}

// newLetters returns a draft of the dead-letter table, and creates that if it is missing.
func (d *drafts) newLetters(ctx context.Context, schema format.Schema, properties map[string]string,
) (*rules.Draft, error) {
	name := d.w.lettersName()
	base, err := d.Catalog.Load(ctx, name)
	if errors.Is(err, catalog.ErrNoTable) {
		empty := maps.Clone(properties)
		delete(empty, rules.RebuiltKey)
		if err = d.Catalog.Create(ctx, name, schema, empty); err == nil {
			base, err = d.Catalog.Load(ctx, name)
		}
	}
	if err == nil {
		err = d.w.checkReplaceable(ctx, name, base.Metadata)
	}
	if err != nil {
		return nil, err
	}
	return rules.NewDraft(base.Metadata, base.Schema().Fields, properties), nil
}

// Commit implements catalog.Catalog. No other writer has this version of the drafts.
func (d *drafts) Commit(ctx context.Context, name catalog.Name, _ catalog.Version, change format.Change,
) (catalog.Version, error) {
	next := d.state
	draft := d.slot(&next, name)
	*draft = (*draft).After(change, now())
	if err := d.save(ctx, next); err != nil {
		return catalog.Version{}, err
	}
	return d.Load(ctx, name)
}

// loadOld returns the latest version of the table, unless the rebuild is no longer this writer's to continue.
func (d *drafts) loadOld(ctx context.Context) (catalog.Version, error) {
	v, err := d.Catalog.Load(ctx, d.w.name)
	if errors.Is(err, catalog.ErrNoTable) {
		return v, fmt.Errorf("%w: the table was dropped during its rebuild", rules.ErrFenced)
	} else if err != nil {
		return v, err
	}
	own := v.Properties[rules.RebuildKey] == d.found || rules.RebuildOf(v.Metadata).Writer == d.state.Writer
	fits := d.state.Rows == nil || d.state.Rows.Fits(v.Metadata)
	if !own || !fits || v.UUID != d.old.UUID || rules.RebuiltBy(v.Metadata) >= d.state.ID {
		return v, fmt.Errorf("%w: another writer has changed the table during its rebuild", rules.ErrFenced)
	}
	d.see(v)
	return v, d.w.checkOwner(ctx, v.Metadata)
}

func (d *drafts) see(v catalog.Version) {
	d.old = catalog.Version{Metadata: v.WithoutHistory(), File: v.File}
}

// save stores a state, and continues from it if that succeeds.
func (d *drafts) save(ctx context.Context, state rules.Rebuild) error {
	text, err := json.Marshal(state)
	if err != nil {
		return err
	}
	properties := map[string]string{rules.RebuildKey: string(text)}
	if stamp := d.w.lake.stamp(); stamp != "" {
		properties[ownerKey] = stamp
	}
	v, err := d.loadOld(ctx)
	if err != nil {
		return err
	}
	if v, err = table.Note(ctx, d.w.realTable(d.w.name), v, properties); err != nil {
		return retryConflict(err)
	}
	d.state = state
	d.see(v)
	return nil
}

func retryConflict(err error) error {
	if errors.Is(err, catalog.ErrConflict) {
		return connect.Retriable(err)
	}
	return err
}
