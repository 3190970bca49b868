package replica

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/producer"
)

// Who waits for records at a follower looks again when it is another one that should be asked: an idle partition would never say so.
func TestReadersOfAFollowerHearOfItsRole(t *testing.T) {
	var out Out
	config := &protocol.LogConfig{}
	m := NewMachine(Partition{}, 0, producer.NewState(producer.Config{}))
	woken := func() (n int) {
		for _, ok := out.Next(); ok; _, ok = out.Next() {
			n++
		}
		return n
	}
	follow := func(f Follower) func() { return func() { m.Follow(f, config, Log{}, &out) } }
	follow(Follower{Leader: 2, Epoch: 1, InSync: true})()
	for _, c := range []struct {
		what   string
		change func()
		want   int
	}{
		{"nothing", follow(Follower{Leader: 2, Epoch: 1, InSync: true}), 0},
		{"out of sync", follow(Follower{Leader: 2, Epoch: 1}), 1},
		{"another leader", follow(Follower{Leader: 3, Epoch: 2, InSync: true}), 1},
		{"leads itself", func() {
			m.Lead(Term{Self: 1, Epoch: 3, ISR: []protocol.NodeID{1}, Replicas: []protocol.NodeID{1}, MinISR: 1}, config, Log{}, &out)
		}, 1},
	} {
		m.Show()
		m.Step(Now{}, &protocol.AwaitRecords{Head: protocol.Head{ReplyTo: actors.NewPID("n", "reader"), ID: 1}, Deadline: time.Hour}, &out)
		if n := woken(); n != 0 {
			t.Fatalf("before %s: %d readers are woken", c.what, n)
		}
		if c.change(); woken() != c.want {
			t.Errorf("%s: not %d readers are woken", c.what, c.want)
		}
		m.Step(Now{}, &protocol.ForgetAwait{ReplyTo: actors.NewPID("n", "reader"), ID: 1}, &out)
	}
}
