package whole

import (
	"fmt"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/group/internal/classic"
	"github.com/troupe-broker/troupe/group/internal/consumer"
	"github.com/troupe-broker/troupe/group/internal/tasks"
	"github.com/troupe-broker/troupe/group/offsets"
	"github.com/troupe-broker/troupe/group/share"
)

// CheckRecord returns why a coordinator would skip a record of __consumer_offsets, or nil.
func CheckRecord(key, value []byte) error {
	id, ok, err := GroupOfKey(key)
	switch v := versionOf(key); {
	case err != nil:
		return err
	case !ok:
		return fmt.Errorf("record type %d is not supported by this release", v)
	case v <= keyOffsetMax:
		err = offsets.New(id).Replay(key, value, protocol.NoProducerID, 0)
	case v == keyClassic:
		err = classic.New(id, classic.Config{}).Replay(key, value)
	case ofShares(v):
		err = share.New(id, share.Config{}).Replay(key, value)
	case ofStreams(v):
		err = tasks.New(id, tasks.Config{}).Replay(key, value)
	default:
		err = consumer.New(id, consumer.Config{}).Replay(key, value)
	}
	if err != nil {
		return fmt.Errorf("group %q: %w", id, err)
	}
	return nil
}
