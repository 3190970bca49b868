package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	wire "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// linger is how long records wait for more when the server has sent nothing more.
const linger = time.Millisecond

// stream is the reading of the log. It gathers a transaction, and then makes events of it, in as many answers of Poll as that takes.
type stream struct {
	log    *binlog
	tables map[tableName]logged
	next   transaction  // as far as it has come
	whole  *transaction // nil: next is being gathered
	again  transaction  // whole, as far as events were made of it
	begun  bool         // the record that says so was made
	beyond bool         // the file has grown beyond what a position can name
	bytes  int          // of log since Poll began
	out    []connect.Record

	chunk *heldChunk // of a refresh; nil: none waits
	// sentFrom is where the transaction of the last event began, and sentAt when that was sent.
	sentFrom position
	sentAt   time.Time
}

// errLost is a place in the log that the server does not have, or behind which the log does not have every change.
var errLost = errors.New("data loss: changes are missing; reset the connector's offsets to take a new snapshot, or set snapshot.mode=when_needed")

// follow reads the log from where the source is.
func (s *source) follow(ctx context.Context) error {
	files, err := s.db.logFiles(ctx)
	if err != nil {
		return err
	}
	switch i := slices.IndexFunc(files, func(f position) bool { return f.file == s.at.file }); {
	case i < 0:
		return fmt.Errorf("the server purged %s before it was read, or is a different server; its binlog starts with %s (see binlog_expire_logs_seconds): %w", s.at.file, files[0].file, errLost)
	case files[i].pos < s.at.pos:
		return fmt.Errorf("the binlog ends at %s, but was read up to %s: it was truncated (see sync_binlog), or this is a different server: %w", files[i], s.at, errLost)
	}
	if err := s.checkGTIDs(ctx); err != nil {
		return err
	}
	log, err := openBinlog(ctx, s.task.Config, s.id, s.at)
	if err != nil {
		return err
	}
	if s.at.origin != "" && s.at.origin != log.origin {
		log.close()
		return fmt.Errorf("%s was created by %s, but the file read earlier by %s: the binlog was reset, or this is a different server: %w", s.at.file, log.origin, s.at.origin, errLost)
	}
	if s.stream == nil {
		s.stream = &stream{tables: map[tableName]logged{}}
	} else {
		s.stream.log.close()
	}
	s.stream.log, s.at.origin = log, log.origin
	return nil
}

// pollStream waits for changes, and returns when it has all that are there, or enough.
func (s *source) pollStream(ctx context.Context) ([]connect.Record, error) {
	st, limit := s.stream, int(s.task.Config.Int("max.batch.size"))
	st.out, st.bytes = make([]connect.Record, 0, len(st.out)), 0
	if err := s.pollRefresh(ctx); err != nil {
		return nil, err
	}
	for end := time.Now().Add(s.task.Config.Millis("poll.interval.ms")); len(st.out) < limit && st.bytes < debezium.BatchBytes && ctx.Err() == nil; {
		if s.reachedSnapshot() || s.releaseChunk() {
			break
		}
		wait := min(time.Until(end), cancelPause)
		if len(st.out) > 0 {
			wait = linger
		}
		e, ok, err := st.event(ctx, max(wait, linger))
		switch {
		case answer(err) == wire.ER_MASTER_FATAL_ERROR_READING_BINLOG && st.whole == nil && strings.Contains(err.Error(), "truncated in the middle of event"):
			err = s.passTorn(ctx, err)
		case err == nil && ok:
			err = s.take(ctx, e)
		}
		if err != nil {
			return nil, fmt.Errorf("binlog after %s: %w", s.at, err)
		}
		if !ok && len(st.out) > 0 || time.Now().After(end) {
			break
		}
	}
	if s.snapshot != nil {
		return st.out, nil
	}
	err := s.beat(ctx)
	return st.out, err
}

// cancelPause is how long a Poll that is to end may still wait for an event to begin.
const cancelPause = 100 * time.Millisecond

// event is the next one, if one comes in time.
func (st *stream) event(ctx context.Context, wait time.Duration) (e event, ok bool, err error) {
	if st.whole != nil && !st.whole.large {
		return st.whole.events[st.again.count], true, nil
	}
	if !st.log.ready(wait) {
		return e, false, nil
	}
	defer context.AfterFunc(ctx, st.log.close)()
	e, err = st.log.read()
	return e, err == nil, err
}

func (s *source) take(ctx context.Context, e event) error {
	st := s.stream
	switch e.Header.EventType {
	case replication.HEARTBEAT_EVENT, replication.HEARTBEAT_LOG_EVENT_V2:
		return nil
	case replication.INCIDENT_EVENT:
		return fmt.Errorf("the server reports that it could not log some changes: %w", errLost)
	}
	if st.whole == nil {
		return s.gather(ctx, e)
	}
	if !st.again.belongs(e) {
		return nil
	}
	st.bytes += len(e.body)
	if err := s.apply(ctx, e); err != nil {
		return err
	}
	if st.again.add(e) {
		s.finish(e)
	}
	return nil
}

// gather takes an event that is seen for the first time.
func (s *source) gather(ctx context.Context, e event) error {
	st := s.stream
	switch m := e.Event.(type) {
	case *replication.RotateEvent:
		s.beginFile(position{file: string(m.NextLogName), pos: int64(m.Position)})
		return nil
	case *replication.FormatDescriptionEvent:
		s.at.origin = originOf(e)
		return nil
	}
	switch {
	case !st.next.belongs(e):
		if end := int64(e.Header.LogPos); end > s.at.pos && s.at.done == 0 && !st.beyond {
			s.at.pos = end
		}
		return nil
	case st.beyond:
		return errors.New("a transaction starts more than 4 GiB into the file, beyond the range of binlog positions: reset the offsets to take a new snapshot")
	case !st.next.add(e):
		return nil
	}
	whole := st.next
	if err := s.at.prepared.check(&whole); err != nil {
		return err
	}
	st.whole, st.next, st.again, st.begun = &whole, transaction{}, transaction{large: true}, false
	s.run.Count, s.from = debezium.Count{}, from{}
	if whole.large {
		return s.follow(ctx)
	}
	return nil
}

func (s *source) beginFile(at position) {
	if s.stream.next.count > 0 {
		s.task.Log.Warn("a binlog file ends within a transaction that the server rolled back after a crash", "at", s.at.String())
	}
	at.prepared, at.snapshot = s.at.prepared, s.at.snapshot
	s.at, s.stream.next, s.stream.beyond = at, transaction{}, false
}

// passTorn goes on with the next file where one ends within an event, as a crash leaves it.
func (s *source) passTorn(ctx context.Context, torn error) error {
	files, err := s.db.logFiles(ctx)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(files, func(f position) bool { return f.file == s.at.file })
	if i < 0 || i == len(files)-1 {
		return torn
	}
	s.beginFile(position{file: files[i+1].file, pos: firstEvent})
	return s.follow(ctx)
}

// finish moves the position behind a transaction, whose last event is given.
func (s *source) finish(last event) {
	st := s.stream
	if st.begun {
		st.out = append(st.out, s.run.Boundary("END"))
	}
	s.at.prepared = s.at.prepared.behind(st.whole)
	if end := int64(last.Header.LogPos); end >= s.at.pos+st.whole.size {
		s.at.pos, s.at.done = end, 0
	} else { // places have 32 bits; the next file begins at once
		st.beyond = true
	}
	if st.whole = nil; len(st.tables) > tablesMax {
		clear(st.tables)
	}
}

// beat adds a heartbeat if one is due, or if the offset would otherwise stay in a file that the server is free to purge, or there would be none at all.
func (s *source) beat(ctx context.Context) error {
	due := s.run.HeartbeatDue()
	if query := s.task.Config.Text("heartbeat.action.query"); due && query != "" {
		if _, err := s.db.query(ctx, query); errors.Is(err, connect.ErrRetriable) {
			return err
		} else if err != nil {
			s.task.Log.Warn("heartbeat.action.query failed", "error", err)
		}
	}
	if due || len(s.stream.out) == 0 && s.at.origin != "" && s.at.file != s.written {
		s.stream.out = append(s.stream.out, s.run.Heartbeat())
	}
	return nil
}
