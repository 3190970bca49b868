package scenarios

import (
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/simulations/sim"
)

// WritePath is how the nodes of a run write their segments.
type WritePath struct {
	// Mode is log.io.mode, and TailBytes log.tail.memory.bytes.
	Mode      string
	TailBytes int
	// Scale is partition.HostConfig.SizeScale. Above 1, small batches cause large commits, direct writes,
	// back-pressure and a paced journal.
	Scale int64
}

func drawWritePath(seed uint64) WritePath {
	s := sim.NewStream(seed, "plan/writepath")
	return WritePath{
		Mode:      []string{"auto", "direct", "buffered"}[s.IntN(3)],
		TailBytes: []int{4 << 20, 32 << 20, 256 << 20}[s.IntN(3)],
		Scale:     []int64{1, 32, 256, 2048}[s.IntN(4)],
	}
}

func (w WritePath) settings() []protocol.ConfigEntry {
	return []protocol.ConfigEntry{
		{Key: "log.io.mode", Value: w.Mode}, {Key: "log.tail.memory.bytes", Value: strconv.Itoa(w.TailBytes)},
	}
}

// journaledTails returns the batches that a running node keeps in a flush journal until it writes their segments.
// A batch does not count if its log is gone, or is open and has no such record: no start would restore it.
func (o *operator) journaledTails(n *node) (batches []byte) {
	for dir := range strings.SplitSeq(o.plan.LogDirs, ",") {
		if _, err := n.host.Disk.Inspect(".").Stat(dir[1:]); err != nil || !n.ready() {
			continue
		}
		files := n.host.Disk.Inspect(dir)
		journal, err := storage.ReadJournal(files, false)
		if err != nil {
			continue
		}
		for tp, entries := range journal.Entries {
			if _, err := files.Stat(storage.DirName(tp)); err != nil {
				continue
			}
			for _, e := range entries {
				batches = appendLive(batches, e.Bytes, n.view(tp))
			}
		}
	}
	return batches
}

// appendLive appends those of the batches that a log has. v is nil while the log is being reopened or set aside.
func appendLive(out []byte, batches record.Batch, v *partition.View) []byte {
	for ; len(batches) > 0; batches = batches[batches.Length():] {
		offset := batches.LastOffset()
		if v == nil || offset >= v.Log.StartOffset() && offset < v.Log.EndOffset() &&
			v.Log.Epochs().At(offset) == batches.LeaderEpoch() {
			out = append(out, batches[:batches.Length()]...)
		}
	}
	return out
}
