package scenarios

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
)

// trackedTopic is a topic of one partition with its acknowledged records.
type trackedTopic struct {
	name    string
	key     protocol.TopicPartition
	records []*trackedRecord
}

type trackedRecord struct {
	serial     int
	offset     int64
	key        []byte
	stored     []byte // its batch from the CRC on, which no broker changes
	aborted    bool
	superseded bool // compaction may remove it
	setAside   bool // an unclean election removed it from the log; a disk must still have it
}

func (r *trackedRecord) inLog() bool { return !r.superseded && !r.setAside }

func (f diskFiles) contain(r *trackedRecord) bool {
	for _, b := range f {
		if bytes.Contains(b, r.stored) {
			return true
		}
	}
	return false
}

func (n *node) leads(key protocol.TopicPartition) bool {
	v := n.view(key)
	return n.ready() && v != nil && v.Leader
}

// leader is the node that leads in the latest epoch, or nil.
func (o *operator) leader(key protocol.TopicPartition) (latest *node) {
	for _, n := range o.nodes {
		if n.leads(key) && (latest == nil || n.view(key).LeaderEpoch > latest.view(key).LeaderEpoch) {
			latest = n
		}
	}
	return latest
}

// checkCopies requires an intact copy of each record in some file. No fault touches all copies, so the cluster has
// destroyed a record that has none. Once the node has opened its logs, a flush journal counts only for their tails.
func (o *operator) checkCopies() {
	disks := []diskFiles{o.bucketFiles()}
	for _, n := range o.nodes {
		replayed := !slices.ContainsFunc(o.topics, func(t *trackedTopic) bool { return n.view(t.key) == nil })
		disks = append(disks, o.files(n, func(name string) string {
			if isMetadata(name) || replayed && strings.Contains(name, "flush-journal") {
				return ""
			}
			return name
		}), diskFiles{"tails": o.journaledTails(n)})
	}
	for _, t := range o.topics {
		for _, r := range t.records {
			if !r.superseded && !slices.ContainsFunc(disks, func(f diskFiles) bool { return f.contain(r) }) {
				o.fail("the last copy of %s@%d was destroyed", t.name, r.offset)
			}
		}
	}
}

// consume reads a topic from one node and checks what it is served. An error is no violation: a node may refuse.
func (o *operator) consume(n *node, t *trackedTopic) error {
	for next := int64(0); o.ok(); {
		led := n.leads(t.key)
		p, err := o.fetch(n, t, next)
		if err != nil {
			return fmt.Errorf("node %d does not serve %s@%d: %w", n.id, t.name, next, err)
		}
		from := next
		if next = o.checkServed(n, t, p, from); next > from {
			continue
		}
		for _, r := range slices.Backward(t.records) {
			if r.inLog() && r.offset >= next {
				// A leader that has yet to hear of its successor serves a prefix, as a follower does.
				if led && o.leader(t.key) == n && n.view(t.key).LogEndOffset <= r.offset {
					o.fail("leader %d serves a log that ends before %s@%d", n.id, t.name, r.offset)
				}
				return fmt.Errorf("node %d serves %s only up to offset %d of %d", n.id, t.name, next, r.offset)
			}
		}
		break
	}
	return nil
}

// checkServed compares a response with the records acknowledged in its range, and returns the next offset to fetch.
func (o *operator) checkServed(n *node, t *trackedTopic, p *kmsg.FetchResponseTopicPartition, next int64) int64 {
	for rest := p.RecordBatches; len(rest) > 0; {
		size, err := record.Peek(rest)
		if err != nil || record.Batch(rest[:size]).Verify() != nil {
			o.fail("node %d serves a corrupt batch at %s@%d", n.id, t.name, next)
			break
		}
		b := record.Batch(rest[:size])
		aborted := slices.ContainsFunc(p.AbortedTransactions,
			func(a kmsg.FetchResponseTopicPartitionAbortedTransaction) bool {
				return a.ProducerID == b.ProducerID() && a.FirstOffset == b.BaseOffset()
			})
		for _, r := range t.records {
			switch {
			case !r.inLog() || r.offset < next || r.offset > b.LastOffset():
			case r.offset != b.BaseOffset() || !bytes.HasSuffix(b, r.stored):
				o.fail("node %d serves a log without %s@%d", n.id, t.name, r.offset)
			case r.aborted != aborted:
				o.fail("node %d serves %s@%d with aborted=%v", n.id, t.name, r.offset, aborted)
			}
		}
		o.read++
		next, rest = b.NextOffset(), rest[size:]
	}
	return next
}

// probe reads from every node and may write to every leader. The cluster is degraded, so requests may fail.
func (o *operator) probe() {
	if o.clientsWait {
		return
	}
	write := o.draw.Chance(0.3)
	for _, n := range o.nodes[:3] {
		for _, t := range o.topics {
			_ = o.consume(n, t)
			if write && t.name == plainTopic && n.leads(t.key) {
				_ = o.produce(n, t)
			}
		}
	}
}

// unhealthy returns nil if all nodes are ready, each sees every ISR full, and three nodes vote.
func (o *operator) unhealthy() error {
	for _, n := range o.nodes {
		if !n.ready() {
			return fmt.Errorf("node %d is not ready", n.id)
		}
		for t := range n.life.broker.Images().Load().EachTopic {
			for i, p := range t.EachPartition {
				key := protocol.TopicPartition{Topic: t.ID, Partition: i}
				offline := slices.Contains(p.Replicas, n.id) && n.view(key) == nil
				if offline || p.Leader == protocol.NoNode || len(p.ISR) < len(p.Replicas) {
					return fmt.Errorf("node %d sees %s with leader %d, ISR %v, ELR %v, offline=%v",
						n.id, t.Name, p.Leader, p.ISR, p.ELR(), offline)
				}
			}
		}
	}
	if voters := o.voters(); len(voters) < 3 {
		return fmt.Errorf("node %d sees the voters %v", o.nodes[0].id, voters)
	}
	return nil
}

// awaitRecovery requires that the cluster becomes healthy and that every replica serves every record.
func (o *operator) awaitRecovery() {
	o.await(func() error {
		o.applyFixes()
		if err := o.unhealthy(); err != nil {
			o.probe()
			return err
		}
		for _, n := range o.nodes[:3] {
			for _, t := range o.topics {
				if err := o.consume(n, t); err != nil {
					return err
				}
			}
		}
		return nil
	})
	o.checkCopies()
}
