package scenarios

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	broker "github.com/troupe-broker/troupe/cmd/node"
	"github.com/troupe-broker/troupe/transport/peer"
)

func (b *branchRun) configureNode(n *node, c *broker.Config) {
	c.Restore = b.restore
	c.ObjectStore = branchStore{c.ObjectStore, b}
	n.host.Process().Check = func() {
		if n.life != nil {
			n.life.traceStep()
		}
	}
}

// branchStore holds that a branch changes only its own objects and pins. It has no other access to the bucket.
type branchStore struct {
	env.ObjectStore
	branch *branchRun
}

func (s branchStore) Create(key string, data []byte, done func(error)) {
	s.check(key)
	s.ObjectStore.Create(key, data, done)
}

func (s branchStore) Delete(keys []string, done func(error)) {
	for _, key := range keys {
		s.check(key)
	}
	s.ObjectStore.Delete(keys, done)
}

func (s branchStore) check(key string) {
	r := s.branch.restore
	pin := strings.HasPrefix(key, "backups/"+r.Series+"/pins/") && strings.Contains(key, "-"+r.ID+"-")
	if !pin && !strings.HasPrefix(key, "restored/"+r.ID+"/") {
		s.branch.fail("the branch changes %s", key)
	}
}

// checkLink sees every message to an actor of the original, and checks that it never has a link to the branch. A node
// can neither register nor gossip without one, because the original connects back to each node that connects to it.
func (b *branchRun) checkLink(n *node, msg any) {
	if m, ok := msg.(*peer.Changed); ok && m.Up && strings.HasPrefix(m.Peer.Reached, "branch-") {
		b.fail("%s has a link to %s", n.host.Name, m.Peer.Reached)
	}
}

// checkTopics holds that the branch has only the selected topics, and still borrows their records if it must not copy.
func (b *branchRun) checkTopics() {
	if !b.ok() || len(b.copies) == 0 {
		return
	}
	first := b.nodes[0].life.broker
	for t := range first.Images().Load().EachTopic {
		if !protocol.IsInternal(t.Name) && !slices.Contains(b.restore.Selection, t.Name) {
			b.fail("the branch has the topic %s, which is not in %v", t.Name, b.restore.Selection)
		}
	}
	borrowed := slices.ContainsFunc(b.copies, func(c *restoredTopic) bool {
		return c.source != b.secret && len(b.expected(c, 0).records) > 0
	})
	if _, restores := first.BackupStatus(); b.restore.NoCopy && borrowed && restores[0].Independent {
		b.fail("the branch has copied its records")
	}
}
