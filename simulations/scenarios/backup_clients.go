package scenarios

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
)

// The indexes of the topics that every run has. One pipeline copies source to middle, and another middle to sink.
const sourceTopic, middleTopic, sinkTopic, tableTopic = 0, 1, 2, 3

func (b *backupRun) createTopics() {
	replicas := min(len(b.nodes), []int{1, 1, 2, 3}[b.draw.IntN(4)])
	maybeTiered := func(settings ...string) []string {
		if b.draw.Chance(0.25) {
			return append(settings, tieredSettings...)
		}
		return settings
	}
	s := b.spawn("creator", func(s *script) {
		s.create("source", 1+s.rng.IntN(2), replicas, maybeTiered()...)
		s.create("middle", 1, replicas, maybeTiered()...)
		s.create("sink", 1, replicas, maybeTiered()...)
		retention := s.rng.Duration(20*time.Millisecond, 400*time.Millisecond).Round(time.Millisecond)
		compacted := maybeTiered("cleanup.policy=compact", "min.cleanable.dirty.ratio=0.01",
			fmt.Sprint("delete.retention.ms=", retention.Milliseconds()))
		if t := s.create("table", 1, replicas, compacted...); t != nil {
			t.deleteRetention = retention
		}
		switch {
		case s.focus == onAnything:
			s.secret = s.create("connect-configs", 1, replicas)
		case s.focus != onLosses:
		case len(s.nodes) > 2 && s.rng.Chance(0.8):
			s.lossy = s.create("lossy", 1, 2, "unclean.leader.election.enable=true")
		default:
			s.lossy = s.create("lossy", 1, 1, "durability=os")
		}
	})
	if !b.until(setupMax, func() bool { return s.done }) {
		b.fail("setup: the topics do not exist after %v", setupMax)
	}
}

// create returns a new topic, or nil if the script has to end.
func (s *script) create(name string, partitions, replicas int, settings ...string) *modelTopic {
	topic := kmsg.CreateTopicsRequestTopic{
		Topic: name, NumPartitions: int32(partitions), ReplicationFactor: int16(replicas),
	}
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	req := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 800, Topics: []kmsg.CreateTopicsRequestTopic{topic}}
	var id protocol.TopicID
	if !s.retry(func() error {
		resp, err := request[*kmsg.CreateTopicsResponse](s, s.anyNode(), req)
		if err != nil {
			return err
		}
		id, err = resp.Topics[0].TopicID, kerr.ErrorForCode(resp.Topics[0].ErrorCode)
		if t, ok := s.metadata().Topic(name); ok && err == kerr.TopicAlreadyExists && s.topicOf(t.ID) == nil {
			id, err = t.ID, nil
		}
		return err
	}) {
		return nil
	}
	t := &modelTopic{
		name: name, compacted: slices.Contains(settings, "cleanup.policy=compact"),
		created: s.world.Now(), deleting: never, deleted: never,
	}
	for i := range int32(partitions) {
		t.logs = append(t.logs, &modelLog{topic: t, key: protocol.TopicPartition{Topic: id, Partition: i}})
	}
	s.modelled = append(s.modelled, t)
	return t
}

func (m *backupModel) topicOf(id protocol.TopicID) *modelTopic {
	if i := slices.IndexFunc(m.modelled, func(t *modelTopic) bool { return t.logs[0].key.Topic == id }); i >= 0 {
		return m.modelled[i]
	}
	return nil
}

// startWorkloads leaves out each kind of client in some seeds, so that a run stays small.
func (b *backupRun) startWorkloads() {
	t := b.modelled
	source, middle, sink, table := t[sourceTopic].logs, t[middleTopic].logs, t[sinkTopic].logs, t[tableTopic].logs
	// The chances are for each focus.
	start := func(name string, chances [focuses]float64, run func(*script)) {
		if b.draw.Chance(chances[b.focus]) {
			b.spawn(name, run)
		}
	}
	type chances = [focuses]float64
	start("producer", chances{0.9, 0.9, 0.1, 0.3}, func(s *script) { s.produceTo(source, 2*s.pace) })
	start("updater", chances{0.4, 0, 1, 0.1}, func(s *script) { s.produceTo(table, s.pace/2) })
	start("transactor", chances{0.5, 0.4, 0.4, 0.1}, func(s *script) {
		outputs := slices.Concat(source, sink, table)
		if s.focus == onCompaction {
			outputs = slices.Concat(sink, table, table)
		} else if s.secret != nil {
			outputs = append(outputs, s.secret.logs...)
		}
		s.runTransactions(nil, outputs)
	})
	start("first-stage", chances{0.5, 1, 0.1, 0.1}, func(s *script) { s.runTransactions(source[0], middle) })
	start("second-stage", chances{0.4, 0.7, 0, 0}, func(s *script) { s.runTransactions(middle[0], sink) })
	start("consumer", chances{0.6, 0.3, 0.1, 0.2}, func(s *script) {
		s.consume(slices.Concat(sink, source[1:])[s.rng.IntN(len(source))])
	})
	start("trimmer", chances{0.7, 0.4, 0.1, 0.2}, (*script).trimConsumed)
	start("recreator", chances{0.4, 0, 0.1, 0.2}, (*script).recreateTopic)
	if len(b.nodes) > 1 {
		start("mover", chances{0.4, 0.1, 0.4, 0.1}, (*script).moveReplicas)
		start("outlaster", chances{0, 0, 0.6, 0}, (*script).outlastTombstones)
	}
	if b.secret != nil {
		b.spawn("secret-producer", func(s *script) { s.produceTo(b.secret.logs, 2*s.pace) })
	}
	if b.lossy != nil {
		b.spawn("lossy-producer", func(s *script) { s.produceTo(b.lossy.logs, s.pace/2) })
	}
}

// compose returns the records of a batch. The keys of a compacted topic fall out of use, so a wrong value stays.
func (s *script) compose(l *modelLog, txn *modelTxn) (writes []*write) {
	for range 1 + s.rng.IntN(3) {
		w := s.newWrite(l, txn)
		w.key = fmt.Sprint(w.serial)
		if l.topic.compacted {
			w.key, w.tombstone = fmt.Sprint("k", len(l.writes)/6+s.rng.IntN(4)), s.rng.Chance(0.35)
		}
		writes, l.writes = append(writes, w), append(l.writes, w)
	}
	return writes
}

// produceTo is a producer. An idempotent one repeats a batch a few times, and a plain one never does.
func (s *script) produceTo(logs []*modelLog, pace time.Duration) {
	idempotent, id, sequences := s.rng.Chance(0.5), record.Options{}, map[*modelLog]int32{}
	for ; s.active(); s.think(pace) {
		if idempotent && !id.Idempotent {
			resp, err := request[*kmsg.InitProducerIDResponse](s, s.anyNode(), &kmsg.InitProducerIDRequest{Version: 2})
			if err != nil || resp.ErrorCode != 0 {
				continue
			}
			id = record.Options{Idempotent: true, ProducerID: resp.ProducerID, Epoch: resp.ProducerEpoch}
			clear(sequences)
		}
		l := logs[s.rng.IntN(len(logs))]
		id.BaseSequence = sequences[l]
		writes := s.compose(l, nil)
		req := s.batchOf(writes, id, 13)
		err := s.deliver(writes, req)
		for tries := 0; err != nil && idempotent && tries < 3; tries++ {
			s.pause(100 * time.Millisecond)
			err = s.deliver(writes, req)
		}
		sequences[l] += int32(len(writes))
		id.Idempotent = id.Idempotent && err == nil
	}
}

// poll returns a commit for the next records of a partition, or nil if there are none.
func (s *script) poll(l *modelLog, position int64, txn *modelTxn) (*write, error) {
	got, err := s.fetchFrom(l.key, position, 500*time.Millisecond)
	if err != nil || len(got.records) == 0 {
		return nil, err
	}
	c := s.newWrite(l, txn)
	c.offset, l.group, l.commits = got.next, s.name, append(l.commits, c)
	for _, r := range got.records {
		w := s.write(r.serial)
		if w == nil {
			s.fail("%v has a record at offset %d that no client has sent", l, r.offset)
			return nil, errNoResponse
		}
		w.offset, c.consumed = r.offset, append(c.consumed, w)
	}
	return c, nil
}

// consume is a consumer that commits outside transactions. It ends when a commit gets no response, because that could
// overwrite a later one.
func (s *script) consume(l *modelLog) {
	for position := int64(0); s.active(); s.pause(s.pace / 4) {
		c, _ := s.poll(l, position, nil)
		if c == nil {
			continue
		}
		p := kmsg.NewOffsetCommitRequestTopicPartition()
		p.Partition, p.Offset, p.Metadata = l.key.Partition, c.offset, new(fmt.Sprint(c.serial))
		switch err := coordinate(s, groupKey, &kmsg.OffsetCommitRequest{
			Version: 8, Group: s.name, Generation: -1,
			Topics: []kmsg.OffsetCommitRequestTopic{{
				Topic: l.topic.name, Partitions: []kmsg.OffsetCommitRequestTopicPartition{p},
			}},
		}, func(r *kmsg.OffsetCommitResponse) int16 { return r.Topics[0].Partitions[0].ErrorCode }); err {
		case nil:
			position, c.acked = c.offset, s.world.Now()
		case errNoResponse:
			return
		}
	}
}

// trimConsumed deletes records up to an offset whose commit was acknowledged.
func (s *script) trimConsumed() {
	for ; s.active(); s.pause(2 * s.pace) {
		t := s.modelled[s.rng.IntN(tableTopic)]
		l, offset := t.logs[s.rng.IntN(len(t.logs))], int64(0)
		for _, c := range l.commits {
			if c.durable() != never {
				offset = c.offset
			}
		}
		if offset == 0 {
			continue
		}
		offset -= int64(s.rng.IntN(2))
		l.trims = append(l.trims, trim{offset, s.world.Now(), never})
		resp, err := request[*kmsg.DeleteRecordsResponse](s, s.leaderOf(l.key), &kmsg.DeleteRecordsRequest{
			Version: 2, TimeoutMillis: 800, Topics: []kmsg.DeleteRecordsRequestTopic{{
				Topic:      t.name,
				Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: l.key.Partition, Offset: offset}},
			}},
		})
		if err == nil && resp.Topics[0].Partitions[0].ErrorCode == 0 {
			s.count("records deleted")
			l.trims[len(l.trims)-1].acked = s.world.Now()
		}
	}
}

// recreateTopic creates, fills and deletes topics of one name.
func (s *script) recreateTopic() {
	for s.pause(s.pace); s.active(); s.pause(s.pace) {
		t := s.create("scratch", 1+s.rng.IntN(2), 1)
		for i := s.rng.IntN(8); t != nil && i > 0; i-- {
			writes := s.compose(t.logs[s.rng.IntN(len(t.logs))], nil)
			_ = s.deliver(writes, s.batchOf(writes, record.Options{}, 13)) // the model has the outcome
			s.pause(s.pace)
		}
		if !s.active() {
			return
		}
		s.deleteTopic(t)
	}
}

func (s *script) deleteTopic(t *modelTopic) {
	t.deleting = s.world.Now()
	req := &kmsg.DeleteTopicsRequest{
		Version: 6, TimeoutMillis: 800, Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: t.logs[0].key.Topic}},
	}
	s.retry(func() error {
		resp, err := request[*kmsg.DeleteTopicsResponse](s, s.anyNode(), req)
		if err == nil {
			err = kerr.ErrorForCode(resp.Topics[0].ErrorCode)
		}
		if err == nil {
			s.count("topics deleted")
			t.deleted = s.world.Now()
		} else if errors.Is(err, kerr.UnknownTopicID) {
			return nil
		}
		return err
	})
}

// moveReplicas reassigns partitions, which also moves their leaders.
func (s *script) moveReplicas() {
	for s.pause(s.plan.Span / 3); s.active(); s.pause(s.plan.Span / 3) {
		l := s.modelled[s.rng.IntN(tableTopic+1)].logs[0]
		_, p := s.metadata().Find(l.key)
		if p == nil {
			continue
		}
		var replicas []int32
		for _, i := range s.rng.Perm(len(s.nodes))[:min(len(p.Replicas), 3)] {
			replicas = append(replicas, int32(i+1))
		}
		req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
		req.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{
			Topic:      l.topic.name,
			Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: replicas}},
		}}
		if _, err := request[*kmsg.AlterPartitionAssignmentsResponse](s, s.anyNode(), req); err == nil {
			s.count("reassignments")
		}
	}
}
