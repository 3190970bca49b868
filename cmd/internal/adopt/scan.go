package adopt

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/kraft"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// scan reads the last segment of a log to find its end, and all segments of a coordinator's log.
func (p *part) scan(s *source) (*logReport, error) {
	var epochs format.Epochs
	text, err := storage.ReadFile(s.fs, p.dir+"/leader-epoch-checkpoint")
	if len(text) > 0 {
		epochs, err = format.ParseEpochs(text)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("leader-epoch-checkpoint: %w", err)
	}
	epochs = epochs.Before(p.last) // the batches have the rest
	out := &logReport{Log: kraft.Log{Start: max(p.start, p.first), End: p.last, HighWatermark: s.watermarks[p.dir]}}
	reader, internal := newCoordinatorReader(p, &out.coordinatorState), protocol.IsInternal(p.topic)
	for _, f := range p.files {
		last, rest := f.name == segmentName(p.last), f.size
		if !last && (!internal || !strings.HasSuffix(f.name, ".log")) {
			continue
		}
		err := storage.EachBatch(s.fs, p.dir+"/"+f.name, func(b record.Batch) error {
			if last { // the checksum covers neither the offset nor the epoch
				if b.BaseOffset() < out.End || b.LeaderEpoch() >= 0 && b.LeaderEpoch() < epochs.Last() {
					return &storage.Corruption{Reason: "the offset or leader epoch of a batch decreases"}
				}
				out.End, rest = b.NextOffset(), rest-int64(len(b))
				epochs, _ = epochs.Assign(b.LeaderEpoch(), b.BaseOffset())
			}
			if !internal {
				return nil
			}
			return reader.batch(b)
		})
		if torn, ok := errors.AsType[*storage.Corruption](err); ok && last {
			what := fmt.Sprintf("the last %d bytes of %s", rest, p.dir)
			out.Left = append(out.Left, kraft.Left{What: what, Why: torn.Reason})
		} else if err != nil {
			return nil, err
		}
	}
	reader.finish()
	out.End, out.Epochs = max(out.End, out.Start), epochs.All()
	return out, nil
}
