package mirror

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
)

const (
	// pollMax bounds the records of one Poll, and so of one transaction.
	pollMax = 10_000
	// lookAgain is how long topics are away that are not there: the connector may not have noticed that they were deleted, or that they are back.
	lookAgain = 10 * time.Second
	// lastWords bounds how long a task that stops waits for its offset syncs.
	lastWords = 5 * time.Second
)

// sourceTask copies the records of some partitions.
type sourceTask struct {
	login Login
	*flow
	exact  *exactTask // copies in the place of all below, if offsets are kept
	log    *slog.Logger
	losses lossCounter
	at     map[connect.Partition]position
	reader *kgo.Client // nil: to be opened
	again  time.Time   // when to open it anew; zero: there is no need
	syncs  *kgo.Client // nil without offset syncs

	id          int
	checkpoints bool                       // see connect.SourceTask
	session     *session                   // nil until the first Poll
	claims      map[string]link.TopicState // see checkClaims
	claimsTime  time.Time
	lag         *lagMeter

	mu      sync.Mutex // Written and Committed are called beside Poll
	paces   map[connect.Partition]*pace
	delayed map[connect.Partition]Place
}

func (t *sourceTask) Start(_ context.Context, task connect.SourceTask) (err error) {
	t.log, t.at = task.Log, map[connect.Partition]position{}
	t.id, t.losses, t.checkpoints = task.ID, task.CountDeleted, task.Checkpoints
	t.paces, t.delayed = map[connect.Partition]*pace{}, map[connect.Partition]Place{}
	if t.flow, err = t.login.flow(task.Config); err != nil {
		return err
	}
	mine, err := partitions(task.Config.List(assignedPartitions))
	if err != nil {
		return err
	}
	t.lag = newLagMeter(task, mine)
	for _, p := range mine {
		t.at[p] = readPosition(task.Offset(sourcePartition(t.source, p)))
	}
	if task.Config.Bool("emit.offset-syncs.enabled") && !t.keeps() {
		t.syncs, err = t.open(t.syncsAt(), "producer", kgo.RecordPartitioner(kgo.ManualPartitioner()))
	}
	return err
}

func (t *sourceTask) Stop() {
	t.lag.close()
	t.session.close()
	if t.reader != nil {
		t.reader.Close()
	}
	if t.syncs != nil {
		ctx, cancel := context.WithTimeout(context.Background(), lastWords)
		defer cancel()
		_ = t.syncs.Flush(ctx) // groups go on a little earlier without the last ones
		t.syncs.Close()
	}
}

func (t *sourceTask) Poll(ctx context.Context) ([]connect.Record, error) {
	if t.session == nil {
		s, err := t.login.session(ctx, t.config)
		if err != nil {
			return nil, err
		}
		t.lag.start(s)
		if t.session = s; t.keeps() {
			t.exact = newExactTask(t)
		}
	}
	if t.exact != nil {
		return nil, t.exact.round(ctx)
	}
	if err := t.watchClaims(ctx); err != nil {
		return nil, err
	}
	if t.reader == nil || !t.again.IsZero() && time.Now().After(t.again) {
		if err := t.begin(ctx); err != nil {
			return nil, err
		}
	}
	bounded, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	fetches := t.reader.PollRecords(bounded, pollMax)
	records := make([]connect.Record, 0, fetches.NumRecords())
	fetches.EachPartition(func(p kgo.FetchTopicPartition) { records = t.take(records, t.lag.read(p.Records)) })
	checkpoints, err := t.troubles(fetches)
	records = append(records, checkpoints...)
	if len(records) > 0 || ctx.Err() != nil { // what is wrong will be so next time
		return records, nil
	}
	return nil, err
}

// take adds the copies of records of one partition. Some of them say where they come from, which takes memory: the last, and as many as offset syncs need.
func (t *sourceTask) take(out []connect.Record, records []*kgo.Record) []connect.Record {
	if len(records) == 0 {
		return out
	}
	p := connect.Partition{Topic: records[0].Topic, Partition: records[0].Partition}
	remote, from, at := t.policy.Remote(t.source, p.Topic), sourcePartition(t.source, p), t.at[p]
	step := int(min(t.config.Int("offset.lag.max"), pollMax)) + 1 // the distance at which a sync is due
	at.stopped = ""
	for i, r := range records {
		c := connect.Record{Topic: remote, Partition: r.Partition, Key: bytes(r.Key), Value: bytes(r.Value), Timestamp: r.Timestamp.UnixMilli(), Stamped: true}
		c.Original, c.Offset = p, r.Offset
		for _, h := range r.Headers {
			c.Headers = append(c.Headers, connect.Header{Key: h.Key, Value: bytes(h.Value)})
		}
		if at.offset, at.epoch = r.Offset, r.LeaderEpoch; i%step == 0 || i == len(records)-1 {
			c.SourcePartition, c.SourceOffset = from, at.place()
		}
		out = append(out, c)
	}
	t.at[p] = at
	return out
}

var bytesSchema = connect.BytesSchema.OrNull()

func bytes(b []byte) connect.Data {
	if b == nil {
		return connect.Data{Schema: bytesSchema}
	}
	return connect.Data{Schema: bytesSchema, Value: b}
}

// troubles looks at the errors of fetches. What a new look at the partitions mends has them opened anew; others are answered.
func (t *sourceTask) troubles(fetches kgo.Fetches) (checkpoints []connect.Record, err error) {
	fetches.EachError(func(topic string, partition int32, e error) {
		var lost *kgo.ErrDataLoss
		switch {
		case errors.Is(e, context.DeadlineExceeded), errors.Is(e, context.Canceled):
		case errors.As(e, &lost):
			t.log.Warn("data loss on the source: the lost records were replicated and remain on the target", "topic", topic, "partition", partition, "from", lost.ResetTo, "before", lost.ConsumedTo)
		case errors.Is(e, kerr.OffsetOutOfRange), errors.Is(e, kerr.UnknownTopicID), errors.Is(e, kerr.InconsistentTopicID), errors.Is(e, kerr.UnknownTopicOrPartition):
			t.again = time.Now()
		case errors.Is(e, kerr.TopicAuthorizationFailed):
			p := connect.Partition{Topic: topic, Partition: partition}
			if _, mine := t.at[p]; mine {
				checkpoints = append(checkpoints, t.unreadable(p)...)
			}
		case err == nil:
			err = t.away(atSource, fmt.Sprintf("reading topic %s", topic), e)
		}
	})
	return checkpoints, err
}

// begin opens partitions where they were left, as far as they are still there.
func (t *sourceTask) begin(ctx context.Context) error {
	if t.reader != nil {
		t.reader.Close()
		t.reader = nil
	}
	consumer := t.properties(atSource, "consumer")
	isolation := kgo.ReadCommitted()
	if consumer.Text("isolation.level") == "read_uncommitted" {
		isolation = kgo.ReadUncommitted()
	}
	reader, err := t.open(atSource, "consumer", kgo.ConsumeResetOffset(kgo.NoResetOffset()), kgo.FetchIsolationLevel(isolation), kgo.KeepRetryableFetchErrors(),
		kgo.KeepControlRecords())
	if err != nil {
		return err
	}
	places, err := t.look(ctx, cluster{kadm.NewClient(reader), reader}, consumer.Text("auto.offset.reset"))
	if err != nil {
		reader.Close()
		return err
	}
	reader.AddConsumePartitions(places)
	t.reader = reader
	return nil
}

// look compares where partitions were left with what the source has now, and says what is missing.
func (t *sourceTask) look(ctx context.Context, source cluster, reset string) (map[string]map[int32]kgo.Offset, error) {
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	now, err := availableLogs(ctx, source, t.at)
	if err != nil {
		return nil, t.away(atSource, "listing topics", err)
	}
	if err := t.checkClaims(ctx); err != nil {
		return nil, err
	}
	t.again = time.Time{}
	out := map[string]map[int32]kgo.Offset{}
	for p, at := range t.at {
		if t.claims != nil && !t.claims[p.Topic].Follows {
			t.lag.forget(p)
			continue
		}
		at = t.inCopy(at, p.Topic, t.claims[p.Topic].CopyID)
		have, ok := now[p]
		if !ok {
			t.again = time.Now().Add(lookAgain)
			continue
		}
		next, missing := at.resume(have)
		if missing != "" && reset == "none" {
			return nil, fmt.Errorf("partition %d of topic %s in cluster %s: %s; %w",
				p.Partition, p.Topic, t.source, missing, errStopAtLoss)
		}
		if missing != "" {
			t.losses.report(t.log, t.source, p, missing, next.lost-at.lost)
		}
		if at.offset < 0 && at.topic+at.stopped == "" && reset == "latest" {
			next.offset = have.end - 1
		}
		if t.at[p] = next; out[p.Topic] == nil {
			out[p.Topic] = map[int32]kgo.Offset{}
		}
		t.lag.moved(p, next.offset+1)
		out[p.Topic][p.Partition] = kgo.NewOffset().At(next.offset + 1).WithEpoch(next.epoch)
	}
	return out, nil
}

// Written writes down where records went: at once what is due, the rest when offsets are committed.
func (t *sourceTask) Written(records []connect.Record) {
	if t.syncs == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range records {
		if r.SourceOffset == nil {
			continue
		}
		topic, _ := r.SourcePartition[keyTopic].(string)
		p := connect.Partition{Topic: topic, Partition: int32(number(r.SourcePartition[keyPartition], 0))}
		place := Place{Up: number(r.SourceOffset[keyOffset], 0), Down: r.Offset}
		if t.paces[p] == nil {
			t.paces[p] = &pace{}
		}
		if t.delayed[p] = place; t.paces[p].due(place.Down, t.config.Int("offset.lag.max")) {
			t.sync(p)
		}
	}
}

// Committed writes down what was put off, so that groups at the end of a quiet topic are there at the target, too.
func (t *sourceTask) Committed(context.Context, []connect.SourceOffset) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	for p := range t.delayed {
		t.sync(p)
	}
	return nil
}

// sync writes the newest place of a partition. If that fails it is put off again. The caller has the lock.
func (t *sourceTask) sync(p connect.Partition) {
	place := t.delayed[p]
	delete(t.delayed, p)
	key, value := OffsetSync{p, place}.record()
	t.syncs.TryProduce(context.Background(), &kgo.Record{Topic: t.syncsTopic(), Key: key, Value: value}, func(_ *kgo.Record, err error) {
		if err == nil {
			return
		}
		t.log.Warn("offset sync is delayed", "topic", p.Topic, "partition", p.Partition, "cluster", t.alias(t.syncsAt()), "error", err)
		t.mu.Lock()
		defer t.mu.Unlock()
		if _, newer := t.delayed[p]; !newer {
			t.delayed[p] = place
		}
	})
}
