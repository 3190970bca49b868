package adopt

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/kraft"
	"github.com/troupe-broker/troupe/group/share"
	"github.com/troupe-broker/troupe/group/txn"
	"github.com/troupe-broker/troupe/group/whole"
)

// coordinatorState is what an adoption needs of the records in a log.
type coordinatorState struct {
	Left        []kraft.Left      `json:",omitempty"`
	ShareGroups share.KafkaGroups `json:",omitempty"` // in __consumer_offsets
	Shares      []shareRecord     `json:",omitempty"` // in __share_group_state
	Timestamp   int64             `json:",omitempty"` // the latest in an internal topic
}

// shareRecord is the state of a share-partition as a record for __consumer_offsets.
type shareRecord struct {
	share.KafkaKey
	Key, Value []byte
}

// coordinatorReader finds the share groups in an internal topic, and the records that troupe would skip.
type coordinatorReader struct {
	*part
	out     *coordinatorState
	decoder record.Decoder
	shares  share.KafkaStates
	skipped map[string]string // the reason, by key, if the key's last record is skipped
}

func newCoordinatorReader(p *part, out *coordinatorState) *coordinatorReader {
	out.ShareGroups = share.KafkaGroups{}
	return &coordinatorReader{part: p, out: out, shares: share.KafkaStates{}, skipped: map[string]string{}}
}

func (c *coordinatorReader) batch(b record.Batch) error {
	c.out.Timestamp = max(c.out.Timestamp, b.MaxTimestamp())
	if b.IsControl() {
		return nil
	}
	return b.Each(&c.decoder, func(r record.Record) error {
		if r.Offset < c.start {
			return nil
		}
		if err := c.record(r.Key, r.Value); err != nil && r.Value != nil {
			c.skipped[string(r.Key)] = err.Error()
		} else {
			delete(c.skipped, string(r.Key))
		}
		return nil
	})
}

func (c *coordinatorReader) record(key, value []byte) error {
	switch c.topic {
	case protocol.OffsetsTopic:
		if c.out.ShareGroups.Replay(key, value) {
			return nil
		}
		return whole.CheckRecord(key, value)
	case protocol.TransactionsTopic:
		id, ok, err := txn.IDOfKey(key)
		if err != nil || !ok {
			return fmt.Errorf("unknown or truncated key of type %#x", key[:min(2, len(key))])
		}
		if err := txn.New(id, txn.Config{}).Replay(key, value); err != nil {
			return fmt.Errorf("transactional ID %q: %w", id, err)
		}
		return nil
	}
	return c.shares.Replay(key, value)
}

func (c *coordinatorReader) finish() {
	counts := map[string]int{}
	for of, state := range c.shares {
		if key, value, err := state.Record(of); err != nil {
			counts[fmt.Sprintf("share group %q loses its position: %v", of.Group, err)]++
		} else {
			c.out.Shares = append(c.out.Shares, shareRecord{of, key, value})
		}
	}
	slices.SortFunc(c.out.Shares, func(a, b shareRecord) int { return bytes.Compare(a.Key, b.Key) })
	for _, why := range c.skipped {
		counts[why]++
	}
	for _, why := range slices.Sorted(maps.Keys(counts)) {
		what := fmt.Sprintf("%d of the keys in %s", counts[why], c.dir)
		c.out.Left = append(c.out.Left, kraft.Left{What: what, Why: why})
	}
}
