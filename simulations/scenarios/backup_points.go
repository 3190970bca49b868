package scenarios

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/group/offsets"
	"github.com/troupe-broker/troupe/partition/backup"
	"github.com/troupe-broker/troupe/simulations/sim"
)

// seriesState is what the bucket has seen of the cluster's series.
type seriesState struct {
	name string
	// sequence is that of the last entry, and storedAt its time.
	sequence int64
	storedAt time.Duration
	// unexpired are the points that must stay readable, in order.
	unexpired []*restorePoint
	// text is the JSON of all entries so far, and floor that of the last restore point.
	text  []byte
	floor int64
}

// needing returns a point that has not expired and needs an object, or nil.
func (s *seriesState) needing(key string) *restorePoint {
	if i := slices.IndexFunc(s.unexpired, func(p *restorePoint) bool { return p.objects[key] }); i >= 0 {
		return s.unexpired[i]
	}
	return nil
}

// restorePoint is all that one has.
type restorePoint struct {
	backup.Ref
	backup.Omissions
	series string
	// decided is after of the last point that did not lack the transaction coordinator.
	decided time.Duration
	// after is when the previous entry was stored. The attempt has read that entry before its first mark.
	after time.Duration
	// before is the end of the point's millisecond, at the latest.
	before    time.Duration
	logs      map[protocol.TopicPartition]*pointLog
	positions map[offsets.Key]offsets.Value
	objects   map[string]bool // that reading it has needed
}

// pointLog is a partition as a consumer with read_committed gets it.
type pointLog struct {
	start, end int64
	records    []stored
}

func (p *restorePoint) String() string {
	return fmt.Sprintf("point %d (%v to %v)", p.Point, p.after, p.before)
}

// position returns the offset of a partition's group in the topic of a name, or -1.
func (p *restorePoint) position(l *modelLog, topic string) int64 {
	if v, ok := p.positions[offsets.Key{Group: l.group, Topic: topic, Partition: l.key.Partition}]; ok {
		if in := p.logs[l.key]; in != nil && topic == l.topic.name && p.lack(topic, l.key.Partition) != nil {
			return min(v.Offset, in.end)
		}
		return v.Offset
	}
	return -1
}

func isEntryKey(key string) bool { return strings.Contains(key, "catalog/") }

// withReader runs work to its end. read gets the key of each object that it reads.
func (b *backupRun) withReader(keys []string, read func(key string), work func(*backup.Reader)) {
	var queue []func()
	work(backup.NewReader(b.bucket.Inspect(read), backup.Loop{
		Resume:  func(f func()) { queue = append(queue, f) },
		Offload: func(work, then func()) { queue = append(queue, work, then) },
	}, keys))
	for ; len(queue) > 0; queue = queue[1:] {
		queue[0]()
	}
}

// objectChanged reads each new restore point, and holds that no object of one is deleted before it has expired.
func (b *backupRun) objectChanged(key string, created bool) {
	rest, ok := strings.CutPrefix(key, "backups/")
	if !ok {
		return
	}
	s := &b.series
	if !created {
		b.count("backup objects deleted")
		if p := s.needing(key); p != nil {
			b.fail("%s is deleted, which %v needs", key, p)
		}
		return
	}
	name, entry, isEntry := strings.Cut(rest, "/catalog/")
	sequence, _ := strconv.ParseInt(strings.TrimSuffix(entry, ".json.gz"), 10, 64)
	switch {
	case !isEntry:
	case s.name == "":
		*s = seriesState{name: name, sequence: sequence, storedAt: b.world.Now()}
	case name != s.name:
		b.fail("the cluster leaves the series %s for %s", s.name, name)
	case sequence > s.sequence: // a late write can bring back an entry that has expired
		b.entryStored(key, sequence)
	}
}

func (b *backupRun) entryStored(key string, sequence int64) {
	s := &b.series
	var last struct {
		Latest, Oldest backup.Ref
		Floor          int64
	}
	var text []byte
	b.bucket.Inspect(func(string) {}).Read(key, 0, func(data []byte, _ error) {
		r, err := gzip.NewReader(bytes.NewReader(data))
		if err == nil {
			text, err = io.ReadAll(r)
		}
		b.must(errors.Join(err, json.Unmarshal(text, &last)))
	})
	if last.Latest.Point != sequence {
		b.count("entries without a restore point")
	} else if p := b.readPoint(sequence); p != nil {
		b.count("restore points")
		b.world.Trace.Printf("%v is stored", p)
		b.checkTickets(p)
		b.checkOmissions(p)
		b.points, s.unexpired, s.floor = append(b.points, p), append(s.unexpired, p), last.Floor
	}
	s.text = append(s.text, text...)
	for len(s.unexpired) > 0 && s.unexpired[0].Point < last.Oldest.Point {
		b.count("restore points expired")
		// A restore to any time within the retention needs the last point before that time.
		if len(s.unexpired) == 1 || s.unexpired[1].Time > sim.Epoch.Add(b.world.Now()+b.skew-b.retention).UnixMilli() {
			b.fail("%v expires early", s.unexpired[0])
		}
		s.unexpired = s.unexpired[1:]
	}
	s.sequence, s.storedAt = sequence, b.world.Now()
}

// checkTickets holds that a point needs no object that the previous one makes garbage. The collector would delete it
// only in a pass for which exactly that one is the oldest, which few runs have.
func (b *backupRun) checkTickets(p *restorePoint) {
	s := &b.series
	if len(s.unexpired) == 0 {
		return
	}
	previous := s.unexpired[len(s.unexpired)-1]
	for _, key := range slices.Sorted(maps.Keys(p.objects)) {
		if isEntryKey(key) || previous.objects[key] {
			continue
		}
		name := path.Base(key)
		fields := strings.Split(name, "-")
		ticket, err := strconv.ParseInt(fields[len(fields)-2], 10, 64)
		b.must(err)
		if ticket < s.floor && !bytes.Contains(s.text, []byte(name)) {
			b.fail("%v introduces %s, whose ticket is below the floor %d of %v", p, key, s.floor, previous)
		}
	}
}

// readPoint opens and verifies a restore point, and reads all of it. It returns nil after a violation.
func (b *backupRun) readPoint(sequence int64) *restorePoint {
	return b.readPointWith(sequence, rotatedKey, backupKey)
}

func (b *backupRun) readPointWith(sequence int64, keys ...string) *restorePoint {
	p := &restorePoint{
		series: b.series.name, after: b.series.storedAt, objects: map[string]bool{},
		logs: map[protocol.TopicPartition]*pointLog{}, positions: map[offsets.Key]offsets.Value{},
	}
	failure := errNoResponse
	b.withReader(keys, func(key string) { p.objects[key] = true }, func(r *backup.Reader) {
		var opened *backup.Point
		var partitions []backup.Partition
		backup.Steps(func(err error) { failure = err }, func(done func(error)) {
			r.Open(backup.Selector{Series: p.series, Point: sequence}, func(o *backup.Point, err error) {
				opened = o
				if err == nil {
					p.Ref, p.before = o.Ref, time.UnixMilli(o.Time+1).Sub(sim.Epoch)+b.skew
					p.Omissions = o.Omitted
					partitions, err = partitionsOf(o)
				}
				done(err)
			})
		}, func(done func(error)) {
			opened.Verify(backup.Verification{Partitions: partitions}, func(damage []backup.Damage, err error) {
				if len(damage) > 0 {
					err = fmt.Errorf("%v", damage)
				}
				done(err)
			})
		}, func(done func(error)) {
			backup.Each(len(partitions), 1, func(i int, next func(error)) {
				b.readPartition(p, opened, partitions[i], next)
			}, done)
		})
	})
	if failure != nil {
		b.fail("restore point %d cannot be read: %v", sequence, failure)
		return nil
	}
	return p
}

// partitionsOf returns those of the topics in a point's metadata.
func partitionsOf(p *backup.Point) (all []backup.Partition, err error) {
	var settings struct {
		Topics []struct {
			Name       string
			Partitions int
		}
	}
	err = json.Unmarshal(p.Settings, &settings)
	for _, t := range settings.Topics {
		own := p.Partitions(t.Name)
		all = append(all, own...)
		if len(own) != t.Partitions {
			return nil, fmt.Errorf("it has %d of the %d partitions of %s", len(own), t.Partitions, t.Name)
		}
	}
	return all, err
}

func (b *backupRun) readPartition(p *restorePoint, from *backup.Point, of backup.Partition, done func(error)) {
	l, next := &pointLog{start: of.Start, end: of.End}, of.Start
	p.logs[of.TopicPartition] = l
	from.Records(of, func(r record.Record) error {
		if r.Offset < next || r.Offset >= of.End {
			return fmt.Errorf("%s has offset %d where %d to %d are left", of.Name, r.Offset, next, of.End)
		}
		next = r.Offset + 1
		b.read++
		if of.Name != protocol.OffsetsTopic {
			l.records = append(l.records, stored{r.Offset, b.serialOf(r)})
		} else if offsets.IsKey(r.Key) && r.Value != nil {
			key, value, err := offsets.Parse(slices.Clone(r.Key), slices.Clone(r.Value))
			p.positions[key] = value
			return err
		}
		return nil
	}, done)
}

// checkUnexpired reads the oldest point again, whose objects are the next to be deleted.
func (b *backupRun) checkUnexpired() {
	if !b.ok() || len(b.series.unexpired) == 0 {
		return
	}
	was := b.series.unexpired[0]
	now := b.readPoint(was.Point)
	for key, l := range was.logs {
		if now != nil && !slices.Equal(l.records, now.logs[key].records) {
			b.fail("%v has changed", was)
		}
	}
}

// awaitCollection requires that each object that exists now is deleted, unless a point that has not expired needs it.
func (b *backupRun) awaitCollection() {
	old := map[string]bool{}
	for key := range b.bucket.Objects() {
		old[key] = strings.HasPrefix(key, backup.SeriesPrefix(b.series.name))
	}
	b.await(func() error {
		for key := range b.bucket.Objects() {
			if old[key] && b.series.needing(key) == nil {
				return fmt.Errorf("no restore point needs %s: %s", key, b.describeBackups())
			}
		}
		b.count("backups without garbage")
		return nil
	})
}
