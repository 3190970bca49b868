package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	wire "github.com/go-mysql-org/go-mysql/mysql"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// tableName is a table of a database.
type tableName struct{ database, name string }

func (t tableName) String() string { return t.database + "." + t.name }

func (t tableName) quoted() string { return quoted(t.database) + "." + quoted(t.name) }

// where finds it in information_schema.
func (t tableName) where() string {
	return " WHERE table_schema = " + literal(t.database) + " AND table_name = " + literal(t.name)
}

func quoted(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

// literal is a text in a session without an sql_mode.
func literal(text string) string { return "'" + wire.Escape(text) + "'" }

// selection is which tables a connector reads.
type selection struct{ tables, databases debezium.Filter }

func newSelection(config connect.Config) (s selection, err error) {
	if s.tables, err = debezium.NewFilter(config, "table"); err == nil {
		s.databases, err = debezium.NewFilter(config, "database")
	}
	return s, err
}

var ownDatabases = []string{"mysql", "sys", "performance_schema", "information_schema"}

func (s *selection) has(t tableName) bool {
	return !slices.Contains(ownDatabases, t.database) && s.databases.Has(t.database) && s.tables.Has(t.String())
}

// Kinds of tables that MariaDB has besides, and logs like the others.
const (
	sequence  = "SEQUENCE"
	versioned = "SYSTEM VERSIONED"
)

// fromTables ends a statement about all that have rows of their own.
const fromTables = " FROM information_schema.tables WHERE table_type IN ('BASE TABLE', '" + versioned + "')"

// tables are those that wanted takes, sorted.
func (c *connection) tables(ctx context.Context, wanted func(tableName) bool) (all []tableName, err error) {
	rows, err := c.query(ctx, "SELECT table_schema, table_name"+fromTables)
	slices.SortFunc(rows, slices.Compare)
	for _, row := range rows {
		if t := (tableName{row[0], row[1]}); wanted(t) {
			all = append(all, t)
		}
	}
	return all, err
}

// made is when a table was, to the second, which is all that tells it from another one of its name; "" if nobody knows.
func (c *connection) made(ctx context.Context, t tableName) (string, error) {
	rows, err := c.query(ctx, "SELECT create_time FROM information_schema.tables"+t.where())
	if len(rows) == 0 {
		return "", err
	}
	return rows[0][0], nil
}

// scaleMax is that of MariaDB's DECIMAL.
const scaleMax = 38

// describe reads a table as it is now, with its key in the order of its columns. The answer has no columns if it is gone.
func (c *connection) describe(ctx context.Context, t tableName) (relation, error) {
	r, where := relation{tableName: t}, t.where()
	kind, err := c.query(ctx, "SELECT table_type FROM information_schema.tables"+where)
	if err != nil || len(kind) == 0 {
		return r, err
	}
	if r.kind = kind[0][0]; r.kind == versioned {
		return r, fmt.Errorf("%s is system-versioned, and the binlog does not distinguish its history rows: add it to table.exclude.list", t)
	}
	rows, err := c.query(ctx, `SELECT column_name, data_type, column_type, is_nullable, COALESCE(numeric_precision, character_octet_length), COALESCE(numeric_scale, datetime_precision), column_key,
		character_set_name
		FROM information_schema.columns`+where+" ORDER BY ordinal_position")
	if err != nil {
		return r, err
	}
	for _, row := range rows {
		col := column{name: row[0], kind: row[1], optional: row[3] == "YES", unsigned: strings.Contains(row[2], " unsigned")}
		col.charset = row[7]
		col.length, _ = strconv.Atoi(row[4])
		col.scale, _ = strconv.Atoi(row[5])
		if col.scale < 0 || col.scale > scaleMax {
			return r, fmt.Errorf("%s of %s has an invalid scale of %d", col.name, t, col.scale)
		}
		if col.kind == "char" || col.kind == "varchar" {
			fmt.Sscanf(row[2], col.kind+"(%d)", &col.characters)
		}
		if col.kind == "enum" || col.kind == "set" {
			col.labels, col.unsigned = labelsOf(row[2]), false
		}
		if r.columns = append(r.columns, col); row[6] == "PRI" { // also a unique key that is never null, which the server takes for it
			r.key = append(r.key, col.name)
		}
	}
	return r, nil
}

// forbids reports whether the user may not read a table. Its catalog does not tell such a one from one that is gone.
func (c *connection) forbids(ctx context.Context, t tableName) bool {
	_, err := c.query(ctx, "SELECT 1 FROM "+t.quoted()+" LIMIT 0")
	return answer(err) == wire.ER_TABLEACCESS_DENIED_ERROR
}

// keyOf is the key that describe has found, in its own order. It fails if the table is gone.
func (c *connection) keyOf(ctx context.Context, r relation) (key []string, err error) {
	keys, err := c.query(ctx, "SHOW KEYS FROM "+r.quoted())
	const keyName, columnName = 2, 4
	for _, row := range keys {
		if row[keyName] == keys[0][keyName] && slices.Contains(r.key, row[columnName]) {
			key = append(key, row[columnName])
		}
	}
	return key, err
}

var (
	label    = regexp.MustCompile(`'((?:[^']|'')*)'`)
	unescape = strings.NewReplacer(`''`, `'`, `\\`, `\`, `\n`, "\n", `\r`, "\r", `\0`, "\x00")
)

// labelsOf reads enum('a','b').
func labelsOf(columnType string) (labels []string) {
	for _, m := range label.FindAllStringSubmatch(columnType, -1) {
		labels = append(labels, unescape.Replace(m[1]))
	}
	return labels
}

// charsets has their names by the numbers of collations, which is what the log has.
func (c *connection) charsets(ctx context.Context) (map[uint64]string, error) {
	// From MariaDB 10.10 on a collation can be for several, with a number for each.
	rows, err := c.query(ctx, "SELECT id, character_set_name FROM information_schema.collation_character_set_applicability")
	if answer(err) == wire.ER_BAD_FIELD_ERROR {
		rows, err = c.query(ctx, "SELECT id, character_set_name FROM information_schema.collations")
	}
	all := map[uint64]string{}
	for _, row := range rows {
		id, _ := strconv.ParseUint(row[0], 10, 64)
		all[id] = row[1]
	}
	return all, err
}

// logFiles are those that the server has, the oldest first, each as the position at its end.
func (c *connection) logFiles(ctx context.Context) ([]position, error) {
	rows, err := c.query(ctx, "SHOW BINARY LOGS")
	if err == nil && len(rows) == 0 {
		err = errors.New("the server has no binary log")
	}
	files := make([]position, len(rows))
	for i, row := range rows {
		files[i].file = row[0]
		files[i].pos, _ = strconv.ParseInt(row[1], 10, 64)
	}
	return files, err
}

// endOfLog is behind the last transaction.
func (c *connection) endOfLog(ctx context.Context) (position, error) {
	status, err := c.logStatus(ctx)
	if err != nil {
		return position{}, err
	}
	pos, err := strconv.ParseInt(status[1], 10, 64)
	return position{file: status[0], pos: pos}, err
}

// logStatus has the file, the position, binlog-do-db and binlog-ignore-db.
func (c *connection) logStatus(ctx context.Context) ([]string, error) {
	rows, err := c.query(ctx, "SHOW MASTER STATUS")
	if answer(err) == wire.ER_PARSE_ERROR { // from MySQL 8.4 on
		rows, err = c.query(ctx, "SHOW BINARY LOG STATUS")
	}
	if err != nil || len(rows) == 0 {
		return nil, cmp.Or(err, errors.New("the server has no binary log"))
	}
	return rows[0], nil
}
