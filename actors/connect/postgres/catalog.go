package postgres

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// loadTypes reads all types of a database.
func loadTypes(ctx context.Context, db *pgx.Conn) (dataTypes, error) {
	types := dataTypes{}
	rows, err := db.Query(ctx, `SELECT oid, typname, typtype::text, typelem, typbasetype, typtypmod,
		ARRAY(SELECT enumlabel::text FROM pg_enum WHERE enumtypid = t.oid ORDER BY enumsortorder) FROM pg_type t`)
	if err != nil {
		return nil, explain(err)
	}
	defer rows.Close()
	for rows.Next() {
		var oid uint32
		var kind string
		t := &dataType{}
		if err := rows.Scan(&oid, &t.name, &kind, &t.element, &t.base, &t.modifier, &t.labels); err != nil {
			return nil, err
		}
		t.kind = kind[0]
		types[oid] = t
	}
	return types, explain(rows.Err())
}

// keep adds the enumerated types and domains that were dropped since before, and their arrays: the log may still have values of them. Other types are let go, since
// every temporary table has two.
func (types dataTypes) keep(before dataTypes) {
	own := func(t *dataType) bool { return t != nil && (t.kind == 'e' || t.kind == 'd') }
	for oid, t := range before {
		if types[oid] == nil && (own(t) || own(before[t.element])) {
			types[oid] = t
		}
	}
}

// ownTypes is where the numbers of types begin that a database has not had from the start, and that can change.
const ownTypes = 16384

// settled reports whether types has what is needed for columns for good.
func settled(types dataTypes, columns []column) bool {
	return !slices.ContainsFunc(columns, func(c column) bool { return c.oid >= ownTypes || types[c.oid] == nil })
}

// describe reads the columns and the key of a table. The key is the index that is the replica identity, or the primary key, or else the first unique index for all
// rows whose columns are never null. The answer has no columns if the table is gone.
func describe(ctx context.Context, db *pgx.Conn, schema, name string) (relation, error) {
	r := relation{schema: schema, name: name}
	table := pgx.Identifier{schema, name}.Sanitize()
	err := db.QueryRow(ctx, `SELECT EXISTS (SELECT FROM pg_class WHERE oid = to_regclass($1) AND relkind = 'p'),
		(SELECT coalesce(bool_or(NOT indimmediate) FILTER (WHERE indisprimary), bool_or(NOT indimmediate), false)
		FROM pg_index WHERE indrelid = to_regclass($1) AND indisunique)`, table).Scan(&r.partitioned, &r.deferrable)
	if err != nil {
		return r, explain(err)
	}
	rows, err := db.Query(ctx, `SELECT a.attname, a.atttypid, a.atttypmod, NOT a.attnotnull, CASE WHEN a.attgenerated = '' THEN coalesce(pg_get_expr(d.adbin, d.adrelid), '') ELSE '' END,
			a.attgenerated <> ''
		FROM pg_attribute a LEFT JOIN pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum
		WHERE a.attrelid = to_regclass($1) AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum`, table)
	if err != nil {
		return r, explain(err)
	}
	r.columns, err = pgx.CollectRows(rows, func(row pgx.CollectableRow) (c column, err error) {
		return c, row.Scan(&c.name, &c.oid, &c.modifier, &c.optional, &c.expression, &c.generated)
	})
	if err != nil {
		return r, explain(err)
	}
	rows, err = db.Query(ctx, `SELECT ARRAY(SELECT a.attname::text FROM unnest(i.indkey::int2[]) WITH ORDINALITY k(number, place)
			JOIN pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = k.number WHERE k.place <= i.indnkeyatts ORDER BY k.place)
		FROM pg_index i JOIN pg_class c ON c.oid = i.indrelid
		WHERE i.indrelid = to_regclass($1) AND i.indisunique AND i.indisvalid AND i.indpred IS NULL AND i.indexprs IS NULL
			AND NOT EXISTS (SELECT FROM pg_attribute a WHERE a.attrelid = i.indrelid AND a.attnum = ANY((i.indkey::int2[])[0:i.indnkeyatts - 1]) AND NOT a.attnotnull)
		ORDER BY c.relreplident = 'i' AND i.indisreplident DESC, i.indisprimary DESC, i.indexrelid LIMIT 1`, table)
	if err != nil {
		return r, explain(err)
	}
	keys, err := pgx.CollectRows(rows, pgx.RowTo[[]string])
	if len(keys) > 0 {
		r.key = keys[0]
	}
	return r, explain(err)
}

// selection is which tables a connector reads.
type selection struct {
	tables, schemas debezium.Filter
	signals         string // signal.data.collection, which is read in any case
}

func newSelection(config connect.Config) (s selection, err error) {
	s.signals = config.Text("signal.data.collection")
	if s.tables, err = debezium.NewFilter(config, "table"); err == nil {
		s.schemas, err = debezium.NewFilter(config, "schema")
	}
	return s, err
}

func (s *selection) has(schema, table string) bool {
	name := schema + "." + table
	return name == s.signals || s.tables.Has(name) && s.schemas.Has(schema)
}

// tableName is a table of a schema.
type tableName struct{ schema, name string }

// listTables are the tables that a connector reads, sorted. Of a partitioned table it is the one whose name changes bear: the whole if viaRoot, or else its parts.
func listTables(ctx context.Context, db *pgx.Conn, wanted *selection, viaRoot bool) ([]tableName, error) {
	rows, err := db.Query(ctx, `SELECT n.nspname, c.relname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
		WHERE c.relkind IN ('r', 'p') AND c.relpersistence = 'p' AND n.nspname !~ '^pg_' AND n.nspname <> 'information_schema'
			AND CASE WHEN $1 THEN NOT c.relispartition ELSE c.relkind = 'r' END
		ORDER BY n.nspname COLLATE "C", c.relname COLLATE "C"`, viaRoot)
	if err != nil {
		return nil, explain(err)
	}
	all, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (t tableName, err error) { return t, row.Scan(&t.schema, &t.name) })
	return slices.DeleteFunc(all, func(t tableName) bool { return !wanted.has(t.schema, t.name) }), explain(err)
}
