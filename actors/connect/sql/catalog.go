package sql

import (
	"context"
	"database/sql"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// storedTable is a table as the catalog of its database has it.
type storedTable struct {
	columns []*storedColumn
	keys    [][]string // the unique ones, the primary key first
}

// storedColumn is a column with what decides whether a value fits it.
type storedColumn struct {
	name     string
	declared string // the type as the database writes it
	base     string // the same in lower case, without size and array
	kind     kind   // int64s for all integers; 0 for a type that has none
	array    bool
	size     int  // characters or bits; 0 if unlimited
	scale    int  // digits after the point, also of seconds; anyScale if unlimited
	inexact  bool // different texts can compare as equal
	filled   bool // it has a default or is generated
	computed bool // nobody may write it
	optional bool
}

const anyScale = 1 << 20

var baseKinds = map[string]kind{
	"tinyint": int64s, "smallint": int64s, "mediumint": int64s, "int": int64s, "integer": int64s, "bigint": int64s,
	"year": int64s, "oid": int64s, "real": float32s, "float": float32s, "double": float64s,
	"double precision": float64s, "numeric": decimals, "decimal": decimals, "money": decimals, "boolean": booleans,
	"date": dates, "time": times,
	"datetime": timestamps, "timestamp": timestamps, "timestamp with time zone": instants, "json": documents,
	"jsonb": documents, "uuid": uuids, "text": texts, "tinytext": texts, "mediumtext": texts, "longtext": texts,
	"char": texts, "varchar": texts, "character": texts, "character varying": texts, "citext": texts, "enum": texts,
	"set": texts, "bytea": binaries, "blob": binaries, "tinyblob": binaries, "mediumblob": binaries,
	"longblob": binaries, "binary": binaries, "varbinary": binaries,
}

var (
	typeSize  = regexp.MustCompile(`^[^(]*\((\d+)(?:, ?(-?\d+))?\)`)
	typeNoise = regexp.MustCompile(`(?s)^[\w"]+\.| ?\(.*\)|\[\]| unsigned| zerofill| without time zone`)
)

// parseType fills in what follows from the declared type.
func (c *storedColumn) parseType(d *dialect) {
	c.base, c.array = typeNoise.ReplaceAllString(strings.ToLower(c.declared), ""), strings.HasSuffix(c.declared, "[]")
	c.kind, c.scale = baseKinds[c.base], anyScale
	m := typeSize.FindStringSubmatch(c.declared)
	if d == lite { // it enforces no size, and a number is a 64-bit integer or float
		if c.kind == float32s {
			c.kind = float64s
		}
		return
	}
	if m != nil {
		c.size, _ = strconv.Atoi(m[1])
	}
	switch {
	case c.kind == int64s, c.kind == decimals && m != nil && m[2] == "":
		c.scale = 0
	case m != nil && m[2] != "":
		c.scale, _ = strconv.Atoi(m[2])
	case strings.Contains(c.base, "time") || strings.HasPrefix(c.base, "interval"):
		c.scale = c.size
		if m == nil && d == postgres {
			c.scale = 6
		}
	}
	if d == mariadb && c.base == "timestamp" {
		c.kind = instants
	}
}

// column finds a column by its name, or else the only one that differs in case.
func (t *storedTable) column(name string) (found *storedColumn) {
	similar := 0
	for _, c := range t.columns {
		if c.name == name {
			return c
		}
		if strings.EqualFold(c.name, name) {
			found, similar = c, similar+1
		}
	}
	if similar > 1 {
		return nil
	}
	return found
}

// identifies reports whether some columns contain a whole unique key.
func (t *storedTable) identifies(columns []*storedColumn) bool {
	return slices.ContainsFunc(t.keys, func(key []string) bool {
		return !slices.ContainsFunc(key, func(name string) bool { return !slices.Contains(columns, t.column(name)) })
	})
}

// catalogQueries take the schema, which may be empty, and the table. columns returns the fields of storedColumn that
// describe scans; keys returns each column of each unique key.
type catalogQueries struct{ columns, keys string }

const (
	postgresTable = `to_regclass(concat_ws('.', quote_ident(nullif($1::text, '')), quote_ident($2::text)))`
	mysqlTable    = `table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ?`
)

var (
	postgresCatalog = catalogQueries{
		`SELECT attname, CASE WHEN attndims = 0 AND t.typname = 'money' THEN format('money(19,%s)',
			scale(0::money::numeric))
			WHEN t.typtype = 'd' THEN format_type(t.typbasetype, t.typtypmod) ELSE format_type(atttypid, atttypmod) END,
			t.typname IN ('citext', 'bpchar') OR NOT coalesce((to_jsonb(c)->>'collisdeterministic')::bool, true),
			atthasdef OR attidentity <> '', coalesce(to_jsonb(a)->>'attgenerated', '') <> '', NOT attnotnull
		FROM pg_attribute a JOIN pg_type t ON t.oid = atttypid LEFT JOIN pg_collation c ON c.oid = attcollation
		WHERE attrelid = ` + postgresTable + ` AND attnum > 0 AND NOT attisdropped ORDER BY attnum`,
		`SELECT indexrelid::text, attname FROM pg_index, unnest(indkey::int2[]) WITH ORDINALITY k(number, place),
			pg_attribute
		WHERE indrelid = ` + postgresTable + ` AND indisunique AND indisvalid AND indpred IS NULL AND indexprs IS NULL
			AND attrelid = indrelid AND attnum = number AND place <= indnkeyatts
		ORDER BY indisprimary DESC, indexrelid, place`,
	}
	mysqlCatalog = catalogQueries{
		`SELECT column_name, column_type, collation_name IS NOT NULL OR data_type LIKE '%b%nary' OR data_type LIKE
			'%blob',
			COALESCE(column_default, 'NULL') <> 'NULL' OR extra <> '', extra LIKE '% GENERATED%', is_nullable = 'YES'
		FROM information_schema.columns WHERE ` + mysqlTable + ` ORDER BY ordinal_position`,
		`SELECT index_name, COALESCE(column_name, '') FROM information_schema.statistics
		WHERE ` + mysqlTable + ` AND non_unique = 0 ORDER BY index_name <> 'PRIMARY', index_name, seq_in_index`,
	}
	sqliteCatalog = catalogQueries{
		`SELECT name, type, type <> 'INTEGER' AND EXISTS (SELECT 1 FROM sqlite_schema s
			WHERE s.tbl_name = ?2 COLLATE NOCASE AND s.sql LIKE '%COLLATE%'), dflt_value IS NOT NULL OR hidden > 0,
			hidden > 1, NOT "notnull" AND NOT pk FROM pragma_table_xinfo(?2, nullif(?1, ''))`,
		`SELECT key, name FROM (SELECT '' AS key, name, pk AS place FROM pragma_table_info(?2, nullif(?1, '')) WHERE pk
			UNION ALL SELECT l.name, coalesce(i.name, ''), i.seqno FROM pragma_index_list(?2, nullif(?1, '')) l,
			pragma_index_info(l.name) i WHERE l."unique" AND NOT l.partial AND l.origin <> 'pk') ORDER BY key, place`,
	}
)

// describe returns a table, named as table or schema.table, or nil if there is none.
func (d *dialect) describe(ctx context.Context, db *sql.DB, table string) (*storedTable, error) {
	parts := strings.Split("."+table, ".")
	t, name := &storedTable{}, []any{parts[len(parts)-2], parts[len(parts)-1]}
	var c storedColumn
	into := []any{&c.name, &c.declared, &c.inexact, &c.filled, &c.computed, &c.optional}
	err := eachRow(ctx, db, d.catalog.columns, name, into, func() error {
		t.columns = append(t.columns, new(c))
		t.columns[len(t.columns)-1].parseType(d)
		return nil
	})
	if err != nil || len(t.columns) == 0 {
		return nil, d.passing(err)
	}
	var key, last, column string
	err = eachRow(ctx, db, d.catalog.keys, name, []any{&key, &column}, func() error {
		if len(t.keys) == 0 || key != last {
			t.keys, last = append(t.keys, nil), key
		}
		t.keys[len(t.keys)-1] = append(t.keys[len(t.keys)-1], column)
		return nil
	})
	return t, d.passing(err)
}

// querier is a database or a transaction.
type querier interface {
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
}

// eachRow scans each row of a query into the given pointers, and then calls visit.
func eachRow(ctx context.Context, q querier, query string, args, into []any, visit func() error) error {
	rows, err := q.QueryContext(ctx, query, args...)
	if err != nil {
		return err
	}
	defer func() { _ = rows.Close() }() // Err has its error
	for rows.Next() {
		if err := rows.Scan(into...); err != nil {
			return err
		}
		if err := visit(); err != nil {
			return err
		}
	}
	return rows.Err()
}

// pointersTo returns what eachRow needs to fill values.
func pointersTo(values []any) []any {
	pointers := make([]any, len(values))
	for i := range values {
		pointers[i] = &values[i]
	}
	return pointers
}
