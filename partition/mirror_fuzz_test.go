package partition

import (
	"encoding/binary"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/internal/replica"
	"github.com/troupe-broker/troupe/partition/producer"
)

// FuzzMirroredBatches: whatever headers batches have whose checksums are right, they are refused or taken, and the replica goes on.
func FuzzMirroredBatches(f *testing.F) {
	good := record.EndTxnMarker(5, 1, false, 1, 2000)
	f.Add([]byte(good), uint8(3))
	f.Add(append([]byte(good), good...), uint8(1))
	fuzztest.Unpacking.Run(f, func(t *testing.T, data []byte, times uint8) {
		m := replica.NewMachine(replica.Partition{TopicName: "t"}, 0, producer.NewState(producer.Config{}))
		var out replica.Out
		m.Lead(replica.Term{Epoch: 1, ISR: []protocol.NodeID{1}, Replicas: []protocol.NodeID{1}, Self: 1, MinISR: 1, Durability: protocol.DurabilityOS}, &protocol.LogConfig{Mirrored: true, Durability: protocol.DurabilityOS}, replica.Log{}, &out)
		end := int64(0)
		for range times%8 + 1 {
			var batches []byte
			batches, end = sealed(data, end, 0)
			if _, fault := AdmitMirrored(batches); fault.Failed() {
				return
			}
			now := replica.Now{Wall: time.UnixMilli(1)}
			m.Step(now, &protocol.Produce{Head: protocol.Head{ID: 1}, LeaderEpoch: protocol.NoLeaderEpoch, Acks: -1, Batch: batches, Mirrored: true, After: m.LogEnd()}, &out)
			m.Appended(&out)
			m.Show()
			m.Settle(now, &out)
			for _, ok := out.Next(); ok; _, ok = out.Next() {
			}
		}
	})
}

// sealed makes batches of any bytes: their lengths, format, epoch and checksums are right, and their offsets rise from end on.
func sealed(data []byte, end int64, epoch int32) (batches []byte, next int64) {
	batches = append([]byte(nil), data...)
	for rest := record.Batch(batches); len(rest) >= record.HeaderSize; {
		size := min(len(rest), record.HeaderSize+int(rest[record.BatchLengthAt+3]))
		binary.BigEndian.PutUint32(rest[record.BatchLengthAt:], uint32(size-12))
		rest[record.MagicAt] = record.Magic2
		rest[:size].SetBaseOffset(end + rest.BaseOffset()&0xffff)
		rest[:size].SetLeaderEpoch(epoch)
		rest[:size].SealCRC()
		end = max(end, rest[:size].NextOffset())
		rest = rest[size:]
	}
	return batches, end
}
