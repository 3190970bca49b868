package handlers

import (
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
)

const offsetsInterval = 250 * time.Millisecond

// observer writes the input, and reads the output, the dead letters and the committed offsets. It has no faults.
type observer struct {
	*program
	producer actors.PID
	reader   client.Reader
	written  int
}

type (
	writeDue   struct{}
	offsetsDue struct{}
)

func (p *program) observe() {
	o := &observer{program: p, reader: client.Reader{Routes: p.cluster.Routes(), FetchBytes: 1 << 20}}
	o.producer = p.spawn(client.Produce(client.Production{Routes: p.cluster.Routes()}))
	p.spawn(actors.Spec{New: func() actors.Actor { return o }})
}

// Receive implements actors.Actor.
func (o *observer) Receive(ctx *actors.Context, message any) {
	switch m := message.(type) {
	case actors.Started:
		o.follow(ctx, DeadLetterTopic)
		o.follow(ctx, OutputTopic)
		o.write(ctx)
		if o.Kind != Queue {
			o.fetchOffsets(ctx)
		}
	case writeDue:
		o.write(ctx)
	case offsetsDue:
		o.fetchOffsets(ctx)
	case *protocol.RecordsProduced:
		o.must(client.ErrorOf(m.Fault))
	case *protocol.OffsetsFetched:
		for partition, row := range m.Offsets {
			if row.Code == protocol.None && row.Offset >= 0 {
				o.committed[partition] = row.Offset
				o.checkCommitted(int32(partition), row.Offset)
			}
		}
	default:
		o.read(ctx, m)
	}
}

func (o *observer) write(ctx *actors.Context) {
	burst := o.input[o.written:min(len(o.input), o.written+1+o.draw.IntN(15))]
	for _, r := range burst {
		ctx.Send(o.producer, &protocol.ProduceRecords{
			Head: protocol.Head{ReplyTo: ctx.Self()}, Topic: InputTopic, Partition: r.partition,
			Records: []protocol.Record{{Key: r.key, Value: []byte(r.String())}},
		})
	}
	o.written += len(burst)
	if o.written < len(o.input) {
		ctx.After(o.draw.Duration(0, o.Span/2), writeDue{})
	}
}

func (o *observer) topicID(name string) protocol.TopicID {
	topic, _ := o.reader.Routes.Topic(name)
	return topic.ID
}

func (o *observer) fetchOffsets(ctx *actors.Context) {
	ctx.After(offsetsInterval, offsetsDue{})
	m := &protocol.FetchOffsets{Member: protocol.Member{GroupID: Group}, Generation: -1}
	for i := range int32(o.Partitions) {
		wanted := protocol.WantedOffset{Topic: InputTopic, TopicID: o.topicID(InputTopic), Partition: i}
		m.Wanted = append(m.Wanted, wanted)
	}
	if coordinator, code := o.reader.Routes.Coordinator(Group); code == protocol.None {
		ctx.Request(coordinator, m, time.Second)
	}
}

func (o *observer) follow(ctx *actors.Context, name string) {
	topic, _ := o.reader.Routes.Topic(name)
	for i := range topic.Partitions {
		o.reader.Read(ctx, &client.Cursor{Partition: protocol.TopicPartition{Topic: topic.ID, Partition: i}}, true)
	}
}

func (o *observer) read(ctx *actors.Context, message any) {
	at, records, fault := o.reader.Receive(ctx, message)
	if at == nil {
		return
	}
	o.must(client.ErrorOf(fault))
	for _, r := range records {
		if i := at.Partition.Partition; at.Partition.Topic == o.topicID(OutputTopic) {
			o.output[i] = append(o.output[i], string(r.Value))
		} else {
			o.checkDeadLetter(o.records[header(r, "partition")][header(r, "offset")])
		}
	}
	o.reader.Read(ctx, at, true)
}

func header(letter protocol.Record, name string) int {
	for _, h := range letter.Headers {
		if n, err := strconv.Atoi(string(h.Value)); err == nil && h.Key == "__dlq.errors."+name {
			return n
		}
	}
	panic("a dead letter lacks the header " + name)
}
