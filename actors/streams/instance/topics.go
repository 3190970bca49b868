package instance

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/streams"
)

// layout says how many partitions each topic has, internal ones included.
type layout map[string]int32

// width is how many tasks a part has.
func (l layout) width(p *streams.Part) int32 { return l.widest(p.Sources) }

func (l layout) widest(topics []string) (n int32) {
	for _, topic := range topics {
		n = max(n, l[topic])
	}
	return n
}

// sources are the partitions that a task reads.
func (l layout) sources(p *streams.Part, number int32) (out []partition) {
	for _, topic := range p.Sources {
		if number < l[topic] {
			out = append(out, partition{topic, number})
		}
	}
	return out
}

// arrange decides how many partitions the application's own topics have, of those of the others. A repartition topic has as many as the widest
// topic that its records come from, or as one that it is joined with. Source: RepartitionTopics, CopartitionedTopicsEnforcer.
func arrange(t *streams.Topology, existing map[string]int32) (layout, error) {
	l, internal, missing := layout{}, map[string]bool{}, []string{}
	for _, p := range t.Parts {
		for _, topic := range p.Internal {
			internal[topic] = true
		}
	}
	for _, p := range t.Parts {
		for _, topic := range slices.Concat(p.Sources, p.Sinks) {
			if l[topic] = existing[topic]; internal[topic] {
				l[topic] = 0
			} else if existing[topic] == 0 && !slices.Contains(missing, topic) {
				missing = append(missing, topic)
			}
		}
	}
	if len(missing) > 0 {
		return nil, fmt.Errorf("missing topics %v, which application %s reads or writes: create them, with one partition per desired task", missing, t.Name)
	}
	for _, topic := range t.Globals {
		if existing[topic] == 0 {
			return nil, fmt.Errorf("there is no topic %s, which application %s reads as a global table: create it, compacted, with any number of partitions", topic, t.Name)
		}
	}
	var sets [][]string
	for _, p := range t.Parts {
		sets = append(sets, p.Copartitioned()...)
	}
	for range len(t.Parts) + 1 { // each round takes widths one part further
		for _, p := range t.Parts {
			for _, topic := range p.Sinks {
				if internal[topic] {
					l[topic] = max(l[topic], l.width(p))
				}
			}
		}
		for _, joined := range sets { // last, since it is what must hold
			if err := l.align(joined, internal); err != nil {
				return nil, err
			}
		}
	}
	return l, nil
}

// align gives topics that are joined the same number of partitions.
func (l layout) align(joined []string, internal map[string]bool) error {
	fixed, n := "", int32(0)
	for _, topic := range joined {
		switch {
		case internal[topic]:
			if fixed == "" {
				n = max(n, l[topic])
			}
		case fixed != "" && l[topic] != n:
			return fmt.Errorf("joined topics %s and %s are not co-partitioned (%d and %d partitions): give them the same partition count, or send one through streams.Repartition",
				fixed, topic, n, l[topic])
		default:
			fixed, n = topic, l[topic]
		}
	}
	for _, topic := range joined {
		l[topic] = n
	}
	return nil
}

// own is a topic that belongs to the application.
type own struct {
	partitions int32
	configs    map[string]*string
}

// fits says why a topic with so many partitions cannot be this one.
func (o own) fits(name string, has int32) error {
	if has == o.partitions {
		return nil
	}
	return fmt.Errorf("topic %s has %d partitions, but the application needs %d: its input has changed; reset the application, or rename it", name, has, o.partitions)
}

// owned are the internal topics as Kafka Streams makes them.
func owned(t *streams.Topology, l layout) map[string]own {
	out := map[string]own{}
	for _, p := range t.Parts {
		for _, topic := range p.Internal {
			out[topic] = own{l[topic], configs(streams.RepartitionSettings())}
		}
		for _, s := range p.Stores {
			out[p.Changelog(s.Name)] = own{l.width(p), configs(streams.ChangelogSettings(s))}
		}
	}
	return out
}

func configs(settings map[string]string) map[string]*string {
	out := map[string]*string{}
	for name, value := range settings {
		out[name] = &value
	}
	return out
}

// prepare makes the internal topics that are missing, and returns what there is then, and the era: another one if internal topics were made anew.
func prepare(ctx context.Context, adm *kadm.Client, t *streams.Topology, replicas int16) (s *site, era string, err error) {
	topics, err := adm.ListTopicsWithInternal(ctx)
	if err != nil {
		return nil, "", fmt.Errorf("fetching topic metadata: %w", err)
	}
	existing := map[string]int32{}
	for name, detail := range topics {
		if detail.Err == nil {
			existing[name] = int32(len(detail.Partitions))
		}
	}
	l, err := arrange(t, existing)
	if err != nil {
		return nil, "", err
	}
	s = &site{topology: t, own: map[string]kadm.TopicID{}, made: time.Now()}
	s.layout.Store(&l)
	all, ids := owned(t, l), fnv.New64a()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		topic := all[name]
		id := topics[name].ID
		if has := existing[name]; has != 0 {
			if err := topic.fits(name, has); err != nil {
				return nil, "", err
			}
		} else {
			made, err := adm.CreateTopic(ctx, topic.partitions, replicas, topic.configs, name)
			if errors.Is(err, kerr.TopicAlreadyExists) { // by another instance, a moment ago: not every broker knows it yet
				select {
				case <-ctx.Done():
					return nil, "", ctx.Err()
				case <-time.After(restMin):
					return prepare(ctx, adm, t, replicas)
				}
			}
			if err != nil {
				return nil, "", fmt.Errorf("creating topic %s: %w", name, err)
			}
			id = made.ID
		}
		s.own[name] = id
		_, _ = ids.Write(id[:])
	}
	return s, strconv.FormatUint(ids.Sum64(), 16), nil
}
