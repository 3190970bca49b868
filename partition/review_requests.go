package partition

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/removal"
	"github.com/troupe-broker/troupe/partition/status"
	"github.com/troupe-broker/troupe/partition/storage"
)

const (
	setAsideRequestsMax = 100
	setAsideChunkBytes  = 1 << 20
	// movedGrace is how long the comparison after an ordinary reassignment may take before the copy is listed.
	movedGrace = 30 * time.Second
)

// SetAsideAction is what a SetAsideRequest does.
type SetAsideAction = status.SetAsideAction

const (
	// ListSetAside lists the copies.
	ListSetAside = status.ListSetAside
	// ReadSetAside reads a part of a copy.
	ReadSetAside = status.ReadSetAside
	// ReleaseSetAside ends the report of an exported copy. From then on log.set.aside.bytes applies to it.
	ReleaseSetAside = status.ReleaseSetAside
	// DiscardSetAside deletes a copy.
	DiscardSetAside = status.DiscardSetAside
)

// SetAsideRequest is an operator's request to the partition host of this node.
type SetAsideRequest struct {
	protocol.Head
	Action SetAsideAction
	// Dir and Name are those of SetAside, for all actions but ListSetAside.
	Dir, Name string
	At        storage.Cursor

	retiring []SetAside // added by the host
}

// Refused implements actors.Refusable.
func (m *SetAsideRequest) Refused(actors.Refusal) (actors.PID, any) {
	return m.ReplyTo, &SetAsideResponse{Answer: protocol.Answer{ID: m.ID}, Fault: protocol.Fault{
		Code: protocol.BrokerNotAvailable, Reason: "the broker is starting, stopping or busy",
	}}
}

// SetAsideResponse has the list, or the one copy that the request named.
type SetAsideResponse struct {
	protocol.Answer
	protocol.Fault
	Copies []SetAside
	Chunk  storage.SetAsideChunk
}

func (r *reviewer) enqueue(ctx *actors.Context, m *SetAsideRequest) {
	if len(r.requests) == setAsideRequestsMax {
		ctx.Send(m.Refused(actors.RefusedOverload))
		return
	}
	// A list comes from the disk: a replica may have rejoined the ISR before its notice arrives here.
	r.requests, r.stale = append(r.requests, m), r.stale || m.Action == ListSetAside
}

func (r *reviewer) topicName(c *heldCopy) string {
	return cmp.Or(r.placement(c.Partition).TopicName, c.TopicName, c.Partition.Topic.String())
}

// readTopicNames names the retiring logs of a directory, whose topics the metadata may have lost. Blocks.
func (m *SetAsideRequest) readTopicNames(d Dir) {
	for i, s := range m.retiring {
		if s.Dir != d.Name {
			continue
		}
		if stored, err := storage.ReadPartitionMetadata(d.FS, storage.DirName(s.Partition)); err == nil {
			m.retiring[i].TopicName = stored.TopicName
		}
	}
}

func (r *reviewer) retiringTopicName(s SetAside) string {
	name := cmp.Or(r.placement(s.Partition).TopicName, s.TopicName)
	for _, c := range r.copies {
		if c.Partition.Topic == s.Partition.Topic {
			name = cmp.Or(name, c.TopicName)
		}
	}
	return cmp.Or(name, s.Partition.Topic.String())
}

func (r *reviewer) describe(now time.Duration) (out []SetAside) {
	for _, c := range r.copies {
		at := r.placement(c.Partition)
		routine := c.Hold == storage.HoldMoved && now-c.found < movedGrace &&
			at.Exists && at.suspectEpoch(c.Hold) == c.movedIn
		if c.Last.Next == 0 || routine || at.TopicDeleted {
			continue
		}
		out = append(out, r.describeOne(c))
	}
	return out
}

func (r *reviewer) describeOne(c *heldCopy) SetAside {
	return SetAside{
		Name: path.Base(c.Dir), Dir: c.dir.Name, Partition: c.Partition, TopicName: r.topicName(c),
		From: max(c.From, c.Start), End: c.Last.Next, Bytes: c.Bytes, Missing: c.Hold == storage.HoldMissing,
	}
}

func (r *reviewer) serve(ctx *actors.Context) {
	m := r.requests[0]
	out := &SetAsideResponse{Answer: protocol.Answer{ID: m.ID}}
	respond := func(ctx *actors.Context, err error) {
		if err != nil {
			out.Fault = protocol.Fault{Code: protocol.KafkaStorageError, Reason: err.Error()}
		}
		r.requests, r.busy = r.requests[1:], false
		ctx.Send(m.ReplyTo, out)
	}
	i := slices.IndexFunc(r.copies, func(c *heldCopy) bool { return c.dir.Name == m.Dir && path.Base(c.Dir) == m.Name })
	switch {
	case m.Action == ListSetAside:
		out.Copies = r.describe(ctx.Mono())
		for _, s := range m.retiring {
			s.TopicName = r.retiringTopicName(s)
			out.Copies = append(out.Copies, s)
		}
		respond(ctx, r.unreadable)
	case i < 0:
		out.Fault = protocol.Fault{
			Code: protocol.ResourceNotFound, Reason: fmt.Sprintf("there is no set-aside copy %.100q", m.Name),
		}
		respond(ctx, nil)
	default:
		c := r.copies[i]
		r.stale, out.Copies = m.Action != ReadSetAside, []SetAside{r.describeOne(c)}
		r.offload(ctx, func() error { return c.carryOut(m, out) }, respond)
	}
}

// carryOut blocks.
func (c *heldCopy) carryOut(m *SetAsideRequest, out *SetAsideResponse) (err error) {
	switch m.Action {
	case ReadSetAside:
		out.Chunk, err = c.Read(c.dir.FS, c.From, m.At, setAsideChunkBytes)
		return err
	case ReleaseSetAside:
		return c.Rehold(c.dir.FS, storage.NotHeld, 0)
	}
	verdict := removal.Decide(removal.Surplus{Held: true, Discarded: m.Action == DiscardSetAside})
	invariant.Check(verdict == removal.Delete, "action %d deletes the set-aside copy %s", m.Action, c.Dir)
	return c.Remove(c.dir.FS)
}
