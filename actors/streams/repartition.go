package streams

// Repartition sends a stream through an internal topic, APPLICATION-NAME-repartition, so that the records of a key are
// in one task. Grouping and joins do that by themselves after the key has changed. Records with a null key are dropped,
// unless a left or outer join follows.
func Repartition[K, V any](s *Stream[K, V], name string) *Stream[K, V] {
	return RepartitionWith(s, name, RepartitionConfig{})
}

// RepartitionConfig configures a repartition topic. Source: Repartitioned.
type RepartitionConfig struct {
	// Partitions is the partition count. By default it is that of the topic that the stream is joined with, or else the
	// highest of its inputs.
	Partitions int32
	// Partitioner is Murmur2 by default.
	Partitioner Partitioner
}

// RepartitionWith is Repartition with a configuration.
func RepartitionWith[K, V any](s *Stream[K, V], name string, c RepartitionConfig) *Stream[K, V] {
	if c.Partitions < 0 {
		s.b.fail("repartition topic %q cannot have %d partitions", name, c.Partitions)
	}
	by := s.ownPartitioning()
	by.partitioner = c.Partitioner
	out := repartition(s, name, false, by)
	out.at.partitions = c.Partitions
	return out
}

// ownPartitioning is by the stream's key serde and the default partitioner.
func (s *Stream[K, V]) ownPartitioning() partitioning[K] {
	return partitioningOf(Topic[K, V]{Key: s.key}, true)
}

// repartition with keyless takes records without a key along. The topic has the stream's serdes, whatever by hashes.
func repartition[K, V any](s *Stream[K, V], name string, keyless bool, by partitioning[K]) *Stream[K, V] {
	topic := Topic[K, V]{Name: s.b.name + "-" + name + "-repartition", Key: s.key, Value: s.value}
	for _, n := range s.b.nodes {
		if n.source == topic.Name {
			s.b.fail("duplicate repartition name %q: names must be unique", name)
		}
	}
	checkRoundTrip(s.b, s.key, "the keys of topic "+topic.Name)
	checkRoundTrip(s.b, s.value, "the values of topic "+topic.Name)
	by.assumed, by.mixed = false, false
	sink(s, destination[K, V]{Topic: topic, internal: true, dropKeyless: !keyless, by: &by})
	return &Stream[K, V]{b: s.b, at: source(s.b, topic, true), key: s.key, value: s.value, by: by}
}

// reachesLeftJoin reports whether the records of a node reach a left or outer join, after any number of steps and
// repartition topics. Source: KIP-962; NodesWithRelaxedNullKeyJoinDownstream.
func (b *Builder) reachesLeftJoin(from *node) bool {
	reached, topics := map[*node]bool{from: true}, map[string]bool{}
	for _, n := range b.nodes[from.id:] { // parents come first, and so does the sink of a repartition topic
		if !reached[n] && !topics[n.source] {
			continue
		}
		if n.keepsNull {
			return true
		}
		if n.internal && n.sink != "" {
			topics[n.sink] = true
		}
		for _, child := range n.children {
			reached[child] = true
		}
	}
	return false
}

// gathered has the records of one key in one task, for the step that owns a store.
func (s *Stream[K, V]) gathered(store string) *Stream[K, V] {
	if s.moved {
		return repartition(s, store, false, s.ownPartitioning())
	}
	s.b.grouped = append(s.b.grouped, grouping{store, originsOf(s.at)})
	copartition(s.b, "store "+store, s.keyed(), s.keyed())
	s.watchGrouping(store)
	return s
}

// gatheredFor is gathered for a join with an input that is partitioned by other. With all it takes records without a
// key, too. Source: KIP-962; InternalStreamsBuilder.rewriteRepartitionNodes.
func (s *Stream[K, V]) gatheredFor(name string, all bool, other partitioning[K]) *Stream[K, V] {
	if !s.moved {
		return s
	}
	return repartition(s, name, all, other)
}

// commonPartitioning is the partitioning in which streams meet: that of the first that needs no repartitioning.
func commonPartitioning[K, A, B any](a *Stream[K, A], b *Stream[K, B]) partitioning[K] {
	switch {
	case !a.moved:
		return a.by
	case !b.moved:
		return b.by
	}
	return a.ownPartitioning()
}
