package tiering

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// The key prefixes in a bucket.
const (
	CatalogPrefix = "catalog/"
	TopicsPrefix  = "topics/"
	SharedPrefix  = "shared/"
)

const (
	entrySuffix = ".json.gz"
	chunkSuffix = ".log"
	pageSuffix  = ".page.json.gz"
)

// EntryKey is the key of a catalog entry.
func EntryKey(sequence int64) string {
	return fmt.Sprintf("%s%020d%s", CatalogPrefix, sequence, entrySuffix)
}

// ParseEntryKey is the inverse of EntryKey.
func ParseEntryKey(key string) (sequence int64, ok bool) {
	sequence, err := strconv.ParseInt(strings.TrimSuffix(strings.TrimPrefix(key, CatalogPrefix), entrySuffix), 10, 64)
	return sequence, err == nil && sequence >= 0 && key == EntryKey(sequence)
}

// PartitionPrefix begins the keys of the objects that belong to one partition.
func PartitionPrefix(tp protocol.TopicPartition) string { return TopicsPrefix + tp.String() + "/" }

// KeyBefore sorts after a partition's objects with a lower base offset, and before all others.
func KeyBefore(tp protocol.TopicPartition, base int64) string {
	return fmt.Sprintf("%s%020d", PartitionPrefix(tp), base)
}

// Key is that of the extent's object.
func (e Extent) Key(tp protocol.TopicPartition) string {
	prefix, tp := e.origin(tp)
	if e.Shared {
		return prefix + SharedPrefix + e.Object
	}
	return prefix + PartitionPrefix(tp) + e.Object
}

// Ticket identifies one attempt of a writer to commit objects. A writer's numbers increase.
type Ticket struct {
	Writer string
	Number int64
}

// ChunkName names an object with records. random keeps two processes that use the same ticket apart.
func (t Ticket) ChunkName(base int64, random uint64) string {
	return fmt.Sprintf("%020d-%s-%d-%016x%s", base, t.Writer, t.Number, random, chunkSuffix)
}

// PageName names a page.
func (t Ticket) PageName(base int64, random uint64) string {
	return strings.TrimSuffix(t.ChunkName(base, random), chunkSuffix) + pageSuffix
}

// Stored is what the key of a chunk or a page says.
type Stored struct {
	Partition protocol.TopicPartition // zero if it is shared
	Object    string
	Base      int64
	Ticket    Ticket
}

// ParseKey reads the key of a chunk or a page. Other objects are not the broker's.
func ParseKey(key string) (s Stored, ok bool) {
	if name, shared := strings.CutPrefix(key, SharedPrefix); shared {
		return parseName(name)
	}
	rest, inTopics := strings.CutPrefix(key, TopicsPrefix)
	dir, name, _ := strings.Cut(rest, "/")
	tp, isPartition := protocol.ParseTopicPartition(dir)
	s, ok = parseName(name)
	s.Partition = tp
	return s, ok && inTopics && isPartition
}

func parseName(name string) (s Stored, ok bool) {
	stem, ok := strings.CutSuffix(name, chunkSuffix)
	if !ok {
		stem, ok = strings.CutSuffix(name, pageSuffix)
	}
	parts := strings.Split(stem, "-")
	if !ok || len(parts) != 4 || strings.ContainsAny(stem, "/.") {
		return s, false
	}
	base, badBase := strconv.ParseInt(parts[0], 10, 64)
	number, badNumber := strconv.ParseInt(parts[2], 10, 64)
	return Stored{Object: name, Base: base, Ticket: Ticket{parts[1], number}}, badBase == nil && badNumber == nil
}
