package node

import (
	"slices"
	"testing"
	"time"
)

// restartWith restarts a node with more settings and waits until it is back in every ISR.
func (c *copies) restartWith(s *ship, more ...string) {
	c.t.Helper()
	c.world.RunFor(2 * time.Second)
	s.Process().Kill()
	s.more = append(s.more, pairs(more...)...)
	s.boot(3)
	c.ready(s)
	c.whole()
	c.world.RunFor(time.Second) // all nodes know the leaders
}

func TestSettingsChangeWhenAllNodesAgree(t *testing.T) {
	c := newCopies(t, "logs")
	expect := func(topic string, factor int16, minISR int32) {
		t.Helper()
		if row := c.ships[0].create(topic, 1); row.ReplicationFactor != factor {
			t.Errorf("%s: %+v", topic, row)
		}
		for _, s := range c.ships {
			if got := s.node.Table().Get(c.at(0)).View().Config.MinInsyncReplicas; got != minISR {
				t.Errorf("%s: %s has min.insync.replicas=%d", topic, s.Name, got)
			}
		}
	}
	change := []string{"default.replication.factor", "2", "min.insync.replicas", "1"}
	for _, s := range c.ships[:2] {
		c.restartWith(s, change...)
		expect("after-"+s.Name, 3, 2)
		if !slices.Contains(s.log, "a setting keeps the cluster's value until all nodes have the new one") {
			t.Errorf("%s does not warn: %q", s.Name, s.log)
		}
	}
	last := c.ships[2]
	last.Process().Kill()
	c.world.RunFor(5 * time.Second) // a changed node is the controller
	last.boot(3)
	c.ready(last)
	expect("changed-controller", 3, 2)
	c.restartWith(last, change...)
	expect("agreed", 2, 1)
}

func TestThePeerSecretIsIntroducedAndRotatedNodeByNode(t *testing.T) {
	c := newCopies(t, "logs")
	for _, round := range [][]string{
		{"peer.secret.accepted", "old"},
		{"peer.secret", "old", "peer.secret.accepted", "", "peer.secret.required", "false"},
		{"peer.secret.required", "true"},
		{"peer.secret.accepted", "new"},
		{"peer.secret", "new", "peer.secret.accepted", "old"},
		{"peer.secret.accepted", ""},
	} {
		for _, s := range c.ships {
			c.restartWith(s, round...)
			c.until("all nodes linked", func() bool {
				return !slices.ContainsFunc(c.ships, func(s *ship) bool { return len(s.node.links.Linked()) < 2 })
			})
			c.produce(1)
		}
	}
	c.same()
}
