package postgres

import (
	"context"
	"errors"
	"log/slog"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// rowReader reads a table as a snapshot does, on a connection of its own, and without a slot.
type rowReader struct {
	config      connect.Config
	publication publication
	name        tableName
}

// rows implements connect.CapturedTable.Rows.
func (r rowReader) rows(ctx context.Context, begin func(connect.RowForm) error, visit func(connect.Record) error,
) error {
	s := &source{task: connect.SourceTask{Config: r.config, Log: slog.New(slog.DiscardHandler)}}
	s.publication = r.publication
	defer s.disconnect()
	if err := s.configure(); err != nil {
		return err
	}
	s.run.ForComparison()
	form, err := r.open(ctx, s)
	if err == nil {
		err = begin(form)
	}
	if err != nil {
		return err
	}
	snap := s.snapshot
	for snap.rows.NextRow() {
		event, err := s.run.Row(snap.current.Table, snap.scan(), debezium.InSnapshot)
		if err == nil {
			err = visit(event)
		}
		if err != nil {
			return err
		}
	}
	_, err = snap.rows.Close()
	return explain(err)
}

// open starts the query. It fails if row-level security would hide rows.
func (r rowReader) open(ctx context.Context, s *source) (form connect.RowForm, err error) {
	if err := s.reconnect(ctx); err != nil {
		return form, err
	}
	if _, err := s.db.Exec(ctx, "SET row_security = off"); err != nil {
		return form, explain(err)
	}
	s.snapshot, err = newSnapshot(ctx, s.db, []tableName{r.name})
	if err != nil {
		return form, err
	}
	whole, err := describe(ctx, s.db, r.name.schema, r.name.name)
	if err != nil {
		return form, err
	} else if len(whole.columns) == 0 {
		return form, errors.New("the table has no columns")
	}
	var names []string
	for _, c := range whole.columns {
		names = append(names, c.name)
	}
	if err := s.openTable(ctx, r.name); err != nil {
		return form, err
	}
	return s.snapshot.current.Form(names)
}
