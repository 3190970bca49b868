package mysql

import (
	"context"
	"errors"
	"log/slog"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// rowReader reads a table as a snapshot does, on a connection of its own, and without the binlog.
type rowReader struct {
	config connect.Config
	name   tableName
}

// rows implements connect.CapturedTable.Rows.
func (r rowReader) rows(ctx context.Context, begin func(connect.RowForm) error, visit func(connect.Record) error,
) (err error) {
	s := &source{}
	if err := s.configure(connect.SourceTask{Config: r.config, Log: slog.New(slog.DiscardHandler)}); err != nil {
		return err
	}
	s.run.ForComparison()
	s.db, err = dial(ctx, r.config)
	if err != nil {
		return err
	}
	defer s.Stop()
	defer context.AfterFunc(ctx, s.db.close)()
	t, err := r.open(ctx, s)
	if err != nil {
		return err
	}
	var names, selected []string
	for i := range t.columns {
		names, selected = append(names, t.columns[i].name), append(selected, t.columns[i].selected())
	}
	form, err := t.Form(names)
	if err == nil {
		err = begin(form)
	}
	if err != nil {
		return err
	}
	cells := make([]debezium.Cell, len(t.columns))
	for row, err := range s.db.each("SELECT " + strings.Join(selected, ", ") + " FROM " + r.name.quoted()) {
		if err != nil {
			return explain(err)
		}
		for i := range cells {
			cells[i] = t.columns[i].cell(row[i].Value())
		}
		event, err := s.run.Row(t.Table, cells, debezium.InSnapshot)
		if err == nil {
			err = visit(event)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// open describes the table in a transaction that keeps DDL from changing it. It fails if a column is hidden.
func (r rowReader) open(ctx context.Context, s *source) (t *table, err error) {
	s.charsets, err = s.db.charsets(ctx)
	if err != nil {
		return nil, err
	}
	for _, statement := range []string{
		"SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED", "START TRANSACTION READ ONLY",
		"SELECT * FROM " + r.name.quoted() + " LIMIT 0",
	} {
		if _, err := s.db.query(ctx, statement); err != nil {
			return nil, err
		}
	}
	if t, err = s.describeNow(ctx, r.name); err == nil && t == nil {
		err = errors.New("the table was dropped")
	}
	return t, err
}
