package s3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/internal/s3client"
)

// Source reads the objects that Sink writes.
var Source = connect.Plugin{
	Class:   "s3-source",
	Aliases: []string{"io.confluent.connect.s3.source.S3SourceConnector"},
	Version: "1.0",
	Doc:     "Restores topics, in offset order, from objects written by s3-sink.",
	Settings: slices.Concat(storeSettings, connect.Settings{
		{Name: "s3.poll.interval.ms", Type: connect.Long, Default: "60000", Importance: connect.Low, Group: "S3", Valid: connect.AtLeast(1),
			Doc: "How often to look for new objects."},
		{Name: "record.batch.max.size", Type: connect.Int, Default: "500", Importance: connect.Low, Group: "Connector", Valid: connect.AtLeast(1),
			Doc: "Maximum number of records per batch."},
	}),
	Check:       checkSource,
	Keys:        sourceKeys,
	KeepsNulls:  true,
	Tasks:       share,
	Source:      func() connect.Source { return &source{} },
	ExactlyOnce: true,
}

// The settings of a task: partitions are shared by a hash of their names.
const (
	taskNumber = "task.number"
	taskCount  = "task.count"
)

func share(_ context.Context, config connect.Config, limit int) ([]connect.Config, error) {
	tasks := make([]connect.Config, limit)
	for i := range tasks {
		tasks[i] = maps.Clone(config)
		tasks[i][taskNumber], tasks[i][taskCount] = strconv.Itoa(i), strconv.Itoa(limit)
	}
	return tasks, nil
}

// source is one task. It reads one object after the other.
type source struct {
	task        connect.SourceTask
	store       *store
	prefix      string
	every       time.Duration
	batch       int
	number, all uint32
	at          map[connect.Partition]place
	due         time.Time
	seen        map[connect.Partition]int64 // where the last unread object of the last listing begins
	queue       []named
	open        *reader // of the first in queue
}

// place is how far a partition was read: so many records of the object that begins at offset. done says that there are no more in it, as far as is known.
type place struct {
	offset, records int64
	done            bool
}

// Start implements connect.Source.
func (s *source) Start(_ context.Context, task connect.SourceTask) (err error) {
	config := task.Config
	s.task, s.every, s.batch = task, config.Millis("s3.poll.interval.ms"), int(config.Int("record.batch.max.size"))
	s.number, s.all = uint32(config.Int(taskNumber)), uint32(max(config.Int(taskCount), 1))
	s.prefix, s.at = prefixOf(config), map[connect.Partition]place{}
	s.store, err = newStore(config)
	return err
}

func positionOf(p connect.Partition) connect.Position {
	return connect.Position{"topic": p.Topic, "partition": int64(p.Partition)}
}

// place of a partition, from what was kept if it is not known yet.
func (s *source) place(p connect.Partition) place {
	at, ok := s.at[p]
	if !ok {
		at = place{offset: -1}
		if kept := s.task.Offset(positionOf(p)); kept != nil {
			at.offset, _ = strconv.ParseInt(fmt.Sprint(kept["object"]), 10, 64)
			at.records, _ = strconv.ParseInt(fmt.Sprint(kept["records"]), 10, 64)
		}
		s.at[p] = at
	}
	return at
}

// Poll implements connect.Source.
func (s *source) Poll(ctx context.Context) ([]connect.Record, error) {
	if len(s.queue) == 0 {
		select {
		case <-ctx.Done():
			return nil, nil
		case <-time.After(time.Until(s.due)):
		}
		if err := s.look(ctx); err != nil || len(s.queue) == 0 {
			return nil, err
		}
	}
	records, err := s.read(ctx)
	if err != nil {
		s.close()
		if ctx.Err() != nil {
			return nil, nil
		}
		return nil, fmt.Errorf("reading %s: %w", s.queue[0].key, err)
	}
	return records, nil
}

// look lists objects until there are some to read. An object counts when the listing before had it too, or a later one of its partition: a listing takes time,
// and may have an object without another one that was complete earlier, in a directory that it had passed. The next one has both.
func (s *source) look(ctx context.Context) error {
	again := s.seen == nil
	unread, seen := []named{}, map[connect.Partition]int64{}
	listing, cancel := context.WithCancel(ctx)
	defer cancel()
	stalled := time.AfterFunc(s.store.timeout, cancel) // all of a large bucket may take longer
	defer stalled.Stop()
	err := s.store.client.Walk(listing, s.prefix, "", s3client.PageMax, func(info minio.ObjectInfo) bool {
		stalled.Reset(s.store.timeout)
		o, ok := parseName(info.Key)
		if !ok || hash(o.partition)%s.all != s.number {
			return true
		}
		if at := s.place(o.partition); o.offset < at.offset || o.offset == at.offset && at.done {
			return true
		}
		seen[o.partition] = max(seen[o.partition], o.offset)
		if last, ok := s.seen[o.partition]; ok && o.offset <= last {
			unread = append(unread, o)
		}
		return true
	})
	if err != nil {
		return classify(err)
	}
	slices.SortFunc(unread, func(a, b named) int {
		return cmp.Or(cmp.Compare(a.partition.Topic, b.partition.Topic), cmp.Compare(a.partition.Partition, b.partition.Partition), cmp.Compare(a.offset, b.offset))
	})
	s.queue, s.seen = unread, seen
	if !again {
		s.due = time.Now().Add(s.every)
	}
	return nil
}

func hash(p connect.Partition) uint32 {
	h := fnv.New32a()
	fmt.Fprintf(h, "%s-%d", p.Topic, p.Partition)
	return h.Sum32()
}

// pollBytes is when no more values are read at a time, however few they are.
const pollBytes = 8 << 20

// read goes on with the first object of the queue.
func (s *source) read(ctx context.Context) ([]connect.Record, error) {
	o := s.queue[0]
	at := s.place(o.partition)
	if o.offset != at.offset {
		at = place{offset: o.offset}
	}
	skip := int64(0)
	if s.open == nil {
		var err error
		if s.open, err = s.store.open(ctx, o); err != nil {
			return nil, err
		}
		skip = at.records
	}
	defer context.AfterFunc(ctx, s.open.cancel)()
	for range skip {
		if _, err := s.open.read(); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, err
		}
	}
	var records []connect.Record
	for began := s.open.bytes; len(records) < s.batch && s.open.bytes-began < pollBytes; {
		d, err := s.open.read()
		if errors.Is(err, io.EOF) {
			s.close()
			at.done, s.queue = true, s.queue[1:]
			break
		}
		if err != nil {
			return nil, err
		}
		if at.records++; s.open.blank { // stored offsets count blank lines
			continue
		}
		records = append(records, connect.Record{Topic: o.partition.Topic, Partition: o.partition.Partition, Value: d,
			SourcePartition: positionOf(o.partition), SourceOffset: connect.Position{"object": at.offset, "records": at.records}})
	}
	s.at[o.partition] = at
	return records, nil
}

func (s *source) close() {
	if s.open != nil {
		s.open.close()
		s.open = nil
	}
}

// Stop implements connect.Source.
func (s *source) Stop() {
	s.close()
	s.store.close()
}
