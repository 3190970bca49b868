package scenarios

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/partition/backup"
)

const rotatedKey = "new-" + backupKey

// planOperation chooses what the operator does after the faults, in some runs.
func (b *backupRun) planOperation() {
	switch b.world.Stream("operation").IntN(8) {
	case 0:
		b.operation = b.rotateKey
	case 1:
		b.operation = b.excludeTopic
	case 2, 3, 4:
		if len(b.nodes) > 2 {
			b.operation = b.outlastNode
		}
	}
}

// rollSetting restarts each node with a setting. Points and health must continue between the restarts.
func (b *backupRun) rollSetting(key, value string) {
	for _, n := range b.shuffled(b.nodes) {
		n.overrides[key] = value
		old := n.life
		b.await(func() error {
			if n.life != old {
				return b.unready()
			}
			n.stopCleanly()
			return fmt.Errorf("node %d has not restarted", n.id)
		})
		b.awaitPoint()
		b.await(b.unhealthy)
	}
	b.awaitPoint()
}

func (b *backupRun) unhealthy() error {
	if err := b.unready(); err != nil {
		return err
	}
	for _, n := range b.nodes {
		if status, _ := n.life.broker.BackupStatus(); status.Problem != "" {
			return errors.New(status.Problem)
		}
	}
	return nil
}

// rotateKey holds that the new key alone restores the points after the rolling restart.
func (b *backupRun) rotateKey() {
	b.rollSetting(config.BackupKey, rotatedKey+","+backupKey)
	if b.ok() && b.readPointWith(b.points[len(b.points)-1].Point, rotatedKey) != nil {
		b.count("keys rotated")
	}
}

func (b *backupRun) excludeTopic() {
	name := b.modelled[b.draw.IntN(tableTopic+1)].name
	b.excludable = []string{name}
	b.rollSetting(config.BackupExclude, name[:3]+"*,_*")
	if b.ok() && !slices.Equal(b.points[len(b.points)-1].Excluded, b.excludable) {
		b.fail("the last point does not exclude %s", name)
	}
	b.count("topics excluded")
}

// outlastNode keeps a node down until a new point lacks only partitions with a replica there, and the status says so.
func (b *backupRun) outlastNode() {
	b.await(b.unready)
	n, since := b.nodes[b.draw.IntN(len(b.nodes))], b.world.Now()
	if !b.ok() || n.restarting {
		return
	}
	n.restarting = true
	n.crash(false)
	b.await(func() error {
		if len(b.points) == 0 || b.points[len(b.points)-1].after <= since {
			return fmt.Errorf("there is no restore point without node %d: %s", n.id, b.describeBackups())
		}
		return b.misreported(b.points[len(b.points)-1], n.id)
	})
	n.bootLater()
	b.awaitPoint()
	b.await(b.unhealthy)
}

func (b *backupRun) misreported(p *restorePoint, down protocol.NodeID) error {
	for _, n := range b.nodes {
		if !n.ready() {
			continue
		}
		status, _ := n.life.broker.BackupStatus()
		if strings.Contains(status.Problem, "is partial") != (len(p.Lacking) > 0) {
			return fmt.Errorf("%v lacks %v, and node %d reports %q", p, p.Lacking, n.id, status.Problem)
		}
		for _, l := range p.Lacking {
			t, ok := n.life.broker.Images().Load().Topic(l.Topic)
			if !ok {
				continue
			}
			if part, _ := t.Partition(l.Partition); !slices.Contains(part.Replicas, down) {
				return fmt.Errorf("%v lacks %v, which node %d does not have", p, l, down)
			}
		}
	}
	return nil
}

// checkNoAlarm holds that neither expiry nor a fault is taken for damage. An alarm outlasts its points.
func (b *backupRun) checkNoAlarm() {
	for _, n := range b.nodes {
		if !n.ready() {
			continue
		}
		if alarm := n.life.broker.Images().Broker().String(config.BackupDamage); alarm != "" {
			b.fail("no object was damaged, but node %d reports: %s", n.id, alarm)
		}
	}
}

// lack returns what a point says that it lacks of a partition, or nil.
func (p *restorePoint) lack(topic string, partition int32) *backup.Lack {
	for i, l := range p.Lacking {
		if l.Topic == topic && l.Partition == partition {
			return &p.Lacking[i]
		}
	}
	return nil
}

// omits reports whether a point says that it may not have a record.
func (p *restorePoint) omits(w *write) bool {
	t := w.log.topic
	if l := p.lack(t.name, w.log.key.Partition); l != nil {
		// Compaction may have replaced it by a record that the point lacks, and a loss reuses offsets.
		return w.offset < 0 || w.offset >= l.From || t.compacted || len(w.log.losses) > 0
	}
	return slices.Contains(p.Excluded, t.name)
}

// checkOmissions holds that a point excludes only what it was told to, and keeps what the previous one has of a
// partition that it lacks.
func (b *backupRun) checkOmissions(p *restorePoint) {
	if len(p.Excluded) > 0 && !slices.Equal(p.Excluded, b.excludable) {
		b.fail("%v excludes %v", p, p.Excluded)
	}
	previous := &restorePoint{}
	if n := len(b.series.unexpired); n > 0 {
		previous = b.series.unexpired[n-1]
	}
	p.decided = p.after
	if p.lack(protocol.TransactionsTopic, 0) != nil {
		b.count("points without the transaction coordinator")
		p.decided = previous.decided
	}
	for _, t := range b.modelled {
		for _, l := range t.logs {
			was, now := previous.logs[l.key], p.logs[l.key]
			if p.lack(t.name, l.key.Partition) == nil || was == nil || now == nil {
				continue
			}
			b.count("partitions that a point lacks")
			dropped := func(r stored) bool { return r.offset >= now.start && !slices.Contains(now.records, r) }
			if now.end < was.end || !t.compacted && t != b.lossy && slices.ContainsFunc(was.records, dropped) {
				b.fail("%v has less of %v than %v", p, l, previous)
			}
		}
	}
}
