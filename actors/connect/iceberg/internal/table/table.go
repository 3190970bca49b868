// Package table reads, commits to and maintains one Iceberg table, by the rules of package rules. A Table belongs to
// one goroutine. Other writers and engines may commit to the same table at any time.
package table

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/catalog"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/rules"
)

// requestsMax bounds the concurrent requests of a table to the store.
const requestsMax = 8

// Config says where a table is and how it is maintained.
type Config struct {
	Catalog   catalog.Catalog
	Files     *catalog.Files
	Name      catalog.Name
	Retention rules.Retention
	Target    int64 // bytes of a data file
	// Vanished is the error of Refresh when the table no longer exists. nil stands for rules.ErrFenced.
	Vanished error
	// Maintenance is shared with other tables. nil sets no limit.
	Maintenance *Maintenance
	// Now returns Unix milliseconds. nil stands for the system's clock.
	Now func() int64
}

// Table is the latest version of a table that has been loaded.
type Table struct {
	catalog.Version
	Checkpoint rules.Checkpoint
	// Data are the data files of the current snapshot, without their metrics.
	Data []format.File
	// RowsMax bounds the rows of a file that maintenance writes, unless it is 0.
	RowsMax int64

	config      Config
	list        string // the manifest list that Data is from
	manifests   []format.Manifest
	entries     map[string][]format.File // by the path of a manifest in manifests
	deletes     deletes
	sweptAt     sweepState // at the last removal of orphans
	sweepPutOff int64      // since when other tables have kept it from that, or 0
	sweptTime   int64      // Unix milliseconds
}

// Open loads a table. check sees its metadata before anything else is read. The error may be catalog.ErrNoTable.
func Open(ctx context.Context, c Config, check func(*format.Metadata) error) (*Table, error) {
	v, err := c.Catalog.Load(ctx, c.Name)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(check(v.Metadata), c.Files.Root(v.Location)); err != nil {
		return nil, err
	}
	t := &Table{config: c}
	return t, t.adopt(ctx, v)
}

// Refresh loads the latest version. It returns rules.ErrFenced if another table has taken the name.
func (t *Table) Refresh(ctx context.Context) error {
	v, err := t.load(ctx)
	if err != nil {
		return err
	}
	return t.adopt(ctx, v)
}

// Forget releases the earlier snapshots and the deleted positions. Methods that need them read them again.
func (t *Table) Forget() {
	if t.Forgotten == nil {
		t.Metadata = t.WithoutHistory()
	}
	clear(t.deletes.positions)
}

// recall undoes Forget.
func (t *Table) recall(ctx context.Context) error {
	if t.Forgotten == nil {
		return nil
	}
	return t.Refresh(ctx)
}

// LatestCheckpoint reads the checkpoint of the latest version, and leaves t as it is.
func (t *Table) LatestCheckpoint(ctx context.Context) (rules.Checkpoint, error) {
	v, err := t.load(ctx)
	if err != nil {
		return rules.Checkpoint{}, err
	}
	return t.checkpointOf(ctx, v.Metadata)
}

func (t *Table) checkpointOf(ctx context.Context, m *format.Metadata) (rules.Checkpoint, error) {
	return rules.CheckpointOf(m, func(list string) (string, error) {
		b, err := t.config.Files.Read(ctx, list)
		if err != nil {
			return "", err
		}
		text, err := format.ListProperty(b, rules.CheckpointKey)
		if err != nil {
			return "", fmt.Errorf("manifest list %s: %w", list, err)
		} else if text == "" {
			return "", rules.ErrPositionLost
		}
		return text, nil
	})
}

func (t *Table) load(ctx context.Context) (catalog.Version, error) {
	v, err := t.config.Catalog.Load(ctx, t.config.Name)
	if errors.Is(err, catalog.ErrNoTable) && t.config.Vanished != nil {
		return v, t.config.Vanished
	} else if errors.Is(err, catalog.ErrNoTable) || err == nil && v.UUID != t.UUID {
		return v, fmt.Errorf("%w: the table %s was dropped", rules.ErrFenced, t.config.Name)
	} else if err == nil && rules.RebuiltBy(v.Metadata) != rules.RebuiltBy(t.Metadata) {
		return v, fmt.Errorf("%w: the table %s was rebuilt", rules.ErrFenced, t.config.Name)
	}
	return v, err
}

// adopt changes nothing if it fails.
func (t *Table) adopt(ctx context.Context, v catalog.Version) error {
	if t.Metadata != nil {
		if err := rules.CheckHistory(t.Metadata, v.Metadata); err != nil {
			return err
		}
	}
	checkpoint, err := t.checkpointOf(ctx, v.Metadata)
	if err == nil {
		err = checkpoint.CheckRebuilt(v.Metadata)
	}
	if err != nil {
		return err
	}
	var list string
	if s := v.Current(); s != nil {
		list = s.ManifestList
	}
	if list != t.list {
		manifests, err := t.readList(ctx, list)
		if err != nil {
			return err
		}
		entries, err := t.readFiles(ctx, v.Metadata, manifests)
		if err != nil {
			return err
		}
		shares, err := t.readShares(ctx, entries)
		if err != nil {
			return err
		}
		t.list, t.manifests, t.entries = list, manifests, entries
		t.index(shares)
	}
	t.Version, t.Checkpoint = v, checkpoint
	return nil
}

func (t *Table) index(shares map[string]map[string]int64) {
	var deleteFiles []format.File
	count := 0
	for _, files := range t.entries {
		count += len(files)
	}
	t.Data = make([]format.File, 0, count)
	for _, m := range t.manifests {
		if m.Content == format.Data {
			start := len(t.Data)
			t.Data = append(t.Data, t.entries[m.Path]...)
			t.entries[m.Path] = slices.Clip(t.Data[start:]) // shares the memory
		} else {
			deleteFiles = append(deleteFiles, t.entries[m.Path]...)
		}
	}
	t.deletes.reset(deleteFiles, shares)
}

func (t *Table) readList(ctx context.Context, path string) ([]format.Manifest, error) {
	if path == "" {
		return nil, nil
	}
	b, err := t.config.Files.Read(ctx, path)
	if err != nil {
		return nil, err
	}
	manifests, err := format.DecodeManifestList(b)
	if err != nil {
		return nil, fmt.Errorf("manifest list %s: %w", path, err)
	}
	return manifests, nil
}

func (t *Table) readManifest(ctx context.Context, m *format.Metadata, of format.Manifest) ([]format.Entry, error) {
	b, err := t.config.Files.Read(ctx, of.Path)
	if err != nil {
		return nil, err
	}
	entries, err := m.DecodeManifest(of, b)
	if err != nil {
		return nil, fmt.Errorf("manifest %s: %w", of.Path, err)
	}
	return entries, nil
}

// readFiles returns the live files of each manifest. It reads those that the current snapshot lacks.
func (t *Table) readFiles(ctx context.Context, m *format.Metadata, manifests []format.Manifest,
) (map[string][]format.File, error) {
	files := make([][]format.File, len(manifests))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(requestsMax)
	for i, manifest := range manifests {
		files[i] = t.entries[manifest.Path]
		if files[i] != nil || manifest.Live == 0 {
			continue
		}
		group.Go(func() error {
			entries, err := t.readManifest(ctx, m, manifest)
			for _, e := range entries {
				e.Metrics = nil
				files[i] = append(files[i], e.File)
			}
			return err
		})
	}
	err := group.Wait()
	byPath := make(map[string][]format.File, len(files))
	for i, manifest := range manifests {
		byPath[manifest.Path] = files[i]
	}
	return byPath, err
}

// The directories of a table.
const (
	dataDirectory     = "data"
	metadataDirectory = "metadata"
)

func (t *Table) directory(name string) string {
	return strings.TrimSuffix(t.Location, "/") + "/" + name
}

func (t *Table) now() int64 {
	if t.config.Now == nil {
		return time.Now().UnixMilli()
	}
	return t.config.Now()
}

func random() string { return fmt.Sprintf("%012x", rand.Int64N(1<<48)) }

// Usage returns the live rows and the bytes of the data files. Rows that another engine has deleted count until
// compaction, unless their delete file is for one data file.
func (t *Table) Usage() (rows, bytes int64) {
	for _, f := range t.Data {
		rows, bytes = rows+f.Records-t.deletes.count(f), bytes+f.Size
	}
	return rows, bytes
}
