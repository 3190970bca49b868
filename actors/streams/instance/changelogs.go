package instance

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/state"
)

// checkState returns an error if the group has consumed input for which a changelog has no state. It runs before
// missing changelogs are created, so that the next start is refused too.
func checkState(ctx context.Context, adm *kadm.Client, t *streams.Topology, topics kadm.TopicDetails) error {
	if len(emptyChangelogs(ctx, adm, t, topics)) == 0 {
		return nil
	}
	var offsets kadm.OffsetResponses
	err := insist(ctx, passing, func() (err error) {
		if offsets, err = adm.FetchOffsets(ctx, t.Name); errors.Is(err, kerr.GroupIDNotFound) {
			return nil
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("fetching the offsets of group %s: %w", t.Name, err)
	}
	if len(offsets) == 0 {
		return nil
	}
	// Again, since another instance may have created the changelogs and committed these offsets meanwhile.
	if topics, err = adm.ListTopicsWithInternal(uncached(ctx)); err != nil {
		return fmt.Errorf("fetching topic metadata: %w", err)
	}
	empty, existing := emptyChangelogs(ctx, adm, t, topics), partitionCounts(topics)
	committed := committedIn(ctx, adm, offsets, existing)
	var errs []error
	for _, p := range t.Parts {
		for _, s := range p.Stores {
			log := p.Changelog(s.Name)
			if !slices.Contains(empty, log) {
				continue
			}
			errs = append(errs, p.CheckEmptyChangelog(s.Name, topics[log].ID, existing[log] > 0, committed))
		}
	}
	return errors.Join(errs...)
}

// emptyChangelogs returns the changelogs that are missing, or of which all partitions report that they end at 0.
func emptyChangelogs(ctx context.Context, adm *kadm.Client, t *streams.Topology, topics kadm.TopicDetails) []string {
	var empty, existing []string
	for _, p := range t.Parts {
		for _, log := range changelogs(p) {
			if _, ok := topics[log]; ok {
				existing = append(existing, log)
			} else {
				empty = append(empty, log)
			}
		}
	}
	ends := listOffsets(ctx, adm.ListEndOffsets, existing)
	for _, log := range existing {
		n := 0
		for _, end := range ends[log] {
			if end.Err == nil && end.Offset == 0 {
				n++
			}
		}
		if n > 0 && n == len(topics[log].Partitions) {
			empty = append(empty, log)
		}
	}
	return empty
}

// listOffsets returns what the leaders answer in a short time. An offline partition must not delay the start.
func listOffsets(ctx context.Context, list func(context.Context, ...string) (kadm.ListedOffsets, error),
	topics []string,
) kadm.ListedOffsets {
	if len(topics) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, abortWait)
	defer cancel()
	offsets, _ := list(ctx, topics...)
	return offsets
}

func committedIn(ctx context.Context, adm *kadm.Client, offsets kadm.OffsetResponses, existing map[string]int32,
) (out []streams.Committed) {
	topics := slices.DeleteFunc(slices.Collect(maps.Keys(offsets)), func(t string) bool { return existing[t] == 0 })
	starts := listOffsets(ctx, adm.ListStartOffsets, topics)
	for _, o := range offsets.Sorted() {
		start, _ := starts.Lookup(o.Topic, o.Partition)
		out = append(out, streams.Committed{Topic: o.Topic, Offset: o.At, LogStart: start.Offset, Metadata: o.Metadata})
	}
	return out
}

// checkDeleted is for a changelog that starts after the store's offset. It returns an error if retention has deleted
// records there although the application does not ask for that. Compaction loses no state.
func (r *restorer) checkDeleted(ctx context.Context, cl *kgo.Client, store string, start int64) error {
	spec := r.part.Stores[slices.IndexFunc(r.part.Stores, func(s state.Spec) bool { return s.Name == store })]
	expires := strings.Contains(r.part.ChangelogSettings(spec)[cleanupPolicy], "delete")
	if expires || r.part.StoreConfig(store).AllowEmpty {
		return nil
	}
	topic := r.part.Changelog(store)
	has, err := settingsOf(ctx, kadm.NewClient(cl), topic)
	if err != nil && !errors.Is(err, kerr.TopicAuthorizationFailed) {
		return fmt.Errorf("describing topic %s: %w", topic, err)
	}
	if !strings.Contains(has[cleanupPolicy], "delete") {
		return nil
	}
	committed, err := r.by.member.committed(ctx, r.by.member.layout.sources(r.part, r.partition))
	consumed := func(m mark) bool { return m.offset > 0 }
	if err != nil || !slices.ContainsFunc(slices.Collect(maps.Values(committed)), consumed) {
		return err // a task that has consumed nothing has no state to lose
	}
	return fmt.Errorf("%w: topic %s has %s=%s, and the records of partition %d before offset %d were deleted: reset "+
		"the application, or set StoreConfig.AllowEmpty for store %q to continue without them",
		streams.ErrStateMissing, topic, cleanupPolicy, has[cleanupPolicy], r.partition, start, store)
}
