package adopt

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/controller"
	"github.com/troupe-broker/troupe/cmd/node"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

const (
	// hands is how many logs are taken at a time: each waits for the disk most of the time.
	hands = 8
	// filesMax bounds the files that are open in a directory.
	filesMax = 256
)

// home is a target while it is filled.
type home struct {
	*target
	fs   env.FS
	lock io.Closer
	id   string // directory.id
	open *storage.Files

	mu         sync.Mutex
	positions  []format.PartitionPosition // guarded by mu, as are the next three
	starts     []format.PartitionOffset
	compacted  []format.PartitionOffset
	watermarks []format.PartitionOffset
}

// Carry fills the new directories. A node can start there when it returns nil, and not before. ctx ends it between two logs; what there is then the next adoption
// removes.
func (a *Adoption) Carry(ctx context.Context) (err error) {
	if a.Done {
		return nil
	}
	homes := make([]*home, len(a.targets))
	defer func() {
		for _, h := range homes {
			if h != nil {
				err = errors.Join(err, h.close())
			}
		}
	}()
	for i, t := range a.targets {
		homes[i] = &home{target: t, id: a.directory}
		if i != a.keeper {
			homes[i].id = node.NewID(a.env.Rand)
		}
		if err := homes[i].begin(a.env, a.config.From); err != nil {
			return fmt.Errorf("directory %q: %w", t.path, err)
		}
	}
	a.Linked, a.Copied = 0, 0
	if err := a.carryAll(ctx, homes); err != nil {
		return err
	}
	for _, h := range homes {
		if err := h.settle(); err != nil {
			return fmt.Errorf("directory %q: %w", h.path, err)
		}
	}
	if err := a.bootstrap(homes[a.keeper].fs); err != nil {
		return fmt.Errorf("directory %q: %w", homes[a.keeper].path, err)
	}
	return a.finish(homes)
}

// bootstrap writes the metadata log.
func (a *Adoption) bootstrap(files env.FS) error {
	if len(a.members) == 1 {
		return cluster.Found(files, a.directory, a.Image)
	}
	if err := storage.WriteOrigin(files, a.origin); err != nil {
		return err
	}
	return cluster.BootstrapWith(files, a.directory, a.members, a.Image)
}

// begin opens, locks and marks the directory, and removes what an interrupted adoption left.
func (h *home) begin(e env.Env, from []string) (err error) {
	if h.fs, err = e.OpenFS(h.path); err != nil {
		return err
	}
	if h.lock, err = h.fs.Lock(lockName); err != nil {
		return err
	}
	entries, err := h.fs.ReadDir(".")
	if err != nil {
		return err
	}
	if err := storage.BeginAdoption(h.fs, strings.Join(from, ",")); err != nil {
		return err
	}
	for _, entry := range entries {
		if stays(entry.Name) {
			continue
		}
		if err := h.fs.RemoveAll(entry.Name); err != nil {
			return err
		}
	}
	h.open = storage.NewFiles(h.fs, filesMax)
	return nil
}

func (h *home) close() (err error) {
	if h.lock != nil {
		err = h.lock.Close()
	}
	if h.fs != nil {
		err = errors.Join(err, h.fs.Close())
	}
	return err
}

// carryAll takes the logs, some at a time, and stops at the first that fails.
func (a *Adoption) carryAll(ctx context.Context, homes []*home) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	next := make(chan *part)
	var group sync.WaitGroup
	var mu sync.Mutex // of what a has in common
	for range hands {
		group.Go(func() {
			for p := range next {
				linked, copied, err := a.carry(p, homes[p.to])
				if err != nil {
					cancel(fmt.Errorf("%s: %w", p.dir, err))
				}
				mu.Lock()
				a.Linked, a.Copied = a.Linked+linked, a.Copied+copied
				mu.Unlock()
			}
		})
	}
	for _, p := range a.parts {
		if ctx.Err() != nil {
			break
		}
		next <- p
	}
	close(next)
	group.Wait()
	return context.Cause(ctx)
}

// carry takes one log.
func (a *Adoption) carry(p *part, h *home) (linked, copied int64, err error) {
	dir := storage.DirName(p.tp)
	if err := h.fs.Mkdir(dir); err != nil {
		return 0, 0, err
	}
	for _, f := range p.files {
		from, to := filepath.Join(a.sources[p.from].path, p.dir, f.name), filepath.Join(h.path, dir, f.name)
		if f.linked && os.Link(from, to) == nil {
			linked += f.size
			continue
		}
		if err := duplicate(from, to); err != nil {
			return linked, copied, err
		}
		copied += f.size
	}
	topic, _ := a.Image.TopicByID(p.tp.Topic)
	settings, err := config.InForce(controller.Values(a.Image, a.Node, nil), topic.Config)
	if err == nil {
		err = storage.WritePartitionMetadata(h.fs, dir, storage.PartitionMetadata{Topic: p.tp.Topic, TopicName: p.topic})
	}
	if err != nil {
		return linked, copied, err
	}
	adopted := partition.Adopted{Partition: p.tp, Config: &settings, Start: p.start, Last: p.last, Edit: p.edit}
	position, _, err := partition.Adopt(h.fs, h.open, adopted, a.config.Logger)
	if err != nil {
		return linked, copied, err
	}
	h.note(p, position)
	return linked, copied, nil
}

// duplicate copies a file, by reference where the file system can.
func duplicate(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	info, err := in.Stat()
	if err == nil {
		_, err = io.Copy(out, in)
	}
	if err == nil { // retention counts from it
		err = os.Chtimes(to, info.ModTime(), info.ModTime())
	}
	if err == nil {
		err = out.Sync()
	}
	return errors.Join(err, out.Close())
}

// note remembers what the checkpoints are to say of a log.
func (h *home) note(p *part, position format.Position) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.positions = append(h.positions, format.PartitionPosition{Partition: p.tp, Position: position})
	if p.start > 0 {
		h.starts = append(h.starts, format.PartitionOffset{Partition: p.tp, Offset: p.start})
	}
	if p.watermark > 0 {
		watermark := format.PartitionOffset{Partition: p.tp, Offset: min(p.watermark, position.Offset)}
		h.watermarks = append(h.watermarks, watermark)
	}
	if p.compacted >= 0 {
		h.compacted = append(h.compacted, format.PartitionOffset{Partition: p.tp, Offset: p.compacted})
	}
}

// settle makes the logs durable and writes the checkpoints, as after a clean stop.
func (h *home) settle() error {
	byPartition := func(a, b format.PartitionOffset) int {
		return strings.Compare(a.Partition.String(), b.Partition.String())
	}
	slices.SortFunc(h.positions, func(a, b format.PartitionPosition) int {
		return strings.Compare(a.Partition.String(), b.Partition.String())
	})
	slices.SortFunc(h.starts, byPartition)
	slices.SortFunc(h.compacted, byPartition)
	if err := storage.SyncLogs(h.fs, h.positions); err != nil {
		return err
	}
	err := storage.WritePositions(h.fs, h.positions)
	if err == nil {
		err = storage.WriteOffsets(h.fs, storage.LogStartsName, h.starts)
	}
	if err == nil {
		err = storage.WriteOffsets(h.fs, storage.CleanerOffsetsName, h.compacted)
	}
	if slices.SortFunc(h.watermarks, byPartition); err == nil && len(h.watermarks) > 0 {
		err = storage.WriteOffsets(h.fs, storage.HighWatermarksName, h.watermarks)
	}
	if err == nil {
		err = storage.WriteCleanShutdown(h.fs, storage.CleanShutdown{BrokerEpoch: -1, DirectoryID: h.id})
	}
	return err
}

// finish makes the directories a node's: the one with the metadata log last, without which the others do not start.
func (a *Adoption) finish(homes []*home) error {
	var siblings []storage.Sibling
	for _, h := range homes {
		siblings = append(siblings, storage.Sibling{ID: h.id, Path: h.path})
	}
	for _, h := range slices.Concat(homes[a.keeper+1:], homes[:a.keeper+1]) {
		err := storage.WriteSiblings(h.fs, siblings)
		if err == nil {
			err = storage.WriteMetaProperties(h.fs, storage.MetaProperties{
				ClusterID: a.Cluster, NodeID: a.Node, DirectoryID: h.id, Joined: len(a.members) > 1,
			})
		}
		if err != nil {
			return fmt.Errorf("directory %q: %w", h.path, err)
		}
	}
	for _, h := range homes {
		if err := storage.EndAdoption(h.fs); err != nil {
			return fmt.Errorf("directory %q: %w", h.path, err)
		}
	}
	return nil
}
