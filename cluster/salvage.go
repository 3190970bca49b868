package cluster

import (
	"errors"
	"fmt"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cluster/raft"
)

// Salvaged is the metadata that a stopped node has.
type Salvaged struct {
	Image         *image.Image
	Epoch, Offset uint64   // of the last entry of the metadata log
	Incomplete    []string // files with a torn tail, corruption or a gap
}

// Salvage reads the metadata log in a log directory without changing it. Blocks.
func Salvage(files env.FS) (*Salvaged, error) {
	log, incomplete, err := raft.Salvage(files, metadataDir)
	if err != nil {
		return nil, err
	}
	s, decode := &Salvaged{Image: image.Empty(), Incomplete: incomplete}, DecodeState
	for _, e := range log {
		if e.Normal && len(e.Data) > 0 {
			records, err := decode(e.Data)
			if err != nil {
				return nil, fmt.Errorf("entry %d of the metadata log: %w", e.Index, err)
			}
			s.Image, _ = s.Image.Apply(int64(e.Index), records)
		}
		s.Epoch, s.Offset, decode = e.Term, e.Index, DecodeProposal
	}
	if s.Image.ClusterID == "" {
		return nil, errors.New("the metadata log is empty")
	}
	return s, nil
}
