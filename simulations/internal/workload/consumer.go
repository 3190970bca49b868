package workload

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/simulations/internal/check"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const errorWait = 100 * time.Millisecond // mean pause after an error

// Consumer reads a few assigned partitions in order, now and then seeks, and uses fetch sessions where the version has them. It fetches from
// one leader after the other, or from replicas that those send it to.
type Consumer struct {
	client
	process   int
	committed bool   // read_committed
	rack      string // empty: reads from leaders
	session   bool   // it wants fetch sessions
	sessions  []*fetchSession
	places    []*place // assigned, in the order of the assignment
	busy      bool
	fetches   int
}

// fetchSession is what a broker remembers of the fetches of one connection (KIP-227).
type fetchSession struct {
	via       *link
	dial      int // of via
	id, epoch int32
	forget    []*place // it has them, and they are not fetched from there any more
}

// place is where a consumer is in one partition.
type place struct {
	topic  *Topic
	key    protocol.TopicPartition
	offset int64         // -1: must be looked up
	known  *fetchSession // that has it at this offset
	near   string        // address of the replica that the leader named; empty: none
}

// StartConsumer begins a consumer.
func StartConsumer(s *Stage, name string) *Consumer {
	c := &Consumer{client: newClient(s, name), process: s.newProcess()}
	c.committed = c.rng.IntN(2) == 0
	c.session = c.rng.IntN(3) > 0
	if s.Racks > 0 && c.rng.IntN(2) == 0 {
		c.rack = strconv.Itoa(1 + c.rng.IntN(s.Racks))
	}
	if c.rng.Float64() < s.OldVersions {
		c.pinned[1] = int16(4 + c.rng.IntN(14))
		c.pinned[2] = int16(1 + c.rng.IntN(10))
	}
	c.step()
	return c
}

// sessionOf is the session of a connection.
func (c *Consumer) sessionOf(via *link) *fetchSession {
	i := slices.IndexFunc(c.sessions, func(s *fetchSession) bool { return s.via == via })
	if i < 0 {
		i = len(c.sessions)
		c.sessions = append(c.sessions, &fetchSession{via: via, dial: via.dials})
	}
	s := c.sessions[i]
	if s.dial != via.dials {
		s.dial = via.dials
		c.renew(s)
	}
	return s
}

// renew begins a session anew.
func (c *Consumer) renew(s *fetchSession) {
	s.id, s.epoch, s.forget = 0, 0, nil
	for _, p := range c.places {
		if p.known == s {
			p.known = nil
		}
	}
}

// step does the next thing: reassign, look an offset up, or fetch.
func (c *Consumer) step() {
	if c.busy || c.stage.halted {
		return
	}
	c.busy = true
	c.dropGone()
	if !c.stage.stopped && (len(c.places) == 0 || c.rng.IntN(40) == 0) {
		c.reassign()
	}
	for _, p := range c.places {
		if p.offset < 0 {
			c.lookUp(p)
			return
		}
	}
	if len(c.places) == 0 {
		c.later(errorWait)
		return
	}
	c.fetch()
}

// Behind describes a partition that the consumer has not read to the highest acknowledged offset; empty if there is none.
func (c *Consumer) Behind() string {
	for _, p := range c.places {
		if p.offset < c.stage.highest[p.key] && !p.topic.gone && !c.stage.Excused(p.topic) {
			return fmt.Sprintf("%s is at %d of %v, %d is acknowledged", c.name, p.offset, p.key, c.stage.highest[p.key])
		}
	}
	return ""
}

// later goes on after a pause.
func (c *Consumer) later(d time.Duration) {
	c.stage.env.After(c.pause(d), func() {
		c.busy = false
		c.step()
	})
}

func (c *Consumer) again() {
	c.busy = false
	pause := 5 * time.Millisecond
	if c.stage.Volley > 0 && !c.stage.stopped { // between two of them there is nothing new
		pause = c.stage.Pace / 4
	}
	c.stage.env.After(c.pause(pause), c.step)
}

func (c *Consumer) dropGone() {
	kept := c.places[:0:0]
	for _, p := range c.places {
		if p.topic.gone && c.rng.IntN(4) == 0 { // goes on for a while, to see what a deleted topic answers
			c.leave(p)
			continue
		}
		kept = append(kept, p)
	}
	c.places = kept
}

func (c *Consumer) leave(p *place) {
	if s := p.known; s != nil && s.id != 0 {
		s.forget = append(s.forget, p)
	}
}

// reassign takes up to three partitions, at their beginning, their end or anywhere between.
func (c *Consumer) reassign() {
	for _, p := range c.places {
		c.leave(p)
	}
	c.places = nil
	for range 1 + c.rng.IntN(3) {
		t, key, ok := c.stage.pick(c.rng.IntN)
		if ok && !c.hasName(t.Name, key.Partition) {
			c.places = append(c.places, &place{topic: t, key: key, offset: -1})
		}
	}
}

// hasName reports a partition that looks alike in requests by name: two incarnations of one topic do.
func (c *Consumer) hasName(name string, partition int32) bool {
	for _, p := range c.places {
		if p.topic.Name == name && p.key.Partition == partition {
			return true
		}
	}
	return false
}

// lookUp asks for the place to start at. The question is an operation of the history too.
func (c *Consumer) lookUp(p *place) {
	at := check.AtEarliest
	if c.rng.IntN(3) == 0 {
		at = check.AtLatest
	}
	c.list(p.topic, p.key, at, c.process, func(offset int64, code protocol.Code, err error) {
		if err != nil {
			c.later(routeWait)
			return
		}
		if code != protocol.None || offset < 0 {
			c.later(errorWait)
			return
		}
		if at == check.AtLatest && c.rng.IntN(2) == 0 {
			offset = c.rng.Int64N(offset + 1) // may be below the log start: then the broker must say so
		}
		c.seek(p, offset)
		c.again()
	})
}

func (c *Consumer) seek(p *place, offset int64) {
	op := c.stage.Rec.Invoke(check.Op{Process: c.process, Func: check.Assign, Key: p.key, Offset: offset})
	c.stage.Rec.Complete(op, check.OK)
	p.offset, p.known = offset, nil
}

// fetch asks one leader for records of all places that it leads: all of them in the first request of a session, the changed ones later.
func (c *Consumer) fetch() {
	c.fetches++
	next := c.places[c.fetches%len(c.places)]
	via := c.source(next)
	if via == nil {
		next.near = ""
		c.later(routeWait)
		return
	}
	s := c.sessionOf(via)
	req := kmsg.NewPtrFetchRequest()
	req.Version = c.version(req, 4)
	req.MaxWaitMillis = int32(c.rng.IntN(500))
	if c.stage.stopped { // it asks one node after the other: none may keep it from the records of the next
		req.MaxWaitMillis /= 50
	}
	req.MinBytes = int32(c.rng.IntN(3))
	req.MaxBytes = 1 + c.rng.Int32N(c.stage.FetchBytes*2)
	if c.committed {
		req.IsolationLevel = 1
	}
	if req.Version >= 11 {
		req.Rack = c.rack
	}
	session := c.session && req.Version >= 7
	req.SessionID, req.SessionEpoch = 0, -1
	if session {
		req.SessionID, req.SessionEpoch = s.id, s.epoch
	}
	asked := map[protocol.TopicPartition]int64{}
	for _, p := range c.places {
		if c.source(p) != via {
			continue
		}
		asked[p.key] = p.offset
		if p.known != s {
			c.leave(p)
		}
		if !session || s.epoch == 0 || p.known != s {
			c.addFetch(req, p)
			p.known = s
		}
	}
	if session && s.epoch > 0 {
		c.addForgotten(req, s)
	}
	s.forget = nil
	began := c.stage.Rec.Now()
	via.call(req, func(r kmsg.Response, err error) {
		if err != nil {
			for _, p := range c.places {
				p.near = ""
			}
			c.later(errorWait)
			return
		}
		c.fetched(r.(*kmsg.FetchResponse), began, asked, s)
	})
}

// source is where to fetch a partition from.
func (c *Consumer) source(p *place) *link {
	if p.near != "" {
		return c.to(p.near)
	}
	return c.leader(p.topic.Name, p.key.Partition)
}

func (c *Consumer) addFetch(req *kmsg.FetchRequest, p *place) {
	part := kmsg.NewFetchRequestTopicPartition()
	part.Partition, part.FetchOffset, part.CurrentLeaderEpoch = p.key.Partition, p.offset, -1
	part.PartitionMaxBytes = 1 + c.rng.Int32N(c.stage.FetchBytes)
	for i := range req.Topics {
		if req.Topics[i].TopicID == p.topic.ID {
			req.Topics[i].Partitions = append(req.Topics[i].Partitions, part)
			return
		}
	}
	t := kmsg.NewFetchRequestTopic()
	t.Topic, t.TopicID, t.Partitions = p.topic.Name, p.topic.ID, append(t.Partitions, part)
	req.Topics = append(req.Topics, t)
}

// addForgotten lists what a session has and is not to fetch any more.
func (c *Consumer) addForgotten(req *kmsg.FetchRequest, s *fetchSession) {
	for _, p := range s.forget {
		again := func(o *place) bool {
			same := o.key.Topic == p.key.Topic || req.Version < 13 && o.topic.Name == p.topic.Name
			return o.known == s && same && o.key.Partition == p.key.Partition
		}
		if slices.ContainsFunc(c.places, again) {
			continue
		}
		t := kmsg.NewFetchRequestForgottenTopic()
		t.Topic, t.TopicID, t.Partitions = p.topic.Name, p.topic.ID, []int32{p.key.Partition}
		req.ForgottenTopics = append(req.ForgottenTopics, t)
	}
}

func (c *Consumer) fetched(resp *kmsg.FetchResponse, began check.Instant, asked map[protocol.TopicPartition]int64, s *fetchSession) {
	c.saw("Fetch", resp.ErrorCode)
	if resp.ErrorCode != 0 {
		c.renew(s)
		c.later(errorWait)
		return
	}
	s.id = resp.SessionID
	s.epoch++
	if s.id == 0 { // there is none
		c.renew(s)
	}
	wait := false
	for i := range resp.Topics {
		for j := range resp.Topics[i].Partitions {
			part := &resp.Topics[i].Partitions[j]
			p := c.find(resp, i, part.Partition)
			if p == nil {
				continue // of a former assignment
			}
			from, now := asked[p.key]
			if now && !c.take(p, part, began, from, resp.Version) {
				wait = true
				c.renew(s)
			}
		}
	}
	if wait {
		c.later(errorWait)
		return
	}
	c.again()
}

func (c *Consumer) find(resp *kmsg.FetchResponse, topic int, partition int32) *place {
	t := &resp.Topics[topic]
	for _, p := range c.places {
		byName := resp.Version < 13 && t.Topic == p.topic.Name
		byID := resp.Version >= 13 && t.TopicID == p.topic.ID
		if p.key.Partition == partition && (byName || byID) {
			return p
		}
	}
	return nil
}

// take handles one partition of an answer; false after an error.
func (c *Consumer) take(p *place, part *kmsg.FetchResponseTopicPartition, began check.Instant, asked int64, version int16) bool {
	code := protocol.Code(part.ErrorCode)
	c.saw("Fetch", part.ErrorCode)
	if asked != p.offset {
		return true // the session answered for an offset it no longer has
	}
	away := p.near != ""
	if code != protocol.None {
		p.near = ""
	}
	c.stage.sometimes("a follower answered "+code.Name(), away)
	switch code {
	case protocol.None:
		if part.PreferredReadReplica >= 0 {
			if len(part.RecordBatches) > 0 || c.rack == "" || away {
				c.stage.violate("%s: sent on by %+v", c.name, part)
			}
			if p.near = c.routes.brokers[part.PreferredReadReplica]; p.near == "" {
				c.refresh() // it is back since
			}
			return true
		}
	case protocol.OffsetOutOfRange:
		if c.stage.OutOfRange != nil && !p.topic.ambiguous() {
			c.stage.OutOfRange(c.server.Node, p.key, asked, began)
		}
		if away {
			return false
		}
		p.offset = -1
		return true
	default:
		if len(part.RecordBatches) > 0 {
			c.stage.violate("%s: %s with records of %v", c.name, code.Name(), p.key)
		}
		return false
	}
	if version < 13 && p.topic.ambiguous() {
		p.offset = -1 // by name it may be the next incarnation that answered
		return true
	}
	p.offset = c.stage.record(&c.client, p, part, began, check.Op{Process: c.process, Committed: c.committed})
	if p.offset != asked {
		p.known = nil
	}
	return true
}

// record puts one partition's answer into the history and returns the next offset.
func (s *Stage) record(c *client, p *place, part *kmsg.FetchResponseTopicPartition, began check.Instant, op check.Op) int64 {
	op.Func, op.Key, op.Position = check.Poll, p.key, p.offset
	op.HighWatermark, op.LastStable, op.LogStart = part.HighWatermark, part.LastStableOffset, part.LogStartOffset
	records, end, err := decodeBatches(part.RecordBatches, p.topic, s.PadMax)
	if err != nil {
		s.violate("%s: records of %v from %d: %v", c.name, p.key, p.offset, err)
	}
	if op.Committed != (part.AbortedTransactions != nil) {
		s.violate("%s: aborted transactions of %v: %v (read_committed %v)", c.name, p.key, part.AbortedTransactions, op.Committed)
	}
	next := p.offset
	visible := newFilter(part, op.Committed)
	for _, r := range records {
		shown := visible.shows(r)
		if r.Offset < p.offset {
			continue // the batch began before the offset asked for
		}
		next = r.Offset + 1
		switch {
		case r.marker:
			op.Markers = append(op.Markers, r.Offset)
		case shown:
			op.Reads = append(op.Reads, r.Read)
		default:
			op.Hidden = append(op.Hidden, r.Read)
		}
	}
	if p.topic.Compacted {
		s.sometimes("records compacted away", end > next)
		next = max(next, end)
	}
	s.sometimes("aborted records left out", visible.hidden > 0)
	if len(records) > 0 && next == p.offset {
		s.violate("%s: records of %v from %d all lie before it", c.name, p.key, p.offset)
	}
	done := s.Rec.InvokeAt(began, op)
	c.answeredBy(done)
	s.Rec.Complete(done, check.OK)
	return next
}
