package points

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
)

const (
	dataPartitions = 3
	offsetsLog     = dataPartitions
)

// modelTxn reads one partition, writes to some, and then gets its markers one by one.
type modelTxn struct {
	producer int64
	decision Decision
	decided  bool
	commit   bool
	parts    [dataPartitions + 1]*Ended
	previous *modelTxn
}

func (t *modelTxn) unmarked() int {
	return slices.IndexFunc(t.parts[:], func(e *Ended) bool { return e != nil && e.Marker < 0 })
}

// model is a cluster with transactional producers that never wait for a restore point.
type model struct {
	rand    *rand.Rand
	ends    [dataPartitions + 1]int64
	current [3]*modelTxn
	all     []*modelTxn
}

func (m *model) write(t *modelTxn, p int) *Ended {
	if t.parts[p] == nil {
		t.parts[p] = &Ended{Open: Open{Producer: t.producer, First: m.ends[p]}, Marker: -1}
	}
	m.ends[p]++
	t.parts[p].Next = m.ends[p]
	return t.parts[p]
}

func (m *model) stable(p int) int64 {
	stable := m.ends[p]
	for _, t := range m.current {
		if t != nil && t.parts[p] != nil && t.parts[p].Marker < 0 {
			stable = min(stable, t.parts[p].First)
		}
	}
	return stable
}

func (m *model) step() {
	producer := m.rand.IntN(len(m.current))
	t, p := m.current[producer], m.rand.IntN(dataPartitions)
	switch choice := m.rand.IntN(4); {
	case t == nil || t.decided && t.unmarked() < 0:
		m.current[producer] = &modelTxn{producer: int64(producer), previous: t}
		m.all = append(m.all, m.current[producer])
		m.write(m.current[producer], p)
	case t.decided:
		for e := t.parts[p]; e == nil || e.Marker >= 0; e = t.parts[p] {
			p = m.rand.IntN(len(t.parts))
		}
		t.parts[p].Marker, t.parts[p].Commit, t.parts[p].Decision = m.ends[p], t.commit, t.decision
		m.ends[p]++
	case choice == 0:
		t.decided, t.commit = true, m.rand.IntN(4) > 0
		t.decision = Decision{Time: int64(len(m.all))<<16 + int64(slices.Index(m.all, t)) + 1}
	case choice == 1:
		e := m.write(t, offsetsLog)
		e.Reads = append(e.Reads, Read{Topic: "t", Partition: int32(p), Offset: m.stable(p)})
	default:
		m.write(t, p)
	}
}

func (m *model) run(most int) {
	for range m.rand.IntN(most + 1) {
		m.step()
	}
}

// barrier waits for the markers of the commits that have been decided.
func (m *model) barrier() {
	for _, t := range slices.Clone(m.all) {
		for wanted := t.decided && t.commit; wanted && t.unmarked() >= 0; {
			m.step()
		}
	}
}

// see takes the marks, each in a random order of the partitions while the producers go on.
func (m *model) see() []Seen {
	seen := make([]Seen, len(m.ends))
	for mark := range Marks {
		if mark == MarkSeed || mark == MarkLast {
			m.barrier()
		}
		for _, p := range m.rand.Perm(len(seen)) {
			m.run(12)
			seen[p].Marks[mark] = m.ends[p]
		}
	}
	for p := range seen {
		s := &seen[p]
		s.Log = &Log{Topic: "t", Partition: protocol.TopicPartition{Partition: int32(p)}, End: s.Marks[MarkLast]}
		for _, t := range m.all {
			switch e := t.parts[p]; {
			case e == nil || e.First >= s.End:
			case e.Marker < 0 || e.Marker >= s.End:
				s.Open = append(s.Open, e.Open)
			case e.Marker >= s.Marks[MarkFirst]:
				s.Ended = append(s.Ended, *e)
			}
		}
		slices.SortFunc(s.Ended, func(a, b Ended) int { return int(a.Marker - b.Marker) })
	}
	return seen
}

// visible returns whether a read_committed consumer of the restored cuts sees all of a transaction, or fails if it sees
// a part.
func (t *modelTxn) visible(cuts []Cut) (all bool, err error) {
	shown, hidden := 0, 0
	for p, e := range t.parts {
		if e == nil {
			continue
		}
		cut, marked := cuts[p], e.Marker >= 0 && e.Marker < cuts[p].End
		i := slices.IndexFunc(cut.Open, func(o Ending) bool { return o.Producer == e.Producer && o.First == e.First })
		committed := marked && e.Commit || i >= 0 && cut.Open[i].Commit
		switch {
		case e.First < cut.End && marked == (i >= 0):
			return false, fmt.Errorf("partition %d has not exactly one marker", p)
		case !committed:
			hidden++
		case e.Next > cut.End:
			return false, fmt.Errorf("partition %d lacks some of its records", p)
		default:
			shown++
		}
	}
	if shown > 0 && (hidden > 0 || !t.commit) {
		return false, fmt.Errorf("committed: %t, visible in %d of %d partitions", t.commit, shown, shown+hidden)
	}
	return shown > 0, nil
}

// causes returns the committed transactions that came before a transaction in its producer or in what it has read.
func (m *model) causes(t *modelTxn) (out []*modelTxn) {
	for before := t.previous; before != nil; before = before.previous {
		out = append(out, before)
	}
	for _, read := range t.reads() {
		for _, source := range m.all {
			if e := source.parts[read.Partition]; e != nil && e.First < read.Offset {
				out = append(out, source)
			}
		}
	}
	return slices.DeleteFunc(out, func(c *modelTxn) bool { return !c.commit })
}

func (t *modelTxn) reads() []Read {
	if t.parts[offsetsLog] == nil {
		return nil
	}
	return t.parts[offsetsLog].Reads
}

func (m *model) check(cuts []Cut, required []*modelTxn) error {
	visible := map[*modelTxn]bool{}
	for i, t := range m.all {
		var err error
		visible[t], err = t.visible(cuts)
		if err != nil {
			return fmt.Errorf("transaction %d: %w", i, err)
		}
	}
	for i, t := range m.all {
		if !visible[t] {
			continue
		}
		required = append(required, m.causes(t)...)
		if slices.ContainsFunc(t.reads(), func(r Read) bool { return r.Offset > cuts[r.Partition].End }) {
			return fmt.Errorf("transaction %d has read beyond the point", i)
		}
	}
	if i := slices.IndexFunc(required, func(t *modelTxn) bool { return !visible[t] }); i >= 0 {
		return fmt.Errorf("transaction %d is missing", slices.Index(m.all, required[i]))
	}
	return nil
}

func TestRestorePointHasWholeTransactionsAndTheirCauses(t *testing.T) {
	grown, completed := 0, 0
	for seed := range uint64(3000) {
		m := &model{rand: rand.New(rand.NewPCG(seed, 0))}
		m.run(60)
		earlier := slices.DeleteFunc(slices.Clone(m.all), func(t *modelTxn) bool { return !t.commit })
		seen := m.see()
		differing, err := Resolve(seen)
		var cuts []Cut
		for _, s := range seen {
			cut, ok := differing[s.Partition]
			if !ok {
				cut = Cut{End: s.End}
			}
			cuts = append(cuts, cut)
			if cut.End > s.Marks[MarkSeed] {
				grown++
			}
			if slices.ContainsFunc(cut.Open, func(e Ending) bool { return e.Commit }) {
				completed++
			}
		}
		if err == nil {
			err = m.check(cuts, earlier)
		}
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
	if grown < 100 || completed < 100 {
		t.Errorf("only %d cuts grew, and %d needed a commit marker", grown, completed)
	}
}

func TestMirrorTopicEndsAtItsLastStableOffset(t *testing.T) {
	s := Seen{Log: &Log{End: 9, Open: []Open{{First: 4, Next: 9}}}}
	s.Window = Window{Marks: [Marks]int64{9, 9, 9, 9, 9}, Mirrored: true, Stable: 4}
	cuts, err := Resolve([]Seen{s})
	if c := cuts[s.Partition]; err != nil || c.End != 4 || len(c.Open) > 0 {
		t.Errorf("%+v, %v", c, err)
	}
}

func TestPlainPositionsEndBeforeTheData(t *testing.T) {
	s := Seen{Log: &Log{End: 9, Kind: Positions}, Window: Window{Marks: [Marks]int64{1, 3, 5, 7, 9}}}
	cuts, err := Resolve([]Seen{s})
	if c := cuts[s.Partition]; err != nil || c.Plain != 3 || c.End != 5 {
		t.Errorf("%+v, %v", c, err)
	}
}
