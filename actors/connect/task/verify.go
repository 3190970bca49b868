package task

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/protocol"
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
	v.Tables, topics, err = chooseTables(&source, &sink, capture.Tables, o.Tables)
	if err != nil {
		return err
	}
	p := pipeline{source: source, sink: sink, capture: capture, wait: o.Wait}
	v.CatchUp = func(ctx context.Context, written writtenOffsets) error {
		return p.catchUp(ctx, topics, written, groupOf(&sink))
	}
	v.CatchUpTopic = func(ctx context.Context, topic string, written writtenOffsets) error {
		return p.catchUp(ctx, []string{topic}, written, "")
	}
	v.Readable = func(ctx context.Context, topic string) (string, error) { return readable(ctx, &sink, topic) }
	return sink.Plugin.Verify(ctx, sink.Config, v)
}

// VerifyBrokerTables is Verify for the Iceberg tables that the brokers keep of the source's topics. They are read only
// if the worker's own user may read those.
func VerifyBrokerTables(ctx context.Context, source Spec, verify func(context.Context, connect.Verification) error,
	o VerifyOptions, report func(connect.TableReport),
) error {
	source = source.filled()
	if source.Plugin.Capture == nil {
		return fmt.Errorf("%s must read the tables of a database", source.Connector)
	}
	if _, elsewhere, _ := source.cluster("producer"); elsewhere {
		return fmt.Errorf("%s writes to another cluster than the worker's", source.Connector)
	}
	sink := Spec{
		Connector: "the Iceberg table", Config: connect.Config{"topics.regex": ".*"},
		Plugins: source.Plugins, Worker: source.Worker, Client: source.Client, Log: source.Log,
	}
	sink.Plugin.Verify = func(ctx context.Context, _ connect.Config, v connect.Verification) error {
		return verify(ctx, v)
	}
	return Verify(ctx, source, sink, o, report)
}

// chooseTables returns the named tables, or all, that reach the sink, and their topics in the cluster.
func chooseTables(source, sink *Spec, all []connect.CapturedTable, names []string,
) (tables []connect.CapturedTable, topics []string, _ error) {
	for _, t := range all {
		topic, err := routed(source, t.Topic)
		if err == nil {
			t.Topic, err = routed(sink, topic)
		}
		if err != nil {
			return nil, nil, err
		}
		chosen := names == nil || slices.Contains(names, t.Name) || slices.Contains(names, t.Schema+"."+t.Name)
		if chosen && Reads(sink.Config, topic) {
			tables, topics = append(tables, t), append(topics, topic)
		}
	}
	if len(tables) < max(1, len(names)) {
		return nil, nil, fmt.Errorf("%s does not read the topics of these tables of %s", sink.Connector,
			source.Connector)
	}
	return tables, topics, nil
}

// writtenOffsets returns the offsets that a sink keeps itself.
type writtenOffsets = func(context.Context) (map[connect.Partition]int64, error)

// pipeline is a source and a sink that are being compared.
type pipeline struct {
	source, sink Spec
	capture      connect.Capture
	wait         time.Duration
}

// catchUp returns when the sink has written what the database has now. A named group's offsets count too.
func (p *pipeline) catchUp(ctx context.Context, topics []string, written writtenOffsets, group string) error {
	ctx, cancel := context.WithTimeout(ctx, p.wait)
	defer cancel()
	behind, err := &p.source, awaitSource(ctx, p.source, p.capture)
	if err == nil {
		behind, err = &p.sink, awaitSink(ctx, &p.sink, topics, written, group)
	}
	if err == nil || ctx.Err() == nil {
		return err
	}
	subject := behind.Connector
	if behind.Plugin.Class == "" { // a table of the brokers
		subject = topics[0]
	}
	return fmt.Errorf("rows differ, and %s has not caught up within %v: see troupe why %s", behind.Connector, p.wait,
		subject)
}

// readable implements connect.Verification.Readable.
func readable(ctx context.Context, s *Spec, topic string) (string, error) {
	options, _, err := s.cluster("consumer")
	if err != nil {
		return "", err
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return "", err
	}
	defer client.Close()
	request := kmsg.NewPtrMetadataRequest()
	request.Topics, request.IncludeTopicAuthorizedOperations = []kmsg.MetadataRequestTopic{{Topic: &topic}}, true
	response, err := request.RequestWith(ctx, client)
	if err != nil || len(response.Topics) != 1 {
		return "", cmp.Or(err, errors.New("the metadata response lacks the topic"))
	}
	t := response.Topics[0]
	mayRead := t.AuthorizedOperations&(1<<kmsg.ACLOperationRead) != 0
	switch err := kerr.ErrorForCode(t.ErrorCode); {
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		return "", nil
	case errors.Is(err, kerr.TopicAuthorizationFailed), err == nil && !mayRead:
		return "", fmt.Errorf("the worker's user lacks READ on the topic %s", topic)
	default:
		return protocol.TopicID(t.TopicID).String(), err
	}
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
func awaitSink(ctx context.Context, s *Spec, topics []string, written writtenOffsets, group string) error {
	return withAdmin(s, func(adm *kadm.Client) error {
		ends, err := adm.ListEndOffsets(ctx, topics...)
		for ; err == nil; err = ctx.Err() {
			next, err := written(ctx)
			if err != nil {
				return err
			}
			var committed kadm.OffsetResponses
			if group != "" {
				committed, _ = adm.FetchOffsets(ctx, group) // a group that has none yet is at 0
			}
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
