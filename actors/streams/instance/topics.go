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
	for _, topic := range p.Inputs(l) {
		if number < l[topic] {
			out = append(out, partition{topic, number})
		}
	}
	return out
}

// arrange decides how many partitions the internal topics have, given those of the others.
func arrange(t *streams.Topology, existing map[string]int32) (layout, error) {
	return t.Layout(existing)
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
	return fmt.Errorf("topic %s has %d partitions, but the application needs %d: its input has changed; reset the "+
		"application, or rename it. If an input has grown, old and new records of a key are in different partitions, "+
		"so also send it through streams.Repartition", name, has, o.partitions)
}

// owned are the internal topics as Kafka Streams makes them.
func owned(t *streams.Topology, l layout) map[string]own {
	out := map[string]own{}
	for _, p := range t.Parts {
		for _, topic := range p.Internal {
			out[topic] = own{l[topic], configs(streams.RepartitionSettings())}
		}
		for _, s := range p.Stores {
			if !p.SourceAsChangelog(s.Name) {
				out[p.Changelog(s.Name)] = own{l.width(p), configs(p.ChangelogSettings(s))}
			}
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
func prepare(ctx context.Context, adm *kadm.Client, t *streams.Topology, replicas int16,
) (s *site, era string, err error) {
	topics, err := adm.ListTopicsWithInternal(ctx)
	if err != nil {
		return nil, "", fmt.Errorf("fetching topic metadata: %w", err)
	}
	existing := partitionCounts(topics)
	l, err := arrange(t, existing)
	if err == nil {
		err = checkState(ctx, adm, t, topics)
	}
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
	t.ChangelogIDs = map[string][16]byte{}
	for _, p := range t.Parts {
		for _, store := range p.Stores {
			log := p.Changelog(store.Name)
			t.ChangelogIDs[store.Name] = or(s.own[log], topics[log].ID)
		}
	}
	return s, strconv.FormatUint(ids.Sum64(), 16), nil
}

func partitionCounts(topics kadm.TopicDetails) map[string]int32 {
	counts := map[string]int32{}
	for name, detail := range topics {
		if detail.Err == nil {
			counts[name] = int32(len(detail.Partitions))
		}
	}
	return counts
}

// uncached has kadm ask a broker for metadata instead of the client's cache, which it does for authorized operations.
func uncached(ctx context.Context) context.Context { return kadm.WithAuthorizedOps(ctx) }
