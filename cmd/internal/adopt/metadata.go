package adopt

import (
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/kraft"
	"github.com/troupe-broker/troupe/partition/storage"
)

// metadataBatchMax bounds a batch of the metadata log, in bytes. Source: KafkaRaftClient.MAX_BATCH_SIZE_BYTES.
const metadataBatchMax = 8 << 20

var snapshotName = regexp.MustCompile(`^(\d{20})-(\d{10})\.checkpoint$`)

// readMetadata replays the metadata log of a log directory that Kafka has closed.
func readMetadata(files env.FS) (*kraft.State, error) {
	return replayMetadata(files, metadataDir, false)
}

// replayMetadata replays the newest snapshot in dir and the log after it. With live, the last segment may end in the
// middle of a batch, as in a copy that was taken while Kafka ran.
func replayMetadata(files env.FS, dir string, live bool) (*kraft.State, error) {
	entries, err := files.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	state, decoder, next := kraft.New(), &record.Decoder{}, int64(0)
	for _, e := range slices.Backward(entries) {
		m := snapshotName.FindStringSubmatch(e.Name)
		if m == nil {
			continue
		}
		if next, err = strconv.ParseInt(m[1], 10, 64); err != nil {
			return nil, err
		}
		epoch, err := strconv.ParseInt(m[2], 10, 32)
		if err != nil {
			return nil, err
		}
		state.End.Epoch = int32(epoch)
		err = storage.EachBatch(files, path.Join(dir, e.Name), func(b record.Batch) error {
			return state.Replay(b, 0, decoder)
		})
		if err != nil {
			return nil, err
		}
		break
	}
	segments := slices.DeleteFunc(entries, func(e env.Entry) bool { return !strings.HasSuffix(e.Name, ".log") })
	for i, e := range segments {
		err := storage.EachBatch(files, path.Join(dir, e.Name), func(b record.Batch) error {
			if b.BaseOffset() > next {
				return fmt.Errorf("%w: the metadata log has a gap between offsets %d and %d",
					storage.ErrCorrupt, next, b.BaseOffset())
			}
			if err := state.Replay(b, next, decoder); err != nil {
				return err
			}
			next, state.End.Epoch = max(next, b.NextOffset()), max(state.End.Epoch, b.LeaderEpoch())
			return nil
		})
		if err != nil && (!live || i < len(segments)-1 || !tornTail(files, err)) {
			return nil, err
		}
	}
	state.End.Offset = next
	return state, nil
}

// tornTail reports whether an error of storage.EachBatch only means that the file ends in the middle of a batch.
func tornTail(files env.FS, err error) bool {
	var at *storage.Corruption
	if !errors.As(err, &at) {
		return false
	}
	file, err := files.Open(at.File, false)
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }()
	rest, err := io.ReadAll(io.NewSectionReader(file, at.Pos, metadataBatchMax))
	if err != nil || len(rest) == metadataBatchMax {
		return false
	}
	if len(rest) < record.HeaderSize {
		return true
	}
	// A corrupt length looks the same, but intact batches follow it.
	for i := range rest {
		size, err := record.Peek(rest[i:])
		if b := record.Batch(rest[i:]); err == nil && b.CRC() == b[:size].ComputeCRC() {
			return false
		}
	}
	return record.Batch(rest).Length() > len(rest)
}
