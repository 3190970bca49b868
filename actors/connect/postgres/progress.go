package postgres

import (
	"context"
	"encoding/binary"
	"sync"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/troupe-broker/troupe/actors/connect"
)

// progress tells the server which log it may remove: what is in topics for good. Poll, Committed and a goroutine that keeps the connection alive share it.
type progress struct {
	mu      sync.Mutex
	conn    *connection // nil: there is none
	end     func()      // of the goroutine
	flushed pglogrepl.LSN
	limit   pglogrepl.LSN // of what was returned since reset: a later offset is from another server
	pending place         // of the last records that Poll has returned and that are not committed; zero: all are
}

// place is where records end.
type place struct {
	commit, lsn pglogrepl.LSN
	events      int
	confirmable pglogrepl.LSN
	snapshot    bool
}

func (p *position) place() place {
	return place{p.commit, p.lsn, p.events, p.lineage.confirmable, p.snapshot}
}

// attach has the server hear of this client over conn, at least so often.
func (p *progress) attach(conn *connection, every time.Duration) {
	done, end := context.WithCancel(context.Background())
	p.mu.Lock()
	p.conn, p.end = conn, end
	p.mu.Unlock()
	go func() {
		tick := time.NewTicker(every)
		defer tick.Stop()
		for {
			select {
			case <-done.Done():
				return
			case <-tick.C:
				p.tell(conn)
			}
		}
	}()
}

// detach is called before the connection is closed.
func (p *progress) detach() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.conn != nil {
		p.end()
		p.conn = nil
	}
}

func (p *progress) returned(at place) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pending, p.limit = at, max(p.limit, at.commit, at.confirmable)
}

// reset begins with another slot or server.
func (p *progress) reset(confirmed pglogrepl.LSN) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.flushed, p.limit = 0, confirmed
}

// received reports WAL as received but not as flushed. That lets a server shut down, and leaves the slot where it is.
func (p *progress) received(end pglogrepl.LSN) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.conn == nil {
		return nil
	}
	status := binary.BigEndian.AppendUint64([]byte{pglogrepl.StandbyStatusUpdateByteID}, uint64(end))
	status = append(status, make([]byte, 3*8+1)...) // flushed, applied, the time, no reply
	message, err := (&pgproto3.CopyData{Data: status}).Encode(nil)
	if err == nil {
		err = p.conn.Frontend().SendUnbufferedEncodedCopyData(message)
	}
	return explain(err)
}

// settled reports whether the place of the last records is committed.
func (p *progress) settled() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.pending == place{}
}

func (p *progress) committed(at position) error {
	p.mu.Lock()
	if p.pending == at.place() {
		p.pending = place{}
	}
	to := max(at.commit, at.lineage.confirmable)
	moved := to > p.flushed && (p.limit == 0 || to <= p.limit)
	if moved {
		p.flushed = to
	}
	conn := p.conn
	p.mu.Unlock()
	if !moved {
		return nil
	}
	return p.tell(conn)
}

// alive takes a sign of life. Where everything is committed, the log up to its end has nothing that anybody would ask for again.
func (p *progress) alive(end pglogrepl.LSN, reply, idle bool) error {
	p.mu.Lock()
	if idle && p.pending == (place{}) {
		p.flushed = max(p.flushed, end)
	}
	conn := p.conn
	p.mu.Unlock()
	if !reply {
		return nil
	}
	return p.tell(conn)
}

// ask has the server say how far the log is.
func (p *progress) ask() error { return p.send(p.conn, true) }

func (p *progress) tell(conn *connection) error { return p.send(conn, false) }

func (p *progress) send(conn *connection, reply bool) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if conn == nil || conn != p.conn {
		return nil
	}
	return explain(pglogrepl.SendStandbyStatusUpdate(context.Background(), conn.PgConn, pglogrepl.StandbyStatusUpdate{WALWritePosition: p.flushed, ReplyRequested: reply}))
}

// Committed lets the server remove log that nobody will ask for again.
func (s *source) Committed(_ context.Context, offsets []connect.SourceOffset) error {
	for _, o := range offsets {
		at, err := newPosition(o.Offset)
		if err == nil {
			err = s.progress.committed(at)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
