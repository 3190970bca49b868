package mysql

import (
	"context"
	"reflect"
	"slices"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// cascade is a column of a foreign key that changes the rows of its table. The binlog lacks those changes.
type cascade struct {
	child              tableName
	column             string // of the parent
	onDelete, onUpdate bool
}

// cascades returns those that the user may see, by parent.
func (c *connection) cascades(ctx context.Context) (map[tableName][]cascade, error) {
	rows, err := c.query(ctx, `SELECT k.referenced_table_schema, k.referenced_table_name, k.referenced_column_name,
		k.table_schema, k.table_name, r.delete_rule IN ('CASCADE', 'SET NULL'), r.update_rule IN ('CASCADE', 'SET NULL')
		FROM information_schema.referential_constraints r JOIN information_schema.key_column_usage k
		ON k.constraint_schema = r.constraint_schema AND k.table_name = r.table_name
		AND k.constraint_name = r.constraint_name AND k.referenced_table_name IS NOT NULL
		WHERE r.delete_rule IN ('CASCADE', 'SET NULL') OR r.update_rule IN ('CASCADE', 'SET NULL')`)
	all := map[tableName][]cascade{}
	for _, row := range rows {
		parent := tableName{row[0], row[1]}
		all[parent] = append(all[parent], cascade{tableName{row[3], row[4]}, row[2], row[5] == "1", row[6] == "1"})
	}
	return all, err
}

// followCascades tells the copies whose rows an event of their parent may have changed.
func (s *source) followCascades(e event, m *replication.RowsEvent, op string) {
	if !s.copies.HasCopies() || op == debezium.OpCreate {
		return
	}
	var reached []tableName
	for _, c := range s.cascades[nameOf(m.Table)] {
		if op == debezium.OpDelete && c.onDelete || op == debezium.OpUpdate && c.onUpdate && updates(e, m, c.column) {
			reached = append(reached, c.child)
		}
	}
	for i := 0; i < len(reached); i++ {
		if name := reached[i].forRefresh(); s.copies.HasCopy(name) {
			s.copies.Diverged(name)
			s.sent(nil)
		}
		for _, c := range s.cascades[reached[i]] {
			if !slices.Contains(reached, c.child) && (c.onDelete && op == debezium.OpDelete || c.onUpdate) {
				reached = append(reached, c.child)
			}
		}
	}
}

// updates reports whether an update event may change a column.
func updates(e event, m *replication.RowsEvent, column string) bool {
	own := *m
	rows, err := e.rows(&own)
	at := slices.Index(m.Table.ColumnNameString(), column)
	if err != nil || at < 0 {
		return true
	}
	for pair := range slices.Chunk(rows, 2) {
		if len(pair) < 2 || !reflect.DeepEqual(pair[0][at], pair[1][at]) {
			return true
		}
	}
	return false
}
