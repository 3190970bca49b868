package table

import (
	"context"
	"maps"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/catalog"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/rules"
	"github.com/troupe-broker/troupe/actors/invariant"
)

// Publish replaces the content of a table with that of its draft in one commit, which also sets some properties. It
// reads no file of base, so that may be corrupt. The error may be catalog.ErrConflict.
func Publish(ctx context.Context, c Config, base catalog.Version, d *rules.Draft, properties map[string]string) error {
	draft := &Table{config: c}
	if err := draft.adopt(ctx, catalog.Version{Metadata: d.Table()}); err != nil {
		return err
	}
	change := d.Replacement(base.Metadata)
	next := &Table{config: c}
	next.Metadata = base.Apply(change, base.File, next.now())
	s := &format.Snapshot{
		ID: NewSnapshotID(), Sequence: base.LastSequence + 1, Time: next.Updated, SchemaID: new(next.SchemaID),
	}
	s.ManifestList = next.directory(metadataDirectory) + "/" + rules.ListName(base.Metadata, s.ID, random())
	if base.Current() != nil {
		s.Parent = new(base.SnapshotID)
	}
	manifests, files, err := next.repack(ctx, draft, s)
	if err != nil {
		return err
	}
	if err := next.CheckStored(ctx, files); err != nil { // to other engines they were orphans
		return err
	}
	checkpoint := draft.Checkpoint.Published(base.Metadata, s)
	s.Summary, checkpoint.Rows = next.summary(&Edit{
		Added: files, Summary: map[string]string{"operation": "overwrite", rules.CheckpointKey: rules.InManifestList},
	})
	header := map[string]string{rules.CheckpointKey: checkpoint.Encode()}
	list, err := format.EncodeManifestList(s, manifests, header)
	if err != nil {
		return err
	}
	if err := c.Files.Write(ctx, s.ManifestList, list); err != nil {
		return err
	}
	change.Snapshot = s
	change.Set(header)
	change.Set(properties)
	proof := rules.ProveReplacement(base.Metadata, d, change)
	invariant.Check(proof == nil, "replacing the table %s: %v", c.Name, proof)
	_, err = c.Catalog.Commit(ctx, c.Name, base, change)
	return err
}

// repack writes manifests in which s adds all files of a draft. A position delete file still applies, since it has the
// sequence number of its data files.
func (t *Table) repack(ctx context.Context, draft *Table, s *format.Snapshot,
) (manifests []format.Manifest, files []*NewFile, _ error) {
	for _, m := range draft.manifests {
		entries, err := draft.readManifest(ctx, draft.Metadata, m)
		if err != nil {
			return nil, nil, err
		}
		for i := range entries {
			e := &entries[i]
			e.Status, e.SnapshotID, e.Sequence, e.FileSequence = format.Added, s.ID, s.Sequence, s.Sequence
			f := &NewFile{File: e.File}
			f.Metrics = nil
			files = append(files, f)
		}
		packed, err := t.pack(ctx, s, entries)
		if err != nil {
			return nil, nil, err
		}
		manifests = append(manifests, packed...)
	}
	return manifests, files, nil
}

// Note sets properties of a table whose files need not be readable. The error may be catalog.ErrConflict.
func Note(ctx context.Context, c Config, base catalog.Version, properties map[string]string) (catalog.Version, error) {
	change := format.Change{Properties: maps.Clone(properties)}
	proof := rules.ProveNote(change)
	invariant.Check(proof == nil, "setting properties of the table %s: %v", c.Name, proof)
	return c.Catalog.Commit(ctx, c.Name, base, change)
}

// DropDraft ends a rebuild that was cancelled. Its snapshot lets the floor pass the files of the draft.
func (t *Table) DropDraft(ctx context.Context) error {
	err := t.commitEmpty(ctx, nil, func(int64) bool { return t.Properties[rules.RebuildKey] != "" })
	if err != nil {
		return err
	}
	return t.RemoveProperty(ctx, rules.RebuildKey)
}

// RemoveProperty commits nothing if the table, as it was last loaded, lacks the property.
func (t *Table) RemoveProperty(ctx context.Context, key string) error {
	if t.Properties[key] == "" {
		return nil
	}
	return t.Alter(ctx, func() (*format.Change, error) { return &format.Change{Removed: []string{key}}, nil })
}
