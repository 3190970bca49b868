package streams

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// grouping is a store whose input is not repartitioned, so that its topics must be co-partitioned already.
type grouping struct {
	store  string
	topics []string
}

// Layout returns the partition count of every topic that the application reads or writes, given those of the topics
// that exist. A repartition topic has as many as the widest topic that its records come from, or as one that it is
// joined with. A pattern has as many as the widest topic that it matches. The error says why the application cannot run
// on these topics. Source: RepartitionTopics, CopartitionedTopicsEnforcer.
func (t *Topology) Layout(existing map[string]int32) (map[string]int32, error) {
	l, err := t.externalLayout(existing)
	if err != nil {
		return nil, err
	}
	free := map[string]bool{} // repartition topics whose count is to be derived
	var sets [][]string
	for _, p := range t.Parts {
		for _, topic := range p.Internal {
			l[topic], free[topic] = p.Partitions[topic], p.Partitions[topic] == 0
		}
		for _, set := range p.Copartitioned() {
			sets = append(sets, t.Expand(set, l))
		}
	}
	for range len(t.Parts) + 1 { // each round takes the counts one part further
		for _, p := range t.Parts {
			for _, topic := range p.Sinks {
				if free[topic] {
					l[topic] = max(l[topic], widest(l, p.Sources))
				}
			}
		}
		for _, joined := range sets { // last, since it is what must hold
			if err := align(l, joined, free); err != nil {
				return nil, err
			}
		}
	}
	return l, t.checkLayout(l)
}

func (t *Topology) externalLayout(existing map[string]int32) (map[string]int32, error) {
	l, missing := map[string]int32{}, []string{}
	for _, p := range t.Parts {
		for _, topic := range slices.Concat(p.Sources, p.Sinks) {
			if isPattern(topic) || t.isInternal(topic) {
				continue
			}
			l[topic] = existing[topic]
			if l[topic] == 0 && !slices.Contains(missing, topic) {
				missing = append(missing, topic)
			}
		}
	}
	if len(missing) > 0 {
		return nil, fmt.Errorf("missing topics %v, which application %s reads or writes: create them, with one "+
			"partition per desired task", missing, t.Name)
	}
	for _, topic := range t.Globals {
		if existing[topic] == 0 {
			return nil, fmt.Errorf("there is no topic %s, which application %s reads as a global table: create it, "+
				"compacted, with any number of partitions", topic, t.Name)
		}
	}
	readBy := map[string]string{}
	for _, p := range t.Parts {
		for _, source := range p.Sources {
			for _, topic := range t.Expand([]string{source}, existing) {
				if other, twice := readBy[topic]; twice {
					return nil, fmt.Errorf("topic %s is read as %s and as %s: change the pattern", topic, other, source)
				}
				readBy[topic] = source
				if isPattern(source) {
					l[topic], l[source] = existing[topic], max(l[source], existing[topic])
				}
			}
		}
	}
	return l, nil
}

// isInternal reports whether a topic is a repartition topic or a changelog of the application.
func (t *Topology) isInternal(topic string) bool {
	for _, p := range t.Parts {
		for _, s := range p.Stores {
			if p.Changelog(s.Name) == topic && !p.SourceAsChangelog(s.Name) {
				return true
			}
		}
		if slices.Contains(p.Internal, topic) {
			return true
		}
	}
	return false
}

// HasPatterns reports whether the application uses FromPattern. Such a source is in Part.Sources as /PATTERN/.
func (t *Topology) HasPatterns() bool { return t.options != nil && len(t.options.patterns) > 0 }

// Expand replaces each pattern among sources by the topics that it matches, of those with a partition count.
func (t *Topology) Expand(sources []string, partitions map[string]int32) (topics []string) {
	for _, source := range sources {
		if !isPattern(source) {
			topics = append(topics, source)
			continue
		}
		for _, topic := range slices.Sorted(maps.Keys(partitions)) {
			hidden := isPattern(topic) || strings.HasPrefix(topic, "__")
			if !hidden && t.options.patterns[source].MatchString(topic) && !t.isInternal(topic) {
				topics = append(topics, topic)
			}
		}
	}
	return topics
}

// Inputs are the topics that the part reads: its Sources, expanded with a layout.
func (p *Part) Inputs(layout map[string]int32) []string { return p.of.Expand(p.Sources, layout) }

func widest(l map[string]int32, topics []string) (n int32) {
	for _, topic := range topics {
		n = max(n, l[topic])
	}
	return n
}

// align gives topics that are joined the same number of partitions.
func align(l map[string]int32, joined []string, free map[string]bool) error {
	fixed, n := "", int32(0)
	for _, topic := range joined {
		switch {
		case free[topic]:
			if fixed == "" {
				n = max(n, l[topic])
			}
		case fixed != "" && l[topic] != n:
			return fmt.Errorf("joined topics %s and %s are not co-partitioned (%d and %d partitions): give them the "+
				"same partition count, or send one through streams.Repartition", fixed, topic, n, l[topic])
		default:
			fixed, n = topic, l[topic]
		}
	}
	for _, topic := range joined {
		l[topic] = n
	}
	return nil
}

func (t *Topology) checkLayout(l map[string]int32) error {
	for _, p := range t.Parts {
		if widest(l, p.Sources) == 0 && (len(p.Stores) > 0 || slices.ContainsFunc(p.Sinks, t.isInternal)) {
			return fmt.Errorf("no topic matches %s, so the partition count of the internal topics is not known: "+
				"create the first input topic", join(p.Sources))
		}
	}
	return t.checkGroupings(l)
}

// checkGroupings refuses a store that takes keys from topics with different partition counts. A key that is in several
// of them would have a separate row for each.
func (t *Topology) checkGroupings(layout map[string]int32) error {
	for _, g := range t.options.grouped {
		topics := t.Expand(g.topics, layout)
		if i := slices.IndexFunc(topics, func(topic string) bool { return layout[topic] != layout[topics[0]] }); i > 0 {
			return fmt.Errorf("store %s takes keys from %s and %s, which are not co-partitioned (%d and "+
				"%d partitions): send the merged stream through streams.Repartition",
				g.store, topics[0], topics[i], layout[topics[0]], layout[topics[i]])
		}
	}
	return nil
}
