package raft

import (
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/storage"
)

// Salvage reads the directory of a stopped member without changing it. It returns the newest intact snapshot followed
// by the consecutive entries after it, and the names of files that it could not use completely. Entries that are not
// known to be committed are included, since the lost majority may have committed them. Blocks.
func Salvage(files env.FS, dir string) (log []Entry, incomplete []string, err error) {
	s, err := readSnapshot(files, dir, func(name string, _ error) { incomplete = append(incomplete, name) })
	if err != nil {
		return nil, nil, err
	}
	if s == nil {
		return nil, nil, fmt.Errorf("%s has no intact snapshot", dir)
	}
	log = []Entry{{s.GetMetadata().GetIndex(), s.GetMetadata().GetTerm(), true, s.Data}}
	entries, err := files.ReadDir(dir)
	for _, file := range entries {
		if !strings.HasSuffix(file.Name, ".log") {
			continue
		}
		segment, err := storage.ReadFile(files, dir+"/"+file.Name)
		if err != nil {
			return nil, nil, err
		}
		var complete bool
		if log, complete = appendSegment(log, segment); !complete {
			incomplete = append(incomplete, file.Name)
		}
	}
	return log, incomplete, err
}

// appendSegment appends the entries that continue the log, up to the first gap or corrupt batch.
func appendSegment(log []Entry, segment []byte) (_ []Entry, complete bool) {
	const prefix = 8 + 4 // base offset and length of a batch
	var decoder record.Decoder
	for len(segment) >= prefix {
		size := prefix + int64(binary.BigEndian.Uint32(segment[8:]))
		if size > int64(len(segment)) || record.Batch(segment[:size]).Verify() != nil {
			break
		}
		gap := false
		err := EachEntry(segment[:size], &decoder, func(e Entry) {
			if last := log[len(log)-1]; e.Index == last.Index+1 && e.Term >= last.Term {
				log = append(log, e)
			} else if e.Index > last.Index {
				gap = true
			}
		})
		if err != nil || gap {
			break
		}
		segment = segment[size:]
	}
	return log, len(segment) == 0
}

// Rebuild replaces a member by the only voter of a new group, with a state at an index beyond the old log. The old
// files move to a subdirectory once the state is durable, so Salvage always finds one or the other. Blocks.
func Rebuild(files env.FS, dir, subdirectory string, voter, index uint64, state []byte) error {
	if err := Found(files, dir, voter, index, state); err != nil {
		return err
	}
	if err := SetAside(files, dir, subdirectory, snapshotName(index, 1)); err != nil {
		return err
	}
	return writeQuorumState(files, dir, quorumState{Term: 1, Member: voter})
}
