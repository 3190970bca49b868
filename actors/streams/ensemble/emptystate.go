package ensemble

import (
	"math"
	"slices"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/streams"
)

// consumed are committed offsets, with the log start offsets that streams.Part.CheckEmptyChangelog needs.
type consumed []*consumedPartition

type consumedPartition struct {
	client.Cursor // for Start
	offset        protocol.CommitOffset
}

// newConsumed takes the offsets that were fetched for wanted.
func newConsumed(wanted []protocol.WantedOffset, offsets []protocol.CommitOffset) (c consumed) {
	for i, w := range wanted {
		p := &consumedPartition{offset: offsets[i]}
		p.offset.Topic, p.Partition = w.Topic, protocol.TopicPartition{Topic: w.TopicID, Partition: w.Partition}
		if p.offset.Offset > 0 && p.offset.Metadata == "" { // a tool may have rewound it to the log start
			p.Start = protocol.OffsetEarliest
		}
		c = append(c, p)
	}
	return c
}

func (c consumed) read(ctx *actors.Context, reader *client.Reader) {
	for _, p := range c {
		if p.Start < 0 {
			reader.Read(ctx, &p.Cursor, false)
		}
	}
}

// known reports that all reads have ended.
func (c consumed) known() bool {
	return !slices.ContainsFunc(c, func(p *consumedPartition) bool { return p.Start < 0 })
}

func (c consumed) committed() (out []streams.Committed) {
	for _, p := range c {
		o := p.offset
		out = append(out, streams.Committed{Topic: o.Topic, Offset: o.Offset, LogStart: p.Start, Metadata: o.Metadata})
	}
	return out
}

// checkEmpty returns an error if a store must not start from its empty changelog. A missing topic has the zero ID.
func (c consumed) checkEmpty(p *streams.Part, store string, changelog protocol.TopicID) error {
	return p.CheckEmptyChangelog(store, changelog, changelog != protocol.TopicID{}, c.committed())
}

// creationCheck is the actor that decides whether missing internal topics may be created. A changelog may not if its
// store should have state: an empty topic would hide from the next start that it was missing.
type creationCheck struct {
	reader   client.Reader
	topology *streams.Topology
	who      protocol.Member
	member   actors.PID
	topics   []protocol.NewTopic

	request  uint64 // FetchOffsets in flight
	wanted   []protocol.WantedOffset
	consumed consumed
}

// Private messages.
type (
	// creationChecked tells the member the result: the topics to create, or why refused must not be created.
	creationChecked struct {
		topics  []protocol.NewTopic
		refused string
		fault   protocol.Fault
	}
	offsetsDue struct{}
)

// Receive implements actors.Actor.
func (c *creationCheck) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case actors.Started, offsetsDue:
		c.fetchOffsets(ctx)
	case *protocol.OffsetsFetched:
		c.offsetsFetched(ctx, m)
	case actors.RequestTimedOut:
		if m.ID == c.request {
			c.fetchOffsets(ctx)
		}
	}
	if at, _, fault := c.reader.Receive(ctx, msg); fault.Failed() {
		c.end(ctx, &creationChecked{fault: fault})
	} else if at != nil {
		c.decide(ctx)
	}
}

// eachStore calls do for the stores whose changelogs are missing.
func (c *creationCheck) eachStore(do func(p *streams.Part, store string)) {
	for _, p := range c.topology.Parts {
		for _, s := range p.Stores {
			if includes(c.topics, p.Changelog(s.Name)) {
				do(p, s.Name)
			}
		}
	}
}

func includes(topics []protocol.NewTopic, name string) bool {
	return slices.ContainsFunc(topics, func(t protocol.NewTopic) bool { return t.Name == name })
}

func (c *creationCheck) fetchOffsets(ctx *actors.Context) {
	var upstream []string
	c.eachStore(func(_ *streams.Part, store string) { upstream = append(upstream, c.topology.Upstream(store)...) })
	slices.Sort(upstream)
	c.wanted = nil
	for _, name := range slices.Compact(upstream) {
		if t, known := c.reader.Routes.Topic(name); known { // a repartition topic may be missing too
			for n := range t.Partitions {
				c.wanted = append(c.wanted, protocol.WantedOffset{Topic: name, TopicID: t.ID, Partition: n})
			}
		}
	}
	if len(c.wanted) == 0 {
		c.decide(ctx)
	} else if shard, code := c.reader.Routes.Coordinator(c.who.GroupID); code != protocol.None {
		ctx.After(retryWait, offsetsDue{})
	} else {
		m := &protocol.FetchOffsets{Member: protocol.Member{GroupID: c.who.GroupID}, Generation: -1, Wanted: c.wanted}
		c.request = ctx.Request(shard, m, answerWait)
	}
}

func (c *creationCheck) offsetsFetched(ctx *actors.Context, m *protocol.OffsetsFetched) {
	switch {
	case m.Failed() && !client.Retries(m.Code):
		c.end(ctx, &creationChecked{fault: m.Fault})
	case m.Failed() || len(m.Offsets) != len(c.wanted) || slices.ContainsFunc(m.Offsets, undecided):
		ctx.After(retryWait, offsetsDue{})
	default:
		c.consumed = newConsumed(c.wanted, m.Offsets)
		c.consumed.read(ctx, &c.reader)
		c.decide(ctx)
	}
}

func (c *creationCheck) decide(ctx *actors.Context) {
	if !c.consumed.known() {
		return
	}
	result := &creationChecked{topics: c.topics}
	c.eachStore(func(p *streams.Part, store string) {
		err := c.consumed.checkEmpty(p, store, protocol.TopicID{})
		if err != nil && result.refused == "" {
			result = &creationChecked{refused: p.Changelog(store), fault: refusal(err)}
		}
	})
	c.end(ctx, result)
}

func (c *creationCheck) end(ctx *actors.Context, result *creationChecked) {
	ctx.Send(c.member, result)
	ctx.StopSelf()
}

// create has the missing internal topics created, unless that would hide lost state. It ends the instance if so.
//
// A refusal counts only if a heartbeat that was sent after it still finds the changelog missing. Otherwise another
// instance may have created the topic, and committed the offsets, between the earlier heartbeat and the check.
func (m *member) create(ctx *actors.Context, missing []protocol.NewTopic) {
	if m.confirming {
		if includes(missing, m.refusal.refused) {
			m.end(ctx, m.refusal.fault)
			return
		}
		m.refusal, m.confirming = nil, false
	}
	if len(missing) == 0 || m.making != 0 || m.checking || m.refusal != nil {
		return
	}
	m.checking = true
	c := &creationCheck{reader: m.reader(), topology: m.topology, who: m.who, member: ctx.Self(), topics: missing}
	ctx.Spawn(actors.Spec{Bytes: math.MaxInt, New: func() actors.Actor { return c }})
}

func (m *member) creationChecked(ctx *actors.Context, c *creationChecked) {
	m.checking = false
	switch {
	case c.refused != "":
		m.refusal = c
		m.beat(ctx)
	case c.fault.Failed():
		m.end(ctx, c.fault)
	default:
		create := &protocol.CreateTopics{Topics: c.topics, Timeout: answerWait / 2, Auto: true}
		m.making = ctx.Request(m.Routes.Controller(), create, answerWait)
	}
}
