package table

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/catalog"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/rules"
	"github.com/troupe-broker/troupe/actors/invariant"
)

const (
	// attemptsMax is how often a commit may lose to others before its caller backs off.
	attemptsMax = 8
	// Manifests with fewer than manifestFiles are merged once there are manifestsMergeMin of them.
	manifestFiles     = 1000
	manifestsMergeMin = 16
)

// Edit is the change of one snapshot.
type Edit struct {
	Checkpoint rules.Checkpoint
	Added      []*NewFile
	Removed    map[string]bool // by path; the delete files of a data file go with it
	Rewrite    bool            // the rows stay the same
	Summary    map[string]string

	deletions map[string]deletion // by the path of the data file
}

// NewSnapshotID returns a random ID for Commit.
func NewSnapshotID() int64 { return 1 + rand.Int64N(1<<63-1) }

// retry runs attempt on the latest version until it does not conflict.
func (t *Table) retry(ctx context.Context, attempt func() error) (err error) {
	for n := range attemptsMax {
		if err = t.Refresh(ctx); err == nil {
			err = attempt()
		}
		if !errors.Is(err, catalog.ErrConflict) {
			return err
		}
		time.Sleep(rand.N(10 * time.Millisecond << min(n, 4)))
	}
	return connect.Retriable(err)
}

func (t *Table) apply(ctx context.Context, change format.Change) error {
	proof := rules.ProveChange(t.Metadata, t.Checkpoint, change)
	invariant.Check(proof == nil, "committing to the table %s: %v", t.config.Name, proof)
	v, err := t.config.Catalog.Commit(ctx, t.config.Name, t.Version, change)
	if err != nil {
		return err
	}
	return t.adopt(ctx, v)
}

// Alter commits the schema, spec and properties that plan returns for the latest version. nil changes nothing.
func (t *Table) Alter(ctx context.Context, plan func() (*format.Change, error)) error {
	return t.retry(ctx, func() error {
		change, err := plan()
		if change == nil || err != nil {
			return err
		}
		return t.apply(ctx, *change)
	})
}

// Commit adds the snapshot that plan returns for the latest version, and expires old ones. nil commits nothing. After
// an error the commit may have taken effect, or may still: a call with the same ID and the same files completes it.
func (t *Table) Commit(ctx context.Context, id int64, plan func() (*Edit, error)) error {
	return t.retry(ctx, func() error {
		if t.Snapshot(id) != nil {
			return nil
		}
		e, err := plan()
		if e == nil || err != nil {
			return err
		}
		if e, err = t.withDeleteFiles(ctx, *e); err != nil {
			return err
		}
		for _, f := range e.Added {
			if err := t.Checkpoint.CheckFloor(t.Metadata, f.Path); err != nil {
				return err
			}
		}
		if err := t.Upload(ctx, e.Added); err != nil {
			return err
		}
		change, err := t.snapshot(ctx, id, e)
		if err != nil {
			return err
		}
		return t.apply(ctx, change)
	})
}

// Upload stores the files that are still in memory.
func (t *Table) Upload(ctx context.Context, files []*NewFile) error {
	var group errgroup.Group
	group.SetLimit(requestsMax)
	for _, f := range files {
		if f.content != nil {
			group.Go(func() (err error) {
				if err = t.config.Files.Write(ctx, f.Path, f.content); err == nil {
					f.content = nil
				}
				return err
			})
		}
	}
	return group.Wait()
}

// CheckStored returns rules.ErrFenced if a file that was uploaded earlier is gone, as it is if it went into the mount
// point of a volume that has been mounted since.
func (t *Table) CheckStored(ctx context.Context, files []*NewFile) error {
	var group errgroup.Group
	group.SetLimit(requestsMax)
	for _, f := range files {
		group.Go(func() error {
			ranges := catalog.Ranges{Context: ctx, Files: t.config.Files, Path: f.Path, Size: f.Size}
			_, err := ranges.ReadAt(make([]byte, 1), f.Size-1)
			if errors.Is(err, fs.ErrNotExist) {
				return fmt.Errorf("%w: its file %s is gone", rules.ErrFenced, f.Path)
			}
			return err
		})
	}
	return group.Wait()
}

// snapshot writes the manifests of an edit.
func (t *Table) snapshot(ctx context.Context, id int64, e *Edit) (format.Change, error) {
	now := t.now()
	s := &format.Snapshot{
		ID: id, Sequence: t.LastSequence + 1, Time: max(now, t.Updated), SchemaID: new(t.SchemaID),
		ManifestList: t.directory(metadataDirectory) + "/" + rules.ListName(t.Metadata, id, random()),
	}
	if t.Current() != nil {
		s.Parent = new(t.SnapshotID)
	}
	kept, entries, err := t.unpack(ctx, s, e)
	if err != nil {
		return format.Change{}, err
	}
	for _, f := range e.Added {
		entry := format.Entry{File: f.File, Status: format.Added, SnapshotID: id, FileSequence: s.Sequence}
		entry.Sequence = s.Sequence
		entries = append(entries, entry)
	}
	manifests, err := t.pack(ctx, s, entries)
	if err != nil {
		return format.Change{}, err
	}
	expired, floor := rules.Expire(t.Metadata, t.config.Retention, now)
	checkpoint := e.Checkpoint
	checkpoint.Sequence, checkpoint.Floor = s.Sequence, max(checkpoint.Floor, floor)
	s.Summary, checkpoint.Rows = t.summary(e)
	checkpoint.Snapshot = id
	properties := map[string]string{rules.CheckpointKey: checkpoint.Encode()}
	s.Summary[rules.CheckpointKey] = rules.InManifestList
	list, err := format.EncodeManifestList(s, append(manifests, kept...), properties)
	if err == nil {
		err = t.config.Files.Write(ctx, s.ManifestList, list)
	}
	return format.Change{Snapshot: s, Expired: expired, Properties: properties}, err
}

// unpack returns the manifests that stay as they are, and the entries of those that lose files or are merged. The
// entry of a removed file has no bounds, which are values of deleted rows. A rewrite drops earlier such entries.
func (t *Table) unpack(ctx context.Context, s *format.Snapshot, edit *Edit,
) (kept []format.Manifest, entries []format.Entry, _ error) {
	type kind struct {
		content format.Content
		spec    int
	}
	small := map[kind]int{}
	for _, m := range t.manifests {
		if m.Live < manifestFiles/2 {
			small[kind{m.Content, m.SpecID}]++
		}
	}
	for _, m := range t.manifests {
		loses := slices.ContainsFunc(t.entries[m.Path], func(f format.File) bool { return edit.Removed[f.Path] })
		loses = loses || edit.Rewrite && m.Deleted > 0
		if m.Live == 0 {
			continue
		} else if !loses && (m.Live >= manifestFiles/2 || small[kind{m.Content, m.SpecID}] < manifestsMergeMin) {
			kept = append(kept, m)
			continue
		}
		read, err := t.readManifest(ctx, t.Metadata, m)
		if err != nil {
			return nil, nil, err
		}
		for _, e := range read {
			e.Status = format.Existing
			if edit.Removed[e.Path] {
				e.Status, e.SnapshotID = format.Deleted, s.ID
				e.Metrics = format.WithoutValues(e.File)
			}
			entries = append(entries, e)
		}
	}
	return kept, entries, nil
}

// pack writes entries as manifests of one spec and content each, oldest files first. Removed files whose
// partitions have values of rows get manifests of their own, which the next snapshot drops.
func (t *Table) pack(ctx context.Context, s *format.Snapshot, entries []format.Entry) ([]format.Manifest, error) {
	apart := func(e format.Entry) format.Status {
		if e.Status == format.Deleted && t.PartitionsByValue(e.SpecID) {
			return format.Deleted
		}
		return format.Existing
	}
	order := func(a, b format.Entry) int {
		return cmp.Or(cmp.Compare(a.SpecID, b.SpecID), cmp.Compare(min(a.Content, 1), min(b.Content, 1)),
			cmp.Compare(apart(a), apart(b)))
	}
	slices.SortStableFunc(entries, func(a, b format.Entry) int {
		return cmp.Or(order(a, b), cmp.Compare(a.Sequence, b.Sequence))
	})
	var manifests []format.Manifest
	var files []*NewFile
	for len(entries) > 0 {
		n := 1
		for n < min(len(entries), manifestFiles) && order(entries[0], entries[n]) == 0 {
			n++
		}
		path := t.directory(metadataDirectory) + "/" + rules.ManifestName(t.Metadata, random())
		content, m, err := t.EncodeManifest(path, s, entries[:n])
		if err != nil {
			return nil, fmt.Errorf("writing a manifest: %w", err)
		}
		files = append(files, &NewFile{File: format.File{Path: path}, content: content})
		manifests, entries = append(manifests, m), entries[n:]
	}
	return manifests, t.Upload(ctx, files)
}

// summary has the counts that Iceberg's Java library writes. Some engines require the totals.
func (t *Table) summary(e *Edit) (_ map[string]string, liveRows int64) {
	counts := map[string]int64{
		"total-data-files": 0, "total-delete-files": 0, "total-records": 0, "total-files-size": 0,
		"total-position-deletes": 0, "total-equality-deletes": 0,
	}
	count := func(verb string, f *format.File) {
		files, records := "-delete-files", []string{"-records", "-position-deletes", "-equality-deletes"}[f.Content]
		counts[verb+"-files-size"] += f.Size
		if f.Content == format.Data {
			files = "-data-files"
			if verb == "removed" {
				verb = "deleted"
			}
		}
		counts[verb+files]++
		counts[verb+records] += f.Records
	}
	for _, files := range t.entries {
		for i := range files {
			if e.Removed[files[i].Path] {
				count("removed", &files[i])
			} else {
				count("total", &files[i])
			}
		}
	}
	for _, f := range e.Added {
		count("added", &f.File)
		count("total", &f.File)
	}
	summary := map[string]string{"operation": "overwrite", "engine-name": "troupe"}
	switch {
	case e.Rewrite:
		summary["operation"] = "replace"
	case counts["added-delete-files"]+counts["deleted-data-files"]+counts["removed-delete-files"] == 0:
		summary["operation"] = "append"
	case counts["added-data-files"] == 0:
		summary["operation"] = "delete"
	}
	for name, n := range counts {
		summary[name] = strconv.FormatInt(n, 10)
	}
	maps.Copy(summary, e.Summary)
	return summary, counts["total-records"] - counts["total-position-deletes"]
}
