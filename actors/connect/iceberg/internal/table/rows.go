package table

import (
	"context"

	"github.com/troupe-broker/troupe/actors/connect"
)

// EachRow visits the live rows of the table in a layout.
func (t *Table) EachRow(ctx context.Context, l *Layout, visit func(*connect.Struct) error) error {
	for _, f := range t.Data {
		deleted, err := t.Deleted(ctx, f)
		if err != nil {
			return err
		}
		if err := t.eachRow(ctx, f, l, deleted, visit); err != nil {
			return err
		}
		clear(t.deletes.positions) // or they would grow with the table
	}
	return nil
}
