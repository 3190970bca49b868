package raft

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/storage"
)

// FuzzSnapshot: a file of a snapshot is read or called damaged, also where its checksum is right.
func FuzzSnapshot(f *testing.F) {
	body, err := proto.Marshal(&raftpb.Snapshot{Data: []byte("state"), Metadata: &raftpb.SnapshotMetadata{Index: proto.Uint64(7), ConfState: &raftpb.ConfState{Voters: []uint64{1, 2}}}})
	if err != nil {
		f.Fatal(err)
	}
	f.Add(body)
	fuzztest.Run(f, func(t *testing.T, body []byte) {
		sealed := append(binary.BigEndian.AppendUint32([]byte(snapshotMagic), crc32.Checksum(body, castagnoli)), body...)
		for _, raw := range [][]byte{body, sealed} {
			if _, err := DecodeSnapshot(raw); err != nil && !errors.Is(err, storage.ErrCorrupt) {
				t.Fatal(err)
			}
		}
	})
}

// FuzzEntries: no batch in the log of the metadata makes its reader panic, or has more entries than bytes.
func FuzzEntries(f *testing.F) {
	change, err := proto.Marshal(&raftpb.ConfChange{NodeId: proto.Uint64(2)})
	if err != nil {
		f.Fatal(err)
	}
	batches, err := encodeEntries([]*raftpb.Entry{
		{Term: proto.Uint64(1), Index: proto.Uint64(1), Data: []byte("a proposal")},
		{Term: proto.Uint64(1), Index: proto.Uint64(2), Type: raftpb.EntryConfChange.Enum(), Data: change},
	})
	if err != nil {
		f.Fatal(err)
	}
	f.Add([]byte(batches[0]))
	fuzztest.Run(f, func(t *testing.T, b []byte) {
		if len(b) < record.HeaderSize || record.Batch(b).Codec() != record.None {
			return // the log hands out whole headers; compression is fuzzed where it is done
		}
		entries := 0
		if _ = EachEntry(b, nil, func(Entry) { entries++ }); entries > len(b) {
			t.Fatalf("%d entries in %d bytes", entries, len(b))
		}
	})
}
