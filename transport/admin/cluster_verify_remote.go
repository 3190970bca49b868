package admin

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/transport/admin/internal/verify"
)

// remotePatience is how long the verification of a remote tier may make no progress.
const remotePatience = time.Minute

// verifyRemote has the leader download a partition's records below its local log, and checks their CRCs. It stops at
// the first that cannot be read.
func (v *replicaVerifier) verifyRemote(ctx context.Context, at TopicPartition) *verify.Finding {
	leader := v.layout.Parts[at].Leader
	f := replicaFetch{lastEpoch: -1, maxBytes: verifyFetchBytes, wait: verifyWait, asConsumer: true}
	finding := func(kind string, err error) *verify.Finding {
		detail := "remote tier: " + err.Error()
		return &verify.Finding{Node: leader, Kind: kind, First: f.offset, Last: -1, Detail: detail}
	}
	end, _, err := v.offset(ctx, at, leader, logStartTimestamp)
	if err != nil {
		return finding(verify.Unreadable, err)
	}
	f.offset, _, err = v.offsetAs(ctx, at, leader, logStartTimestamp, consumerReplicaID)
	if err != nil {
		return finding(verify.Unreadable, err)
	}
	for advanced := time.Now(); f.offset < end && ctx.Err() == nil; {
		got, err := v.fetch(ctx, at, leader, f)
		next := f.offset
		if err == nil {
			next, err = afterBatches(got.RecordBatches, f.offset)
		} else if errors.Is(err, kerr.OffsetOutOfRange) { // retention was faster
			next, _, err = v.offsetAs(ctx, at, leader, logStartTimestamp, consumerReplicaID)
		}
		switch {
		case errors.Is(err, kerr.CorruptMessage):
			return finding(verify.Corrupt, errors.New("an object is missing or corrupt"))
		case err != nil:
			return finding(verify.Unreadable, err)
		case next > f.offset:
			f.offset, advanced = next, time.Now()
		case time.Since(advanced) > remotePatience:
			return finding(verify.Unreadable, fmt.Errorf("no records within %v", remotePatience))
		}
		v.report.Bytes += int64(len(got.RecordBatches))
		if v.progress != nil {
			v.progress(VerifyProgress{v.report.Partitions, len(v.layout.Parts), v.report.Bytes, at, f.offset, end})
		}
	}
	return nil
}

// afterBatches checks the whole batches of a response to a fetch at an offset, and returns the offset after them.
func afterBatches(batches []byte, offset int64) (int64, error) {
	for size, err := record.Peek(batches); err == nil; size, err = record.Peek(batches) {
		b := record.Batch(batches[:size])
		if err := b.Verify(); err != nil {
			return offset, fmt.Errorf("the batch at offset %d: %w", b.BaseOffset(), err)
		}
		offset, batches = b.NextOffset(), batches[size:]
	}
	return offset, nil
}
