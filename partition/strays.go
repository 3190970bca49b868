package partition

import (
	"log/slog"
	"slices"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/storage"
)

// examined are the strays of one log directory.
type examined []Stray

// examine looks into strays, outside the actor. Nobody writes to them, so once is enough.
func examine(fsys env.FS, dir string, found []protocol.TopicPartition, logger *slog.Logger) examined {
	out := make(examined, 0, len(found))
	for _, tp := range found {
		s := Stray{Partition: tp, Dir: dir}
		name := storage.DirName(tp)
		if m, err := storage.ReadPartitionMetadata(fsys, name); err == nil {
			s.TopicName = m.TopicName
		}
		entries, err := fsys.ReadDir(name)
		if err != nil {
			logger.Warn("cannot inspect a stray directory", slog.String("dir", dir), slog.String("partition", name), slog.Any("error", err))
		}
		for _, e := range entries {
			s.Bytes += e.Size
		}
		out = append(out, s)
	}
	return out
}

// reportStrays says once, when metadata is known, which directories it does not know, and has them examined for the Table. They are left alone:
// an operator decides.
func (h *Host) reportStrays(ctx *actors.Context) {
	if h.strays {
		return
	}
	h.strays = true
	logger := ctx.Logger()
	for _, d := range h.dirs {
		var found []protocol.TopicPartition
		for _, f := range d.sorted() {
			if f.dir {
				found = append(found, f.tp)
			}
		}
		if len(found) == 0 {
			continue
		}
		var first []string
		for _, tp := range found[:min(len(found), partitionsNamed)] {
			first = append(first, storage.DirName(tp))
		}
		logger.Warn("ignoring partition directories that are not in the cluster metadata", slog.String("dir", d.name),
			slog.Int("directories", len(found)), slog.Any("first", first))
		ctx.OffloadTo(d.place.threads, func() any { return examine(d.fs, d.name, found, logger) })
	}
}

// showStrays publishes the strays that are still there, and more.
func (h *Host) showStrays(more examined) {
	all := slices.Concat(h.config.Table.Strays(), more)
	h.config.Table.SetStrays(slices.DeleteFunc(all, func(s Stray) bool {
		return !slices.ContainsFunc(h.dirs, func(d *logDir) bool {
			f := d.found[s.Partition]
			return d.name == s.Dir && f != nil && f.dir
		})
	}))
}
