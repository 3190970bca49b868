package mysql

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strings"
	"time"
	"uuid"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// Fields that the source of an event has behind those of all connectors.
const (
	sourceTable = debezium.SourceFields + iota
	sourceServer
	sourceGTID
	sourceFile
	sourcePos
	sourceRow
	sourceThread
)

var sourceFields = []connect.Field{
	{Name: "table", Schema: connect.StringSchema.OrNull()}, {Name: "server_id", Schema: connect.Int64Schema}, {Name: "gtid", Schema: connect.StringSchema.OrNull()},
	{Name: "file", Schema: connect.StringSchema}, {Name: "pos", Schema: connect.Int64Schema}, {Name: "row", Schema: connect.Int32Schema},
	{Name: "thread", Schema: connect.Int64Schema.OrNull()}, {Name: "query", Schema: connect.StringSchema.OrNull()},
}

// from is where the events are from that are being made.
type from struct {
	gtid, thread any   // nil: the log does not say
	committed    bool  // it says when, to the microsecond
	server, pos  int64 // of the event of the log; 0 in a snapshot
	row          int32 // in it
}

func (s *source) place(source []any, _ string) {
	source[sourceServer], source[sourceGTID], source[sourceThread] = s.from.server, s.from.gtid, s.from.thread
	source[sourceFile], source[sourcePos], source[sourceRow] = s.at.file, cmp.Or(s.from.pos, s.at.pos), s.from.row
}

func (s *source) transactionID() string {
	if gtid, ok := s.from.gtid.(string); ok {
		return gtid
	}
	return fmt.Sprintf("file=%s,pos=%d", s.at.file, s.at.pos)
}

// table is a relation as events have it.
type table struct {
	relation
	*debezium.Table
}

// sourceOf returns what all events of a table have in common in their source.
func (s *source) sourceOf(database, table string) *connect.Struct {
	constants := s.run.Source(s.sourceSchema, database)
	constants.Values[sourceTable] = table
	return constants
}

func (s *source) shape(r relation) *table {
	columns := make([]debezium.Column, len(r.columns))
	for i, c := range r.columns {
		columns[i] = s.forms.column(c)
	}
	t := &table{r, s.run.Table(r.database, r.name, columns, r.key, s.sourceOf(r.database, r.name))}
	if len(columns) > 0 {
		s.copies.Described(r.forRefresh(), t.Table)
	}
	return t
}

// logged is a table as the log described it last.
type logged struct {
	description string
	table       *table // nil: it is not wanted
}

// tablesMax bounds how many are remembered; with more, all are forgotten between two transactions.
const tablesMax = 100_000

// apply adds the records of an event of a transaction that is known to be whole.
func (s *source) apply(ctx context.Context, e event) (err error) {
	s.from.server, s.from.pos, s.from.row = int64(e.Header.ServerID), max(0, int64(e.Header.LogPos)-int64(e.Header.EventSize)), 0
	if !s.from.committed {
		s.run.At(time.Unix(int64(e.Header.Timestamp), 0))
	}
	switch m := e.Event.(type) {
	case *replication.MariadbGTIDEvent:
		s.from.gtid = m.GTID.String()
	case *replication.GTIDEvent:
		s.identify(m)
	case *replication.GtidTaggedLogEvent:
		s.identify(&m.GTIDEvent)
	case *replication.QueryEvent:
		if string(m.Query) == "BEGIN" {
			s.from.thread = int64(m.SlaveProxyID)
		}
		return s.statement(ctx, string(m.Schema), string(m.Query))
	case *replication.TableMapEvent:
		return s.relate(ctx, e, m)
	case *replication.RowsEvent:
		if err := s.change(e, m); err != nil {
			return fmt.Errorf("the table %s: %w", nameOf(m.Table), err)
		}
	}
	return nil
}

// identify takes the first event of a transaction of MySQL.
func (s *source) identify(m *replication.GTIDEvent) {
	if len(m.SID) == len(uuid.UUID{}) && m.GNO != 0 {
		id := uuid.UUID(m.SID)
		s.from.gtid = fmt.Sprintf("%s:%d", strings.TrimSuffix(id.String()+":"+m.Tag.String(), ":"), m.GNO)
	}
	if s.from.committed = m.OriginalCommitTimestamp != 0; s.from.committed {
		s.run.At(m.OriginalCommitTime())
	}
}

func nameOf(m *replication.TableMapEvent) tableName {
	return tableName{string(m.Schema), string(m.Table)}
}

// relate takes what the log says of a table in front of each statement.
func (s *source) relate(ctx context.Context, e event, m *replication.TableMapEvent) (err error) {
	defer unreadable(&err)
	const own = 8 // bytes that are not about the table: a number for it that does not last, and flags
	name := nameOf(m)
	known, ok := s.stream.tables[name]
	if ok && (known.table == nil || known.description == string(e.body[own:])) {
		return nil
	}
	if known = (logged{description: string(e.body[own:])}); s.streams(name) {
		now, err := s.db.describe(ctx, name)
		if err == nil && now.kind == "" && s.db.forbids(ctx, name) {
			connect.Warn(s.task.Log, "database.user lacks SELECT on %s, so snapshots omit its rows: grant it and "+
				"reset the offsets, or add the table to table.exclude.list", name)
		}
		if err == nil && now.kind != sequence {
			if len(m.ColumnName) == 0 {
				now, err = s.fromCatalog(ctx, e, m, now)
			} else {
				now, err = mapped(m, now, s.charsets, s.db.mariadb)
			}
			known.table = s.shape(now)
		}
		if err != nil {
			return err
		}
	}
	s.stream.tables[name] = known
	return nil
}

var ops = map[replication.EnumRowsEventType]string{
	replication.EnumRowsEventTypeInsert: debezium.OpCreate, replication.EnumRowsEventTypeUpdate: debezium.OpUpdate, replication.EnumRowsEventTypeDelete: debezium.OpDelete,
}

// change adds the records of an event of rows. Of one that was done before this connection they are only counted.
func (s *source) change(e event, m *replication.RowsEvent) error {
	st, t, op := s.stream, s.stream.tables[nameOf(m.Table)].table, ops[m.Type()]
	done := st.again.rowEvents < s.at.done
	s.at.done = max(s.at.done, st.again.rowEvents+1)
	if !done && st.whole.counts(st.again.rowEvents) {
		s.followCascades(e, m, op)
	}
	if t == nil || s.run.Skipped[op] || !st.whole.counts(st.again.rowEvents) || done && !s.run.Metadata {
		return nil
	}
	rows, err := e.rows(m)
	if err != nil {
		return err
	}
	metadata, events := s.run.Metadata, s.run.Change
	if s.snapshot != nil {
		metadata, events = false, s.run.Removal
	}
	if metadata && !st.begun && !done {
		st.out = append(st.out, s.run.Boundary("BEGIN"))
	}
	st.begun = metadata
	first := len(st.out)
	for ; len(rows) > 0 && err == nil; s.from.row++ {
		c := debezium.Change{Op: op, Whole: true}
		if op != debezium.OpCreate {
			c.Before, rows = t.cells(rows[0]), rows[1:]
		}
		if op != debezium.OpDelete {
			c.After, rows = t.cells(rows[0]), rows[1:]
		}
		if done {
			s.run.Recount(t.Table, &c)
		} else {
			st.out, err = events(st.out, t.Table, &c)
		}
	}
	s.sent(st.out[first:])
	m.Rows = nil // the transaction still has the event
	return err
}

func (t *table) cells(row []any) []debezium.Cell {
	cells := make([]debezium.Cell, min(len(row), len(t.columns)))
	for i := range cells {
		cells[i] = t.columns[i].logged(row[i])
	}
	return cells
}

const (
	comments   = `(?:\s|/\*.*?\*/|(?:--|#)[^\n]*\n)*`
	identifier = "(`(?:[^`]|``)+`|\"[^\"]+\"|(?-i:[\\w$\\x{80}-\\x{ffff}]+))" // folding that range is slow
)

var (
	truncates = regexp.MustCompile(`(?is)^` + comments + `TRUNCATE\b` + comments + `(?:TABLE\b` + comments + `)?(?:` + identifier + `\s*\.\s*)?` + identifier)
	changes   = regexp.MustCompile(`(?is)^` + comments + `(?:INSERT|UPDATE|DELETE|REPLACE|XA ROLLBACK)\b`)
)

// truncated is the table that a statement empties, in a session that uses a database.
func truncated(database, statement string) (tableName, bool) {
	m := truncates.FindStringSubmatch(statement)
	if m == nil {
		return tableName{}, false
	}
	return named(database, m[1:]), true
}

// statement takes what the log has as text.
func (s *source) statement(ctx context.Context, database, text string) error {
	if text == "BEGIN" {
		return nil
	}
	text = executedText(text)
	name, ok := truncated(database, text)
	switch {
	case !ok:
		s.followStatement(database, text)
		return s.checkStatement(database, text)
	case !s.streams(name):
		return nil
	case s.run.Skipped[debezium.OpTruncate] && !s.copies.HasCopy(name.forRefresh()):
		s.copies.Truncated(nil, name.forRefresh())
		return s.run.SkippedTruncate(name.String())
	}
	t := s.stream.tables[name].table
	if t == nil {
		now, err := s.db.describe(ctx, name)
		if err != nil {
			return err
		}
		t = s.shape(now)
	}
	s.stream.out = s.copies.Truncated(s.stream.out, name.forRefresh())
	s.sent(nil)
	if s.run.Skipped[debezium.OpTruncate] {
		return s.run.SkippedTruncate(name.String())
	}
	if s.stream.begun = s.run.Metadata; s.stream.begun {
		s.stream.out = append(s.stream.out, s.run.Boundary("BEGIN"))
	}
	s.stream.out = append(s.stream.out, s.run.Truncated(t.Table))
	s.sent(s.stream.out[len(s.stream.out)-1:])
	return nil
}
