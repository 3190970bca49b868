package placement

import (
	"cmp"
	"slices"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// Options select the goals of a plan. The replicas of Dead brokers are always repaired.
type Options struct {
	Racks, Disks, Throughput bool
	DiskPercent              int   // the usage above which replicas leave a broker
	RateMin                  int64 // client bytes per second below which no broker is overloaded
	// Overloaded, unless nil, allows throughput moves only if they begin by relieving one of these brokers.
	Overloaded []protocol.NodeID
	// CopiesMax bounds the partitions that are copied at a time. Repairs are counted separately.
	CopiesMax int
	// Left reports whether a replica has recently moved away from a broker, to which only a repair or a rack may then
	// bring it back. It may be nil.
	Left func(protocol.TopicPartition, protocol.NodeID) bool
	// Ceded reports whether the throughput goal must not make a broker the leader again. It may be nil.
	Ceded func(protocol.TopicPartition, protocol.NodeID) bool
}

// Result is a plan.
type Result struct {
	Moves []Move // at most one for each partition
	// Moving counts the reassignments that were in progress, and Receiving has the brokers that they copy to.
	Moving    int
	Receiving map[protocol.NodeID]bool
	// Unrepaired counts the partitions with a replica on a Dead broker that cannot be replaced. Obstacle says why, for
	// the first of them.
	Unrepaired int
	Obstacle   string
}

// Plan returns the next moves: repairs and paused copies, then racks, disks and throughput. No move undoes an earlier
// goal. Plan updates c to the state after the moves, and takes O(R log R) time for R replicas, plus O(brokers) for each
// partition that it tries to move.
func Plan(c *Cluster, o Options) Result {
	p := newPlanner(c, o)
	repairs := p.repairs
	p.repair()
	p.redirect()
	complete := p.absent() == 0 // a rolling restart must not shuffle the cluster
	if o.Racks && complete {
		p.spreadRacks()
	}
	if o.Disks {
		p.relieveDisks()
	}
	if o.Throughput && complete && p.Moving+len(p.Moves) == 0 { // else the rates are about to change
		p.balanceThroughput()
	}
	invariant.Check(len(p.Moves) == len(p.undo) && p.repairs <= max(repairs, o.CopiesMax),
		"%d moves with %d undo steps; %d repairs after %d", len(p.Moves), len(p.undo), p.repairs, repairs)
	return p.Result
}

// host is a broker with its partitions, as the moves so far leave it.
type host struct {
	*Broker
	partitions []*Partition // before the plan
	replicas   int
	rate       int64
	target     ledger // the disk for new replicas; a replica that leaves frees nothing before its move ends
}

type planner struct {
	Options
	Result
	cluster         *Cluster
	hosts, live     []*host
	byID            map[protocol.NodeID]*host
	moved           map[*Partition]bool
	undo            []func() // for each of Moves
	copies, repairs int      // in progress or planned
}

func newPlanner(c *Cluster, o Options) *planner {
	p := &planner{Options: o, cluster: c, byID: map[protocol.NodeID]*host{}, moved: map[*Partition]bool{}}
	p.Receiving = map[protocol.NodeID]bool{}
	for i := range c.Brokers {
		h := &host{Broker: &c.Brokers[i], rate: c.Brokers[i].OtherRate, target: ledger{Disk: c.Brokers[i].disk()}}
		p.hosts, p.byID[h.ID] = append(p.hosts, h), h
		if h.State == Live {
			p.live = append(p.live, h)
		}
	}
	for i := range c.Partitions {
		part := &c.Partitions[i]
		for _, id := range part.Replicas {
			h := p.host(id)
			h.partitions, h.replicas = append(h.partitions, part), h.replicas+1
		}
		p.host(part.Leader).rate += part.Rate
		if part.moving() {
			p.countMoving(part)
		}
	}
	return p
}

// host returns an offline stand-in for a broker that is not registered.
func (p *planner) host(id protocol.NodeID) *host {
	h := p.byID[id]
	if h == nil {
		h = &host{Broker: &Broker{Node: Node{ID: id}, State: Offline}}
		p.byID[id] = h
	}
	return h
}

func (p *planner) away(id protocol.NodeID) bool { return p.host(id).State > Cordoned }

// absent counts the brokers that have replicas and are offline or in maintenance.
func (p *planner) absent() (n int) {
	for _, h := range p.hosts {
		if p.away(h.ID) && len(h.partitions) > 0 {
			n++
		}
	}
	return n
}

// countMoving accounts for a reassignment in progress as if it were complete.
func (p *planner) countMoving(part *Partition) {
	p.Moving++
	for _, id := range part.Removing {
		p.host(id).Free += part.Size
	}
	copying := false
	for _, id := range part.Adding {
		if !slices.Contains(part.ISR, id) {
			p.host(id).Free -= part.SizeMax
			p.host(id).target.add(part.SizeMax)
			p.Receiving[id] = true
			copying = copying || !p.away(id) && !p.host(id).Waiting && part.Leader != protocol.NoNode
		}
	}
	broken := func(id protocol.NodeID) bool { return p.away(id) || !slices.Contains(part.ISR, id) }
	switch {
	case copying && slices.ContainsFunc(part.Removing, broken):
		p.repairs++
	case copying:
		p.copies++
	}
}

// movable reports whether balancing may move a partition. A reassignment ends only when all replicas are live.
func (p *planner) movable(part *Partition) bool {
	return !part.Pinned && !part.moving() && part.Leader != protocol.NoNode && !p.moved[part] &&
		!slices.ContainsFunc(part.Replicas, p.away)
}

// inRack counts the replicas in the rack of to, other than the one on from.
func (p *planner) inRack(part *Partition, from, to *host) (n int) {
	for _, id := range part.Replicas {
		if id != from.ID && p.host(id).Rack == to.Rack {
			n++
		}
	}
	return n
}

// harmless reports whether a replica can move without crowding a rack or reversing a recent move.
func (p *planner) harmless(part *Partition, from, to *host) bool {
	return p.inRack(part, from, to) <= p.inRack(part, from, from) && (p.Left == nil || !p.Left(part.ID, to.ID))
}

// destination returns the first by order of the allowed live brokers that have no replica of a partition, or nil.
func (p *planner) destination(part *Partition, allowed func(*host) bool, order func(a, b *host) int) (best *host) {
	for _, h := range p.live {
		if !slices.Contains(part.Replicas, h.ID) && (best == nil || order(h, best) < 0) && allowed(h) {
			best = h
		}
	}
	return best
}

// byRackThenSpace orders the destinations of a replica that has to move.
func (p *planner) byRackThenSpace(part *Partition, from *host) func(a, b *host) int {
	return func(a, b *host) int {
		return cmp.Or(
			cmp.Compare(p.inRack(part, from, a), p.inRack(part, from, b)),
			compareBool(!slices.Contains(part.Removing, a.ID), !slices.Contains(part.Removing, b.ID)),
			compareBool(a.Capacity == 0, b.Capacity == 0),
			cmp.Compare(int(a.usage(0)/10), int(b.usage(0)/10)),
			cmp.Compare(a.replicas, b.replicas),
		)
	}
}

// move adds a move to the plan and applies it to the cluster.
func (p *planner) move(part *Partition, from, to *host, reason Reason, detail string) {
	m := Move{
		Partition: part.ID, Replicas: part.Replicas, From: from.ID, To: to.ID, Reason: reason, Detail: detail,
		LeaderOnly: slices.Contains(part.Replicas, to.ID),
	}
	invariant.Check(to.State == Live && !p.moved[part] && (!part.Pinned || reason == ForRepair), "invalid move %v", m)
	before := *part
	if !m.LeaderOnly {
		m.Replicas, m.Bytes = part.swapped(from.ID, to.ID), part.SizeMax
		unknown := to.Capacity == 0 && reason == ForRepair
		invariant.Check(unknown || slices.Contains(part.Removing, to.ID) || p.holds(to, part, 0),
			"%v does not fit on %+v", m, to.target)
		invariant.Check(reason == ForRepair || part.moving() || p.inRack(part, from, to) <= p.inRack(part, from, from),
			"%v crowds rack %q", m, to.Rack)
	}
	if reason == ForThroughput {
		i := slices.Index(m.Replicas, to.ID)
		m.Replicas, part.Leader = slices.Concat(m.Replicas[i:i+1], m.Replicas[:i], m.Replicas[i+1:]), to.ID
	}
	account := func(sign int) {
		if reason == ForThroughput {
			from.rate, to.rate = from.rate-int64(sign)*part.Rate, to.rate+int64(sign)*part.Rate
		}
		if !m.LeaderOnly {
			from.Free, to.Free = from.Free+int64(sign)*part.Size, to.Free-int64(sign)*part.SizeMax
			to.target.add(int64(sign) * part.SizeMax)
			from.replicas, to.replicas = from.replicas-sign, to.replicas+sign
			if reason == ForRepair {
				p.repairs += sign
			} else {
				p.copies += sign
			}
		}
		p.moved[part] = sign > 0
	}
	account(1)
	part.Replicas = m.Replicas
	p.Moves, p.undo = append(p.Moves, m), append(p.undo, func() { account(-1); *part = before })
}

// rollBack keeps only the first n moves.
func (p *planner) rollBack(n int) {
	for _, undo := range slices.Backward(p.undo[n:]) {
		undo()
	}
	p.Moves, p.undo = p.Moves[:n], p.undo[:n]
}
