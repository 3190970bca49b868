package group

import (
	"math"
	"strings"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/group/internal/delivery"
	"github.com/troupe-broker/troupe/partition"
)

// burial is how the records that a share-partition gave up come to their dead letters (KIP-1191), one batch at a time:
//
//  1. The state that says that they are dead is stored. From then on no leader delivers them, so no letter tells of a record that is accepted after all.
//  2. Their letters are made beside the actors, and produced with acks=all to whoever leads their partition.
//  3. When that is confirmed they are done, which is stored like everything else.
//
// Whoever crashes between 1 and the end of 3, the next who opens the state finds them dead and begins with 2: a letter may come twice, and is never missing.
type burial struct {
	dead     []protocol.ShareRun // that it is about; nil: there is none
	deadAt   uint64              // the version that says so
	burying  bool                // letters are being made or on their way, or it rests after a failure
	lettered int64               // those before it have a letter on its way; 0 while the topic is being made
	letters  int32               // so many are
	failures int                 // in a row
}

// buryRests is how often the rest after a failure doubles, from shareRetryWait on. A group without members is not tried for longer: the next who fetches goes on.
const buryRests = 7

func (b *burial) busy() bool { return b.dead != nil && b.failures <= buryRests }

// shareLetters is a batch of dead letters, or why there is none.
type shareLetters struct {
	control
	of    *sharePart
	to    protocol.TopicPartition
	batch record.Batch
	next  int64
	fault protocol.Fault
}

// shareBury ends the rest after a failure.
type shareBury struct{ of *sharePart }

// bury begins with what is dead, or goes on with it once that is stored.
func (s *sharing) bury(ctx *actors.Context, p *sharePart) {
	if s.parts[p.tp] != p || p.machine == nil || p.burying {
		return
	}
	if p.dead == nil {
		p.dead, p.deadAt = p.machine.Dead(), p.version
	}
	if p.dead == nil || p.stored < p.deadAt && !mutation.Is(mutation.LetterEarly) {
		return
	}
	letters := s.group.DeadLetters
	if letters.Topic == "" { // not any more
		s.buried(p, math.MaxInt64)
		return
	}
	source, known := s.img.TopicByID(p.tp.Topic)
	if p.burying = true; !known {
		s.unburied(ctx, p, "")
		return
	}
	topic, exists := s.img.Topic(letters.Topic)
	var own []protocol.ConfigEntry
	if exists {
		own = topic.Config
	}
	if why := letters.Hindrance(s.broker, s.img.ACLs(), source.Name, exists, own); why != "" {
		s.unburied(ctx, p, why)
		return
	}
	if exists {
		s.write(ctx, p, source.Name, topic)
		return
	}
	create := protocol.NewTopic{Name: letters.Topic, Partitions: -1, ReplicationFactor: -1, Configs: []protocol.ConfigEntry{
		{Key: config.DeadLettersTaken, Value: "true"},
		{Key: "cleanup.policy", Value: "delete"}, // whatever the brokers' default is: a letter need not have a key, and replaces no other
		{Key: "message.timestamp.type", Value: "CreateTime"},
	}}
	p.lettered = 0
	s.request(ctx, p, s.place.Controller(), &protocol.CreateTopics{Topics: []protocol.NewTopic{create}, Timeout: createWait})
}

// write has the letters made, and checked as those of any producer.
func (s *sharing) write(ctx *actors.Context, p *sharePart, source string, topic *image.Topic) {
	settings, _ := config.InForce(s.broker.Values(), topic.Config) // they were checked when they were made
	out := &shareLetters{of: p, to: protocol.TopicPartition{Topic: topic.ID, Partition: p.tp.Partition % topic.NumPartitions()}}
	view, dead, copied, now := p.handle.View(), p.dead, s.group.DeadLetters.Copied, ctx.Now()
	letters := &delivery.Letters{
		Group: s.self.id, Topic: source, Partition: p.tp.Partition, Now: now.UnixMilli(), BytesMax: int(settings.MaxMessageBytes), Large: s.place.LargeBatches,
	}
	read := &protocol.FetchRecords{Partition: p.tp, Offset: dead[0].First, MaxBytes: shareReadMax}
	admission, unpacking := s.place.Admission, record.Unpacking{Large: letters.Large}
	ctx.Offload(func() any {
		part := &delivery.Part{Next: math.MaxInt64}
		if copied {
			if part, out.fault = originals(view, read); out.fault.Failed() {
				return out
			}
		}
		for {
			batch, next, _ := letters.Write(dead, part) // neither empty nor compressed
			out.next = next
			out.batch, _, out.fault = admission.Admit(topic.Name, &settings, batch, now, unpacking)
			if out.fault.Code != protocol.MessageTooLarge || len(batch) > letters.BytesMax { // not even one letter without a copy fits
				return out
			}
			letters.BytesMax = len(batch) - 1 // it has grown by the topic's compression: a letter less, or the only one without its copy
		}
	})
}

// originals is the part of the log that dead letters copy from. What retention has removed is a part with nothing in it.
func originals(v *partition.View, read *protocol.FetchRecords) (*delivery.Part, protocol.Fault) {
	if read.Offset < v.LogStartOffset {
		return &delivery.Part{Next: v.LogStartOffset}, protocol.Fault{}
	}
	found, _ := partition.Read(v, read)
	if _, code := v.Latest(false); !found.Failed() && found.Next == read.Offset && code != protocol.None {
		return nil, protocol.Fault{Code: code} // a new leader, which does not know yet that they are committed
	}
	if !found.Failed() && found.Next == read.Offset && v.RemoteLog().Tiered && read.Offset < v.HighWatermark {
		return nil, protocol.Fault{Code: partition.Downloading}
	}
	return delivery.Found(read.Offset, found.Next, found.Batches, nil), found.Fault
}

// post sends letters to the leader of their partition.
func (s *sharing) post(ctx *actors.Context, m *shareLetters) {
	p := m.of
	if s.parts[p.tp] != p {
		return
	}
	if m.fault.Code == partition.Downloading {
		s.unburied(ctx, p, "")
		return
	}
	if m.fault.Failed() {
		s.unburied(ctx, p, trouble(m.fault))
		return
	}
	var to actors.PID
	if topic, ok := s.img.TopicByID(m.to.Topic); ok {
		at, _ := topic.Partition(m.to.Partition)
		to = s.place.partition(m.to, at.Leader)
	}
	p.lettered, p.letters = m.next, m.batch.NumRecords()
	s.request(ctx, p, to, &protocol.Produce{Partition: m.to, LeaderEpoch: protocol.NoLeaderEpoch, Acks: -1, Deadline: ctx.Mono() + shareSaveWait, Batch: m.batch})
}

func (s *sharing) request(ctx *actors.Context, p *sharePart, to actors.PID, m actors.Command) {
	if to.IsZero() {
		s.unburied(ctx, p, trouble(protocol.Fault{Code: protocol.LeaderNotAvailable}))
		return
	}
	s.burials[ctx.Request(to, m, shareSaveWait+appendGrace)] = p
}

// posted takes what became of a request, if it was one for dead letters.
func (s *sharing) posted(ctx *actors.Context, id uint64, f protocol.Fault) {
	p := s.burials[id]
	delete(s.burials, id)
	switch {
	case p == nil || s.parts[p.tp] != p:
	case p.lettered == 0 && (!f.Failed() || f.Code == protocol.TopicAlreadyExists):
		s.unburied(ctx, p, "") // this node hears of the topic in a moment
	case f.Failed() && !mutation.Is(mutation.LetterUnconfirmed):
		s.unburied(ctx, p, trouble(f))
	default:
		s.place.Metrics.lettered(p.letters)
		s.buried(p, p.lettered)
	}
}

// buried ends a burial, as far as it came.
func (s *sharing) buried(p *sharePart, next int64) {
	p.machine.Buried(p.dead, next)
	p.burial, s.stirred, s.trouble = burial{}, true, ""
	s.changed(p)
}

// unburied tries again after a rest. The log is told why, if that is no passing matter.
func (s *sharing) unburied(ctx *actors.Context, p *sharePart, why string) {
	if why != "" {
		s.place.Metrics.unlettered()
	}
	if p.failures > 2 && why != "" && s.trouble == "" {
		s.trouble = why
		ctx.Logger().Warn("cannot write to the dead-letter topic; the records stay pending", "group", s.self.id, "topic", s.group.DeadLetters.Topic, "why", why)
	}
	ctx.After(shareRetryWait<<min(p.failures, buryRests), shareBury{p})
	p.failures++
}

func (s *sharing) rebury(ctx *actors.Context, p *sharePart) {
	if s.parts[p.tp] == p && !s.lost(ctx, p) {
		p.burying = false
		s.bury(ctx, p)
	}
}

func trouble(f protocol.Fault) string { return strings.TrimSpace(f.Code.Name() + " " + f.Reason) }
