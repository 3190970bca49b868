package main

import (
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/env/objectstore"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/backup"
	"github.com/troupe-broker/troupe/simulations/internal/ledger"
)

// backupStatus is the part of the output of `troupe backup status` that the operator needs.
type backupStatus struct{ Series string }

// awaitPoint returns when the backup has everything that was acknowledged before.
func (c *cluster) awaitPoint() (status backupStatus) {
	c.decode(&status, "backup status --wait %v", patience)
	return status
}

// prefixOf returns the prefix in the bucket of a setting's URL.
func (c *cluster) prefixOf(setting string) string {
	return strings.TrimPrefix(c.settings[setting], bucketURL)
}

// checkRestorePoint reads a new restore point from the store. It must have the settled records.
func (w *world) checkRestorePoint() {
	selector := backup.Selector{Series: w.prod.awaitPoint().Series}
	store, err := objectstore.Open(w.site.server.Config(w.prod.prefixOf("backup.url")))
	w.must(err)
	defer store.Close()

	steps := make(chan func(), 1024)
	loop := backup.Loop{Resume: func(f func()) { go func() { steps <- f }() }}
	loop.Offload = func(work, then func()) {
		work()
		loop.Resume(then)
	}
	wait := func(start func(done func(error))) {
		finished := false
		start(func(err error) {
			if err != nil {
				w.fail(records, "the latest restore point cannot be read: %v", err)
			}
			finished = true
		})
		for !finished {
			(<-steps)()
		}
	}

	reader := backup.NewReader(store, loop, strings.Split(w.prod.settings["backup.encryption.key"], ","))
	var point *backup.Point
	wait(func(done func(error)) {
		reader.Open(selector, func(p *backup.Point, err error) {
			point = p
			done(err)
		})
	})
	for _, topic := range ledgerTopics {
		entries := map[int32][]ledger.Entry{}
		for _, p := range point.Partitions(topic) {
			wait(func(done func(error)) {
				point.Records(p, func(r record.Record) error {
					entry := ledger.Entry{Offset: r.Offset, ID: decode(r.Value)}
					entries[p.Partition] = append(entries[p.Partition], entry)
					return nil
				}, done)
			})
		}
		if err := w.ledger.Compare(topic, entries, time.Now().Add(-retention)); err != nil {
			w.fail(records, "restore point %v differs from what was acknowledged before it:\n%v", point.Ref, err)
		}
	}
}
