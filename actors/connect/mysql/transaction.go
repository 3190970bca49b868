package mysql

import (
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

const (
	// holdMax is how many bytes of a transaction are kept until its end is seen. A larger one is read twice.
	holdMax = debezium.BatchBytes
	// eventCost is about what an event takes in memory beside its bytes.
	eventCost = 512
)

// transaction is what the log has as one piece: the changes between BEGIN and COMMIT, or a statement that stands alone, as ALTER TABLE does.
//
// Nothing of it is passed on before its end is seen. A server that is killed while it writes one leaves the beginning in its log, takes the changes back when it starts
// again, and then sends that beginning like everything else. And where tables without transactions took part, the log has what was rolled back, and says so behind it.
type transaction struct {
	events []event // nil if it is large
	count  int64   // of events
	size   int64   // of them in the log
	bytes  int64   // of them in memory
	large  bool
	open   bool // it has not ended unless an event says so

	rowEvents  int64
	savepoints map[string]int64 // how many events of rows were before each
	undone     [][2]int64       // events of rows, from and to (exclusive)

	xaPrepares, xaCommits, xaRollsBack string // the id of an XA transaction; "": it does not
}

// belongs reports whether an event is a part of a transaction, or begins one.
func (t *transaction) belongs(e event) bool {
	switch e.Event.(type) {
	case *replication.GTIDEvent, *replication.GtidTaggedLogEvent, *replication.MariadbGTIDEvent, *replication.QueryEvent, *replication.TableMapEvent:
		return true
	}
	return t.count > 0
}

// add takes an event, and reports whether it is the last.
func (t *transaction) add(e event) (ends bool) {
	if t.count, t.bytes = t.count+1, t.bytes+int64(len(e.body)); !e.inner {
		t.size += int64(e.Header.EventSize)
	}
	if t.events, t.large = append(t.events, e), t.large || t.bytes+t.count*eventCost > holdMax; t.large {
		t.events = nil
	}
	switch m := e.Event.(type) {
	case *replication.MariadbGTIDEvent:
		t.open = !m.IsStandalone()
	case *replication.RowsEvent:
		t.open = true
		t.rowEvents++
	case *replication.QueryEvent:
		return t.statement(string(m.Query))
	}
	prepares := e.Header.EventType == replication.XA_PREPARE_LOG_EVENT
	if prepares && len(e.body) > 0 && e.body[0] != 0 { // so MySQL logs XA COMMIT ONE PHASE
		t.xaPrepares = ""
	}
	return prepares || e.Header.EventType == replication.XID_EVENT
}

// statement knows those about transactions as the server writes them, not as its clients do.
func (t *transaction) statement(text string) (ends bool) {
	savepoint := func(prefix string) (string, bool) {
		name, ok := strings.CutPrefix(text, prefix)
		return strings.ToLower(strings.Trim(name, "`\"")), ok
	}
	if name, ok := savepoint("SAVEPOINT "); ok {
		if t.savepoints == nil {
			t.savepoints = map[string]int64{}
		}
		t.savepoints[name] = t.rowEvents
	}
	if name, ok := savepoint("ROLLBACK TO "); ok { // one that is not in the log was set before anything was
		t.undone = append(t.undone, [2]int64{t.savepoints[name], t.rowEvents})
	}
	switch {
	case text == "BEGIN" || strings.HasPrefix(text, "XA START"):
		t.open = true
	case strings.HasPrefix(text, "XA END "):
		t.xaPrepares = strings.TrimPrefix(text, "XA END ")
	case strings.HasPrefix(text, "XA COMMIT "):
		t.xaCommits = strings.TrimPrefix(text, "XA COMMIT ")
	case strings.HasPrefix(text, "XA ROLLBACK "):
		t.xaRollsBack = strings.TrimPrefix(text, "XA ROLLBACK ")
	case text == "ROLLBACK":
		t.undone = append(t.undone, [2]int64{0, t.rowEvents})
		return true
	}
	return text == "COMMIT" || !t.open
}

// counts reports whether an event of rows was not rolled back; 0 is the first.
func (t *transaction) counts(rowEvent int64) bool {
	return !slices.ContainsFunc(t.undone, func(u [2]int64) bool { return u[0] <= rowEvent && rowEvent < u[1] })
}
