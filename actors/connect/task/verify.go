package task

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
)

// VerifyOptions bound a verification.
type VerifyOptions struct {
	Limit  int           // differences for each table
	Wait   time.Duration // for the pipeline to catch up, each time
	Tables []string      // as table or schema.table; none: all
}

// catchUpPause is between two looks at how far a connector is.
const catchUpPause = 200 * time.Millisecond

// Verify compares the tables that a source copies with those that a sink writes.
func Verify(ctx context.Context, source, sink Spec, o VerifyOptions, report func(connect.TableReport)) error {
	source, sink = source.filled(), sink.filled()
	if source.Plugin.Capture == nil || sink.Plugin.Verify == nil {
		return fmt.Errorf("%s must read the tables of a database, and %s write them", source.Connector, sink.Connector)
	}
	capture, err := source.Plugin.Capture(ctx, source.Config)
	if err != nil {
		return fmt.Errorf("%s: %w", source.Connector, err)
	}
	v := connect.Verification{Capture: capture, Limit: o.Limit, Report: report}
	var topics []string
	v.Tables = nil
	for _, t := range capture.Tables {
		topic, err := routed(&source, t.Topic)
		if err == nil {
			t.Topic, err = routed(&sink, topic)
		}
		if err != nil {
			return err
		}
		chosen := o.Tables == nil || slices.Contains(o.Tables, t.Name) || slices.Contains(o.Tables, t.Schema+"."+t.Name)
		if chosen && Reads(sink.Config, topic) {
			v.Tables, topics = append(v.Tables, t), append(topics, topic)
		}
	}
	if len(v.Tables) < max(1, len(o.Tables)) {
		return fmt.Errorf("%s does not read the topics of these tables of %s", sink.Connector, source.Connector)
	}
	v.CatchUp = func(ctx context.Context, written func(context.Context) (map[connect.Partition]int64, error)) error {
		ctx, cancel := context.WithTimeout(ctx, o.Wait)
		defer cancel()
		behind, err := source.Connector, awaitSource(ctx, source, capture)
		if err == nil {
			behind, err = sink.Connector, awaitSink(ctx, &sink, topics, written)
		}
		if err != nil && ctx.Err() != nil {
			return fmt.Errorf("rows differ, and %s has not caught up within %v: see troupe why %[1]s", behind, o.Wait)
		}
		return err
	}
	return sink.Plugin.Verify(ctx, sink.Config, v)
}

// routed returns the topic after a connector's transforms. It refuses those that may change or drop rows.
func routed(s *Spec, topic string) (string, error) {
	steps, err := stepsOf(s)
	if err != nil {
		return "", err
	}
	if i := slices.IndexFunc(steps, step.changesRows); i >= 0 {
		return "", fmt.Errorf("%s has the transform %s, so the rows need not be equal", s.Connector, steps[i].name())
	}
	return route(steps, topic)
}

func awaitSource(ctx context.Context, s Spec, capture connect.Capture) error {
	reached, err := capture.Mark(ctx)
	for ; err == nil; err = ctx.Err() {
		if offsets, err := ReadOffsets(ctx, s); err != nil || reached(offsets) {
			return err
		}
		sleep(ctx, catchUpPause)
	}
	return err
}

// awaitSink returns when the sink has written every record that the topics have now.
func awaitSink(ctx context.Context, s *Spec, topics []string,
	written func(context.Context) (map[connect.Partition]int64, error),
) error {
	return withAdmin(s, func(adm *kadm.Client) error {
		ends, err := adm.ListEndOffsets(ctx, topics...)
		for ; err == nil; err = ctx.Err() {
			next, err := written(ctx)
			if err != nil {
				return err
			}
			committed, _ := adm.FetchOffsets(ctx, groupOf(s)) // a group that has none yet is at 0
			behind := false
			ends.Each(func(end kadm.ListedOffset) {
				at := max(0, next[connect.Partition{Topic: end.Topic, Partition: end.Partition}])
				if at = max(at, committed[end.Topic][end.Partition].At); !behind && err == nil && at < end.Offset {
					behind, err = hasRecords(ctx, s, end, at)
				}
			})
			if err != nil || !behind {
				return err
			}
			sleep(ctx, catchUpPause)
		}
		return err
	})
}

// hasRecords reports whether a partition has more than markers and aborted records from an offset up to end.
func hasRecords(ctx context.Context, s *Spec, end kadm.ListedOffset, from int64) (bool, error) {
	options, _, err := s.cluster("consumer")
	if err != nil {
		return false, err
	}
	start := map[string]map[int32]kgo.Offset{end.Topic: {end.Partition: kgo.NewOffset().At(from)}}
	client, err := kgo.NewClient(append(slices.Clip(options), kgo.ConsumePartitions(start), kgo.KeepControlRecords(),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxPartitionBytes(64<<10))...)
	if err != nil {
		return false, err
	}
	defer client.Close()
	for {
		fetches := client.PollFetches(ctx)
		for r := range fetches.RecordsAll() {
			if data := !r.Attrs.IsControl(); data || r.Offset+1 >= end.Offset {
				return data && r.Offset < end.Offset, nil
			}
		}
		if err := fetches.Err(); err != nil {
			return false, err
		}
	}
}
