package group_test

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/simulations/sim"
)

// mover writes numbers to a partition of topic t, in transactions with the position after them, as a client does that tries again whatever
// may pass.
type mover struct {
	*fleet
	coordinator, leader, keeper *member // of its transactions, of the partition, of the position

	tv2       bool
	id, group string
	pid       protocol.ProducerID
	epoch     protocol.ProducerEpoch
	seq       int32
	next      int64 // number to be written
	lost      int   // answers that say that a question between nodes was
	ended     int   // transactions
}

func (f *fleet) newMover(coordinator, leader, keeper protocol.NodeID, tv2 bool) *mover {
	name := fmt.Sprintf("to%d", leader)
	return &mover{
		fleet: f, coordinator: f.nodes[coordinator], leader: f.nodes[leader], keeper: f.nodes[keeper], tv2: tv2,
		id: named(name, coordinator), group: named(name, keeper),
	}
}

// target is the partition it writes to.
func (m *mover) target() protocol.TopicPartition { return m.partition("t", int32(m.leader.id)) }

// persist tries until there is an answer that does not ask to be tried again.
func (m *mover) persist(what string, try func() (protocol.Code, bool)) {
	m.t.Helper()
	for end := m.sim.Now() + 50*time.Second; m.sim.Now() < end; {
		code, ok := try()
		if code == protocol.NetworkException {
			m.lost++
		}
		switch {
		case !ok, code.Retriable(), code == protocol.ConcurrentTransactions:
			m.sim.RunFor(20 * time.Millisecond)
		case code == protocol.None:
			return
		default:
			m.t.Fatalf("seed %d, %s: %s: %s", m.sim.Seed, m.id, what, code.Name())
		}
	}
	m.t.Fatalf("seed %d, %s: in vain: %s", m.sim.Seed, m.id, what)
}

func (m *mover) init() {
	m.persist("init", func() (protocol.Code, bool) {
		n := m.coordinator
		got, ok := asked[*protocol.TransactionsInitialized](n, func() (actors.PID, protocol.Code) { return n.groups.Transaction(m.id) },
			&protocol.InitTransactions{TransactionalID: m.id, Timeout: time.Minute, ProducerID: protocol.NoProducerID, ProducerEpoch: -1})
		if !ok {
			return protocol.None, false
		}
		m.pid, m.epoch, m.seq = got.ProducerID, got.ProducerEpoch, 0
		return got.Code, ok
	})
}

// move writes the next number in a transaction. One that is aborted is as if it had not been.
func (m *mover) move(commit bool) {
	if !m.tv2 {
		m.add()
	}
	m.produce()
	m.commitOffset()
	m.end(commit)
	m.ended++
	if commit {
		m.next++
	}
}

func (m *mover) add() {
	m.persist("add", func() (protocol.Code, bool) {
		n := m.coordinator
		got, ok := asked[*protocol.PartitionsAdded](n, func() (actors.PID, protocol.Code) { return n.groups.Transaction(m.id) }, &protocol.AddPartitions{
			TransactionalID: m.id, ProducerID: m.pid, ProducerEpoch: m.epoch,
			Partitions: []protocol.NamedPartition{{Topic: "t", Partition: int32(m.leader.id)}, {Topic: protocol.OffsetsTopic, Partition: int32(m.keeper.id)}},
		})
		if !ok {
			return protocol.None, false
		}
		return got.Code, ok
	})
}

func (m *mover) version() int16 {
	if m.tv2 {
		return 2
	}
	return 1
}

func (m *mover) produce() {
	m.persist("produce", func() (protocol.Code, bool) {
		b := record.NewBuilder(record.Options{ProducerID: int64(m.pid), Epoch: int16(m.epoch), BaseSequence: m.seq, Idempotent: true, Transactional: true})
		b.Append(1, nil, strconv.AppendInt(nil, m.next, 10), nil)
		batch, _ := b.Build()
		n, tp := m.leader, m.target()
		got, ok := asked[*protocol.Produced](n, func() (actors.PID, protocol.Code) {
			if h := n.table.Get(tp); h != nil {
				return h.PID, protocol.None
			}
			return actors.PID{}, protocol.NotLeaderOrFollower
		}, &protocol.Produce{
			Partition: tp, LeaderEpoch: -1, Acks: -1, Deadline: n.sys.Clock().Mono() + 10*time.Second, Batch: batch, TransactionalID: m.id, TransactionVersion: m.version(),
		})
		if !ok {
			return protocol.None, false
		}
		return got.Code, ok
	})
	m.seq++
}

func (m *mover) commitOffset() {
	m.persist("commit an offset", func() (protocol.Code, bool) {
		n := m.keeper
		c := committing(m.group, at("source", 0, m.next+1))
		c.TransactionalID, c.ProducerID, c.ProducerEpoch, c.AddPartition = m.id, m.pid, m.epoch, m.tv2
		got, ok := asked[*protocol.OffsetsCommitted](n, func() (actors.PID, protocol.Code) { return n.groups.Group(m.group) }, c)
		if !ok {
			return protocol.None, false
		}
		return got.Codes[0], ok
	})
}

func (m *mover) end(commit bool) {
	m.persist("end", func() (protocol.Code, bool) {
		n := m.coordinator
		got, ok := asked[*protocol.TransactionEnded](n, func() (actors.PID, protocol.Code) { return n.groups.Transaction(m.id) },
			&protocol.EndTransaction{TransactionalID: m.id, ProducerID: m.pid, ProducerEpoch: m.epoch, Commit: commit, Bump: m.tv2})
		if ok && !got.Failed() && m.tv2 {
			m.pid, m.epoch, m.seq = got.ProducerID, got.ProducerEpoch, 0
		}
		if !ok {
			return protocol.None, false
		}
		return got.Code, ok
	})
}

// state is that of the transactional id; empty if its coordinator does not answer.
func (m *mover) state() string {
	n := m.coordinator
	got, ok := asked[*protocol.TransactionDescribed](n, func() (actors.PID, protocol.Code) { return n.groups.Transaction(m.id) }, &protocol.DescribeTransaction{TransactionalID: m.id})
	if !ok {
		return ""
	}
	return got.State
}

// position is the committed offset; -1 while there is none, or while a transaction may yet change it.
func (m *mover) position() int64 {
	n := m.keeper
	got, ok := asked[*protocol.OffsetsFetched](n, func() (actors.PID, protocol.Code) { return n.groups.Group(m.group) }, &protocol.FetchOffsets{
		Member: protocol.Member{GroupID: m.group}, Generation: -1, RequireStable: true, Wanted: []protocol.WantedOffset{{Topic: "source"}},
	})
	if !ok || got.Failed() || got.Offsets[0].Code != protocol.None {
		return -1
	}
	return got.Offsets[0].Offset
}

// trouble breaks links, ends and halts processes and begins leader epochs, now and then, until stop is called; then all is well again.
func (f *fleet) trouble(rng *sim.Stream) (stop func()) {
	over := false
	quiet := func() {
		for _, from := range f.nodes {
			for _, to := range f.nodes {
				*f.sim.Wire(from.host, to.host) = sim.DefaultWire
			}
		}
	}
	var strike func()
	strike = func() {
		if over {
			return
		}
		quiet()
		for _, from := range f.nodes {
			for _, to := range f.nodes {
				wire := f.sim.Wire(from.host, to.host)
				wire.Reset = []float64{0, 0.05, 0.3}[rng.IntN(3)]
				wire.Cut = rng.Chance(0.1)
			}
		}
		n := f.nodes[rng.IntN(3)]
		for t := range f.image.EachTopic {
			if rng.Chance(0.2) {
				f.change(f.leads(n.id, t.Name, int32(n.id)))
			}
		}
		switch draw := rng.IntN(10); {
		case n.process.Dead() || n.process.Paused() || draw > 5:
		case draw < 2:
			n.process.Kill()
			f.sim.After(rng.Exp(time.Second), n.returns)
		case draw < 4:
			n.process.PowerLoss(sim.DrawCrash(rng))
			f.sim.After(rng.Exp(time.Second), n.returns)
		default:
			n.process.Pause()
			f.sim.After(rng.Exp(2*time.Second), n.process.Resume)
		}
		f.sim.After(rng.Exp(2*time.Second), strike)
	}
	strike()
	return func() {
		over = true
		quiet()
		f.until("all nodes are back", func() bool {
			for _, n := range f.nodes {
				if n.process.Dead() || n.process.Paused() {
					return false
				}
			}
			return true
		})
	}
}

// Transactions whose partition, offsets and coordinator are on three different nodes end once and everywhere, whatever becomes of the nodes
// and of the links between them.
func TestTransactionsOverThreeNodesAreExactlyOnce(t *testing.T) {
	lost, markers := 0, 0
	for seed := range uint64(8) {
		f := newFleet(t, 3000+seed, "t")
		rng := f.sim.Stream("movers")
		f.delays = rng
		var movers []*mover
		for node := range protocol.NodeID(3) {
			movers = append(movers, f.newMover(node, (node+2)%3, (node+1)%3, (uint64(node)+seed)%2 == 0))
		}
		stop := f.trouble(rng)
		for _, m := range movers {
			m.init()
		}
		const n = 20
		for m := movers[0]; m != nil; {
			m.move(rng.Chance(0.8))
			m = nil
			for _, other := range movers {
				if other.next < n && (m == nil || rng.Chance(0.5)) {
					m = other
				}
			}
		}
		stop()
		for _, m := range movers {
			lost += m.lost
			markers -= m.ended
			f.until("the last transaction has ended for its group", func() bool { return m.position() == n })
			f.until("and for its partition", func() bool {
				h := m.leader.table.Get(m.target()) // nil while its node has just begun
				return h != nil && h.View().LastStableOffset == h.View().LogEndOffset
			})
			markers += m.check(n)
		}
	}
	if lost < 10 || markers < 10 {
		t.Errorf("only %d questions were lost, and %d markers written twice", lost, markers)
	}
}

// check reads the partition as a reader of committed records, and counts the markers in it.
func (m *mover) check(n int) (markers int) {
	v := m.leader.table.Get(m.target()).View()
	got := committedIn(m.t, v)
	if len(got) != n {
		m.t.Errorf("seed %d, %s: %d numbers came out, %d went in", m.sim.Seed, m.id, len(got), n)
	}
	for i, number := range got {
		if number != strconv.Itoa(i) {
			m.t.Fatalf("seed %d, %s: number %s at place %d", m.sim.Seed, m.id, number, i)
		}
	}
	if err := v.Log.EachBatch(v.LogStartOffset, v.LogEndOffset, make([]byte, 1<<16), func(b record.Batch) error {
		if b.IsControl() {
			markers++
		}
		return nil
	}); err != nil {
		m.t.Fatal(err)
	}
	return markers
}
