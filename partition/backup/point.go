package backup

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/internal/backup/archiver"
	"github.com/troupe-broker/troupe/partition/internal/backup/points"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
	"github.com/troupe-broker/troupe/partition/status"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// Point is a restore point.
type Point struct {
	Ref
	Series, Cluster string
	// Latest is the last restore point of the series, and Oldest the first that has not expired.
	Latest, Oldest Ref
	// Damaged are the retained points of the series in which the cluster has found damage.
	Damaged status.PointRanges
	// Settings is what Metadata.Settings has returned.
	Settings []byte
	// NextProducerID is above every producer ID that the cluster had used. LeaderEpoch is its highest one.
	NextProducerID protocol.ProducerID
	LeaderEpoch    protocol.LeaderEpoch
	// Deleted are the topics that only earlier points have, in the order of their deletion. Some may have expired.
	Deleted []Deleted
	// Omitted is what the point does not have. Partitions also returns the lacking ones, with their earlier records.
	Omitted Omissions

	reader  *Reader
	series  archiver.Series
	catalog *points.Catalog
	known   *points.Damage // to the last entry
	byTopic map[string][]Partition
}

// Partition is one in a restore point.
type Partition struct {
	protocol.TopicPartition
	Name string
	Kind Kind
	// Start and End are its offsets. End is exclusive, and a restore may append transaction markers there.
	Start, End int64
	// Bytes is about the size of its records.
	Bytes int64
	// Aborts is the number of transactions that are open at End, and that a restore aborts.
	Aborts int
	// Encrypted says that the topic was secret.
	Encrypted bool
}

func (p *Point) load(sequence int64, done func(error)) {
	p.Point = sequence
	p.series.Load(nil, sequence, func(c *points.Catalog, err error) {
		if err == nil && c.Point == nil {
			err = fmt.Errorf("%w: entry %d is not a restore point; the one before it is %d", ErrNoPoint, sequence,
				c.Latest.Point)
		}
		if err != nil {
			done(err)
			return
		}
		p.catalog = c
		p.Ref = c.Latest
		p.Cluster = c.Cluster
		p.Deleted = c.Gone()
		p.Omitted = c.Point.Omitted
		p.NextProducerID = protocol.ProducerID(c.Point.NextProducerID)
		p.LeaderEpoch = c.Point.LeaderEpoch
		p.byTopic = map[string][]Partition{}
		for _, l := range c.Logs() {
			at := Partition{l.Partition, l.Topic, l.Kind, l.Start, c.Cut(l).End, l.Bytes(), 0, l.Key != ""}
			for _, t := range c.Cut(l).Open {
				if !t.Commit {
					at.Aborts++
				}
			}
			p.byTopic[l.Topic] = append(p.byTopic[l.Topic], at)
			p.LeaderEpoch = max(p.LeaderEpoch, protocol.LeaderEpoch(l.Last.Epoch))
		}
		done(nil)
	})
}

// Partitions returns those of a topic in order; none if the point lacks it. The caller must not change the slice.
func (p *Point) Partitions(topic string) []Partition { return p.byTopic[topic] }

// Import returns a partition for a restore, as one of the topic with an ID and a name.
func (p *Point) Import(of Partition, restore string, id protocol.TopicID, name string, started time.Time) Import {
	return p.catalog.Import(p.catalog.Log(of.TopicPartition), restore, id, name, started.UnixMilli())
}

// Records passes those of a partition that a read_committed consumer gets after a restore to visit, in order and
// outside the loop. Each is valid during that call.
func (p *Point) Records(of Partition, visit func(record.Record) error, then func(error)) {
	l := p.catalog.Log(of.TopicPartition)
	cut := p.catalog.Cut(l)
	var decoder record.Decoder
	l = l.At(cut)
	p.series.Walk(l, func(e tiering.Extent, failure error, next func(error)) {
		if e.IsPage() || e.End <= l.Start {
			next(failure)
			return
		}
		p.series.Chunk(l, e, p.reader.keys, func(c tiering.Chunk) error {
			for _, b := range c.Each {
				if b.IsControl() || aborted(c, b) || !b.IsTransactional() && b.BaseOffset() >= cut.Plain {
					continue
				}
				if err := b.Each(&decoder, func(r record.Record) error {
					if r.Offset < l.Start {
						return nil
					}
					return visit(r)
				}); err != nil {
					return fmt.Errorf("%w: the batch at offset %d: %w", tiering.ErrCorrupt, b.BaseOffset(), err)
				}
			}
			return nil
		}, next)
	}, then)
}

func aborted(c tiering.Chunk, b record.Batch) bool {
	return b.IsTransactional() && slices.ContainsFunc(c.Aborted, func(t format.AbortedTxn) bool {
		return t.ProducerID == b.ProducerID() && t.FirstOffset <= b.BaseOffset() && b.BaseOffset() <= t.LastOffset
	})
}

// Pin keeps a restore point from being deleted until a time, and removes the restore's other pins. A zero time only
// removes them.
func (r *Reader) Pin(series string, point int64, restore string, until time.Time, then func(error)) {
	s, own := archiver.Open(r.root, series), points.Pin{Point: point, Restore: restore, Expires: until.UnixMilli()}
	var renewed *points.Pin
	Steps(then, func(done func(error)) {
		if until.IsZero() {
			done(nil)
			return
		}
		renewed = &own
		s.Store.Upload(own.Key(), []byte("A restore reads this backup\n"), done)
	}, func(done func(error)) {
		s.Pins(func(pins []points.Pin, err error) {
			var keys []string
			for _, pin := range pins {
				if pin.Restore == restore && (until.IsZero() || pin.Expires < own.Expires) {
					keys = append(keys, pin.Key())
				}
			}
			if err != nil {
				done(err)
				return
			}
			proof := points.ProveReleased(keys, restore, renewed)
			invariant.Check(proof == nil, "deleting pins of restore %s: %v", restore, proof)
			s.Store.Delete(keys, done)
		})
	})
}

// CheckExpiry fails if the point has expired since it was opened. After a pin, success means that it stays.
func (p *Point) CheckExpiry(then func(error)) {
	p.reader.header(p.Series, func(h points.Header, _, err error) {
		if err == nil && h.Oldest.Point > p.Point {
			err = fmt.Errorf("%w: restore point %d has just expired", ErrNoPoint, p.Point)
		}
		then(err)
	})
}

// UnlessExpired passes on an error from reading the point. A missing object is no damage if the point has expired since
// it was chosen, so the error then says that, or why it is not known.
func (p *Point) UnlessExpired(err error, then func(error)) {
	if !IsDamage(err) {
		then(err)
		return
	}
	p.CheckExpiry(func(expired error) { then(cmp.Or(expired, err)) })
}
