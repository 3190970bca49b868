package whole

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/group/internal/classic"
	"github.com/troupe-broker/troupe/group/internal/consumer"
	"github.com/troupe-broker/troupe/group/internal/tasks"
	"github.com/troupe-broker/troupe/group/offsets"
	"github.com/troupe-broker/troupe/group/share"
)

// Versions of keys in __consumer_offsets, which tell the kinds of records apart. Source: CoordinatorRecordType.
const (
	keyOffsetMax       = 1 // 0 and 1
	keyClassic         = 2
	keyConsumerMax     = 8 // from 3 on: group, subscriptions, members, target and current assignment
	keyShareMember     = 10
	keyShareGroup      = 11
	keyConsumerRegexes = 16
	keyStreams         = 17   // and up to
	keyStreamsMax      = 23   // topology
	keyShareState      = 1000 // ours
)

func versionOf(key []byte) int {
	if len(key) < 2 {
		return -1
	}
	return int(int16(binary.BigEndian.Uint16(key)))
}

// GroupOfKey is the group that a record is about; ok is false for records of kinds that are not known, of a newer broker.
func GroupOfKey(key []byte) (id string, ok bool, err error) {
	switch v := versionOf(key); {
	case v < 0:
		return "", false, fmt.Errorf("invalid key of %d bytes", len(key))
	case v <= keyOffsetMax:
		return offsets.GroupOfKey(key)
	case v == keyClassic:
		return classic.GroupOfKey(key)
	case v <= keyConsumerMax || v == keyConsumerRegexes:
		return consumer.GroupOfKey(key)
	case ofShares(v):
		return share.GroupOfKey(key)
	case ofStreams(v):
		return tasks.GroupOfKey(key)
	}
	return "", false, nil
}

// ofShares reports whether a key of the version is about a share group.
func ofShares(v int) bool { return v == keyShareMember || v == keyShareGroup || v == keyShareState }

// ofStreams reports whether a key of the version is about a streams group.
func ofStreams(v int) bool { return v >= keyStreams && v <= keyStreamsMax }

// Replay applies one record of the log, of a kind that GroupOfKey knows: when loading, and when what was decided is committed. producer is
// that of the transaction it belongs to, or NoProducerID; offset is where it stands. Neither key nor value is kept.
//
// The machine of a protocol of which the log holds nothing any more is forgotten: what follows is about a new group.
func (g *Group) Replay(key, value []byte, producer protocol.ProducerID, offset int64) error {
	switch v := versionOf(key); {
	case v <= keyOffsetMax:
		return g.offsets.Replay(key, value, producer, offset)
	case v == keyClassic:
		return g.replayClassic(key, value)
	case ofShares(v):
		return g.replayShare(key, value)
	case ofStreams(v):
		return g.replayTasks(key, value)
	default:
		return g.replayConsumer(key, value)
	}
}

// Written notes the time of a record that was replayed. Whatever ends a subscription also writes the group's epoch or
// generation, which compaction keeps. So no subscription has ended after the latest of these times.
func (g *Group) Written(key []byte, at time.Time) {
	if versionOf(key) > keyOffsetMax && at.After(g.membersWritten) {
		g.membersWritten = at
	}
}

func (g *Group) replayClassic(key, value []byte) error {
	if g.classic == nil {
		if value == nil {
			return nil
		}
		g.classic = classic.New(g.id, g.settings.Classic())
	}
	err := g.classic.Replay(key, value)
	if value == nil && !g.classic.Logged() {
		g.classic = nil
	}
	return err
}

func (g *Group) replayConsumer(key, value []byte) error {
	if g.consumer == nil {
		if value == nil {
			return nil
		}
		g.consumer = consumer.New(g.id, g.settings.Consumer(g.id))
	}
	err := g.consumer.Replay(key, value)
	if value == nil && !g.consumer.Exists() {
		g.consumer = nil
	}
	return err
}

func (g *Group) replayShare(key, value []byte) error {
	if g.share == nil {
		if value == nil {
			return nil
		}
		g.share = share.New(g.id, g.settings.Share(g.id))
	}
	err := g.share.Replay(key, value)
	if value == nil && !g.share.Exists() {
		g.share = nil
	}
	return err
}

func (g *Group) replayTasks(key, value []byte) error {
	if g.tasks == nil {
		if value == nil {
			return nil
		}
		g.tasks = tasks.New(g.id, g.settings.Tasks(g.id))
	}
	err := g.tasks.Replay(key, value)
	if value == nil && !g.tasks.Exists() {
		g.tasks = nil
	}
	return err
}

// EndTxn applies the marker of a producer's transaction to the offsets in it.
func (g *Group) EndTxn(producer protocol.ProducerID, commit bool) { g.offsets.EndTxn(producer, commit) }
