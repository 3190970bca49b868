package mysql

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	wire "github.com/go-mysql-org/go-mysql/mysql"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
	"github.com/troupe-broker/troupe/actors/connect/internal/refresh"
)

// chunkSetting has the rows of a chunk, unless it has debezium.BatchBytes before.
const (
	chunkSetting = "incremental.snapshot.chunk.size"
	chunkDefault = 1024
)

// chunkRowsOf takes any value of chunkSetting, as the releases that had no use for it did.
func chunkRowsOf(task connect.SourceTask) int {
	text := task.Config.Text(chunkSetting)
	rows, err := strconv.ParseInt(text, 10, 32)
	if err == nil && rows > 0 {
		return int(rows)
	}
	if text != "" {
		connect.Warn(task.Log, "%s=%s is not a positive number, so %d is used", chunkSetting, text, chunkDefault)
	}
	return chunkDefault
}

var errForbidden = errors.New("database.user lacks SELECT on it")

// describeNow returns a table as the catalog has it, or nil if it is gone.
func (s *source) describeNow(ctx context.Context, name tableName) (*table, error) {
	r, err := s.db.describe(ctx, name)
	switch {
	case err != nil:
		return nil, err
	case len(r.columns) == 0 && s.db.forbids(ctx, name):
		return nil, errForbidden
	case len(r.columns) == 0:
		return nil, nil
	}
	r.key, err = s.db.keyOf(ctx, r)
	if answer(err) == wire.ER_NO_SUCH_TABLE {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return s.shape(r), nil
}

// readChunk returns nil if DDL has interfered.
func (s *source) readChunk(ctx context.Context, job *refresh.Job) (*heldChunk, error) {
	c, name := &heldChunk{job: job, at: map[string]int{}}, tableName{job.Schema, job.Table}
	t, err := s.describeNow(ctx, name)
	if err == nil && t != nil {
		c.Shape, c.Excluded = t.Table, !s.wanted.has(name)
		if !c.Excluded {
			err = s.fillChunk(ctx, c, t)
		}
	}
	if errors.Is(err, connect.ErrRetriable) {
		return nil, err
	}
	if t != nil {
		now, failed := s.db.describe(ctx, name)
		if failed != nil || !reflect.DeepEqual(now.columns, t.columns) {
			return nil, failed
		}
	}
	if err != nil {
		c.Rows, c.Last, c.Unreadable = nil, nil, err
		clear(c.at)
	}
	return c, nil
}

func (s *source) fillChunk(ctx context.Context, c *heldChunk, t *table) error {
	limit := cmp.Or(s.chunkLimit, s.chunkRows)
	query, err := chunkQuery(t.relation, c.job, limit)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, s.db.close)()
	defer func(stream from) { s.from = stream }(s.from) // a large transaction may be in progress
	s.from = from{}
	size, cells := 0, make([]debezium.Cell, len(t.columns))
	var last []string
	var unfit error
	err = s.db.execute(query, func(row []wire.FieldValue) error {
		if size >= debezium.BatchBytes || unfit != nil {
			return nil
		}
		for i := range cells {
			cells[i] = t.columns[i].cell(row[i].Value())
			size += len(cells[i].Text)
		}
		last = last[:0]
		for i := len(cells); i < len(row); i++ {
			last = append(last, textOf(row[i].Value()))
		}
		var event connect.Record
		event, unfit = s.run.Row(t.Table, cells, debezium.FromSignal)
		c.at[keyText(&event)] = len(c.Rows)
		c.Rows = append(c.Rows, event)
		return nil
	})
	if err != nil {
		return explain(err)
	}
	if !c.job.Probe && (len(c.Rows) == limit || size >= debezium.BatchBytes) {
		c.Last = last
	}
	s.chunkLimit = 0
	if c.Last != nil { // the server also sends the rows that do not fit
		s.chunkLimit = min(s.chunkRows, 2*len(c.Rows))
	}
	return unfit
}

// chunkQuery selects the columns, and then the key in the form of keyLiteral.
func chunkQuery(r relation, job *refresh.Job, limit int) (string, error) {
	var selected, order, after, equal []string
	for i := range r.columns {
		selected = append(selected, r.columns[i].selected())
	}
	if job.Probe {
		return "SELECT " + strings.Join(selected, ", ") + " FROM " + r.quoted() + " LIMIT 1", nil
	}
	if len(r.key) == 0 {
		return "", refresh.ErrNoKey
	}
	for i, name := range r.key {
		c := r.columns[slices.IndexFunc(r.columns, func(c column) bool { return c.name == name })]
		selected, order = append(selected, c.keyHex()), append(order, quoted(name))
		if job.After == nil {
			continue
		}
		value, ok := "", len(job.After) == len(r.key)
		if ok {
			value, ok = c.keyLiteral(job.After[i])
		}
		if !ok {
			return "", errors.New("its key is not the one with which the refresh began")
		}
		// A comparison of rows would not use the index in MariaDB.
		after = append(after, strings.Join(append(slices.Clip(equal), quoted(name)+" > "+value), " AND "))
		equal = append(equal, quoted(name)+" = "+value)
	}
	where := ""
	if after != nil {
		where = " WHERE " + strings.Join(after, " OR ")
	}
	return fmt.Sprintf("SELECT %s FROM %s%s ORDER BY %s LIMIT %d", strings.Join(selected, ", "), r.quoted(), where,
		strings.Join(order, ", "), limit), nil
}

// numberKinds are ordered as numbers.
var numberKinds = strings.Fields("tinyint smallint mediumint int bigint decimal float double year bit enum set")

func (c *column) isBinary() bool {
	return strings.HasSuffix(c.kind, "binary") || strings.HasSuffix(c.kind, "blob")
}

// keyHex selects a value of a key as hexadecimal digits, which an offset can hold.
func (c *column) keyHex() string {
	switch {
	case c.kind == "float" || c.kind == "double":
		return "HEX(CAST(" + c.selected() + " AS CHAR))"
	case c.kind == "bit" || c.kind == "enum" || c.kind == "set":
		return "HEX(CAST(CAST(" + quoted(c.name) + " AS UNSIGNED) AS CHAR))"
	case c.isBinary() || c.charset != "":
		return "HEX(" + quoted(c.name) + ")"
	}
	return "HEX(CAST(" + quoted(c.name) + " AS CHAR))"
}

var plainNumber = regexp.MustCompile(`^-?[0-9.]+(?:e[-+]?[0-9]+)?$`)

// keyLiteral returns a value from keyHex as a literal that compares as the column's index does.
func (c *column) keyLiteral(digits string) (string, bool) {
	b, err := hex.DecodeString(digits)
	switch {
	case slices.Contains(numberKinds, c.kind):
		return string(b), plainNumber.Match(b)
	case c.isBinary():
		return "X'" + digits + "'", err == nil
	case c.charset != "":
		return "_" + c.charset + " X'" + digits + "'", err == nil
	}
	return literal(string(b)), err == nil
}
