package queues

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

// Every topic has two partitions: one for the sequences, and one for their barriers.
const (
	tested  int32 = 0
	barrier int32 = 1

	barrierRecords = 90
)

// shapes are the topics: how many records each has, in batches of up to how many.
var shapes = []struct{ records, batchMax int }{
	{6, 1}, {12, 3}, {20, 20}, {40, 8}, {150, 1}, {200, 5}, {200, 30}, {300, 90},
}

// broker is Kafka or troupe, with the topics of shapes.
type broker struct {
	name   string
	admin  connection
	topics [][16]byte
}

func topicName(shape int) string { return fmt.Sprint("shape-", shape) }

// startBrokers returns Kafka and troupe. Java's optimising compiler pays off only in a long run.
func startBrokers(t *testing.T, long bool) (out [2]*broker) {
	jars, dir := need.KafkaJars(t), t.TempDir()
	binary, err := process.Build(dir)
	if err != nil {
		t.Fatal(err)
	}
	java := []string{"-Xmx2g", "-Xmn256m", "-XX:+UseSerialGC"}
	if !long {
		java = append(java, "-XX:TieredStopAtLevel=1")
	}
	kafka := process.Kafka(jars, testkit.Address(t), testkit.Address(t), java...).With(map[string]string{
		"share.coordinator.state.topic.num.partitions": "1", // see sequence.settle
		"share.coordinator.append.linger.ms":           "0",
		"group.coordinator.append.linger.ms":           "0",
	})
	for i, s := range []process.Subject{kafka, process.Troupe(binary, testkit.Address(t), testkit.Address(t))} {
		running, err := process.Start(s, filepath.Join(dir, s.Name+"-data"), map[string]string{
			"group.share.min.record.lock.duration.ms": "1000", "group.share.max.record.lock.duration.ms": "3600000",
			"offsets.topic.num.partitions": "1",
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(running.Kill)
		b := &broker{name: s.Name, admin: connection{addr: s.Addr}}
		t.Cleanup(b.admin.close)
		for shape := range shapes {
			b.createTopic(t, shape)
		}
		for shape := range shapes {
			b.fill(t, shape)
		}
		b.retry(t, "finding the coordinator", func() error {
			find := &kmsg.FindCoordinatorRequest{CoordinatorKey: "any"}
			return kerr.ErrorForCode(call[*kmsg.FindCoordinatorResponse](&b.admin, 3, find).ErrorCode)
		})
		out[i] = b
	}
	return out
}

// retry repeats a step of the set-up until the broker is ready for it.
func (b *broker) retry(t *testing.T, what string, try func() error) {
	t.Helper()
	testkit.Eventually(t, func() error {
		err := try()
		if b.admin.err != nil {
			t.Fatalf("%s: %s: %v", b.name, what, errors.Join(b.admin.err, err))
		}
		return testkit.Expect(err == nil, "%s: %s: %v", b.name, what, err)
	})
}

func (b *broker) createTopic(t *testing.T, shape int) {
	req := &kmsg.CreateTopicsRequest{TimeoutMillis: 60_000, Topics: []kmsg.CreateTopicsRequestTopic{
		{Topic: topicName(shape), NumPartitions: 2, ReplicationFactor: 1},
	}}
	b.retry(t, "creating a topic", func() (err error) {
		for _, topic := range call[*kmsg.CreateTopicsResponse](&b.admin, 7, req).Topics {
			if err = kerr.ErrorForCode(topic.ErrorCode); err == nil {
				b.topics = append(b.topics, topic.TopicID)
			}
		}
		return err
	})
}

// fill writes the same batches on either broker.
func (b *broker) fill(t *testing.T, shape int) {
	rng := rand.New(rand.NewPCG(uint64(shape), 0))
	for left := shapes[shape].records; left > 0; {
		n := min(left, 1+rng.IntN(shapes[shape].batchMax))
		b.produce(t, shape, tested, n)
		left -= n
	}
	b.produce(t, shape, barrier, barrierRecords)
}

func (b *broker) produce(t *testing.T, shape int, partition int32, records int) {
	builder := record.NewBuilder(record.Options{})
	for range records {
		builder.Append(time.Now().UnixMilli(), nil, []byte("job"), nil)
	}
	batch, err := builder.Build()
	if err != nil {
		t.Fatal(err)
	}
	req := &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 60_000, Topics: []kmsg.ProduceRequestTopic{{
		Topic:      topicName(shape),
		Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: batch}},
	}}}
	b.retry(t, "producing", func() (err error) {
		for _, topic := range call[*kmsg.ProduceResponse](&b.admin, 9, req).Topics {
			err = kerr.ErrorForCode(topic.Partitions[0].ErrorCode)
		}
		return err
	})
}

// configure sets the groups of the sequences up, and waits until the broker has their settings.
func (b *broker) configure(t *testing.T, sequences []*sequence) {
	req := &kmsg.IncrementalAlterConfigsRequest{}
	for _, s := range sequences {
		r := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig}
		r.ResourceName = s.group
		for key, value := range s.settings() {
			r.Configs = append(r.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{
				Name: key, Value: kmsg.StringPtr(fmt.Sprint(value)),
			})
		}
		req.Resources = append(req.Resources, r)
	}
	b.retry(t, "configuring groups", func() (err error) {
		for _, r := range call[*kmsg.IncrementalAlterConfigsResponse](&b.admin, 1, req).Resources {
			err = errors.Join(err, kerr.ErrorForCode(r.ErrorCode))
		}
		return err
	})
	for _, s := range sequences {
		b.retry(t, "setting the start offsets", func() error { return b.setStart(s) })
	}
	last := sequences[len(sequences)-1]
	describe := &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: last.group,
		ConfigNames: []string{"share.record.lock.duration.ms"},
	}}}
	b.retry(t, "waiting for the settings", func() error {
		for _, r := range call[*kmsg.DescribeConfigsResponse](&b.admin, 4, describe).Resources {
			if len(r.Configs) == 1 && *r.Configs[0].Value == fmt.Sprint(last.lock.Milliseconds()) {
				return nil
			}
		}
		return errors.New("not applied")
	})
}

func (b *broker) setStart(s *sequence) error {
	req := &kmsg.AlterShareGroupOffsetsRequest{GroupID: s.group, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{
		Topic: topicName(s.shape), Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{
			{Partition: tested, StartOffset: s.start()}, {Partition: barrier},
		},
	}}}
	resp := call[*kmsg.AlterShareGroupOffsetsResponse](&b.admin, 0, req)
	err := kerr.ErrorForCode(resp.ErrorCode)
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			err = errors.Join(err, kerr.ErrorForCode(p.ErrorCode))
		}
	}
	return err
}
