package scenarios

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/backup"
	"github.com/troupe-broker/troupe/simulations/sim"
)

// restoredTopic is a topic that a restore has created.
type restoredTopic struct {
	// modelTopic has what is written after the restore.
	*modelTopic
	source *modelTopic
	point  *restorePoint
	groups bool
	// loaded is when a restore of the secret topic had written all its records, at the latest.
	loaded time.Duration
}

// BackupRestore is Backup with restores under the same faults: of topics in the running cluster, or for odd seeds of
// the whole cluster onto empty disks. In the end the backup is deleted, and the restored topics must still be there.
func BackupRestore(seed uint64, trace io.Writer) *Result {
	return runBackup("backup-restore", seed, trace, func(b *backupRun) {
		var readers []*script
		if seed%2 == 0 {
			b.underFaults(b.plan.Span, func() {
				b.startWorkloads()
				for i := range 2 {
					readers = append(readers, b.spawn(fmt.Sprint("copy-", i), (*script).restoreTopic))
				}
			})
		} else {
			b.underFaults(b.plan.Span*2/3, b.startWorkloads)
			b.restoreOntoEmptyDisks()
			b.underFaults(b.plan.Span/2, func() { readers = b.readCopies("early") })
		}
		b.awaitScripts(readers)
		b.awaitPoint()
		b.await(b.dependent)
		b.deleteBackup()
		b.awaitScripts(b.readCopies("late"))
		b.awaitPoint()
	})
}

func (b *backupRun) awaitScripts(scripts []*script) {
	b.await(func() error {
		if i := slices.IndexFunc(scripts, func(s *script) bool { return !s.done }); i >= 0 {
			return fmt.Errorf("%s has not finished: %s", scripts[i].name, b.describeBackups())
		}
		return nil
	})
}

// dependent returns nil once no restore needs the backup.
func (b *backupRun) dependent() error {
	if err := b.unready(); err != nil {
		return err
	}
	for _, n := range b.nodes {
		_, restores := n.life.broker.BackupStatus()
		if slices.ContainsFunc(restores, func(p backup.Progress) bool { return !p.Independent }) {
			return fmt.Errorf("a restore still needs the backup: %s", b.describeBackups())
		}
	}
	return nil
}

// restoreTopic restores one under the script's name, and reads it at once.
func (s *script) restoreTopic() {
	s.wait(s.rng.Duration(s.plan.Span/3, s.plan.Span), nil)
	source := s.modelled[s.rng.IntN(len(s.modelled))]
	if source.name == "scratch" {
		source = s.modelled[tableTopic] // the name may stand for several
	}
	req := backup.TopicRequest{Topic: source.name, As: s.name, Groups: s.rng.Chance(0.8)}
	if source == s.secret {
		req.As = source.name + ".restored-" + s.name
	}
	var copied *restoredTopic
	if s.retry(func() error {
		img := s.metadata()
		for _, r := range img.Restores() {
			t, ok := img.Topic(req.As)
			if !ok || r.Name != req.As {
				continue
			} else if source == s.secret && r.Phase < protocol.RestoreCopying {
				return errNoResponse // such a topic is served while its records are written
			}
			i := slices.IndexFunc(s.points, func(p *restorePoint) bool { return p.Point == r.Point })
			copied = s.noteCopy(req.As, t.ID, source, s.points[i], req.Groups)
			return nil
		}
		s.requestRestore(req)
		return errNoResponse
	}) {
		s.count("topics restored")
		s.useCopy(copied)
	}
}

// useCopy reads a restored topic, or sometimes deletes it while its restore is still running.
func (s *script) useCopy(c *restoredTopic) {
	if c.source == s.secret {
		c.loaded = s.world.Now()
	}
	if s.rng.Chance(0.85) {
		s.readCopy(c)
		return
	}
	s.pause(100 * time.Millisecond)
	s.count("restored topics deleted")
	s.copies = slices.DeleteFunc(s.copies, func(o *restoredTopic) bool { return o == c })
	s.deleteTopic(c.modelTopic)
}

func (s *script) requestRestore(req backup.TopicRequest) {
	n, points, responded := s.anyNode(), s.series.unexpired, false
	if n == nil || len(points) == 0 {
		return
	}
	if s.rng.Chance(0.7) { // often the oldest, which may expire meanwhile
		req.Point = points[s.rng.IntN(2)*s.rng.IntN(len(points))].Point
	}
	process := n.host.Process()
	n.life.broker.RestoreTopic(req, protocol.Requester{}, func(_ *backup.Plan, f protocol.Fault) {
		s.world.Trace.Printf("%s: %+v: %v", s.name, req, f)
		if f.Code == protocol.CorruptMessage && !strings.Contains(f.Reason, "it is partial") {
			s.fail("the restore of %+v finds damage: %s", req, f.Reason)
		}
		responded = true
		s.notify()
	})
	// An abandoned request could begin its restore when the backup is about to be deleted.
	for s.alive() && !responded && !process.Dead() {
		s.wait(500*time.Millisecond, func() bool { return responded })
	}
}

func (b *backupRun) noteCopy(
	name string, id protocol.TopicID, source *modelTopic, p *restorePoint, groups bool,
) *restoredTopic {
	c := &restoredTopic{modelTopic: &modelTopic{name: name}, source: source, point: p, groups: groups}
	for _, l := range source.logs {
		key := protocol.TopicPartition{Topic: id, Partition: l.key.Partition}
		c.logs = append(c.logs, &modelLog{topic: c.modelTopic, key: key})
	}
	b.copies = append(b.copies, c)
	return c
}

// stopCluster kills all nodes and clients, and waits until their requests have reached the bucket.
func (b *backupRun) stopCluster() {
	b.endScripts()
	b.await(func() error {
		if b.any(func(n *node) bool { return n.restarting }) {
			return b.unready()
		}
		return nil
	})
	for _, n := range b.nodes {
		n.restarting = true
		n.crash(false)
	}
	b.until(time.Minute, b.bucket.Idle)
}

func (b *backupRun) startCluster() {
	b.series = seriesState{}
	for _, n := range b.nodes {
		n.restarting = false
		n.boot()
	}
}

// restoreOntoEmptyDisks replaces the cluster by one that restores any point that has not expired.
func (b *backupRun) restoreOntoEmptyDisks() {
	if len(b.series.unexpired) == 0 {
		b.awaitPoint()
	}
	b.stopCluster()
	if !b.ok() {
		return
	}
	p := b.series.unexpired[b.draw.IntN(len(b.series.unexpired))]
	b.world.Trace.Printf("the cluster is restored from %v", p)
	b.count("clusters restored")
	b.restore = b.restoreOf(p)
	for _, t := range b.modelled {
		if id := t.logs[0].key; p.logs[id] != nil {
			b.noteCopy(t.name, id.Topic, t, p, true)
		}
	}
	for _, n := range b.nodes {
		n.host.Disk.Replace()
	}
	b.startCluster()
	// The phases of a restore are short, so the usual faults would rarely meet them.
	for range b.draw.IntN(3) {
		n := b.nodes[b.draw.IntN(2)*b.draw.IntN(len(b.nodes))]
		b.crashInPhase(n, protocol.RestorePhase(b.draw.IntN(int(protocol.RestoreDone))), b.world.Now()+b.plan.Span/2)
	}
}

func (b *backupRun) restoreOf(p *restorePoint) *protocol.Restore {
	return &protocol.Restore{
		ID: fmt.Sprintf("%016x", b.draw.Uint64()), URL: "file:///simulated", Series: p.series, Point: p.Point,
		PointTime: p.Time, Started: sim.Epoch.Add(b.world.Now()).UnixMilli(), KeepsOffsets: true,
	}
}

func (b *backupRun) crashInPhase(n *node, phase protocol.RestorePhase, deadline time.Duration) {
	b.world.After(b.draw.Exp(15*time.Millisecond), func() {
		var r *protocol.Restore
		if n.life != nil && n.life.broker != nil {
			r = n.life.broker.Images().Load().ClusterRestore()
		}
		if r != nil && r.Phase >= phase {
			b.count("crashes in the restore phase " + r.Phase.String())
			n.crash(b.draw.Chance(0.5))
		} else if b.world.Now() < deadline {
			b.crashInPhase(n, phase, deadline)
		}
	})
}

// deleteBackup deletes all series while the cluster is down, so that no cache has their objects either.
func (b *backupRun) deleteBackup() {
	b.stopCluster()
	if !b.ok() {
		return
	}
	b.checkUnexpired()
	b.series.unexpired = nil
	keys := slices.Sorted(maps.Keys(maps.Collect(b.bucket.Objects())))
	b.bucket.Remove(slices.DeleteFunc(keys, func(key string) bool { return !strings.HasPrefix(key, "backups/") }))
	b.startCluster()
}

func (b *backupRun) readCopies(when string) (readers []*script) {
	for _, c := range b.copies {
		readers = append(readers, b.spawn(when+"-reader-of-"+c.name, func(s *script) { s.readCopy(c) }))
	}
	return readers
}

// readCopy appends a record to each partition, reads up to it with read_committed, and then fetches the position.
func (s *script) readCopy(c *restoredTopic) {
	for i, l := range c.logs {
		source := c.source.logs[i]
		want := s.expected(c, i)
		var added *write
		if !s.retry(func() error {
			writes := s.compose(l, nil)
			added = writes[len(writes)-1]
			return s.deliver(writes, s.batchOf(writes, record.Options{}, 13))
		}) {
			return
		}
		var got *pointLog
		// A consumer that takes longer than delete.retention.ms may miss a tombstone, in any topic.
		for slow := true; slow; {
			began := s.world.Now()
			got = &pointLog{start: want.start, end: want.start}
			if !s.retry(func() error { return s.readOn(l, got, added.offset, c.source == s.lossy) }) {
				return
			}
			slow = c.source.compacted && s.world.Now()-began >= c.source.deleteRetention &&
				!maps.Equal(s.lastValues(c, got.records), s.lastValues(c, want.records))
		}
		s.compareCopy(c, i, got, "a consumer")
		if !slices.Contains(got.records, stored{added.offset, added.serial}) && c.source != s.lossy {
			s.fail("a consumer does not get %v", added)
		}
		var position int64
		if source.group != "" && s.retry(func() (err error) {
			position, err = s.position(source.group, c.name, l.key.Partition)
			return err
		}) {
			s.comparePosition(c, i, position, "OffsetFetch")
		}
	}
}

// readOn continues a read until it has passed an offset, or for a lossy topic the high watermark.
func (s *script) readOn(l *modelLog, read *pointLog, last int64, lossy bool) error {
	for read.end <= last {
		got, err := s.fetchFrom(l.key, read.end, 500*time.Millisecond)
		switch {
		case lossy && (err == nil && got.end <= read.end || err == kerr.OffsetOutOfRange):
			return nil
		case err == kerr.OffsetOutOfRange:
			s.fail("offset %d of the restored %v is out of range", read.end, l)
			return err
		case err != nil || got.next == read.end:
			return errNoResponse
		}
		read.start, read.end, read.records = got.start, got.next, append(read.records, got.records...)
	}
	return nil
}

// expected returns what a partition has after its restore.
func (b *backupRun) expected(c *restoredTopic, i int) *pointLog {
	l := c.point.logs[c.source.logs[i].key]
	if c.source != b.secret {
		return l
	}
	again := &pointLog{end: int64(len(l.records))}
	for offset, r := range l.records {
		again.records = append(again.records, stored{int64(offset), r.serial})
	}
	return again
}

// compareCopy holds that a restored partition has the records of its point, and after them only new ones.
func (b *backupRun) compareCopy(c *restoredTopic, i int, got *pointLog, who string) {
	l, want := c.logs[i], b.expected(c, i)
	restored := slices.DeleteFunc(slices.Clone(got.records), func(r stored) bool {
		w := b.write(r.serial)
		return w != nil && w.log == l && r.offset >= want.end
	})
	same := slices.Equal(restored, want.records)
	if c.source.compacted {
		same = maps.Equal(b.lastValues(c, restored), b.lastValues(c, want.records)) &&
			!slices.ContainsFunc(restored, func(r stored) bool { return !slices.Contains(want.records, r) })
	}
	if !same || got.start != want.start {
		b.fail("%v was restored from %v with %v from offset %d, but %s has %v from offset %d",
			l, c.point, want.records, want.start, who, restored, got.start)
	}
}

// lastValues returns the state of a compacted topic, without what was written after its restore.
func (b *backupRun) lastValues(c *restoredTopic, records []stored) map[string]stored {
	last := map[string]stored{}
	for _, r := range records {
		if w := b.write(r.serial); w != nil && w.tombstone {
			delete(last, w.key)
		} else if w != nil && w.log.topic == c.source {
			last[w.key] = r
		}
	}
	return last
}

func (b *backupRun) comparePosition(c *restoredTopic, i int, got int64, who string) {
	want := c.point.position(c.source.logs[i], c.source.name)
	if !c.groups {
		want = -1
	} else if want >= 0 {
		b.count("restored positions")
	}
	if got != want {
		b.fail("%v was restored from %v with the position %d, but %s has %d", c.logs[i], c.point, want, who, got)
	}
}

// judgeCopies holds that a point has a restored topic only with all its records and positions.
func (b *backupRun) judgeCopies(p *restorePoint) {
	for _, c := range b.copies {
		if b.restore != nil && p.series == b.restore.Series {
			return // it is one of the original cluster
		}
		for i, l := range c.logs {
			if p.logs[l.key] == nil || p.after < c.loaded {
				continue
			}
			b.count("restored topics in restore points")
			b.compareCopy(c, i, p.logs[l.key], p.String())
			b.comparePosition(c, i, p.position(c.source.logs[i], c.name), p.String())
		}
	}
}
