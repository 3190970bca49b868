package scenarios

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/group/offsets"
)

// verdict compares one restore point with the model. It first finds what the point has, then requires everything that
// was acknowledged before its attempt and everything that its contents depend on.
type verdict struct {
	*backupRun
	point *restorePoint
	// at has the offset of each record in the point, and position the commit of each partition's group.
	at       map[*write]int64
	position map[*modelLog]*write
	// last has the last record of each key in a compacted partition.
	last     map[tableKey]*write
	required map[*modelTxn]bool
}

type tableKey struct {
	log *modelLog
	key string
}

// judge runs at the end, when the clients know the offsets of the records that were in flight at the point.
func (b *backupRun) judge(p *restorePoint) {
	if len(p.Lacking) == 0 {
		b.judgeCopies(p)
	}
	if b.restore != nil && p.series != b.restore.Series {
		return // it is one of the restored cluster
	}
	v := &verdict{
		backupRun: b, point: p, at: map[*write]int64{}, position: map[*modelLog]*write{},
		last: map[tableKey]*write{}, required: map[*modelTxn]bool{},
	}
	var logs []*modelLog
	for _, t := range b.modelled {
		for _, l := range t.logs {
			switch has := p.logs[l.key] != nil; {
			case slices.Contains(p.Excluded, t.name):
				if has {
					v.violate("has %v, which it excludes", l)
				}
			case has && t.deleted < p.after:
				v.violate("has %v, which was deleted at %v", l, t.deleted)
			case has:
				logs = append(logs, l)
				v.findRecords(l)
				v.findPosition(l)
			case t.created < p.after && t.deleting > p.before:
				v.violate("lacks %v, which was created at %v", l, t.created)
			}
		}
	}
	for _, l := range logs {
		v.checkLog(l)
	}
}

func (v *verdict) violate(format string, args ...any) {
	v.fail("%v %s", v.point, fmt.Sprintf(format, args...))
}

// findRecords holds that each record was sent to this partition before the point, and is at its offset.
func (v *verdict) findRecords(l *modelLog) {
	for _, r := range v.point.logs[l.key].records {
		w := v.write(r.serial)
		switch _, twice := v.at[w]; {
		case w == nil || w.log != l:
			v.violate("has a record at offset %d of %v that no client has sent there", r.offset, l)
			continue
		case twice:
			v.violate("has %v twice", w)
		case w.offset < 0 && !w.lost(r.offset, never):
			w.offset = r.offset // all later points must agree
		case w.offset != r.offset && !w.lost(r.offset, never) && !w.lost(w.offset, never):
			v.violate("has %v at offset %d", w, r.offset)
		}
		v.checkVisible(w)
		v.at[w] = r.offset
		if l.topic.compacted {
			v.last[tableKey{l, w.key}] = w
		}
	}
}

func (v *verdict) checkVisible(w *write) {
	if w.sent > v.point.before {
		v.violate("has %v, which is later", w)
	} else if w.txn != nil && w.txn.committing > v.point.before {
		v.violate("has %v, whose transaction was aborted or still open", w)
	}
}

// findPosition holds that a consumer can resume: records are only ever deleted below acknowledged commits.
func (v *verdict) findPosition(l *modelLog) {
	if l.group == "" {
		return
	}
	in := v.point.logs[l.key]
	stored, ok := v.point.positions[offsets.Key{Group: l.group, Topic: l.topic.name, Partition: l.key.Partition}]
	behind := stored.Offset < in.start && v.point.lack(protocol.OffsetsTopic, 0) == nil
	ahead := stored.Offset > in.end && v.point.lack(l.topic.name, l.key.Partition) == nil
	if behind || ahead {
		v.violate("has the offsets %d to %d of %v, and its group at %d", in.start, in.end, l, stored.Offset)
	}
	if !ok {
		return
	}
	serial, _ := strconv.Atoi(stored.Metadata)
	if c := v.write(serial); c == nil || c.log != l || c.offset != stored.Offset {
		v.violate("has the position %+v in %v, which no client has committed", stored, l)
	} else {
		v.checkVisible(c)
		v.position[l] = c
	}
}

func (v *verdict) checkLog(l *modelLog) {
	in, least, most := v.point.logs[l.key], int64(0), int64(0)
	for _, t := range l.trims {
		if t.acked < v.point.after && v.point.lack(l.topic.name, l.key.Partition) == nil {
			least = max(least, t.offset)
		}
		if t.sent < v.point.before {
			most = max(most, t.offset)
		}
	}
	if in.start < least || in.start > most {
		v.violate("starts %v at offset %d; DeleteRecords allows %d to %d", l, in.start, least, most)
	}
	for _, w := range l.writes {
		switch _, has := v.at[w]; {
		case has && w.txn != nil:
			v.requireTxn(w.txn, "it has "+w.String())
		case w.durable() < v.point.after:
			v.require(w, "it was acknowledged before")
		case w.txn == nil && w.offset >= 0 && w.offset < in.end && len(l.losses) == 0:
			v.require(w, "it is below the end")
		}
	}
	for _, c := range l.commits {
		if c == v.position[l] || c.durable() < v.point.after {
			v.requireCommit(c, "it is the position, or was acknowledged before")
		}
	}
}

// require holds that the point has a record, unless DeleteRecords, compaction or a loss has removed it.
func (v *verdict) require(w *write, why string) {
	if w.txn != nil {
		v.requireTxn(w.txn, why)
	} else {
		v.requireRecord(w, why)
	}
}

func (v *verdict) requireRecord(w *write, why string) {
	in := v.point.logs[w.log.key]
	if _, has := v.at[w]; has || in != nil && w.offset < in.start || w.lost(w.offset, v.point.before) ||
		v.point.omits(w) {
		return
	}
	if in == nil || !w.log.topic.compacted || w.offset >= in.end {
		v.violate("lacks %v, although %s", w, why)
	} else if !v.superseded(w, in.end) {
		v.violate("lacks %v and has %v as the last of its key, although %s", w, v.last[tableKey{w.log, w.key}], why)
	} else {
		v.count("compacted records in restore points")
	}
}

// superseded reports whether compaction explains that a record below the end is missing: the point has a later one of
// its key, or none at all after a tombstone. An earlier value would be a resurrected key.
func (v *verdict) superseded(w *write, end int64) bool {
	if last := v.last[tableKey{w.log, w.key}]; last != nil && (v.at[last] > w.offset || !last.tombstone) {
		return v.at[last] > w.offset
	}
	for _, t := range w.log.writes {
		possible := t.sent < v.point.before && (t.txn == nil || t.txn.committing < v.point.before)
		if t.key == w.key && t.tombstone && possible && (t.offset < 0 || w.offset <= t.offset && t.offset < end) {
			return true
		}
	}
	return false
}

// undecided reports whether the point lacks the coordinator that may still owe markers of a transaction.
func (v *verdict) undecided(t *modelTxn) bool {
	return t != nil && t.committed >= v.point.decided && v.point.lack(protocol.TransactionsTopic, 0) != nil
}

// requireTxn holds that the point has all of a transaction, and the producer's earlier ones.
func (v *verdict) requireTxn(t *modelTxn, why string) {
	if t == nil || v.required[t] {
		return
	}
	v.required[t] = true
	if v.undecided(t) {
		return
	}
	for _, w := range t.records {
		v.requireRecord(w, "its transaction is needed: "+why)
	}
	if t.commit != nil {
		v.requireCommit(t.commit, why)
	}
	v.requireTxn(t.previous, why)
}

// requireCommit holds that the point has a commit or a later one, and what its client had read.
func (v *verdict) requireCommit(c *write, why string) {
	omitted := v.point.lack(protocol.OffsetsTopic, 0) != nil || v.undecided(c.txn) ||
		slices.Contains(v.point.Excluded, c.log.topic.name)
	if has := v.position[c.log]; !omitted && (has == nil || has.serial < c.serial) {
		v.violate("has the position %v and not %v, although %s", has, c, why)
	}
	v.requireTxn(c.txn, why)
	for _, w := range c.consumed {
		if !v.point.omits(w) {
			v.require(w, "it has the commit of a consumer that has read it")
		}
	}
}
