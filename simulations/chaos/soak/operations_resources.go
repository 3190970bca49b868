package main

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// applyUnchanged needs no confirmation, and must change nothing even with --prune.
func (w *world) applyUnchanged() {
	w.apply(pick(w, "", "--prune --prune-kind acl,quota,user"))
}

// applyChanged sets, resets and prunes something of each kind.
func (w *world) applyChanged() {
	m := w.declared
	toggle := func(config map[string]string, key string, values ...string) {
		config[key] = pick(w, values...)
		if w.rng.IntN(3) == 0 {
			delete(config, key)
		}
	}
	for _, name := range []string{orders, payments, items, totals} {
		if !w.ending() { // it sets the level of open files
			toggle(m.topics[name].config, "segment.ms", "5000", "10000", "20000")
		}
		toggle(m.topics[name].config, "compression.type", "zstd", "lz4", "producer")
	}
	toggle(m.topics[orders].config, "remote.copy.lag.ms", "2000", "5000")
	toggle(m.cluster, "replica.move.rate", "4000000", "16000000")
	toggle(m.connector, "max.batch.size", "100", "1000")
	m.quotas[appUser] = (2 + w.rng.IntN(6)) << 20
	m.guest = fmt.Sprint("guest", w.rng.IntN(1000))
	w.apply("--prune --prune-kind acl --yes")
}

// changeSchema registers a version, which the writers use from then on.
func (w *world) changeSchema() {
	w.declared.schema++
	if w.prod.old || w.rng.IntN(2) == 0 {
		w.write("order.avsc", schemaText(w.declared.schema))
		w.prod.troupe("schema register %s-value order.avsc", orders)
		w.declared.expect(w.expected)
	} else {
		w.apply("")
	}
	w.apps.useSchema()
	w.rest(2 * time.Second)
}

// changeTable changes the captured table twice, and sometimes rebuilds an Iceberg table meanwhile.
func (w *world) changeTable() {
	s := w.shop
	add := func() {
		s.added = append(s.added, fmt.Sprint("column_", w.rng.IntN(1e6)))
		s.sql("ALTER TABLE items ADD %s int DEFAULT %d", s.added[len(s.added)-1], w.rng.IntN(100))
	}
	drop := func() {
		s.sql("ALTER TABLE items DROP %s", s.added[0])
		s.added = s.added[1:]
	}
	rename := func() {
		s.sql("ALTER TABLE items RENAME %s TO %s_r", s.added[0], s.added[0])
		s.added[0] += "_r"
	}
	retype := func() {
		s.sql("ALTER TABLE items ALTER quantity TYPE %s USING quantity + 1", pick(w, "int", "bigint"))
	}
	reload := func() {
		s.sql("TRUNCATE items")
		s.fill()
	}
	for range 2 {
		changes := []func(){add, retype, reload}
		if len(s.added) > 0 {
			changes = slices.Concat(changes, []func(){drop, drop, rename})
		}
		pick(w, changes...)()
		w.rest(w.seconds(0, 3))
	}
	if !w.prod.old && w.rng.IntN(3) == 0 {
		w.rebuildTable(pick(w, orders, items))
	}
}

func (w *world) rebuildTable(topic string) {
	w.prod.troupe("topic rebuild %s --yes", topic)
	w.adopt("owned/config/" + topic + "/iceberg.rebuild.")
	if topic == orders {
		w.tables.expired = time.Time{}
	}
}

// renameTables starts new tables for restored topics, as docs/backup.md says, and deletes the old ones.
func (w *world) renameTables(topics ...string) {
	var old []string
	for _, topic := range topics {
		config := w.declared.topics[topic].config
		old = append(old, config["iceberg.table.name"])
		config["iceberg.table.name"] = fmt.Sprintf("%s_%d", strings.TrimPrefix(topic, "shop.public."), w.rng.IntN(1e9))
		if topic == orders {
			w.tables.expired = time.Time{}
		}
	}
	w.apply("")
	for _, name := range old {
		w.site.remove("lake/kafka/" + name + "/")
	}
}
