package points

import (
	"errors"
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// Evidence is what the collector has read before it deletes objects.
type Evidence struct {
	// First is the oldest catalog that stays, or nil if it cannot be read. Oldest is that of the latest catalog.
	First  *Catalog
	Oldest Ref
	Pins   []Pin // also the expired ones
	Now    int64 // Unix milliseconds
	// Walked has the pages and chunks of some of First's logs, in order.
	Walked map[protocol.TopicPartition][]tiering.Extent
}

// ProveGarbage fails unless no retained, pinned or future restore point needs the objects with some keys.
func ProveGarbage(e Evidence, keys []string) error {
	shared := map[string]bool{}
	own := map[protocol.TopicPartition]map[string]bool{}
	for _, key := range keys {
		if err := e.proveOld(key); err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
		switch o, ok := tiering.ParseKey(key); {
		case !ok:
		case strings.HasPrefix(key, tiering.SharedPrefix):
			shared[o.Object] = true
		case own[o.Partition] == nil:
			own[o.Partition] = map[string]bool{o.Object: true}
		default:
			own[o.Partition][o.Object] = true
		}
	}
	for tp, names := range own {
		if err := proveUnreached(e.First.logs[tp], e.Walked[tp], names); err != nil {
			return fmt.Errorf("%v: %w", tp, err)
		}
	}
	if len(shared) == 0 {
		return nil
	}
	for tp, l := range e.First.logs {
		if err := tiering.ProveUnshared(l.Extents, shared); err != nil {
			return fmt.Errorf("%v: %w", tp, err)
		}
	}
	return nil
}

// proveOld fails unless only a log of the first catalog could still need an object.
func (e Evidence) proveOld(key string) error {
	if pin, ok := ParsePin(key); ok {
		if pin.Expires >= e.Now {
			return errors.New("the pin has not expired")
		}
		return nil
	}
	if _, ok := ParseReceiptKey(key); ok {
		return nil // no restore needs it
	}
	if e.First == nil || e.First.Sequence > e.Oldest.Point {
		return fmt.Errorf("restore point %d is retained", e.Oldest.Point)
	}
	for _, pin := range e.Pins {
		if pin.Point < e.First.Sequence && pin.Expires >= e.Now {
			return fmt.Errorf("restore point %d is pinned", pin.Point)
		}
	}
	if sequence, ok := tiering.ParseEntryKey(key); ok {
		if sequence >= e.First.Snapshot {
			return errors.New("no snapshot has replaced the entry")
		}
		return nil
	}
	ticket, ok := MetadataTicket(key)
	if o, isData := tiering.ParseKey(key); isData {
		ticket, ok = o.Ticket.Number, true
	}
	switch {
	case !ok:
		return errors.New("it is not an object of a backup")
	case ticket >= e.First.Floor:
		return errors.New("a later entry can introduce it")
	case key == e.First.Settings.Object:
		return errors.New("it has the metadata of a restore point")
	}
	return nil
}

// proveUnreached fails unless a walk has covered every offset of a log, which may be nil, without meeting some objects.
func proveUnreached(l *Log, walked []tiering.Extent, names map[string]bool) error {
	if l == nil {
		return nil
	}
	covered := l.Start
	for _, e := range walked {
		if !e.Shared && !e.IsBorrowed() && names[e.Object] {
			return fmt.Errorf("%s has the offsets [%d, %d)", e.Object, e.Base, e.End)
		}
		if !e.IsPage() && e.Base <= covered {
			covered = max(covered, e.End)
		}
	}
	if covered < l.End {
		return fmt.Errorf("the chunk with offset %d is not known", covered)
	}
	return nil
}

// ProveReleased fails unless some keys are pins of one restore. renewed is the pin that replaces them, or nil if the
// restore has ended.
func ProveReleased(keys []string, restore string, renewed *Pin) error {
	for _, key := range keys {
		switch pin, ok := ParsePin(key); {
		case !ok || pin.Restore != restore:
			return fmt.Errorf("%s is not a pin of this restore", key)
		case renewed != nil && pin.Expires >= renewed.Expires:
			return fmt.Errorf("no later pin replaces %s", key)
		}
	}
	return nil
}
