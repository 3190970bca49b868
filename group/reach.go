package group

import (
	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// router is one of another node; the zero PID while that cannot be reached.
func (p *Config) router(node protocol.NodeID, name string) actors.PID {
	if p.Reach == nil {
		return actors.PID{}
	}
	return p.Reach(node, name)
}

// partition is who takes what is for the leader of a partition: its actor, or the router of its node. The zero PID while there is neither.
func (p *Config) partition(tp protocol.TopicPartition, leader protocol.NodeID) actors.PID {
	if leader != p.Node {
		return p.router(leader, protocol.PartitionsRouter)
	}
	if h := p.Table.Get(tp); h != nil {
		return h.PID
	}
	return actors.PID{}
}

// groupShard is who takes what is for the shard of a partition of __consumer_offsets.
func (p *place) groupShard(number int32, leader protocol.NodeID) actors.PID {
	if leader != p.Node {
		return p.router(leader, protocol.CoordinatorsRouter)
	}
	return p.Directory.shard(groups, number)
}

// PartitionReader is whom to ask for records of a partition (protocol.FetchRecords), on whatever node that is led; zero if there is nobody now.
func (d *Directory) PartitionReader(tp protocol.TopicPartition) actors.PID {
	img, host := d.images.Load(), d.host.Load()
	t, ok := img.TopicByID(tp.Topic)
	if !ok || host == nil {
		return actors.PID{}
	}
	p, ok := t.Partition(tp.Partition)
	switch {
	case !ok:
		return actors.PID{}
	case p.Leader == d.node:
		return host.Reader
	}
	return host.router(p.Leader, protocol.ClientsRouter)
}

// ReachGroup is whom an actor asks about a group, on whatever node that is coordinated. Clients that speak Kafka's protocol have to come to
// that node by themselves, and learn from Group that they did not.
func (d *Directory) ReachGroup(id string) (actors.PID, protocol.Code) { return d.reach(groups, id) }

// ReachTransaction is whom an actor asks about a transactional id, on whatever node that is coordinated.
func (d *Directory) ReachTransaction(id string) (actors.PID, protocol.Code) {
	return d.reach(transactions, id)
}

func (d *Directory) reach(k kind, id string) (actors.PID, protocol.Code) {
	pid, leader, code := d.find(k, id)
	if code != protocol.NotCoordinator {
		return pid, code
	}
	if host := d.host.Load(); host != nil {
		pid = host.router(leader, protocol.CoordinatorsRouter)
	}
	if pid.IsZero() {
		return pid, protocol.CoordinatorNotAvailable
	}
	return pid, protocol.None
}
