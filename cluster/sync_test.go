package cluster

import (
	"testing"
	"time"
)

func TestSyncBringsWhatANodeThatIsInTouchLacks(t *testing.T) {
	v := threeVoters(t)
	leader := v.leader()
	slow := v.nodes[int(leader.id)%3]
	for slow.delay < 4*time.Second {
		slow.delay += 200 * time.Millisecond
		v.w.RunFor(500 * time.Millisecond)
	}
	has := func(n *voter) bool {
		_, exists := n.images.Load().Topic("a")
		return exists
	}
	v.create(leader, "a")
	v.until("the topic is committed", func() bool { return has(leader) })
	request := slow.images.RequestSync()
	v.w.RunFor(3 * time.Second)
	if slow.images.MayLag() || has(slow) || slow.images.Synced() >= request {
		t.Fatalf("may lag: %v, has the topic: %v, synced: %d", slow.images.MayLag(), has(slow), slow.images.Synced())
	}
	v.until("synced", func() bool {
		slow.images.RequestSync() // later requests do not hold it up
		return slow.images.Synced() >= request
	})
	if !has(slow) {
		t.Error("it is synced without the topic")
	}
}

func TestSyncNeedsAQuorum(t *testing.T) {
	v := threeVoters(t)
	for _, n := range []*voter{v.leader(), v.nodes[0], v.nodes[1]} {
		first := n.images.RequestSync()
		v.until("synced", func() bool { return n.images.Synced() == first })
		n.cut = true
		second := n.images.RequestSync()
		v.w.RunFor(10 * time.Second)
		if n.images.Synced() != first {
			t.Errorf("node %d is synced while it is cut off", n.id)
		}
		n.cut = false
		v.until("synced again", func() bool { return n.images.Synced() == second })
	}
}
