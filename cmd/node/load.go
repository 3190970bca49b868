package node

import (
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/cluster/membership"
	"github.com/troupe-broker/troupe/cluster/placement"
	"github.com/troupe-broker/troupe/cmd/node/internal/optional"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/partition/space"
)

// loads are the sources of LoadReports. They are atomic because the controller starts before they are set.
type loads struct {
	own   atomic.Pointer[placement.Report]
	hints atomic.Pointer[membership.Hints]
}

// LoadReports returns this node's latest load report and the gossiped ones of the others. It does not block and is
// safe on any thread. The caller owns the map but not the lists in it.
func (n *Node) LoadReports() map[protocol.NodeID]placement.Report {
	out := map[protocol.NodeID]placement.Report{}
	if hints := n.loads.hints.Load(); hints != nil {
		for _, m := range (*hints).Members() {
			if r, ok := m.Report(); ok {
				out[m.Node] = r
			}
		}
	}
	if own := n.loads.own.Load(); own != nil {
		out[n.id.node] = *own
	}
	return out
}

// start spawns a meter, after gossip has started. peers may be nil. A simulated node measures only if it has
// Config.Publish.
func (l *loads) start(m *loadMeter, c *Config, peers *links) error {
	m.loads = l
	m.publish = c.Publish
	if peers != nil {
		l.hints.Store(&peers.hints)
		if list, ok := peers.hints.(*membership.Gossip); ok {
			m.publish = list.Publish
		}
	}
	if m.publish == nil && c.Dispatcher != nil {
		return nil
	}
	// Starting from the clock keeps a restarted node from repeating its last sequence number.
	m.sequence = uint32(m.Env.Clock.Now().UnixMilli())
	_, err := m.System.Spawn(actors.Spec{Name: "load", New: func() actors.Actor { return m }})
	return err
}

// loadMeter is the actor that measures the node's load. Its fields belong to the one measurement in flight.
type loadMeter struct {
	*optional.Host
	dirs     []*directory
	loads    *loads
	publish  func(membership.Load) // may be nil
	last     time.Duration         // monotonic
	sequence uint32
}

type (
	measureLoad  struct{}
	loadMeasured struct{}
)

// Receive implements actors.Actor.
func (m *loadMeter) Receive(ctx *actors.Context, msg any) {
	switch msg.(type) {
	case actors.Started, measureLoad:
		ctx.Offload(func() any {
			m.measure()
			return loadMeasured{}
		})
	case loadMeasured:
		ctx.After(m.Settings.Duration("auto.balance.interval.ms"), measureLoad{})
	}
}

// measure blocks on the file systems.
func (m *loadMeter) measure() {
	now, u := m.Env.Clock.Mono(), m.Table.Measure(placement.BusiestMax, placement.LargestMax)
	seconds := max(now-m.last, time.Millisecond).Seconds()
	m.last, m.sequence = now, m.sequence+1
	r := placement.Report{
		Sequence: m.sequence, Stored: u.Stored,
		BytesIn: int64(float64(u.BytesIn) / seconds), BytesOut: int64(float64(u.BytesOut) / seconds),
		Busiest: measurements(u.Busiest, seconds), Largest: measurements(u.Largest, 1),
		Waiting: u.Waiting > 0, Stalled: u.Stalled > 0,
	}
	r.SetDisks(fileSystems(m.dirs), diskPercent(m.Images))
	m.loads.own.Store(&r)
	if m.publish != nil {
		m.publish(membership.NewLoad(u.Led, r))
	}
}

func measurements(ranking []partition.Ranked, divisor float64) (out []placement.Measurement) {
	for _, r := range ranking {
		if value := int64(float64(r.Bytes) / divisor); value > 0 {
			out = append(out, placement.Measurement{Key: placement.KeyOf(r.Partition), Value: value})
		}
	}
	return out
}

// fileSystems measures the file systems under dirs, each once. Those that name no device are told apart by their space.
func fileSystems(dirs []*directory) (out []space.Disk) {
	seen := map[any]bool{}
	for _, d := range dirs {
		disk, err := partition.DiskSpace(d.fs)
		var id any = disk
		if fs, ok := d.fs.(env.DeviceFS); ok && err == nil {
			id, err = fs.Device()
		}
		if err == nil && !seen[id] {
			seen[id], out = true, append(out, disk)
		}
	}
	return out
}

func diskPercent(images *cluster.Images) int {
	return int(images.Broker().Int("auto.balance.disk.percent"))
}

// configureDisks lets the partition host move replicas off a full log directory if balancing or repair is enabled.
func (n *Node) configureDisks(c *partition.HostConfig) {
	c.DiskPercent = func() int { return diskPercent(n.images) }
	c.DiskInterval = n.settings.Duration("auto.balance.interval.ms")
	c.RelieveDisks = func() bool {
		b := n.images.Broker()
		return n.ready.Load() && (b.Bool("auto.balance.enable") || b.Int("auto.replica.repair.after.ms") >= 0)
	}
}
