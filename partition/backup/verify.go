package backup

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/partition/internal/backup/archiver"
	"github.com/troupe-broker/troupe/partition/internal/backup/points"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
	"github.com/troupe-broker/troupe/partition/status"
)

// downloadsAtOnce bounds the chunks in memory.
const downloadsAtOnce = 8

// Damage is a range of offsets that a restore could not serve.
type Damage = status.Damage

// Verification says what Verify does.
type Verification struct {
	Partitions []Partition
	// Download has every chunk downloaded and its batches checked. Otherwise the objects must exist, be long
	// enough and not be archived, and only those that the cluster has found damaged are downloaded.
	Download bool
	// Progress, if set, hears of the bytes of each chunk.
	Progress func(bytes int64)
}

// verifier is one run of Verify.
type verifier struct {
	*Point
	Verification
	listed *archiver.Inventory
	damage []Damage
}

// Verify returns the damage in some partitions, in order. The error is one of the access to the store, or says that the
// point has expired meanwhile.
func (p *Point) Verify(how Verification, then func([]Damage, error)) {
	v := &verifier{Point: p, Verification: how, listed: archiver.NewInventory(p.series, p.known)}
	Steps(func(err error) {
		slices.SortFunc(v.damage, func(a, b Damage) int {
			return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition),
				cmp.Compare(a.Start, b.Start))
		})
		then(v.damage, err)
	}, func(done func(error)) {
		v.list(tiering.SharedPrefix, done)
	}, func(done func(error)) {
		limit := readsAtOnce
		if how.Download {
			limit = downloadsAtOnce
		}
		Each(len(how.Partitions), limit, func(i int, done func(error)) { v.partition(how.Partitions[i], done) }, done)
	}, func(done func(error)) {
		if len(v.damage) == 0 {
			done(nil)
			return
		}
		p.CheckExpiry(done)
	})
}

func (v *verifier) list(prefix string, then func(error)) {
	if v.Download {
		then(nil)
		return
	}
	v.listed.List(prefix, then)
}

func (v *verifier) partition(of Partition, done func(error)) {
	l := v.catalog.Log(of.TopicPartition)
	l = l.At(v.catalog.Cut(l))
	walk := func(err error) {
		if err != nil {
			done(err)
			return
		}
		v.series.Walk(l, func(e tiering.Extent, failure error, next func(error)) {
			finish := func(err error) { next(v.note(l, e, err)) }
			switch {
			case e.IsPage() || e.End <= l.Start:
				finish(failure)
			case v.Download:
				v.series.Chunk(l, e, v.reader.keys, checkBatches, finish)
			default:
				v.listed.Check(l, e, false, finish)
			}
		}, done)
	}
	if !slices.ContainsFunc(l.Extents, func(e tiering.Extent) bool { return !e.Shared }) {
		walk(nil)
		return
	}
	v.list(tiering.PartitionPrefix(l.Partition), walk)
}

func (v *verifier) note(l *points.Log, e tiering.Extent, err error) error {
	if v.Progress != nil && !e.IsPage() {
		v.Progress(e.Bytes)
	}
	if !archiver.IsDamage(err) {
		return err
	}
	if e.End > l.Start {
		v.damage = append(v.damage, Damage{
			Topic: l.Topic, Partition: l.Partition.Partition, Start: max(e.Base, l.Start), End: e.End,
			Reason: err.Error(),
		})
	}
	return nil
}

func checkBatches(c tiering.Chunk) error {
	for _, b := range c.Each {
		if err := b.Verify(); err != nil {
			return fmt.Errorf("%w: the batch at offset %d: %w", tiering.ErrCorrupt, b.BaseOffset(), err)
		}
	}
	return nil
}
