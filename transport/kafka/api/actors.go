package api

import (
	"iter"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/transport/internal/tagged"
)

const (
	// sampleWindow is how long an actor listing counts messages.
	sampleWindow = time.Second
	// samplesMax bounds a broker's concurrent listings, each of which holds a counter per actor.
	samplesMax = 4
	// actorNameMax truncates group and transactional IDs, in bytes. Every topic name is shorter.
	actorNameMax = 256
)

// sampling is a DescribeCluster request that waits for the end of its sampleWindow.
type sampling struct {
	server *Server
	timer  env.Timer // nil once it has ended
}

func (*sampling) deliver(int, any)     {}
func (*sampling) expire(time.Duration) {}

func (s *sampling) abandon() {
	if s.timer != nil {
		s.timer.Stop()
		s.timer = nil
		s.server.samples.Add(-1)
	}
}

// replyWithActors sends out, with an actor listing if the request has tagged.ActorsRequest.
func (c *Call) replyWithActors(req *kmsg.DescribeClusterRequest, out *kmsg.DescribeClusterResponse) {
	q, fault := c.admitSample(req)
	if fault.Failed() {
		out.ErrorCode, out.ErrorMessage = c.failed(fault.Code), messageOf(fault)
	}
	if q == nil {
		c.reply(out)
		return
	}
	s, began, sample := &sampling{server: c.Conn.Server}, c.Conn.Clock.Mono(), c.Conn.System.Sample()
	c.task = s
	s.timer = c.Conn.Host.After(sampleWindow, func() {
		if s.timer != nil {
			tagged.ActorsResponse.Set(&out.UnknownTags, c.listActors(q, sample, c.Conn.Clock.Mono()-began))
			s.abandon()
			c.reply(out)
		}
	})
}

// admitSample returns the request's query, if it has one that may run, and counts it in Server.samples.
func (c *Call) admitSample(req *kmsg.DescribeClusterRequest) (*tagged.ActorQuery, protocol.Fault) {
	q, err := tagged.ActorsRequest.Get(&req.UnknownTags)
	if q == nil && err == nil {
		return nil, protocol.Fault{}
	}
	if denied := c.deniedCluster(protocol.ACLDescribe); denied.Failed() {
		return nil, denied
	}
	if err == nil {
		err = q.Check()
	}
	if err != nil {
		return nil, protocol.Fault{Code: protocol.InvalidRequest, Reason: err.Error()}
	}
	if c.Conn.samples.Add(1) > samplesMax {
		c.Conn.samples.Add(-1)
		return nil, protocol.Fault{Code: protocol.ThrottlingQuotaExceeded, Reason: "too many concurrent actor listings"}
	}
	return q, protocol.Fault{}
}

func (c *Call) listActors(q *tagged.ActorQuery, sample iter.Seq[actors.Activity], took time.Duration) tagged.Actors {
	img, out := c.Conn.Images.Load(), tagged.Actors{}
	for a := range sample {
		if q.Kind != "" && q.Kind != a.Kind || q.Name != "" && q.Name != a.Name {
			continue
		}
		row, visible := c.describeActor(img, a.Label)
		if !visible {
			continue
		}
		row.Mailbox, row.Rate = a.Mailbox, int64(math.Round(float64(a.Messages)/took.Seconds()))
		out.Total++
		out.Rows = append(out.Rows, row)
		if len(out.Rows) >= 2*q.Limit {
			out.Rows = tagged.Busiest(out.Rows, q.Limit)
		}
	}
	out.Rows = tagged.Busiest(out.Rows, q.Limit)
	return out
}

// describeActor returns an actor's identity and role, and whether the principal may describe its resource.
func (c *Call) describeActor(img *image.Image, l actors.Label) (row tagged.Actor, visible bool) {
	name := l.Name[:min(len(l.Name), actorNameMax)]
	row = tagged.Actor{Node: int32(c.Conn.NodeID), Kind: l.Kind, Name: name, Partition: -1, Role: "active"}
	resource := protocol.ACLTopic
	switch l.Kind {
	case actors.KindController:
		if img.ControllerID != c.Conn.NodeID {
			row.Role = "standby"
		}
		return row, true
	case actors.KindPartition:
		row.Partition, row.Role = l.Partition, c.replicaRole(img, l)
	case actors.KindCoordinator:
		row.Partition = l.Partition
	case actors.KindGroup, actors.KindShare:
		resource = protocol.ACLGroup
	case actors.KindTransaction:
		resource = protocol.ACLTransaction
	default: // an application's own label
		return row, false
	}
	return row, c.may(protocol.ACLDescribe, resource, l.Name)
}

func (c *Call) replicaRole(img *image.Image, l actors.Label) string {
	t, ok := img.Topic(l.Name)
	if !ok {
		return "offline"
	}
	switch h := c.Conn.Table.Get(protocol.TopicPartition{Topic: t.ID, Partition: l.Partition}); {
	case h == nil || h.View().Err != protocol.None:
		return "offline"
	case h.View().Leader:
		return "leader"
	}
	return "follower"
}
