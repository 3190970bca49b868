package instance

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/state"
	"github.com/troupe-broker/troupe/actors/streams/sticky"
)

const (
	// restoreBytes is after how many bytes of changes the stores that are restored commit.
	restoreBytes = 1 << 20
	// followRest is how often a standby asks for the committed offset of a source topic that is a changelog.
	followRest = 2 * time.Second
	// restoreTells is how often the log says how far a store has come that takes long.
	restoreTells = 10 * time.Second
)

// restorer brings the stores of a task to where the changelogs end, and those of a copy it keeps there. It runs beside the other tasks, and has the work to itself.
type restorer struct {
	*work
	by   *worker             // of which it reads what does not change
	ends map[partition]int64 // of the changelogs
	into []*state.Store      // as those of the part. A task is made when they are whole: that calls functions of the application
	told time.Time
}

// run returns when an active task can begin, or ctx is done. Errors are in the log and in State; the other tasks go on.
func (r *restorer) run(ctx context.Context) {
	r.told = time.Now()
	_ = persist(ctx, func() error { return r.attempts(ctx) }, func(err error, rest time.Duration) {
		r.trouble.Store(new(err.Error()))
		r.by.Log.Warn("cannot start a task or restore its stores; retrying", "task", r.taskID.String(), "application", r.by.topology.Name, "again", rest, "error", err)
	})
}

// attempts is one attempt, except for a standby with a source topic as its changelog. That must stay behind the
// committed offset, so it catches up again and again.
func (r *restorer) attempts(ctx context.Context) error {
	for {
		if err := r.attempt(ctx); err != nil || r.role == sticky.Active {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(followRest):
		}
	}
}

// readsSource reports whether a source topic is the changelog of a store.
func (r *restorer) readsSource() bool { return len(changelogs(r.part)) < len(r.part.Stores) }

func (r *restorer) attempt(ctx context.Context) (err error) {
	defer rescue(&err)
	// An offset that is gone is an error, and the next attempt asks again. The client would go on elsewhere in silence: behind rows, or where nothing ever comes.
	cl, err := reader(slices.Concat(r.by.options, []kgo.Opt{kgo.ConsumeResetOffset(kgo.NoResetOffset())}))
	if err != nil {
		return err
	}
	defer cl.Close()
	if r.role == sticky.Active || r.readsSource() {
		if err := r.measure(ctx, cl); err != nil {
			return err
		}
	}
	if r.role == sticky.Active {
		if err := r.by.site.checkAbandoned(ctx, cl, r.by.options); err != nil {
			return err
		}
	}
	if len(r.part.Stores) == 0 {
		r.backend = state.NewMemory()
	} else if err := r.replay(ctx, cl); err != nil {
		return err
	}
	if r.trouble.Store(nil); r.role != sticky.Active {
		return nil
	}
	return r.renew()
}

// rescue makes an error of the panic of a state.Base that cannot be read, or of the application.
func rescue(err *error) {
	if p := recover(); p != nil {
		*err = fmt.Errorf("%v", p)
	}
}

// measure finds out where the group is in the partitions of the task, and where they begin and end.
func (r *restorer) measure(ctx context.Context, cl *kgo.Client) error {
	sources := r.by.member.layout.sources(r.part, r.partition)
	committed, err := r.by.member.committed(ctx, sources)
	if err != nil {
		return err
	}
	starts, err := logStart.find(ctx, cl, sources)
	if err != nil {
		return err
	}
	ends, err := lastStable.find(ctx, cl, sources)
	if err != nil {
		return err
	}
	r.bounds = map[partition]bounds{}
	for _, p := range sources {
		if err := r.part.CheckShapes(committed[p].note, r.by.member.changelogInfo); err != nil {
			return err
		}
		r.bounds[p] = bounds{starts[p], ends[p], committed[p]}
		if at := committed[p].offset; at > ends[p] {
			if err := reaches(ctx, cl, p, at); err != nil {
				return err
			}
		}
	}
	return nil
}

// reaches says why not if a partition ends before the offset of the group. That may lie in a transaction which is open, after a reset to the end, say.
func reaches(ctx context.Context, cl *kgo.Client, p partition, offset int64) error {
	ends, err := highWatermark.find(ctx, cl, []partition{p})
	if err != nil || ends[p] >= offset {
		return err
	}
	return fmt.Errorf("partition %d of %s reports end offset %d, but the group is at %d: this is transient after a leader change; after data loss, reset the group's offsets or reset the application",
		p.number, p.topic, ends[p], offset)
}

// replay reads the changelogs to where they end now; that of a copy goes on for ever. Whoever had the task before has flushed what he committed by the time that the group
// gave it away, so that all of it is below the high watermark, decided or about to be.
func (r *restorer) replay(ctx context.Context, cl *kgo.Client) (err error) {
	if broken(r.backend) {
		r.by.shelf.put(r.taskID, r.part)
		r.backend = nil
	}
	if r.backend == nil {
		if r.backend, err = r.by.shelf.take(ctx, r.taskID); err != nil {
			return err
		}
	}
	if err := r.open(); err != nil {
		return err
	}
	left, err := r.seek(ctx, cl)
	if err != nil {
		return err
	}
	r.trouble.Store(nil)
	if err := r.catchUp(ctx, cl, left); err != nil || r.role == sticky.Active || r.readsSource() {
		return err
	}
	for {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		if err := r.take(fetches, true); err != nil {
			return err
		}
	}
}

func (r *restorer) open() (err error) {
	r.into = make([]*state.Store, len(r.part.Stores))
	for i, spec := range r.part.Stores {
		if r.into[i], err = state.Open(spec, r.backend); err != nil {
			return fmt.Errorf("opening store %s: %w", spec.Name, err)
		}
	}
	return nil
}

// seek has cl read the changelogs from where the stores are, and returns what is left of those that have more.
func (r *restorer) seek(ctx context.Context, cl *kgo.Client) (left map[partition]span, err error) {
	logs := map[partition]string{}
	for _, s := range r.part.Stores {
		p := partition{r.part.Changelog(s.Name), r.partition}
		if _, read := r.bounds[p]; read || !r.part.SourceAsChangelog(s.Name) {
			logs[p] = s.Name
		}
	}
	all := slices.Collect(maps.Keys(logs))
	starts, err := logStart.find(ctx, cl, all)
	if err != nil {
		return nil, err
	}
	if r.ends, err = highWatermark.find(ctx, cl, all); err != nil {
		return nil, err
	}
	from, left := map[string]map[int32]kgo.Offset{}, map[partition]span{}
	for p, store := range logs {
		if noted := r.noted(p.topic); noted > r.ends[p] {
			return nil, fmt.Errorf("topic %s reports end offset %d, but ended at %d at the task's last commit: this is transient after a leader change; after data loss, reset the application", p.topic, r.ends[p], noted)
		}
		has, _ := r.backend.Offset(store)
		if r.part.SourceAsChangelog(store) {
			r.ends[p] = max(r.bounds[p].committed.offset, has) // the store is ahead if the offsets were rewound
		} else if has < starts[p] {
			if err := r.checkDeleted(ctx, cl, store, starts[p]); err != nil {
				return nil, err
			}
		}
		if has > r.ends[p] {
			return nil, fmt.Errorf("topic %s ends at %d, but the store is at offset %d: the topic was recreated; remove the store, or reset the application", p.topic, r.ends[p], has)
		}
		if r.logged[store] = max(has, starts[p]); r.logged[store] < r.ends[p] { // retention may have left nothing
			left[p] = span{r.logged[store], r.ends[p]}
		}
		if _, behind := left[p]; behind || r.role != sticky.Active && !r.readsSource() {
			from[p.topic] = map[int32]kgo.Offset{p.number: kgo.NewOffset().At(r.logged[store])}
		}
	}
	cl.AddConsumePartitions(from)
	r.tell()
	return left, nil
}

// noted is where a changelog ended with the last commit of an active task, 0 if its offsets do not say.
func (r *restorer) noted(log string) (end int64) {
	for _, b := range r.bounds {
		end = max(end, streams.NotedEnd(b.committed.note, r.by.member.ids[log]))
	}
	return end
}

// take puts records of changelogs into the stores. A commit may lie within a transaction of the changelogs: that is committed, and no task begins before it has all.
func (r *restorer) take(fetches kgo.Fetches, commit bool) (err error) {
	for _, store := range r.into {
		log := r.part.Changelog(store.Name)
		fetches.EachPartition(func(f kgo.FetchTopicPartition) {
			if f.Topic == log && err == nil {
				err = r.restore(store, f)
			}
		})
		if err != nil {
			return err
		}
	}
	if commit {
		err = state.Commit(r.backend, r.into, r.logged)
	}
	r.tell()
	return err
}

func (r *restorer) restore(store *state.Store, f kgo.FetchTopicPartition) error {
	p, source, n := partition{f.Topic, f.Partition}, r.part.SourceAsChangelog(store.Name), int64(0)
	defer func() { r.by.stats.Restored.Add(n) }()
	if !source && len(f.Records) > 0 {
		r.ends[p] = max(r.ends[p], f.LastStableOffset)
	}
	for _, record := range f.Records {
		if source && record.Offset >= r.ends[p] { // the task has yet to process it
			r.logged[store.Name] = r.ends[p]
			return nil
		}
		if !record.Attrs.IsControl() {
			if err := r.part.Restore(store, new(input(record))); errors.Is(err, streams.ErrUnavailable) {
				return err
			} else if err != nil {
				return fmt.Errorf("topic %s has a record that is invalid for store %s; if the topology has changed, "+
					"reset the application: %w", f.Topic, store.Name, err)
			}
			n++
		}
		if r.logged[store.Name] = record.Offset + 1; store.PendingBytes() >= restoreBytes {
			if err := state.Commit(r.backend, r.into, r.logged); err != nil {
				return err
			}
		}
	}
	return nil
}

// tell has the group and people know how far the stores are.
func (r *restorer) tell() {
	p := sticky.Progress{Offset: sum(r.logged), End: sum(r.ends)}
	if r.by.shelf.note(r.taskID, p); r.role == sticky.Active && time.Since(r.told) > restoreTells {
		r.told = time.Now()
		r.by.Log.Info("restoring task stores", "task", r.taskID.String(), "application", r.by.topology.Name, "at", p.Offset, "of", p.End)
	}
}

func sum[K comparable](offsets map[K]int64) (all int64) {
	for _, o := range offsets {
		all += o
	}
	return all
}
