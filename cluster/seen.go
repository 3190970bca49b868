package cluster

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/partition/storage"
)

// seenName is a file with the latest committed metadata that the node has seen. It lies outside
// the metadata log, which may be truncated, restored or rebuilt. Its second line is: term, term ID, changes, next
// producer ID, highest leader epoch. The third is a hash of the second.
const (
	seenName   = "metadata-seen-checkpoint"
	seenFormat = "%d %d %d %d %d"
)

// seenWriter keeps that file up to date, one write at a time. Metadata changes do not wait for it.
type seenWriter struct {
	written protocol.MetadataPosition // or tried
	running bool
}

// seenWritten is the result of one write.
type seenWritten struct{ err error }

// update persists img if it is new. The node must be registered: that is when the controller checks the old content.
func (w *seenWriter) update(ctx *actors.Context, files env.FS, img *image.Image) {
	seen := img.Seen()
	if w.running || seen.Position == w.written {
		return
	}
	w.written, w.running = seen.Position, true
	content := encodeSeen(seen)
	ctx.Offload(func() any { return seenWritten{storage.ReplaceFile(files, ".", seenName, content)} })
}

func (w *seenWriter) done(ctx *actors.Context, m seenWritten) {
	w.running = false
	if m.err != nil {
		ctx.Logger().Warn("cannot update "+seenName+"; this node may miss a metadata rollback", "error", m.err)
	}
}

func encodeSeen(s protocol.MetadataSeen) []byte {
	p := s.Position
	line := fmt.Sprintf(seenFormat, p.Term, p.ID, p.Changes, s.NextProducerID, s.LeaderEpoch)
	return fmt.Appendf(nil, "0\n%s\n%x\n", line, MemberID(line))
}

// readSeen returns zero if the file is missing or corrupt. Blocks.
func readSeen(files env.FS, logger *slog.Logger) (s protocol.MetadataSeen, err error) {
	content, err := storage.ReadFile(files, seenName)
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	} else if err != nil {
		return s, err
	}
	p := &s.Position
	_, err = fmt.Sscanf(string(content), "0\n"+seenFormat, &p.Term, &p.ID, &p.Changes, &s.NextProducerID,
		&s.LeaderEpoch)
	if err != nil || string(content) != string(encodeSeen(s)) {
		logger.Warn(seenName + " is corrupt; this node cannot detect a metadata rollback at this start")
		return protocol.MetadataSeen{}, nil
	}
	return s, nil
}
