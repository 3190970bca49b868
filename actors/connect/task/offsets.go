package task

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/batches"
	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/statetopic"
	"github.com/troupe-broker/troupe/actors/mutation"
)

// Offsets are how far sources are, in a topic: offset.storage.topic for all connectors, offsets.storage.topic for one. All of it is in memory, as in Kafka
// Connect. Source: KafkaOffsetBackingStore.
type Offsets struct {
	topic  string
	client *kgo.Client
	log    *slog.Logger
	turn   chan struct{} // has room for whoever uses what follows
	read   time.Time     // when the last refresh began that succeeded
	next   map[int32]int64
	kept   map[string]ledger // by connector

	silence time.Duration
}

// silence is for how long nothing may come from the topic before it counts as read although its last record was not seen.
const silence = 4 * time.Second

// ledger is how far one connector is, by keyOf.
type ledger map[string]entry

type entry struct {
	key []byte // as it stands in the topic: others may write names in another order
	connect.SourceOffset
}

// OpenOffsets makes the topic that the worker's settings name if it is not there. It is read when somebody needs to know: a killed task may have left a transaction
// in it, which ends when the task is begun again, and reading waits for that.
func OpenOffsets(ctx context.Context, worker connect.Config, client []kgo.Opt, log *slog.Logger) (*Offsets, error) {
	return openOffsets(ctx, worker.Text("offset.storage.topic"), worker, client, log)
}

func openOffsets(ctx context.Context, topic string, worker connect.Config, client []kgo.Opt, log *slog.Logger) (*Offsets, error) {
	isolation := kgo.ReadCommitted()
	if mutation.Is(mutation.AbortedOffsets) {
		isolation = kgo.ReadUncommitted()
	}
	cl, err := kgo.NewClient(append(client[:len(client):len(client)], kgo.FetchIsolationLevel(isolation), kgo.KeepControlRecords(),
		kgo.RecordPartitioner(kgo.StickyKeyPartitioner(nil)), kgo.ProducerLinger(0), kgo.MetadataMinAge(lookAgain), kgo.FetchMaxWait(fetchWait))...)
	if err != nil {
		return nil, err
	}
	o := &Offsets{topic: topic, client: cl, log: log, turn: make(chan struct{}, 1), next: map[int32]int64{}, kept: map[string]ledger{}, silence: silence}
	if err = o.prepare(ctx, worker); err != nil {
		cl.Close()
		return nil, fmt.Errorf("source offset topic %s: %w", topic, err)
	}
	return o, nil
}

// Close ends the connections.
func (o *Offsets) Close() { o.client.Close() }

// prepare makes the topic, or checks that it is one that keeps the last record of each key.
func (o *Offsets) prepare(ctx context.Context, worker connect.Config) error {
	adm, compact := kadm.NewClient(o.client), "compact"
	partitions, replicas := worker.Int("offset.storage.partitions"), worker.Int("offset.storage.replication.factor")
	err := statetopic.Create(ctx, o.client, o.topic, int32(cmp.Or(partitions, 25)), int16(cmp.Or(replicas, 3)))
	if errors.Is(err, kerr.InvalidReplicationFactor) {
		return fmt.Errorf("%w; set offset.storage.replication.factor to the number of brokers, or less", err)
	}
	if !errors.Is(err, kerr.TopicAlreadyExists) && !errors.Is(err, kerr.TopicAuthorizationFailed) && !errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return err
	}
	configs, err := adm.DescribeTopicConfigs(ctx, o.topic)
	if err != nil {
		return err
	}
	for _, c := range configs[0].Configs { // none if that is not allowed
		if c.Key == "cleanup.policy" && c.MaybeValue() != compact {
			return fmt.Errorf("cleanup.policy is %s, so offsets would be lost; set it to compact", c.MaybeValue())
		}
	}
	return nil
}

// take has the caller alone use what is kept, until release.
func (o *Offsets) take(ctx context.Context) error {
	select {
	case o.turn <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (o *Offsets) release() { <-o.turn }

// of is what there is of a connector now, its last transaction included.
func (o *Offsets) of(ctx context.Context, connector string) (ledger, error) {
	if err := o.refresh(ctx); err != nil {
		return nil, fmt.Errorf("reading the topic %s: %w", o.topic, err)
	}
	if err := o.take(ctx); err != nil {
		return nil, err
	}
	defer o.release()
	return maps.Clone(o.kept[connector]), nil
}

// refresh reads up to where the topic ends now. Transactions that are open are waited for: one that a task of before has just committed may stand behind one
// that another task has not. Of many who want that at a time, as when a worker has died, a few do it for all. Source: KafkaBasedLog.readToLogEnd.
func (o *Offsets) refresh(ctx context.Context) error {
	asked := time.Now()
	if err := o.take(ctx); err != nil {
		return err
	}
	defer o.release()
	if o.read.After(asked) || mutation.Is(mutation.StaleOffsets) && !o.read.IsZero() {
		return nil
	}
	began := time.Now()
	if err := o.readOn(ctx); err != nil {
		return err
	}
	o.read = began
	return nil
}

func (o *Offsets) readOn(ctx context.Context) error {
	adm := kadm.NewClient(o.client)
	starts, err := adm.ListStartOffsets(ctx, o.topic)
	if err = errors.Join(err, starts.Error()); err != nil {
		return err
	}
	ends, err := adm.ListEndOffsets(ctx, o.topic)
	if err = errors.Join(err, ends.Error()); err != nil {
		return err
	}
	missing := 0
	from := map[string]map[int32]kgo.Offset{o.topic: {}}
	ends.Each(func(end kadm.ListedOffset) {
		start, _ := starts.Lookup(o.topic, end.Partition)
		if _, ok := o.next[end.Partition]; !ok {
			from[o.topic][end.Partition] = kgo.NewOffset().At(start.Offset)
		}
		if o.next[end.Partition] = max(o.next[end.Partition], start.Offset); o.next[end.Partition] < end.Offset {
			missing++
		}
	})
	o.client.AddConsumePartitions(from)
	return o.poll(ctx, ends, missing)
}

// poll reads what so many partitions miss before their ends. Compaction may have left nothing that stands right there: then it is enough that nothing comes for a
// while, that no open transaction can have held it back, and that the brokers have nothing more when they are asked.
func (o *Offsets) poll(ctx context.Context, ends kadm.ListedOffsets, missing int) error {
	for stable := false; missing > 0; {
		waiting, cancel := context.WithTimeout(ctx, o.silence)
		fetches := o.client.PollFetches(waiting)
		cancel()
		fetches.EachRecord(func(r *kgo.Record) { // before an error counts: they do not come again
			end, _ := ends.Lookup(o.topic, r.Partition)
			if before := o.next[r.Partition]; before < end.Offset && r.Offset+1 >= end.Offset {
				missing--
			}
			o.next[r.Partition] = r.Offset + 1
			if !r.Attrs.IsControl() {
				o.keep(r)
			}
		})
		err := fetches.Err()
		if err == nil {
			continue
		}
		if ctx.Err() != nil || !errors.Is(err, context.DeadlineExceeded) {
			return err
		}
		before := stable
		if stable, err = o.stable(ctx, ends); err != nil {
			return err
		}
		if before && stable {
			if done, err := o.skip(ctx, ends); done || err != nil {
				return err
			}
		}
	}
	return nil
}

// skip has all partitions count as read to these ends, unless one has something before its end.
func (o *Offsets) skip(ctx context.Context, ends kadm.ListedOffsets) (done bool, err error) {
	for p, end := range ends[o.topic] {
		if o.next[p] >= end.Offset {
			continue
		}
		if more, err := Unread(ctx, o.client, o.topic, p, o.next[p]); more || err != nil {
			return false, err
		}
	}
	ends.Each(func(end kadm.ListedOffset) { o.next[end.Partition] = max(o.next[end.Partition], end.Offset) })
	return true, nil
}

// stable reports whether no transaction is open that began before these ends.
func (o *Offsets) stable(ctx context.Context, ends kadm.ListedOffsets) (bool, error) {
	readable, err := kadm.NewClient(o.client).ListCommittedOffsets(ctx, o.topic)
	if err = errors.Join(err, readable.Error()); err != nil {
		return false, err
	}
	all := true
	ends.Each(func(end kadm.ListedOffset) {
		now, _ := readable.Lookup(o.topic, end.Partition)
		all = all && now.Offset >= end.Offset
	})
	return all, nil
}

// keep takes a record of the topic over.
func (o *Offsets) keep(r *kgo.Record) {
	connector, partition, err := parseKey(r.Key)
	var offset connect.Position
	if err == nil && r.Value != nil {
		err = parse(r.Value, &offset)
	}
	if err != nil {
		o.log.Warn("ignoring a record in the offset topic that is not in Kafka Connect's format", "topic", r.Topic, "partition", r.Partition, "offset", r.Offset, "error", err)
		return
	}
	key, _ := keyOf(connector, partition)
	if offset == nil {
		delete(o.kept[connector], key)
		return
	}
	if o.kept[connector] == nil {
		o.kept[connector] = ledger{}
	}
	o.kept[connector][key] = entry{r.Key, connect.SourceOffset{Partition: partition, Offset: offset}}
}

// records are what makes offsets last when it is in the topic.
func (l ledger) records(topic, connector string, offsets []connect.SourceOffset) ([]*kgo.Record, error) {
	out := make([]*kgo.Record, 0, len(offsets))
	for _, o := range offsets {
		key, err := keyOf(connector, o.Partition)
		if err != nil {
			return nil, fmt.Errorf("cannot store source partition %v as JSON: %w", o.Partition, err)
		}
		r := &kgo.Record{Topic: topic, Partition: connect.NoPartition, Key: []byte(key), Timestamp: time.Now()}
		if known, ok := l[key]; ok {
			r.Key = known.key
		}
		if o.Offset != nil {
			if r.Value, err = text(o.Offset); err != nil {
				return nil, fmt.Errorf("cannot store source offset %v as JSON: %w", o.Offset, err)
			}
		}
		out = append(out, r)
	}
	return out, nil
}

// get is the offset of a partition, nil if there is none.
func (l ledger) get(connector string, partition connect.Position) connect.Position {
	key, err := keyOf(connector, partition)
	if err != nil {
		return nil
	}
	return l[key].Offset
}

// write makes offsets last outside of a transaction.
func (o *Offsets) write(ctx context.Context, l ledger, connector string, offsets []connect.SourceOffset) error {
	records, err := l.records(o.topic, connector, offsets)
	if err != nil {
		return err
	}
	return batches.ProduceSync(ctx, o.client, records...)
}
