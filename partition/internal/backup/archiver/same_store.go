package archiver

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/backup/points"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// During a move, nodes can have different stores that are copies of each other. Their settings do not tell, and an
// agent finds the coordinator's entry in either. So the coordinator looks for the agents' uploads in its own store.

// noteUploads collects the objects that a log of the entry introduces.
func (a *attempt) noteUploads(node protocol.NodeID, l *points.Log) {
	if node == a.config.Node {
		return
	}
	before := cmp.Or(a.catalog.Log(l.Partition), &points.Log{})
	for _, o := range tiering.Introduced(before.Extents, l.Extents) {
		i := slices.IndexFunc(l.Extents, func(e tiering.Extent) bool { return e.Object == o.Object })
		a.uploads[node] = append(a.uploads[node], l.Extents[i].Key(l.Partition))
	}
}

// confirmUploads reads one new object of each node. Before the coordinator's first entry it reads all, because its own
// store may be a copy that has only some.
func (a *attempt) confirmUploads(done func(error)) {
	bucket.Each(len(a.nodes), readsAtOnce, func(n int, done func(error)) {
		keys := a.uploads[a.nodes[n]]
		slices.Sort(keys)
		keys = slices.Compact(keys)
		if a.entryAt > 0 {
			keys = keys[max(len(keys)-1, 0):]
		}
		probe := func(i int, next func(error)) { a.series.probe(keys[i], next) }
		bucket.Each(len(keys), readsAtOnce, probe, func(err error) {
			if IsDamage(err) {
				a.discard = true
				err = fmt.Errorf("the upload of node %d: %w; all nodes must use the same store", a.nodes[n], err)
			}
			done(ofStore(err))
		})
	}, done)
}

// awaitAudit keeps new points from depending on objects that the copy of a moved series lacks.
func (a *attempt) awaitAudit(done func(error)) {
	was, last := remembered(a.meta), a.auditOf(a.series.Name)
	moved := was.series == a.series.Name && was.url != a.config.URL && a.catalog.Latest.Point > 0
	if moved && (last == nil || !last.complete) {
		done(errors.New("the backup has moved, and its objects are being checked"))
		return
	}
	done(nil)
}
