package postgres

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/jackc/pglogrepl"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// position is how far the database was read. Its form as an offset is Debezium's, so that one can go on where the other has stopped.
//
// The server sends a transaction as a whole when it has committed, again if need be. So a place is named by the end of the last transaction that is done, and by
// what is done of the one behind it: events are in the order of the log, and those of one statement can be at the same place there, so they are counted.
type position struct {
	commit pglogrepl.LSN // behind the last transaction that is done; 0: none is yet
	txID   uint32        // the transaction behind that, of which a part is done; 0: none
	lsn    pglogrepl.LSN // the last event of it that is done
	events int           // so many at lsn are done
	micros int64         // since 1970: when the transaction committed
	kind   string        // of the last event

	snapshot     bool // a snapshot is being taken: it would begin anew
	snapshotLast bool // it is complete, and nothing was read since
	seen         *seen
	incremental  *incremental // nil: none is being taken
	signals      int64        // offset of the next one in the topic of signals
	lineage      lineage      // only in what is returned or committed
}

const transactionDone = "COMMIT"

// offset is the position as it is kept.
func (p *position) offset() connect.Position {
	o := connect.Position{"lsn": int64(p.lsn), "ts_usec": p.micros}
	p.lineage.addTo(o)
	if p.txID != 0 {
		o["txId"] = int64(p.txID)
	}
	if p.seen != nil {
		o["snapshot_seen"] = p.seen.String()
	}
	if p.incremental != nil {
		text, _ := json.Marshal(p.incremental) // texts and flags only
		o["incremental_snapshot"] = string(text)
	}
	if p.signals != 0 {
		o["incremental_snapshot_signal_offset"] = p.signals
	}
	if p.snapshot || p.snapshotLast {
		o["snapshot"], o["snapshot_completed"], o["last_snapshot_record"] = debezium.SnapshotOfOffset, p.snapshotLast, p.snapshotLast
		return o
	}
	o["lsn_proc"], o["messageType"] = int64(p.lsn), p.kind
	if p.events > 0 {
		o["lsn_events_processed"] = int64(p.events)
	}
	if p.commit != 0 {
		o["lsn_commit"] = int64(p.commit)
	}
	return o
}

// newPosition reads an offset, also one that Debezium wrote.
func newPosition(o connect.Position) (position, error) {
	var err error
	number := func(name string) int64 { return debezium.Number(o, name, &err) }
	p := position{
		commit: pglogrepl.LSN(number("lsn_commit")), txID: uint32(number("txId")), lsn: pglogrepl.LSN(number("lsn")), events: int(number("lsn_events_processed")),
		micros: number("ts_usec"), signals: number("incremental_snapshot_signal_offset"),
	}
	if o["lsn_proc"] != nil { // otherwise lsn is that of an event that is not wholly done
		p.lsn = pglogrepl.LSN(number("lsn_proc"))
	}
	p.lineage = lineageOf(o, &err)
	p.kind, _ = o["messageType"].(string)
	if _, ok := o["snapshot"]; ok {
		p.snapshotLast = o["snapshot_completed"] == true || o["last_snapshot_record"] == true
		p.snapshot = !p.snapshotLast
		p.txID = 0
	}
	if text, ok := o["snapshot_seen"].(string); ok && err == nil {
		p.seen, err = newSeen(text)
	}
	if text, ok := o["incremental_snapshot"].(string); ok && err == nil {
		if err = json.Unmarshal([]byte(text), &p.incremental); p.incremental != nil && len(p.incremental.Tables) == 0 {
			p.incremental = nil // nothing is left of it
		}
	}
	if p.kind == transactionDone || p.kind == "BEGIN" {
		p.events = 0
	}
	return p, err
}

// seen are the transactions whose changes a snapshot has: those before next that were not running. The log has some of them, too, if it begins before.
type seen struct {
	next    uint32
	running map[uint32]bool
	until   pglogrepl.LSN // none of them committed behind this
	text    string
}

// newSeen reads the text of txid_current_snapshot and a place in the log: 10:20:10,14,15@0/1234.
func newSeen(text string) (*seen, error) {
	snapshot, until, _ := strings.Cut(text, "@")
	parts := strings.Split(snapshot, ":")
	lsn, err := pglogrepl.ParseLSN(until)
	if err != nil || len(parts) != 3 {
		return nil, fmt.Errorf("%q is not a valid transaction snapshot", text)
	}
	s := &seen{until: lsn, running: map[uint32]bool{}, text: text}
	next, err := strconv.ParseUint(parts[1], 10, 64)
	s.next = uint32(next)
	for _, id := range strings.FieldsFunc(parts[2], func(r rune) bool { return r == ',' }) {
		n, wrong := strconv.ParseUint(id, 10, 64)
		if wrong != nil {
			err = wrong
		}
		s.running[uint32(n)] = true
	}
	return s, err
}

// has reports whether the snapshot has what a transaction did. Numbers of transactions begin anew after four billion.
func (s *seen) has(txID uint32) bool {
	return s != nil && int32(txID-s.next) < 0 && !s.running[txID]
}

func (s *seen) String() string { return s.text }
