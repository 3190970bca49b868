package controller

import (
	"math"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
)

// Settle is what partitions need after brokers came or went: where a member of the in-sync set is live, only live ones stay in it, and one of them leads.
// It changes nothing twice: what is more than most, which more reports, is had by asking again.
func Settle(img *image.Image, now Now, most int) (out []image.Record, more bool) {
	e, complete := newElectorate(img, &now), img.ExpectedNodes() == 0
	for t := range img.EachTopic {
		for i, p := range t.EachPartition {
			if e.settled(p) {
				continue
			}
			b := e.open(t, i, p)
			b.elect()
			if complete { // else a stale replica that starts first could win an unclean election
				b.recover()
			}
			change := b.close()
			if change == nil {
				continue
			}
			if len(out) == most {
				return out, true
			}
			out = append(out, change)
		}
	}
	return out, false
}

// withSettled are the records with what partitions need once they are in force. All of it: a leader commits by new settings as soon as it has them.
func withSettled(img *image.Image, now Now, records []image.Record) []image.Record {
	next, _ := img.Apply(img.MetadataOffset+1, records)
	changes, _ := Settle(next, now, math.MaxInt)
	return append(records, changes...)
}

// electorate is what decides who is in sync and who leads: which brokers are live, and the settings of topics.
type electorate struct {
	live   map[protocol.NodeID]bool
	heard  func(protocol.NodeID) bool // of those who are live
	values config.Values
	common *protocol.LogConfig // settings of topics without any of their own; nil until asked for
	topic  *image.Topic        // the last one that has some, with them
	own    *protocol.LogConfig

	registered func(protocol.NodeID) bool
	logs       func(protocol.TopicPartition, *image.Partition) Survey // nil: logs are not compared
	wall       time.Time

	// avoided are demoted or in maintenance. Of these, leavers leave ISRs, and stalled make no progress at all.
	avoided, leavers, stalled []protocol.NodeID
	// drains reports whether a broker is to confirm a handover before it loses a leadership.
	drains func(protocol.NodeID) bool
}

func newElectorate(img *image.Image, now *Now) *electorate {
	e := &electorate{live: liveIn(img), heard: now.alive, values: Values(img, now.Self, now.Static)}
	e.registered = func(id protocol.NodeID) bool { _, ok := img.Node(id); return ok }
	e.avoided, e.leavers, e.stalled = Avoided(img), img.ISRLeavers(), Stalled(img)
	e.drains = func(id protocol.NodeID) bool {
		n, ok := img.Node(id)
		return ok && !n.Fenced
	}
	e.logs, e.wall = now.Logs, now.Wall
	return e
}

// liveIn are the brokers that may lead and be in sync.
func liveIn(img *image.Image) map[protocol.NodeID]bool {
	out := map[protocol.NodeID]bool{}
	for _, n := range img.LiveNodes() {
		out[n.ID] = true
	}
	return out
}

// liveOf are the live ones of some replicas.
func (e *electorate) liveOf(some []protocol.NodeID) []protocol.NodeID {
	return slices.DeleteFunc(slices.Clone(some), func(id protocol.NodeID) bool { return !e.live[id] })
}

// rules are the settings of a topic.
func (e *electorate) rules(t *image.Topic) *protocol.LogConfig {
	if len(t.Config) > 0 {
		if e.topic != t {
			e.topic, e.own = t, e.resolve(t)
		}
		return e.own
	}
	if e.common == nil {
		e.common = e.resolve(t)
	}
	return e.common
}

func (e *electorate) resolve(t *image.Topic) *protocol.LogConfig {
	c, err := config.InForce(e.values, t.Config)
	invariant.Check(err == nil, "the settings of topic %q, checked when they were made, cannot be read: %v", t.Name, err)
	return &c
}

// settled reports quickly what holds of nearly all partitions: all members are live, nobody is eligible besides, and nobody comes or goes.
func (e *electorate) settled(p *image.Partition) bool {
	for _, id := range p.ISR {
		if !e.live[id] {
			return false
		}
	}
	return p.Leader != protocol.NoNode && len(p.ELR())+len(p.Unverified()) == 0 && !p.Moving() &&
		witness(p.UncleanElection()) == protocol.NoNode
}
