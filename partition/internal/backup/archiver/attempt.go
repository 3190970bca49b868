package archiver

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/backup/points"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
	"github.com/troupe-broker/troupe/partition/status"
)

// outcome is what the offers of the agents amount to.
//
//	unresolved -> resolving -> consistent, behind or failed
//	behind -> failed
type outcome uint8

const (
	unresolved outcome = iota // the offers have not arrived
	resolving                 // all partitions so far are complete, or may be omitted
	consistent                // the attempt has a restore point
	behind                    // some uploads only need more time
	failed                    // a partition has failed, or there is no consistent cut
)

// attempt is one try at a restore point. If only some partitions are incomplete, it still commits the uploads.
type attempt struct {
	*coordinator
	id    uint64
	began time.Duration // monotonic
	meta  Metadata
	nodes []protocol.NodeID

	// cancel ends the wait for the nodes in waiting. It is nil at other times.
	cancel    func(error)
	waiting   map[protocol.NodeID]bool
	responses map[protocol.NodeID]*response

	header points.Header
	logs   []*points.Log
	seen   []points.Seen

	omitted status.Omissions
	lacked  map[protocol.NamedPartition]status.Lack   // by the last point
	failing map[protocol.TopicPartition]time.Duration // the next failingSince
	stuck   map[int64]bool                            // see response.Stuck
	// uploads are the keys of the new objects of other nodes. discard says that one is not in the store.
	uploads map[protocol.NodeID][]string
	discard bool

	outcome outcome
	// Invariant: point is set exactly when the outcome is consistent.
	point *points.Point
	// incomplete says why there is no point. Invariant: it is set exactly when the outcome is behind or failed.
	incomplete error
}

func (a *attempt) check(done func(error)) {
	switch {
	case !a.meta.InTouch:
		done(errors.New("the node cannot reach the controller"))
	case a.checked:
		done(nil)
	default:
		a.root.Check(func(usable bool, err error) {
			a.checked = usable
			if usable {
				err = nil // the collector reports that it cannot delete
			}
			done(ofStore(err))
		})
	}
}

// checkLeaders saves the uploads of an attempt that cannot succeed.
func (a *attempt) checkLeaders(done func(error)) {
	a.root.Offload(func() (err error) {
		for p := range a.meta.Partitions {
			if p.Leader == protocol.NoNode && !points.Excludes(a.exclude, p.Name) && !a.tolerates(p, false) {
				err = cmp.Or(err, fmt.Errorf("%v has no leader", p))
			}
		}
		if err != nil {
			maps.Copy(a.failing, a.failingSince)
			a.failingSince = a.failing
		}
		return err
	}, done)
}

// awaitMetadata fixes the metadata of the point. It has every election that any node knew of at the last mark.
func (a *attempt) awaitMetadata(done func(error)) {
	a.meta = a.config.Metadata()
	for _, node := range a.nodes {
		switch {
		case a.responses[node].Offset <= a.meta.Offset:
		case a.ctx.Mono() > a.began+5*a.stepTimeout():
			done(errors.New("the coordinator's metadata is behind"))
			return
		default:
			a.root.After(pollEvery, func() { a.awaitMetadata(done) })
			return
		}
	}
	a.header = a.catalog.Header
	a.header.Sequence = a.catalog.Sequence + 1
	a.header.ID = fmt.Sprintf("%016x", a.ctx.Rand())
	a.header.Time = a.ctx.Now().UnixMilli()
	a.header.Metadata = tiering.Position(a.meta.Position)
	done(nil)
}

func (a *attempt) flush(done func(error)) {
	r := &request{Mark: -1, Flush: true, Offset: a.meta.Offset}
	if f := a.auditOf(a.series.Name); f != nil {
		r.Redo = f.redo
		if a.config.Metadata().Alarm != "" {
			r.Redo = f.urgent
		}
	}
	a.ask(r, a.config.Interval+uploadTimeout, done)
}

// resolve makes the entry's logs of the offers, and its point if they are all complete.
func (a *attempt) resolve(done func(error)) {
	a.root.Offload(func() error {
		offers := map[protocol.NodeID]map[string]*offer{}
		a.header.Floor = a.header.Sequence
		a.outcome = resolving
		a.uploads = map[protocol.NodeID][]string{}
		a.stuck = map[int64]bool{}
		for node, r := range a.responses {
			offers[node] = make(map[string]*offer, len(r.Logs))
			for i := range r.Logs {
				offers[node][r.Logs[i].Partition] = &r.Logs[i]
			}
			for _, producer := range r.Stuck {
				a.stuck[producer] = true
			}
			a.holdFloor(r.Floor)
		}
		for p := range a.meta.Partitions {
			if points.Excludes(a.exclude, p.Name) {
				a.omitted.Excluded = append(a.omitted.Excluded, p.Name)
			} else if err := a.accept(p, offers[p.Leader][p.TopicPartition.String()]); err != nil {
				return err
			}
		}
		a.failingSince = a.failing
		slices.Sort(a.omitted.Excluded)
		a.omitted.Excluded = slices.Compact(a.omitted.Excluded)
		slices.SortFunc(a.logs, func(x, y *points.Log) int {
			return x.Partition.Compare(y.Partition)
		})
		if a.outcome == resolving {
			a.makePoint()
		}
		return nil
	}, done)
}

// holdFloor lets later entries introduce objects from a ticket on.
func (a *attempt) holdFloor(ticket int64) {
	if !mutation.Is(mutation.BackupCollectsEarly) {
		a.header.Floor = max(min(a.header.Floor, ticket), a.catalog.Floor)
	}
}

// accept adds a partition to the entry. o is what its leader has offered, or nil.
func (a *attempt) accept(p Partition, o *offer) (err error) {
	var failure error
	l := a.catalog.Log(p.TopicPartition)
	switch {
	case p.Leader == protocol.NoNode:
		o, failure = &offer{}, errors.New("it has no leader")
	case o == nil || o.LeaderEpoch != p.LeaderEpoch:
		o, failure = &offer{}, errors.New("its leader has changed, or does not serve it yet")
	case o.StoreFailed:
		failure = storeError{errors.New(o.Failure)}
	case o.Failure != "":
		failure = errors.New(o.Failure)
	}
	if o.Change != nil {
		if l, err = a.catalog.Changed(*o.Change); err != nil {
			return fmt.Errorf("node %d: %w", p.Leader, err)
		}
		a.noteUploads(p.Leader, l)
	}
	seen := points.Seen{Log: l, Window: o.Window}
	switch {
	case failure != nil || p.Name == protocol.TransactionsTopic:
	case l == nil || l.End != o.Window.Marks[points.MarkLast]:
		failure = errors.New("its upload does not end where the restore point needs it")
	case seen.AwaitedMarker(a.stuck):
		failure = errNoMarker
	}
	if failure != nil && !o.StoreFailed && a.tolerates(p, o.Behind) {
		a.omit(p, o, l, failure)
		return nil
	}
	if l != nil {
		a.logs = append(a.logs, l)
		a.seen = append(a.seen, seen)
	}
	switch {
	case failure == nil || a.outcome == failed:
	case !o.Behind:
		a.outcome = failed
		a.incomplete = fmt.Errorf("%v: %w", p, failure)
	case a.outcome == resolving:
		a.outcome = behind
		a.incomplete = fmt.Errorf("%v: %w", p, failure)
	}
	return nil
}

func (a *attempt) makePoint() {
	cuts, err := points.Resolve(a.seen)
	if err != nil {
		a.outcome = failed
		a.incomplete = err
		return
	}
	a.outcome = consistent
	a.point = &points.Point{
		NextProducerID: int64(a.meta.NextProducerID), LeaderEpoch: a.meta.LeaderEpoch, Cuts: map[string]points.Cut{},
		Omitted: a.omitted,
	}
	for tp, cut := range cuts {
		a.point.Cuts[tp.String()] = cut
	}
	a.header.Latest = points.Ref{Point: a.header.Sequence, Time: a.header.Time}
	a.header.Oldest = cmp.Or(a.header.Oldest, a.header.Latest)
}

// storeSettings uploads the metadata of a point, unless the last one has the same.
func (a *attempt) storeSettings(done func(error)) {
	if a.outcome != consistent {
		done(nil)
		return
	}
	var data []byte
	next := points.Sealed{Object: points.MetadataKey(a.header.Sequence, a.ctx.Rand())}
	f := a.auditOf(a.series.Name)
	key := a.keys.Using(a.key)
	a.root.Offload(func() error {
		plain, err := a.meta.Settings(a.omitted)
		next.Digest = hex.EncodeToString(key.Digest(plain))
		if was := a.header.Settings; next.Digest != was.Digest || f != nil && f.settings == was.Object {
			data = key.Seal(plain)
		}
		return err
	}, func(err error) {
		if err != nil || data == nil {
			done(err)
			return
		}
		a.header.Settings = next
		a.series.Store.Upload(next.Object, data, func(err error) { done(ofStore(err)) })
	})
}

func (a *attempt) expireBefore(oldest points.Ref) {
	if oldest.Point > a.header.Oldest.Point && oldest.Point <= a.header.Latest.Point {
		a.header.Oldest = oldest
	}
}

func (a *attempt) write(done func(error)) {
	if a.outcome != consistent && a.ctx.Mono() < a.entryAt+a.config.Interval {
		done(nil) // the agents keep their drafts
		return
	}
	if f := a.currentFindings(); f != nil {
		a.expireBefore(f.oldest)
	}
	if f := a.auditOf(a.series.Name); f != nil {
		a.expireBefore(f.expiry)
		a.header.Damage = f.damage
	}
	var next *provenEntry
	a.root.Offload(func() (err error) {
		e := a.catalog.Next(a.header, a.logs, a.point, a.config.Limits.SnapshotEvery)
		next, err = encodeEntry(a.lastPoint, a.catalog, e, a.logs)
		return err
	}, func(err error) {
		if err != nil {
			done(err)
			return
		}
		a.commit(next, done)
	})
}

// provenEntry is the stored form of an entry that may be committed, with the catalog after it.
type provenEntry struct {
	*points.Catalog
	data []byte
}

// encodeEntry asserts that an entry with some logs may follow a catalog, which is nil in a new series.
func encodeEntry(lastPoint, before *points.Catalog, e *points.Entry, logs []*points.Log) (*provenEntry, error) {
	next, err := points.Apply(before, e)
	if err != nil {
		return nil, err
	}
	proof := points.ProveEntry(lastPoint, before, next, logs)
	invariant.Check(proof == nil, "committing backup entry %d: %v", e.Sequence, proof)
	return &provenEntry{next, e.Encode()}, nil
}

func (a *attempt) commit(next *provenEntry, done func(error)) {
	a.series.Store.Create(tiering.EntryKey(next.Sequence), next.data, func(err error) {
		switch {
		case err == nil:
			a.catalog = next.Catalog
			if next.Point != nil {
				a.lastPoint = next.Catalog
			}
			a.entryAt = a.ctx.Mono()
			a.writeReceipt(next.Sequence, func(error) {}) // the next entry has another
			done(nil)
		case errors.Is(err, fs.ErrExist):
			done(errors.New("another node has written to the backup"))
		default:
			done(storeError{err})
		}
	})
}

func (a *attempt) writeReceipt(sequence int64, done func(error)) {
	a.series.Store.Upload(points.ReceiptKey(sequence), []byte("The catalog has this entry\n"), done)
}
