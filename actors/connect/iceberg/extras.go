package iceberg

import (
	"context"
	"errors"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/columns"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
)

// extend gives the table and the batch the columns of a row shape.
func (w *writer) extend(ctx context.Context, row *columns.Shape) error {
	change, err := w.evolve(w.table, row)
	if err != nil || change == nil && w.isBound() {
		return unfit(err)
	}
	return w.changeLayout(ctx, row, false)
}

// setOverflow gives a record its overflow, which may be empty, and the table the column for it.
func (w *writer) setOverflow(ctx context.Context, r *columns.Row, overflow string) error {
	r.Overflow = overflow
	if overflow == "" || w.binding != nil && columns.Index(w.binding.layout.Fields, columns.Overflow) >= 0 {
		return nil
	}
	return w.extend(ctx, columns.WithOverflow(nil))
}

// addExtras sets the overflow and the decoded key in a projected row.
func (w *writer) addExtras(row *connect.Struct, r *columns.Row) error {
	if r.KeyShape != nil {
		w.addKey(row, r)
	}
	if r.Overflow == "" {
		return nil
	}
	fields := w.binding.layout.Fields
	at := columns.Index(fields, columns.Overflow)
	if at < 0 {
		return connect.Retriable(errors.New("the column " + columns.Overflow + " was dropped; it is added again"))
	} else if fields[at].Type.Kind != format.String || row.Values[at] != nil {
		return unfit(errors.New("the value needs the column " + columns.Overflow + ", which one of its fields has"))
	}
	row.Values[at] = r.Overflow
	return nil
}
