package task

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/testkit"
)

// raw writes to the topic of offsets what somebody else may have.
func raw(t *testing.T, client []kgo.Opt, records ...*kgo.Record) {
	t.Helper()
	cl, err := kgo.NewClient(client...)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if err := cl.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

// TestOffsetsOfKafkaConnectAreTakenOver has records as Kafka Connect writes them: names are in the order of a HashMap, and numbers of any length.
func TestOffsetsOfKafkaConnectAreTakenOver(t *testing.T) {
	client := fake(t)
	s := spec(t, client)
	s.Plugin = connect.Plugin{Source: func() connect.Source { return nil }}
	const key = `["c",{"server":"db","database":"shop"}]`
	raw(t, client,
		&kgo.Record{Topic: "offsets", Key: []byte(key), Value: []byte(`{"lsn":9223372036854775807,"last":true}`)},
		&kgo.Record{Topic: "offsets", Key: []byte(`["other",{"server":"db"}]`), Value: []byte(`{"lsn":1}`)},
		&kgo.Record{Topic: "offsets", Key: []byte(`nonsense`), Value: []byte(`{"lsn":1}`)},
	)
	shop := connect.Position{"database": "shop", "server": "db"}
	got, err := ReadOffsets(t.Context(), s)
	want := []connect.SourceOffset{{Partition: shop, Offset: connect.Position{"lsn": json.Number("9223372036854775807"), "last": true}}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Fatalf("%v, %v", got, err)
	}
	// What is written then replaces the record of Kafka Connect, for it as for us.
	more := connect.Position{"table": "a<b"}
	if err := AlterOffsets(t.Context(), s, []connect.SourceOffset{{Partition: shop, Offset: connect.Position{"lsn": int64(5)}}, {Partition: more, Offset: connect.Position{"x": 0.5}}}); err != nil {
		t.Fatal(err)
	}
	written := map[string]string{}
	for _, r := range records(t, client, "offsets", 5) {
		written[string(r.Key)] = string(r.Value)
	}
	if written[key] != `{"lsn":5}` || written[`["c",{"table":"a<b"}]`] != `{"x":0.5}` {
		t.Errorf("the topic has %v", written)
	}
	if err := ResetOffsets(t.Context(), s); err != nil {
		t.Fatal(err)
	}
	if got, err := ReadOffsets(t.Context(), s); err != nil || len(got) != 0 {
		t.Errorf("after a reset: %v, %v", got, err)
	}
	s.Connector = "other"
	if got, err := ReadOffsets(t.Context(), s); err != nil || len(got) != 1 {
		t.Errorf("another connector after a reset: %v, %v", got, err)
	}
}

func records(t *testing.T, client []kgo.Opt, topic string, count int) (out []*kgo.Record) {
	t.Helper()
	cl, err := kgo.NewClient(append(client[:len(client):len(client)], kgo.ConsumeTopics(topic))...)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	for len(out) < count {
		fetches := cl.PollFetches(t.Context())
		if err := fetches.Err(); err != nil {
			t.Fatal(err)
		}
		out = append(out, fetches.Records()...)
	}
	return out
}

// TestAConnectorsOwnTopicComesBeforeTheWorkers also when an offset was forgotten. Source: KIP-618, offsets.storage.topic.
func TestAConnectorsOwnTopicComesBeforeTheWorkers(t *testing.T) {
	t.Parallel()
	client := fake(t)
	s := spec(t, client)
	s.Plugin = connect.Plugin{Source: func() connect.Source { return nil }}
	a, b := connect.Position{"is": "a"}, connect.Position{"is": "b"}
	at := func(n int) connect.Position { return connect.Position{"at": n} }
	if err := AlterOffsets(t.Context(), s, []connect.SourceOffset{{Partition: a, Offset: at(1)}, {Partition: b, Offset: at(1)}}); err != nil {
		t.Fatal(err)
	}
	s.Config["offsets.storage.topic"] = "own"
	if err := AlterOffsets(t.Context(), s, []connect.SourceOffset{{Partition: a, Offset: at(2)}}); err != nil {
		t.Fatal(err)
	}
	if got, err := ReadOffsets(t.Context(), s); err != nil || fmt.Sprint(got) != "[{map[is:a] map[at:2]} {map[is:b] map[at:1]}]" {
		t.Errorf("%v, %v", got, err)
	}
	places, err := openPlaces(t.Context(), &s)
	defer places.close()
	if got := fmt.Sprint(places.get(a), places.get(b), places.get(connect.Position{"is": "c"})); err != nil || got != "map[at:2] map[at:1] map[]" {
		t.Errorf("a task finds %v, %v", got, err)
	}
	if err := AlterOffsets(t.Context(), s, []connect.SourceOffset{{Partition: a}}); err != nil {
		t.Fatal(err)
	}
	if got, err := ReadOffsets(t.Context(), s); err != nil || fmt.Sprint(got) != "[{map[is:b] map[at:1]}]" {
		t.Errorf("after one was forgotten: %v, %v", got, err)
	}
}

func TestTheTopicOfOffsetsMustCompact(t *testing.T) {
	client := fake(t, "deletes")
	cl, err := kgo.NewClient(client...)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	policy := "delete"
	if _, err := kadm.NewClient(cl).AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Op: kadm.SetConfig, Name: "cleanup.policy", Value: &policy}}, "deletes"); err != nil {
		t.Fatal(err)
	}
	if _, err := OpenOffsets(t.Context(), worker("offset.storage.topic", "deletes"), client, quiet()); err == nil || !strings.Contains(err.Error(), "set it to compact") {
		t.Errorf("a topic that deletes: %v", err)
	}
}

func TestOffsetsOfSinks(t *testing.T) {
	client := fake(t, "in")
	fill(t, client, "in", 0, 10)
	s := spec(t, client, "topics", "in")
	var heard []connect.SourceOffset
	to := newTable()
	s.Plugin = connect.Plugin{
		Sink:         func() connect.Sink { return to },
		AlterOffsets: func(_ connect.Config, offsets []connect.SourceOffset) error { heard = offsets; return nil },
	}
	stop := running(t, s)
	testkit.Until(t, "all rows", func() bool { return to.count() == 30 })
	partition := connect.Position{"kafka_topic": "in", "kafka_partition": json.Number("1")}
	alter := []connect.SourceOffset{{Partition: partition, Offset: connect.Position{"kafka_offset": json.Number("4")}}}
	if err := AlterOffsets(t.Context(), s, alter); err == nil || !strings.Contains(err.Error(), "still has members") {
		t.Errorf("while the task runs: %v", err)
	}
	if err := stop(); err != nil {
		t.Fatal(err)
	}
	if err := AlterOffsets(t.Context(), s, append(alter, connect.SourceOffset{Partition: connect.Position{"kafka_topic": "in", "kafka_partition": 2}})); err != nil {
		t.Fatal(err)
	}
	if len(heard) != 2 {
		t.Errorf("the plugin heard of %v", heard)
	}
	const want = "[{map[kafka_partition:0 kafka_topic:in] map[kafka_offset:10]} {map[kafka_partition:1 kafka_topic:in] map[kafka_offset:4]}]"
	if got, err := ReadOffsets(t.Context(), s); err != nil || fmt.Sprint(got) != want {
		t.Errorf("%v, %v", got, err)
	}
	for _, wrong := range []connect.Position{{"kafka_topic": "in"}, {"kafka_topic": "in", "kafka_partition": "x"}, {"kafka_topic": "in", "kafka_partition": -1}, {"table": "a"}} {
		if err := AlterOffsets(t.Context(), s, []connect.SourceOffset{{Partition: wrong}}); err == nil {
			t.Errorf("%v was taken", wrong)
		}
	}
	if err := ResetOffsets(t.Context(), s); err != nil {
		t.Fatal(err)
	}
	if got, err := ReadOffsets(t.Context(), s); err != nil || len(got) != 0 {
		t.Errorf("after a reset: %v, %v", got, err)
	}
}

// TestASinkIsResetWhoseGroupHasNoOffsets as when they have expired.
func TestASinkIsResetWhoseGroupHasNoOffsets(t *testing.T) {
	s, forgotten := spec(t, fake(t, "in"), "topics", "in"), false
	s.Plugin = connect.Plugin{Sink: func() connect.Sink { return nil }, ResetOffsets: func(connect.Config) error { forgotten = true; return nil }}
	if err := ResetOffsets(t.Context(), s); err != nil || !forgotten {
		t.Errorf("the sink has forgotten its own: %t, %v", forgotten, err)
	}
}

// TestOffsetsBehindAnothersTransactionAreWaitedFor since they may be what the task of before has just committed.
func TestOffsetsBehindAnothersTransactionAreWaitedFor(t *testing.T) {
	client := fake(t)
	s := spec(t, client)
	other, err := kgo.NewClient(append(client[:len(client):len(client)], kgo.TransactionalID("other"), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	if err := other.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	for p := range int32(2) {
		if err := other.ProduceSync(t.Context(), &kgo.Record{Topic: "offsets", Partition: p, Key: []byte(`["other",{}]`), Value: []byte(`{"n":1}`)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	raw(t, client, &kgo.Record{Topic: "offsets", Key: []byte(`["c",{"a":1}]`), Value: []byte(`{"n":2}`)})
	read := make(chan ledger, 1)
	go func() {
		l, err := s.Offsets.of(t.Context(), "c")
		if err != nil {
			t.Error(err)
		}
		read <- l
	}()
	time.Sleep(50 * time.Millisecond)
	if len(read) > 0 {
		t.Error("offsets were read while there may be more of them")
	}
	if err := other.EndTransaction(t.Context(), kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	if got := (<-read).get("c", connect.Position{"a": 1}); fmt.Sprint(got["n"]) != "2" {
		t.Errorf("the offset is %v", got)
	}
}

// TestWhoReadsOffsetsHasWhatWasWrittenBefore however many read at a time.
func TestWhoReadsOffsetsHasWhatWasWrittenBefore(t *testing.T) {
	s := spec(t, fake(t))
	var all sync.WaitGroup
	for i := range 50 {
		all.Go(func() {
			connector, at := fmt.Sprint(i), connect.Position{"is": "it"}
			for n := range 4 {
				if err := s.Offsets.write(t.Context(), nil, connector, []connect.SourceOffset{{Partition: at, Offset: connect.Position{"n": n}}}); err != nil {
					t.Error(err)
				}
				l, err := s.Offsets.of(t.Context(), connector)
				if got := fmt.Sprint(l.get(connector, at)["n"]); err != nil || got != fmt.Sprint(n) {
					t.Errorf("connector %s reads %s, not %d: %v", connector, got, n, err)
				}
			}
		})
	}
	all.Wait()
}

// TestOffsetsAreReadWhereCompactionHasTakenTheLastRecord since nothing comes then that stands right before the end.
func TestOffsetsAreReadWhereCompactionHasTakenTheLastRecord(t *testing.T) {
	t.Parallel()
	kafka, client := cluster(t)
	s := spec(t, client)
	s.Offsets.silence = 2 * fetchWait // the first fetch may be for the empty partition alone
	raw(t, append(client, kgo.RecordPartitioner(kgo.ManualPartitioner())), &kgo.Record{Topic: "offsets", Key: []byte(`["c",{"a":1}]`), Value: []byte(`{"n":2}`)})
	kafka.ControlKey(int16(kmsg.ListOffsets), func(r kmsg.Request) (kmsg.Response, error, bool) {
		kafka.KeepControl()
		asked := r.(*kmsg.ListOffsetsRequest)
		answer := asked.ResponseKind().(*kmsg.ListOffsetsResponse)
		for _, topic := range asked.Topics {
			to := kmsg.ListOffsetsResponseTopic{Topic: topic.Topic}
			for _, p := range topic.Partitions {
				at := kmsg.NewListOffsetsResponseTopicPartition()
				if at.Partition, at.Offset = p.Partition, 0; p.Partition == 0 && p.Timestamp == -1 {
					at.Offset = 3 // of which there is the first record alone
				}
				to.Partitions = append(to.Partitions, at)
			}
			answer.Topics = append(answer.Topics, to)
		}
		return answer, nil, true
	})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if l, err := s.Offsets.of(ctx, "c"); err != nil || fmt.Sprint(l.get("c", connect.Position{"a": 1})["n"]) != "2" {
		t.Fatalf("%v, %v", l, err)
	}
	s.Offsets.silence = time.Hour // it is waited for once
	if _, err := s.Offsets.of(ctx, "c"); err != nil {
		t.Fatal(err)
	}
}

// TestOffsetsAreNotReadFromAStartThatNobodyKnows, which is -1, and so the end.
func TestOffsetsAreNotReadFromAStartThatNobodyKnows(t *testing.T) {
	kafka, client := cluster(t)
	s := spec(t, client)
	s.Offsets.silence = 2 * fetchWait
	raw(t, client, &kgo.Record{Topic: "offsets", Key: []byte(`["c",{"a":1}]`), Value: []byte(`{"n":2}`)})
	kafka.ControlKey(int16(kmsg.ListOffsets), func(r kmsg.Request) (kmsg.Response, error, bool) { // once
		answer, topic := r.ResponseKind().(*kmsg.ListOffsetsResponse), kmsg.ListOffsetsResponseTopic{Topic: "offsets"}
		for p := range int32(2) {
			topic.Partitions = append(topic.Partitions, kmsg.ListOffsetsResponseTopicPartition{Partition: p, Offset: -1, ErrorCode: kerr.UnknownServerError.Code})
		}
		answer.Topics = append(answer.Topics, topic)
		return answer, nil, true
	})
	if l, err := s.Offsets.of(t.Context(), "c"); !errors.Is(err, kerr.UnknownServerError) {
		t.Errorf("%v, %v", l, err)
	}
	if l, err := s.Offsets.of(t.Context(), "c"); err != nil || len(l) != 1 {
		t.Errorf("the next time: %v, %v", l, err)
	}
}

func TestOffsetsAreWaitedForHoweverSlowTheBroker(t *testing.T) {
	t.Parallel()
	kafka, client := cluster(t)
	s := spec(t, client)
	s.Offsets.silence = 5 * time.Millisecond
	raw(t, client, &kgo.Record{Topic: "offsets", Key: []byte(`["c",{"a":1}]`), Value: []byte(`{"n":2}`)})
	kafka.ControlKey(int16(kmsg.Fetch), func(kmsg.Request) (kmsg.Response, error, bool) {
		kafka.DropControl()
		kafka.SleepControl(func() { time.Sleep(300 * time.Millisecond) })
		return nil, nil, false
	})
	if l, err := s.Offsets.of(t.Context(), "c"); err != nil || len(l) != 1 {
		t.Errorf("%v, %v", l, err)
	}
}

func TestOffsetsAreInTheClusterThatAConnectorIsSentTo(t *testing.T) {
	t.Parallel()
	other, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.AllowAutoTopicCreation(), kfake.SeedTopics(1, "out"))
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	address := other.ListenAddrs()[0]
	s := spec(t, fake(t), "producer.override.bootstrap.servers", address)
	with(s.Worker, "exactly.once.source.support", "enabled")
	for _, end := range []int{2, 4} {
		n := &numbers{end: end, atATime: 2, parts: 1, topic: "out"}
		s.Plugin = connect.Plugin{Source: func() connect.Source { return n }, ExactlyOnce: true}
		stop := running(t, s)
		testkit.Until(t, "all is committed", n.done)
		if err := stop(); err != nil {
			t.Fatal(err)
		}
	}
	if got := values(t, []kgo.Opt{kgo.SeedBrokers(address)}, "out", 4)[0]; !reflect.DeepEqual(got, sequence(4)) {
		t.Errorf("the topic has %v", got)
	}

	to := newTable()
	s.Config, s.Plugin = connect.Config{"topics": "out", "consumer.override.bootstrap.servers": address}, connect.Plugin{Sink: func() connect.Sink { return to }}
	stop := running(t, s)
	testkit.Until(t, "all rows", func() bool { return to.count() >= 4 })
	if err := stop(); err != nil {
		t.Fatal(err)
	}
	if got, err := ReadOffsets(t.Context(), s); err != nil || len(got) != 1 {
		t.Errorf("those of a sink: %v, %v", got, err)
	}
}
