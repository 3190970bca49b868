package controller

import (
	"encoding/binary"
	"fmt"

	"github.com/troupe-broker/troupe/actors/codec"
	"github.com/troupe-broker/troupe/cluster/image"
)

// recordsVersion is the first byte of encoded records.
const recordsVersion = 0

// recordTable pins the type ids of metadata records, for ever. testdata/records.txt holds what was released.
var recordTable = codec.NewTable(
	codec.Entry{ID: 1, Message: &image.ClusterFounded{}},
	codec.Entry{ID: 2, Message: &image.FeatureLevelSet{}},
	codec.Entry{ID: 3, Message: &image.BrokerRegistered{}},
	codec.Entry{ID: 4, Message: &image.BrokerChanged{}},
	codec.Entry{ID: 5, Message: &image.BrokerUnregistered{}},
	codec.Entry{ID: 6, Message: &image.TopicCreated{}},
	codec.Entry{ID: 7, Message: &image.TopicDeleted{}},
	codec.Entry{ID: 8, Message: &image.PartitionAdded{}},
	codec.Entry{ID: 9, Message: &image.PartitionChanged{}},
	codec.Entry{ID: 10, Message: &image.ConfigChanged{}},
	codec.Entry{ID: 11, Message: &image.ProducerIDsReserved{}},
	codec.Entry{ID: 12, Message: &image.ScramCredentialSet{}},
	codec.Entry{ID: 13, Message: &image.ScramCredentialRemoved{}},
	codec.Entry{ID: 14, Message: &image.TopicGone{}},
	codec.Entry{ID: 15, Message: &image.ReplicasWanted{}},
	codec.Entry{ID: 16, Message: &image.ACLAdded{}},
	codec.Entry{ID: 17, Message: &image.ACLRemoved{}},
	codec.Entry{ID: 18, Message: &image.QuotaChanged{}},
	codec.Entry{ID: 19, Message: &image.TokenSet{}},
	codec.Entry{ID: 20, Message: &image.TokenRemoved{}},
	codec.Entry{ID: 21, Message: &image.TermStarted{}},
	codec.Entry{ID: 22, Message: &image.LineageBroken{}},
	codec.Entry{ID: 23, Message: &image.ProducerIDFloorSet{}},
	codec.Entry{ID: 24, Message: &image.PartitionTruncated{}},
	codec.Entry{ID: 25, Message: &image.RemoteGenerationSet{}},
	codec.Entry{ID: 26, Message: &image.RemoteStoreSet{}},
	codec.Entry{ID: 27, Message: &image.RestoreSet{}},
	codec.Entry{ID: 28, Message: &image.ActiveStoreSet{}},
)

// AppendRecords appends the encoding of records to dst: one atomic change, or a snapshot.
func AppendRecords(dst []byte, records []image.Record) ([]byte, error) {
	dst = binary.AppendUvarint(append(dst, recordsVersion), uint64(len(records)))
	var frame []byte
	for _, r := range records {
		var err error
		if frame, err = recordTable.Encode(frame[:0], r, 0); err != nil {
			return nil, err
		}
		dst = append(binary.AppendUvarint(dst, uint64(len(frame))), frame...)
	}
	return dst, nil
}

// sizeOf is the bytes of the frames of records; it stops counting beyond limit.
func sizeOf(records []image.Record, limit int) (bytes int) {
	var frame []byte
	for i := 0; i < len(records) && bytes <= limit; i++ {
		frame, _ = recordTable.Encode(frame[:0], records[i], 0) // AppendRecords tells what is wrong
		bytes += len(frame)
	}
	return bytes
}

// DecodeRecords reads what AppendRecords wrote. The records share no memory with data. Errors mean damage, or a record of a newer
// release.
func DecodeRecords(data []byte) ([]image.Record, error) {
	if len(data) == 0 {
		return nil, fmt.Errorf("metadata records: no version: %w", codec.ErrMalformed)
	}
	if data[0] != recordsVersion {
		return nil, fmt.Errorf("metadata records have version %d, but this release supports %d; a newer release wrote them", data[0], recordsVersion)
	}
	count, rest, ok := uvarint(data[1:])
	if !ok || count > uint64(len(rest)) { // a record takes at least a byte
		return nil, fmt.Errorf("metadata records: count: %w", codec.ErrMalformed)
	}
	out := make([]image.Record, 0, count)
	for i := range count {
		size, body, ok := uvarint(rest)
		if !ok || size > uint64(len(body)) {
			return nil, fmt.Errorf("metadata record %d of %d: length: %w", i, count, codec.ErrMalformed)
		}
		msg, err := recordTable.Decode(body[:size], len(body), 0)
		if err != nil {
			return nil, fmt.Errorf("metadata record %d of %d: %w", i, count, err)
		}
		out = append(out, msg.(image.Record))
		rest = body[size:]
	}
	if len(rest) > 0 {
		return nil, fmt.Errorf("metadata records: %d trailing bytes: %w", len(rest), codec.ErrMalformed)
	}
	return out, nil
}

func uvarint(b []byte) (n uint64, rest []byte, ok bool) {
	n, size := binary.Uvarint(b)
	if size <= 0 {
		return 0, nil, false
	}
	return n, b[size:], true
}
