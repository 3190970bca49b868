package scenarios

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	broker "github.com/troupe-broker/troupe/cmd/node"
	"github.com/troupe-broker/troupe/partition/status"
	"github.com/troupe-broker/troupe/simulations/sim"
)

const (
	firstStore, secondStore = "file:///simulated", "file:///second"

	movesDone     = "stores moved and deleted"
	movesReversed = "moves reversed"
	copiesNamed   = "copies of the store named"
	copiesMounted = "copies of the store mounted"
)

var sometimesMoved = []string{readFromBucket, movesDone, movesReversed, copiesNamed, copiesMounted}

// tieredMove is Tiered with an operator who moves the store back and forth, and deletes each one that the cluster says
// it has left. The operator may begin with a mistake: a rolling restart onto a copy, under a new URL or the same one.
func tieredMove(seed uint64, trace io.Writer) *Result {
	plan := drawTieredPlan(seed)
	plan.Tiering.Moves = true
	r := RunPlan(seed, plan, trace)
	r.Scenario = "tiered-move"
	return r
}

// mount is what a node is started with.
type mount struct {
	protocol.StoreLocations
	// swapped says that each URL leads to the other one's bucket.
	swapped bool
}

// storeMover is the operator of tieredMove.
type storeMover struct {
	*run
	buckets [2]*sim.Bucket
	wanted  mount
	mounts  map[*node]mount
	// mistaken says that wanted names a copy without the previous store.
	mistaken bool
	// active is the latest that any node has seen.
	active protocol.ActiveStore
	// copiedAt is the last catalog entry that both mounted copies have had.
	copiedAt int64
}

func newStoreMover(r *run) *storeMover {
	m := &storeMover{run: r, buckets: [2]*sim.Bucket{r.bucket, newBucket(r.world)}, mounts: map[*node]mount{}}
	m.wanted.Own = firstStore
	return m
}

func (m *storeMover) bucketAt(url string, swapped bool) *sim.Bucket {
	if (url == secondStore) != swapped {
		return m.buckets[1]
	}
	return m.buckets[0]
}

// connect gives a process the stores of its node.
func (m *storeMover) connect(n *node, p *sim.Process, c *broker.Config) {
	swapped := m.mounts[n].swapped
	c.ObjectStore = nil
	c.OpenStore = func(url string) (env.ObjectStore, error) { return m.bucketAt(url, swapped).Client(p), nil }
}

// step restarts one node, or changes what the operator wants.
func (m *storeMover) step(s *sim.Stream) {
	m.buckets[1].Faults = m.plan.Tiering.Faults
	m.buckets[1].Down = m.plan.Tiering.Outages > 0 && s.Chance(0.1)
	m.observe()
	outdated := m.outdated()
	switch {
	case m.wanted == mount{StoreLocations: protocol.StoreLocations{Own: firstStore}}:
		m.begin(s)
	case m.mistaken && s.Chance(0.2):
		m.correct()
	case len(outdated) > 0:
		if m.mistaken && !m.wanted.swapped {
			m.buckets[1].CopyFrom(m.buckets[0])
		}
		m.restart(outdated[0], s.Chance(0.7))
	case m.mistaken, m.active.Move.From == "":
	case m.deleteIfMoved() == nil && s.Chance(0.3), s.Chance(0.05):
		m.count(movesReversed)
		m.wanted.Own, m.wanted.Previous = m.wanted.Previous, m.wanted.Own
	}
}

func (m *storeMover) begin(s *sim.Stream) {
	if m.active.Sequence < 5 {
		return
	}
	switch s.IntN(4) {
	case 0:
		m.count(copiesNamed)
		m.wanted.Own = secondStore
		m.mistaken = true
	case 1:
		m.count(copiesMounted)
		m.buckets[1].CopyFrom(m.buckets[0])
		m.copiedAt = lastEntry(m.buckets[0])
		m.wanted.swapped = true
		m.mistaken = true
	default:
		m.correct()
	}
}

// correct begins the documented procedure. Of two mounted copies, it goes on with the one that the cluster has chosen.
func (m *storeMover) correct() {
	if m.mistaken && m.wanted.swapped {
		chosen := slices.DeleteFunc(slices.Clone(m.buckets[:]), func(b *sim.Bucket) bool { return !m.hasActive(b) })
		if len(chosen) != 1 {
			return
		}
		m.wanted.swapped = chosen[0] == m.buckets[1]
	}
	m.mistaken = false
	m.wanted.StoreLocations = protocol.StoreLocations{Own: secondStore, Previous: firstStore}
}

// hasActive reports whether a bucket has the last entry that the metadata has recorded.
func (m *storeMover) hasActive(b *sim.Bucket) bool {
	m.observe()
	if m.active.Sequence <= m.copiedAt { // either copy may have replaced it with a snapshot since
		return true
	}
	data := maps.Collect(b.Objects())[fmt.Sprintf("catalog/%020d.json.gz", m.active.Sequence)]
	r, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return false
	}
	text, err := io.ReadAll(r)
	return err == nil && bytes.Contains(text, []byte(m.active.Entries[len(m.active.Entries)-1]))
}

// lastEntry returns the sequence of a bucket's newest catalog entry.
func lastEntry(b *sim.Bucket) (last int64) {
	for key := range b.Objects() {
		var sequence int64
		if _, err := fmt.Sscanf(key, "catalog/%d.json.gz", &sequence); err == nil {
			last = max(last, sequence)
		}
	}
	return last
}

// observe notes the latest metadata of the ready nodes.
func (m *storeMover) observe() {
	for _, n := range m.nodes {
		if !n.ready() {
			continue
		}
		if s := n.life.broker.Images().Load().ActiveStore(); s.Version > m.active.Version {
			m.active = s
		}
	}
}

func (m *storeMover) outdated() []*node {
	return slices.DeleteFunc(slices.Clone(m.nodes), func(n *node) bool {
		has, changed := m.mounts[n]
		return has == m.wanted || !changed && m.wanted.Previous == "" && !m.mistaken
	})
}

func (m *storeMover) restart(n *node, cleanly bool) {
	m.mounts[n] = m.wanted
	if n.overrides == nil {
		n.overrides = map[string]string{}
	}
	n.overrides[config.RemoteURL] = m.wanted.Own
	n.overrides[config.PreviousRemoteURL] = m.wanted.Previous
	if cleanly && n.ready() && !n.life.process.Paused() {
		n.stopCleanly()
	} else {
		n.crash(false)
	}
}

// finish completes the last rolling restart, once the other faults have ended.
func (m *storeMover) finish() {
	m.buckets[1].Heal()
	if m.mistaken && m.wanted.swapped { // the cluster cannot choose while its only nodes are on a stale copy
		m.wanted.swapped = !m.hasActive(m.buckets[0]) ||
			m.hasActive(m.buckets[1]) && lastEntry(m.buckets[1]) > lastEntry(m.buckets[0])
		for _, n := range m.outdated() {
			m.restart(n, false)
		}
		m.until(livenessMax, func() bool { return m.hasActive(m.buckets[0]) != m.hasActive(m.buckets[1]) })
		m.wanted.swapped = true
	}
	if m.mistaken {
		m.correct()
	}
	for _, n := range m.outdated() {
		m.restart(n, false)
	}
}

// deleteIfMoved empties the previous store if every node says that the move is done, and otherwise returns why not.
func (m *storeMover) deleteIfMoved() error {
	if m.wanted.Previous == "" {
		return nil
	}
	for _, n := range m.nodes {
		if !n.ready() {
			return fmt.Errorf("node %d is not ready", n.id)
		}
		move := n.life.broker.RemoteStorage().Status(n.life.broker.Table()).Move
		if move == nil || move.State != status.MoveDone || move.To != m.wanted.Own {
			return fmt.Errorf("node %d has the move %+v", n.id, move)
		}
	}
	previous := m.bucketAt(m.wanted.Previous, m.wanted.swapped)
	if keys := slices.Sorted(maps.Keys(maps.Collect(previous.Objects()))); len(keys) > 0 {
		m.count(movesDone)
		previous.Remove(keys)
	}
	return nil
}

// moveStep is the mean time between the operator's steps.
const moveStep = 400 * time.Millisecond

// storedObjects yields those of all the run's stores for tiered storage.
func (r *run) storedObjects(yield func(string, []byte) bool) {
	buckets := []*sim.Bucket{r.bucket}
	if r.storeMover != nil {
		buckets = r.storeMover.buckets[:]
	}
	for _, b := range buckets {
		for key, data := range b.Objects() {
			if !yield(key, data) {
				return
			}
		}
	}
}
