package streams

import (
	"fmt"
	"math"
	"slices"

	"github.com/troupe-broker/troupe/actors/internal/murmur"
)

// copartition checks that the two inputs of a step have the records of a key in the same partition: now as far as the
// topology shows it, and in each task with the keys that arrive. It returns the partitioning of the step's results.
func copartition[K, A, B any](b *Builder, step string, x keyed[K, A], y keyed[K, B]) partitioning[K] {
	if how := x.by.differs(y.by); how != "" {
		b.fail("the inputs of %s are not co-partitioned, because %s: give them the same key serde and "+
			"Partitioner (see With), or send a stream through Repartition", step, how)
	}
	by, shared := x.by.merged(y.by), fmt.Sprint("partition check ", x.at.id, " ", y.at.id)
	by.mixed = false // reported above
	if origins := originsOf(x.at, y.at); len(origins) > 1 || len(origins) == 1 && isPattern(origins[0]) {
		check := partitionCheck[K]{step: step, by: by}
		x.watch(shared, check)
		if x.at != y.at {
			y.watch(shared, check)
		}
	}
	return by
}

// watchGrouping warns of misplaced keys in a stream that is grouped without being repartitioned.
func (s *Stream[K, V]) watchGrouping(store string) {
	if s.by.assumed {
		check := partitionCheck[K]{step: "store " + store, by: s.by}
		s.keyed().watch(fmt.Sprint("grouping check ", s.at.id), check)
	}
}

// keyed is an input of a step that needs all records of a key.
type keyed[K, V any] struct {
	at *node
	by partitioning[K]
}

func (s *Stream[K, V]) keyed() keyed[K, V]        { return keyed[K, V]{s.at, s.by} }
func (t *Table[K, V]) keyed() keyed[K, change[V]] { return keyed[K, change[V]]{t.at, t.by} }

// Where the partitioning is only assumed, a check takes the first sampleFirst keys, and then one in sampleEvery.
const sampleFirst, sampleEvery = 1024, 32

// watch has the keys that the input gives checked by a task's copy of c, which has the name shared.
func (k keyed[K, V]) watch(shared string, c partitionCheck[K]) {
	k.at.taps = append(k.at.taps, func(t *Task) any {
		if t.shared[shared] == nil {
			own := c
			own.task, t.shared[shared] = t, &own
		}
		check := t.shared[shared].(*partitionCheck[K])
		seen := 0
		return receiver[K, V](func(r Record[K, V]) {
			seen++
			if !r.NoKey && (!c.by.assumed || seen <= sampleFirst || seen%sampleEvery == 0) {
				check.observe(r.Key)
			}
		})
	})
}

// knownPartitioners are those that a partitionCheck recognizes.
var knownPartitioners = [...]struct {
	name      string
	partition Partitioner
}{{"Murmur2", Murmur2}, {"CRC32", CRC32}, {"FNV1a", FNV1a}}

// confidenceBits is how unlikely it must be, as a power of two, that a partitioner fits a topic's keys randomly.
const confidenceBits = 24

// partitionCheck fails a task whose keys show that the inputs of a step are not co-partitioned. Where the partitioning
// is known, one key in another partition shows that. Between external topics any partitioner is right if all use it; it
// takes one topic that clearly uses a known partitioner, and another that does not use that one. With less
// evidence it warns.
type partitionCheck[K any] struct {
	task     *Task
	step     string
	by       partitioning[K]
	topics   []*partitionEvidence
	scratch  []byte
	disabled bool // the serde cannot write the keys that it has read

	warned bool
}

type partitionEvidence struct {
	topic      string
	partitions int32
	candidates uint8    // a bit for each of knownPartitioners that fits all keys
	keys       []uint32 // hashes of distinct keys, up to needed
	needed     int
}

func (c *partitionCheck[K]) observe(key K) {
	t := c.task
	if c.disabled || t.in.Offset < 0 {
		return
	}
	e := c.evidence(t.in.Topic)
	if e.partitions < 2 || e.candidates == 0 {
		return
	}
	var err error
	c.scratch, err = c.by.hashed(c.scratch[:0], key)
	if err != nil {
		c.disabled = true
		return
	}
	if !c.by.assumed {
		if want := c.by.partition(c.scratch, e.partitions); want != t.env.Partition {
			c.fail(fmt.Sprintf("key %q is in partition %d of %s, but belongs in partition %d%s",
				c.scratch, t.env.Partition, e.topic, want, c.guess(e.partitions)))
		}
		return
	}
	if e.add(c.scratch, t.env.Partition) {
		c.compare()
	}
	if e.candidates == 0 {
		c.warn(fmt.Sprintf("no known partitioner puts the keys of %s where they are; it may have grown, or have "+
			"producers with different partitioners", e.topic))
	}
}

func (c *partitionCheck[K]) evidence(topic string) *partitionEvidence {
	for _, e := range c.topics {
		if e.topic == topic {
			return e
		}
	}
	e := &partitionEvidence{topic: topic, partitions: c.task.partitions(topic)}
	e.candidates = 1<<len(knownPartitioners) - 1
	e.needed = int(math.Ceil(confidenceBits / math.Log2(float64(max(e.partitions, 2)))))
	c.topics = append(c.topics, e)
	return e
}

// add takes a key of a partition, and reports whether the evidence has changed.
func (e *partitionEvidence) add(key []byte, partition int32) (changed bool) {
	for i, p := range knownPartitioners {
		if e.candidates&(1<<i) != 0 && p.partition(key, e.partitions) != partition {
			e.candidates, changed = e.candidates&^(1<<i), true
		}
	}
	if len(e.keys) < e.needed {
		if hash := murmur.Sum(key); !slices.Contains(e.keys, hash) {
			e.keys, changed = append(e.keys, hash), true
		}
	}
	return changed
}

func (c *partitionCheck[K]) compare() {
	for _, x := range c.topics {
		for _, y := range c.topics {
			if x.candidates == 0 || x.candidates&y.candidates != 0 {
				continue
			}
			how, keys := fmt.Sprintf("%s is partitioned by %s, and %s is not", x.topic, x.name(), y.topic), len(x.keys)
			if y.candidates != 0 { // that each fits another known partitioner is evidence too
				keys += len(y.keys)
			}
			if keys >= x.needed {
				c.fail(how)
			}
			c.warn("it seems that " + how)
		}
	}
}

func (c *partitionCheck[K]) warn(how string) {
	if !c.warned {
		c.warned = true
		c.task.skip(Misplaced, fmt.Errorf("%s: %s; send the topic through Repartition or, if its producers agree, "+
			"set Topic.Partitioner", c.step, how))
	}
}

func (e *partitionEvidence) name() string {
	for i, p := range knownPartitioners {
		if e.candidates&(1<<i) != 0 {
			return p.name
		}
	}
	return ""
}

// guess names a known partitioner that would have put the current key here.
func (c *partitionCheck[K]) guess(partitions int32) string {
	for _, p := range knownPartitioners {
		if p.partition(c.scratch, partitions) == c.task.env.Partition {
			return " (streams." + p.name + " would put it where it is)"
		}
	}
	return ""
}

func (c *partitionCheck[K]) fail(how string) {
	c.task.fail(fmt.Errorf("the inputs of %s are not co-partitioned: %s; set Topic.Partitioner to that of the "+
		"topic's producers, or send the topic through Repartition", c.step, how))
}
