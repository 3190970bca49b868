package postgres

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// stream is the log as the server decodes it, over one connection.
type stream struct {
	root   *table // the partitioned table that the last message has described
	conn   *connection
	reader changeReader
	tables map[uint32]*table // by the numbers that changes name them with; nil: not wanted
	resume position          // events of the first transaction up to here are done; txID 0: none are
	inside bool              // a transaction
	passed bool              // the snapshot has what this transaction did
	bytes  int               // of log since Poll began
	out    []connect.Record

	idleAt   pglogrepl.LSN // the server has sent every transaction that committed before it
	arrivals arrivals
}

// follow reads the log from where the source is.
func (s *source) follow(ctx context.Context) error {
	config := s.task.Config
	conn, err := dialReplication(ctx, config)
	if err != nil {
		return err
	}
	if err := s.enableFailover(ctx, conn); err != nil {
		conn.Close(ctx)
		return err
	}
	args := []string{"proto_version '1'", "publication_names '" + pgx.Identifier{config.Text("publication.name")}.Sanitize() + "'"}
	if serverVersion(conn.PgConn) >= 14 {
		args = append(args, "messages 'true'")
	}
	if err := pglogrepl.StartReplication(ctx, conn.PgConn, config.Text("slot.name"), s.at.commit, pglogrepl.StartReplicationOptions{PluginArgs: args}); err != nil {
		conn.Close(ctx)
		return explain(err)
	}
	s.stream = &stream{conn: conn, tables: map[uint32]*table{}, resume: s.at, arrivals: arrivals{}}
	s.progress.attach(conn, config.Millis("status.update.interval.ms"))
	s.task.Log.Info("reading the WAL", "slot", config.Text("slot.name"), "from", s.at.commit.String())
	return nil
}

func serverVersion(conn *pgconn.PgConn) (major int) {
	fmt.Sscanf(conn.ParameterStatus("server_version"), "%d", &major)
	return major
}

// pollStream waits for changes, and returns when it has all that are there, or enough.
func (s *source) pollStream(ctx context.Context) ([]connect.Record, error) {
	st, limit := s.stream, int(s.task.Config.Int("max.batch.size"))
	st.out, st.bytes = make([]connect.Record, 0, len(st.out)), 0
	if err := errors.Join(s.readSignals(ctx), s.readPiece(ctx)); err != nil {
		return nil, err
	}
	if s.definitionsDue() {
		if err := s.checkDefinitions(ctx); err != nil {
			return nil, err
		}
	}
	if err := s.readRefresh(ctx); err != nil {
		return nil, err
	}
	wait := s.task.Config.Millis("poll.interval.ms")
	if s.piece != nil {
		wait = min(wait, piecePause)
		if err := s.hasten(ctx); err != nil {
			return nil, err
		}
	}
	st.conn.Conn().SetReadDeadline(time.Now().Add(wait))
	defer context.AfterFunc(ctx, func() { st.conn.Conn().SetReadDeadline(time.Unix(1, 0)) })()
	for len(st.out) < limit && st.bytes < debezium.BatchBytes {
		message, err := st.conn.Frontend().Receive()
		if errors.Is(err, os.ErrDeadlineExceeded) {
			break
		}
		if err != nil {
			return nil, explain(err)
		}
		if err := s.receive(ctx, message); err != nil {
			return nil, err
		}
		if len(st.out) > 0 && !st.inside && !st.conn.buffered() {
			break
		}
	}
	if err := s.beat(ctx); err != nil {
		return nil, err
	}
	return st.out, nil
}

func (s *source) receive(ctx context.Context, message pgproto3.BackendMessage) error {
	switch m := message.(type) {
	case *pgproto3.ErrorResponse:
		return explain(pgconn.ErrorResponseToPgError(m))
	case *pgproto3.CopyDone, *pgproto3.CommandComplete:
		return connect.Retriable(errors.New("the server ended replication because of a shutdown or failover"))
	case *pgproto3.CopyData:
		if len(m.Data) == 0 {
			return errShort
		}
		switch m.Data[0] {
		case pglogrepl.PrimaryKeepaliveMessageByteID:
			k, err := pglogrepl.ParsePrimaryKeepaliveMessage(m.Data[1:])
			if err != nil {
				return err
			}
			if !s.stream.inside {
				s.passed(k.ServerWALEnd)
				s.stream.idleAt = k.ServerWALEnd
			}
			if s.task.Checkpoints && k.ReplyRequested {
				return s.progress.received(k.ServerWALEnd)
			}
			idle := !s.task.Checkpoints && !s.stream.inside && len(s.stream.out) == 0
			return s.progress.alive(k.ServerWALEnd, k.ReplyRequested, idle)
		case pglogrepl.XLogDataByteID:
			const header = 1 + 3*8 // the place, the end of the log, the time
			if len(m.Data) <= header {
				return errShort
			}
			s.stream.bytes += len(m.Data)
			return s.message(ctx, pglogrepl.LSN(binary.BigEndian.Uint64(m.Data[1:])), m.Data[header:])
		}
	}
	return nil
}

// ops are the kinds of events that pgoutput's messages about rows become.
var ops = map[byte]string{'I': debezium.OpCreate, 'U': debezium.OpUpdate, 'D': debezium.OpDelete}

// message takes one of pgoutput's.
func (s *source) message(ctx context.Context, lsn pglogrepl.LSN, data []byte) error {
	if op := ops[data[0]]; op != "" {
		s.stream.root = nil
		done := s.done(lsn, op)
		if s.stream.passed {
			return nil
		}
		c, err := s.stream.reader.read(op, data[1:])
		if err != nil {
			return err
		}
		t := s.stream.tables[c.relation]
		if t == nil || s.run.Skipped[op] {
			return nil
		}
		if t.deferrable {
			if err := s.checkDeferred(t, &c.Change); err != nil {
				return err
			}
		}
		if done {
			s.run.Recount(t.Table, &c.Change)
			return nil
		}
		s.piece.outdated(s.at.txID, t, &c)
		if op == debezium.OpCreate && t.id() == s.wanted.signals {
			if err := s.signaledBy(ctx, t, &c); err != nil {
				return err
			}
		}
		first := len(s.stream.out)
		s.stream.out, err = s.run.Change(s.stream.out, t.Table, &c.Change)
		for _, anyLabel := range []bool{false, true} { // the label is a new one, or else one that the catalog has no more
			if !errors.Is(err, debezium.ErrOutdated) {
				break
			}
			r := t.relation
			r.anyLabel = anyLabel
			if t, err = s.shape(ctx, r); err == nil {
				s.stream.tables[c.relation] = t
				s.stream.out, err = s.run.Change(s.stream.out, t.Table, &c.Change)
			}
		}
		s.copies.Stamp(s.stream.out[first:])
		return err
	}
	message, err := parse(data)
	if err != nil {
		return err
	}
	switch m := message.(type) {
	case *pglogrepl.BeginMessage:
		s.beginTransaction(lsn, m)
	case *pglogrepl.CommitMessage:
		s.endTransaction(m)
	case *pglogrepl.RelationMessage:
		if s.stream.tables[m.RelationID], err = s.relate(ctx, m); err == nil {
			err = s.followRelation(ctx, m.RelationID, s.stream.tables[m.RelationID])
		}
	case *pglogrepl.TruncateMessage:
		s.stream.root = nil
		if done := s.done(lsn, debezium.OpTruncate); !s.stream.passed {
			err = s.truncate(m, done)
		}
	case *pglogrepl.LogicalDecodingMessage:
		s.logical(lsn, m)
	}
	return err
}

func (s *source) beginTransaction(lsn pglogrepl.LSN, m *pglogrepl.BeginMessage) {
	st := s.stream
	if s.at.seen != nil && m.FinalLSN >= s.at.seen.until {
		s.at.seen = nil
	}
	st.inside, st.passed = true, s.at.seen.has(m.Xid)
	if st.resume.txID != m.Xid {
		st.resume.txID = 0
	}
	s.passed(m.FinalLSN)
	s.recent.add(m.Xid)
	s.at = position{commit: s.at.commit, seen: s.at.seen, incremental: s.at.incremental, signals: s.at.signals, txID: m.Xid, lsn: lsn, micros: m.CommitTime.UnixMicro(), kind: "BEGIN"}
	s.since(m.Xid)
	if s.run.Metadata && !st.passed {
		s.run.Count = debezium.Count{}
		if st.resume.txID == 0 {
			st.out = append(st.out, s.run.Boundary("BEGIN"))
		}
	}
}

func (s *source) endTransaction(m *pglogrepl.CommitMessage) {
	st := s.stream
	s.at.commit, s.at.lsn, s.at.events, s.at.kind = m.TransactionEndLSN, m.TransactionEndLSN, 0, transactionDone
	if s.run.Metadata && !st.passed {
		st.out = append(st.out, s.run.Boundary("END"))
	}
	if len(st.arrivals) > 0 {
		st.arrivals = arrivals{}
	}
	st.inside, st.passed, st.resume.txID = false, false, 0
}

// kinds are the names of events in offsets.
var kinds = map[string]string{debezium.OpCreate: "INSERT", debezium.OpUpdate: "UPDATE", debezium.OpDelete: "DELETE", debezium.OpTruncate: "TRUNCATE", debezium.OpMessage: "MESSAGE"}

// done notes where an event is, and reports whether it was done before this connection.
func (s *source) done(lsn pglogrepl.LSN, op string) bool {
	if lsn != s.at.lsn {
		s.at.lsn, s.at.events = lsn, 0
	}
	s.at.events++
	s.at.kind = kinds[op]
	r := &s.stream.resume
	if r.txID == 0 {
		return false
	}
	if lsn < r.lsn || lsn == r.lsn && s.at.events <= r.events {
		return true
	}
	r.txID = 0
	return false
}

// relate makes a table of what the server says of it, and of what the catalog has besides: keys, defaults, and which columns are never null.
func (s *source) relate(ctx context.Context, m *pglogrepl.RelationMessage) (*table, error) {
	if !s.wanted.has(m.Namespace, m.RelationName) {
		return nil, nil
	}
	known, err := describe(ctx, s.db, m.Namespace, m.RelationName)
	if err != nil {
		return nil, err
	}
	r := relation{schema: m.Namespace, name: m.RelationName, key: keyAt(m, known), deferrable: known.deferrable}
	for _, c := range m.Columns {
		sent := column{name: c.Name, oid: c.DataType, modifier: c.TypeModifier, optional: true}
		if at := slices.IndexFunc(known.columns, func(k column) bool { return k.name == c.Name }); at >= 0 {
			sent.optional, sent.expression = known.columns[at].optional, known.columns[at].expression
		}
		sent.optional = sent.optional && !slices.Contains(r.key, c.Name)
		r.columns = append(r.columns, sent)
	}
	for _, c := range known.columns {
		if c.generated && r.column(c.name) < 0 && s.run.Captures(r.id(), c.name) {
			connect.Warn(s.task.Log, "changes of %s lack the generated column %s: generate it in the target, or set "+
				"publish_generated_columns (PostgreSQL 18)", r.id(), c.name)
		}
	}
	return s.shape(ctx, r)
}

func (st *stream) close() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	st.conn.Conn().SetDeadline(time.Now()) // the server would send what it has to the end
	if err := st.conn.Close(ctx); err != nil && !errors.Is(err, net.ErrClosed) {
		return
	}
}
