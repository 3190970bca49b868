package mysql

import (
	"errors"
	"math"
	"strconv"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// firstEvent is where it is in each file of the log, behind a magic number.
const firstEvent = 4

// position is how far the server was read. Its form as an offset is Debezium's as far as it says where a transaction begins; how much of that is done each counts in
// its own way, so who takes over from the other reads it from its beginning.
//
// The log can only be read from the beginning of a transaction, where it says what tables look like. Its rows come in events of some kilobytes, which are counted.
type position struct {
	file string
	pos  int64 // behind the last transaction that is done
	done int64 // so many events of rows are done of the one that begins there, whichever tables they are of
	// origin tells the file from one of the same name on another server, or after the log was reset: who began it, and when. "": nobody knows.
	origin string
	gtids  string // of an offset of Debezium

	prepared prepared // at pos
	snapshot bool     // one is being taken: it would begin anew
}

// offset is the position as it is kept.
func (p *position) offset() connect.Position {
	o := connect.Position{"file": p.file, "pos": p.pos}
	if p.done > 0 {
		o["row_events_processed"] = p.done
	}
	if p.origin != "" {
		o["file_origin"] = p.origin
	}
	if p.prepared != "" {
		o["xa_prepared"] = string(p.prepared)
	}
	if p.snapshot {
		o["snapshot"], o["snapshot_completed"] = debezium.SnapshotOfOffset, false
	}
	return o
}

// newPosition reads an offset, also one that Debezium wrote.
func newPosition(o connect.Position) (p position, err error) {
	p.pos, p.done = debezium.Number(o, "pos", &err), debezium.Number(o, "row_events_processed", &err)
	p.file, _ = o["file"].(string)
	p.origin, _ = o["file_origin"].(string)
	p.gtids, _ = o["gtids"].(string)
	ids, _ := o["xa_prepared"].(string)
	p.prepared = prepared(ids)
	p.snapshot = o["snapshot"] != nil && o["snapshot"] != false && o["snapshot_completed"] != true
	if err == nil && o != nil && (p.file == "" || p.pos < firstEvent || p.pos > math.MaxUint32 || p.done < 0) {
		err = errors.New(`an offset must be a binlog file and the position where a transaction starts: {"file": "binlog.000001", "pos": 4}`)
	}
	return p, err
}

func (p position) String() string { return p.file + ":" + strconv.FormatInt(p.pos, 10) }
