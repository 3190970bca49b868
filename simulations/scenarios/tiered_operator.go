package scenarios

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/simulations/sim"
)

// tieredSettings are those of the operator's topics in a run with an object store.
var tieredSettings = []string{"remote.storage.enable=true", "local.retention.bytes=1"}

// TieredOperator is Operator with tiered topics. The object store counts as a copy. Every fourth seed restores the
// whole cluster from a backup.
func TieredOperator(seed uint64, trace io.Writer) *Result {
	fault := operatorFault{name: "restore cluster", play: (*operator).restoreCluster}
	if seed%4 != 0 {
		fault = operatorFaults[seed%uint64(len(operatorFaults))]
	}
	r := runOperator(seed, fault, drawOperatorTiering(seed), trace)
	r.Scenario = "tiered-operator"
	return r
}

// TieredCombined is Combined with tiered topics. The object store counts as a copy.
func TieredCombined(seed uint64, trace io.Writer) *Result {
	r := runCombined(seed, drawOperatorTiering(seed), trace)
	r.Scenario = "tiered-combined"
	return r
}

// drawOperatorTiering draws limits and, for most seeds, faults of single requests. The scenarios add the outages.
func drawOperatorTiering(seed uint64) *Tiering {
	s := sim.NewStream(seed, "tiered")
	t := drawTiering(s)
	if s.Chance(0.3) {
		t.Faults = sim.QuietBucket
	}
	return t
}

// breakRequests has single requests to the object store fail, until the bucket is healed.
func (o *operator) breakRequests() {
	if o.bucket != nil {
		o.bucket.Faults = o.plan.Tiering.Faults
	}
}

// breakStore begins or ends an outage, a period of 403 or the isolation of one node from the object store.
func (o *operator) breakStore() {
	switch b := o.bucket; o.draw.IntN(4) {
	case 0:
		o.note("store down")
		b.Down = true
	case 1:
		o.note("store denies")
		b.Denied = true
	case 2:
		n := o.nodes[o.draw.IntN(len(o.nodes))]
		o.note("store unreachable from %d", n.id)
		b.Unreachable = n.host
	default:
		o.note("store up")
		b.Down, b.Denied, b.Unreachable = false, false, nil
	}
}

// healStore ends all faults of the object store.
func (o *operator) healStore() {
	if o.bucket != nil {
		o.bucket.Heal()
	}
}

// bucketFiles are the objects that have records, if there is an object store.
func (r *run) bucketFiles() diskFiles {
	files := diskFiles{}
	if r.bucket != nil {
		for key, b := range r.bucket.Objects() {
			if strings.HasSuffix(key, ".log") {
				files[key] = b
			}
		}
	}
	return files
}

// problems returns what the ready nodes report about tiered storage.
func (r *run) problems() (all []partition.RemoteProblem) {
	for _, n := range r.nodes {
		if n.ready() {
			all = append(all, n.life.broker.RemoteStorage().Status(n.life.broker.Table()).Problems...)
		}
	}
	return all
}

func (r *run) reports(kind partition.RemoteProblemKind) bool {
	return slices.ContainsFunc(r.problems(), func(p partition.RemoteProblem) bool { return p.Kind == kind })
}

// administer runs a command of `troupe cluster tiering` on any ready node. It may fail, and is then repeated.
func (o *operator) administer(name string, command func(*partition.RemoteStorage, func(error))) {
	nodes := o.shuffled(o.nodes)
	if i := slices.IndexFunc(nodes, (*node).ready); i >= 0 {
		done := false
		o.note("%s on %d", name, nodes[i].id)
		o.count("tiering: " + name)
		command(nodes[i].life.broker.RemoteStorage(), func(error) { done = true })
		o.until(5*time.Second, func() bool { return done })
	}
}

// claimIfForeign claims the object store if a node asks for that, which only a rollback of the metadata justifies.
func (o *operator) claimIfForeign(rolledBack bool) {
	if rolledBack && o.reports("foreign") {
		o.administer("claim", (*partition.RemoteStorage).Claim)
	}
}

// awaitTiering requires that uploads catch up and that no problem remains.
func (o *operator) awaitTiering() {
	if o.bucket == nil {
		return
	}
	o.healStore()
	defer o.breakRequests()
	o.await(func() error {
		o.claimIfForeign(o.rolledBack)
		return o.tieringPending(func(p partition.RemoteProblem) bool {
			return p.Kind == "set_aside" && slices.ContainsFunc(o.topics, func(t *trackedTopic) bool {
				return t.key == p.Partition && slices.ContainsFunc(t.records, func(r *trackedRecord) bool {
					return r.setAside
				})
			})
		})
	})
}

// restoreCluster restores every node from a backup that lacks the last uploaded records. The cluster must serve them
// from the object store, and must not change that before the claim.
func (o *operator) restoreCluster() {
	backups := map[*node]diskFiles{}
	o.awaitRecovery()
	o.awaitTiering()
	o.stopAtLeast(o.nodes...)
	for _, n := range o.nodes {
		backups[n] = o.files(n, anyFile)
		o.start(n)
	}
	o.await(o.unhealthy)
	o.writeSome()
	o.awaitRecovery()
	o.awaitTiering()
	o.healStore()
	o.sleep(time.Second) // the catalog gets a metadata position that the backup lacks
	o.stopAtLeast(o.nodes...)
	o.until(time.Minute, o.bucket.Idle)
	o.breakRequests()
	o.note("restore all")
	for _, n := range o.nodes {
		o.restore(n, ".", backups[n])
	}
	before := o.bucketKeys()
	o.rolledBack = true
	o.startAll()
	o.await(o.unhealthy)
	if o.draw.Chance(0.5) {
		o.writeSome()
	}
	o.await(func() error {
		if !slices.Equal(before, o.bucketKeys()) {
			o.fail("a restored cluster changes the object store without a claim")
		}
		if !o.reports("foreign") {
			return fmt.Errorf("the restored cluster reports %v", o.problems())
		}
		return nil
	})
	o.awaitTiering()
}

// bucketKeys lists the objects, except those with which nodes test their access.
func (r *run) bucketKeys() (keys []string) {
	for key := range r.bucket.Objects() {
		if !strings.HasPrefix(key, "probe/") {
			keys = append(keys, key)
		}
	}
	return keys
}

// inBucket returns the records in any object.
func (c *combined) inBucket() serials {
	found := serials{}
	for _, b := range c.bucketFiles() {
		found.addFrom(b)
	}
	return found
}

// addUploaded adds the records whose upload a node has seen committed. Other objects may be garbage.
func (c *combined) addUploaded(found serials) {
	stored := c.inBucket()
	for _, t := range c.topics {
		for _, r := range t.records {
			if stored[r.serial] && r.offset < c.uploaded[t.key] {
				found[r.serial] = true
			}
		}
	}
}

// addRemote adds the records that a leader serves from below its own files, and reports whether it served them all.
func (c *combined) addRemote(found serials, n *node, t *trackedTopic) bool {
	v := n.view(t.key)
	for next, attempts := v.LogStartOffset, 0; next < v.LocalStartOffset(); {
		p, err := c.fetch(n, t, next)
		if err == nil && len(p.RecordBatches) > 0 {
			found.addFrom(p.RecordBatches)
			next = endOfBatches(p.RecordBatches)
			continue
		}
		attempts++
		if attempts > 100 || !c.ok() {
			return false
		}
		c.sleep(10 * time.Millisecond)
	}
	return true
}

// settleBucket does what the problems of tiered storage advise, and returns nil once there are none.
func (c *combined) settleBucket() error {
	if c.bucket == nil {
		return nil
	}
	rolledBack := c.seen["disks restored"]+c.seen["disks replaced"]+c.seen["quorums recovered"] > 0
	c.claimIfForeign(rolledBack)
	if c.controller() == nil {
		return errors.New("there is no controller")
	}
	stored := c.inBucket()
	// The records of these reports stay in the object store, from where the operator can export them.
	return c.tieringPending(func(p partition.RemoteProblem) bool {
		if p.Kind != "set_aside" && p.Kind != "unowned" || p.Kind == "unowned" && !rolledBack {
			return false
		}
		for _, t := range c.topics {
			_, known := c.controller().life.broker.Images().Load().TopicByID(t.key.Topic)
			for _, r := range t.records {
				if stored[r.serial] && (t.key == p.Partition || p.Kind == "unowned" && !known) {
					c.excused[r.serial], c.reported[r.serial] = true, true
				}
			}
		}
		return true
	})
}

// endOfBatches is the offset after the last batch of a response that is complete.
func endOfBatches(b []byte) (end int64) {
	for size, err := record.Peek(b); err == nil; size, err = record.Peek(b) {
		end, b = record.Batch(b[:size]).NextOffset(), b[size:]
	}
	return end
}
