package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/controller"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cluster/quota"
	"github.com/troupe-broker/troupe/cluster/raft"
)

const (
	// batchMax bounds the commands decided into one entry.
	batchMax = 1_000
	// recordsMax closes an entry; it may exceed the bound by what one command makes (controller.PartitionsPerRequestMax).
	recordsMax = 20_000
	// entryBytes closes an entry, too: with what one more command makes it fits into a message between nodes.
	entryBytes = 16 << 20
	// entryHead is the bytes before the records of an entry.
	entryHead = 16 + 8
)

// phase is how far a decider is on the way to deciding commands.
type phase uint8

const (
	catchingUp phase = iota // it waits for its first entry: then the image is complete
	upgrading               // it raises the feature level of an earlier release
	joining                 // it registers its node
	serving                 // it decides commands
)

// decider is the controller of the cluster: it exists on the node that leads raft, for as long as that does. It decides against an image
// that has everything committed, since it proposes one entry at a time.
type decider struct {
	cfg     *Config
	ctx     *actors.Context
	member  *raft.Member
	phase   phase
	voters  int    // controller.quorum.size
	number  uint64 // of the proposal made last by this process
	entry   *entry // proposed and not yet committed; nil is none
	settled bool   // all partitions have the leaders they can have; else more follows

	election        controller.Election
	producerIDFloor protocol.ProducerID

	self      *protocol.Registration
	sessions  *sessions
	surveyor  *surveyor
	diagnosis diagnosed
	mutations *quota.Mutations
	balancer  balancer
	handovers handovers
	upkeep
	held []done // answers that other brokers do not have in force yet
}

// entry is a proposal under way.
type entry struct {
	number  uint64
	answers []answer
}

// propose proposes what the phase asks for, unless a proposal is under way. It decides commands from the front of waiting and returns the rest,
// and the answers to those that change nothing: they are in force as soon as what was decided before them. An error is the end of the node.
func (d *decider) propose(img *image.Image, waiting []actors.Command) (rest []actors.Command, answered []answer, err error) {
	d.sessions.turn(d.ctx.Mono())
	if d.entry != nil {
		return waiting, nil, nil
	}
	switch d.phase {
	case catchingUp:
		return waiting, nil, d.append(nil, nil)
	case upgrading:
		records := controller.Upgrade(img)
		if len(records) > 0 {
			d.ctx.Logger().Info("upgrading the metadata", "from", img.Level(), "to", image.LevelOldest)
			return waiting, nil, d.append(records, nil)
		}
		d.phase = joining
		fallthrough
	case joining:
		if refused := controller.CheckSettings(img, d.self); refused.Failed() {
			return waiting, nil, fmt.Errorf("%w: %s", ErrNotTaken, refused.Reason)
		}
		d.producerIDFloor = controller.ProducerIDFloor(img, d.ctx.Rand())
		started, records := d.startTerm(img, d.now())
		records = append(records, controller.Lead(started, d.now(), d.cfg.ClusterID, d.self)...)
		if len(records) > 0 {
			return waiting, nil, d.append(records, nil)
		}
		d.phase = serving
	}
	return d.decideSurveyed(img, waiting)
}

// startTerm adds this controller to the lineage, once the cluster exists.
func (d *decider) startTerm(img *image.Image, now controller.Now) (*image.Image, []image.Record) {
	records := controller.StartTerm(img, now, d.election)
	if len(records) > 0 {
		img, _ = img.Apply(img.MetadataOffset+1, records)
	}
	return img, records
}

// decide decides waiting commands and proposes what follows from them as one entry.
func (d *decider) decide(img *image.Image, waiting []actors.Command) (rest []actors.Command, answered []answer, err error) {
	now := d.now()
	img, started := d.startTerm(img, now)
	img, records := d.settle(img, now)
	img, records = d.tend(img, now, append(started, records...))
	taken, registered := 0, false // the offset of its registration is the epoch of a broker: two registrations need two entries
	size := 0
	for taken < min(len(waiting), batchMax) && len(records) < recordsMax && size < entryBytes && !registered {
		m := waiting[taken]
		_, registered = m.(*protocol.RegisterBroker)
		waiting[taken] = nil
		taken++
		decided := controller.Decide(img, now, m)
		if decided.Answer == nil {
			refuse(d.ctx, m, actors.RefusedUnknown)
			continue
		}
		if len(decided.Records) > 0 {
			img, _ = img.Apply(img.MetadataOffset+1, decided.Records)
			records, size = append(records, decided.Records...), size+decided.Size
		}
		answered = append(answered, answer{m, decided.Head.ReplyTo, decided.Answer, decided.Events})
	}
	if rest = waiting[taken:]; len(rest) == 0 {
		rest = nil
	}
	img, records = d.forceHandovers(img, now, records, answered)
	answered = d.handovers.release(img, answered)
	if len(records) == 0 {
		return rest, answered, nil
	}
	return rest, nil, d.append(records, answered)
}

// now is what a decision takes from the world.
func (d *decider) now() controller.Now {
	mono := d.ctx.Mono()
	now := controller.Now{
		Wall: d.ctx.Now(), Rand: d.ctx.Rand, Static: d.cfg.Static, Self: d.cfg.Node, Mutations: d.mutations, Mono: mono,
		Alive: func(n protocol.NodeID) bool { return d.sessions.alive(mono, n) },
		Full:  d.balancer.full, Busy: d.balancer.busy, Reports: d.cfg.Reports, Spending: &d.spending,
		ProducerIDFloor: d.producerIDFloor, Restore: d.cfg.Restore, RestoredRecords: d.cfg.RestoredRecords,
	}
	if !d.cfg.Replicas.IsZero() {
		now.Logs = d.surveyor.logs
	}
	return now
}

// settle fences brokers and lets them in, and has others lead what these led: in one entry, but for what is over recordsMax. That follows in the next.
func (d *decider) settle(img *image.Image, now controller.Now) (*image.Image, []image.Record) {
	records := d.sessions.verdicts(d.ctx.Mono(), img, d.cfg.Node, d.ctx.Logger())
	if d.settled && len(records) == 0 {
		return img, nil
	}
	if len(records) > 0 {
		img, _ = img.Apply(img.MetadataOffset+1, records)
	}
	changes, more := controller.Settle(img, now, recordsMax)
	if d.settled = !more; len(changes) == 0 {
		return img, records
	}
	d.ctx.Logger().Info("partition leaders or ISRs changed", "partitions", len(changes))
	for _, e := range controller.Events(img, protocol.Requester{}, changes) {
		d.ctx.Logger().LogAttrs(context.Background(), slog.LevelWarn, e.Text, e.Attrs...)
	}
	img, _ = img.Apply(img.MetadataOffset+1, changes)
	return img, append(records, changes...)
}

// append proposes one entry of records. One that raft does not take is surely not done: those who wait for it are told so, and what the decider
// itself wants it proposes again in a later turn.
func (d *decider) append(records []image.Record, answers []answer) error {
	d.number++
	d.handovers.track(d.ctx.Mono(), records)
	d.settled = d.settled && !slices.ContainsFunc(records, needsElection)
	head := make([]byte, 0, entryHead+64+48*len(records))
	head = binary.BigEndian.AppendUint64(append(head, d.cfg.Incarnation[:]...), d.number)
	data, err := controller.AppendRecords(head, records)
	if err == nil {
		d.entry = &entry{d.number, answers}
		err = d.member.Propose(data)
	}
	if errors.Is(err, raft.ErrDropped) {
		d.entry, d.settled, d.handovers.listed = nil, false, false
		for _, a := range answers {
			refuse(d.ctx, a.command, actors.RefusedStopped)
		}
		return nil
	}
	if err != nil {
		return fmt.Errorf("proposing a metadata change: %w", err)
	}
	return nil
}

// committed hears of every committed entry, and returns the answers that wait for it if it is the one under way.
func (d *decider) committed(data []byte) []answer {
	e := d.entry
	if e == nil || [16]byte(data[:16]) != d.cfg.Incarnation || binary.BigEndian.Uint64(data[16:]) != e.number {
		return nil
	}
	d.entry = nil
	d.phase = min(d.phase+1, serving)
	return e.answers
}

// forming reports whether more nodes could vote than do: then their every word may bring the next one in, and no tick is waited for.
func (d *decider) forming(img *image.Image) bool {
	return len(d.member.Voters()) < min(len(img.Nodes()), controller.VotersMax)
}

// members has raft's group follow the registered nodes. What it does not take now it is asked again at the next tick.
func (d *decider) members(img *image.Image) {
	if d.phase != serving || len(img.Nodes()) < 2 && len(d.member.Voters()) < 2 {
		return
	}
	now := d.ctx.Mono()
	lost := func(n protocol.NodeID) bool { return d.sessions.lost(now, n) || slices.Contains(d.balancer.dead, n) }
	voters, learners := controller.QuorumOf(d.voters, img, d.cfg.Node, d.member.Voters(), lost, d.member.Knows)
	if slices.Equal(voters, slices.Sorted(slices.Values(d.member.Voters()))) &&
		controller.Resigns(img, d.cfg.Node, voters, d.member.Knows) {
		d.member.Resign()
	}
	if err := d.member.ChangeMembers(voters, learners); err != nil && !errors.Is(err, raft.ErrDropped) {
		d.ctx.Logger().Error("cannot change the voters of the metadata quorum", "voters", voters, "learners", learners, "error", err)
	}
}

// everywhere holds answers back until what they say is in force on all brokers that serve, or appliedMax has gone: whoever has an answer finds
// on any broker what it is about. It returns those that may leave. Leaders of partitions need not wait: what they asked for comes as metadata, and a node has one
// question under way, behind which the next would wait for the slowest broker, too.
func (d *decider) everywhere(img *image.Image, more []done) (ripe []done) {
	now := d.ctx.Mono()
	for _, m := range more {
		atOnce := done{offset: m.offset}
		m.answers = slices.DeleteFunc(m.answers, func(a answer) bool {
			_, leader := a.command.(*protocol.AlterPartitions)
			if leader {
				atOnce.answers = append(atOnce.answers, a)
			}
			return leader
		})
		if len(atOnce.answers) > 0 {
			ripe = append(ripe, atOnce)
		}
		if m.until = now + appliedMax; len(m.answers) > 0 {
			d.held = append(d.held, m)
		}
	}
	for len(d.held) > 0 && (d.held[0].until <= now || d.sessions.applied(img, d.cfg.Node, d.held[0].offset)) {
		ripe, d.held = append(ripe, d.held[0]), d.held[1:]
	}
	return ripe
}

// resign answers those who wait for the entry under way: it is in the log of this node, and the next leader may commit it or not.
func (d *decider) resign() {
	for _, a := range d.handovers.held {
		refuse(d.ctx, a.command, actors.RefusedLost)
	}
	if d.entry != nil {
		for _, a := range d.entry.answers {
			refuse(d.ctx, a.command, actors.RefusedLost)
		}
	}
}

// refuse answers a command that is not decided here.
func refuse(ctx *actors.Context, m actors.Command, why actors.Refusal) {
	if r, ok := m.(actors.Refusable); ok {
		ctx.Send(r.Refused(why))
	}
}
