package postgres

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/troupe-broker/troupe/actors/connect"
)

// publication is what the server streams. A snapshot must have the same tables, columns and rows.
type publication struct {
	viaRoot bool
	tables  map[tableName]published // nil if the connector does not stream
}

type published struct {
	columns []string // none: all
	filter  string
}

// loadPublication also warns of operations that are withheld.
func (s *source) loadPublication(ctx context.Context) error {
	name, p := s.task.Config.Text("publication.name"), publication{tables: map[tableName]published{}}
	var withheld []string
	err := s.db.QueryRow(ctx, `SELECT coalesce((to_jsonb(p)->>'pubviaroot')::bool, false),
		ARRAY(SELECT op FROM (VALUES ('c', pubinsert), ('u', pubupdate), ('d', pubdelete)) o(op, sent) WHERE NOT sent)
		FROM pg_publication p WHERE pubname = $1`, name).Scan(&p.viaRoot, &withheld)
	if err != nil {
		return explain(err)
	}
	if slices.ContainsFunc(withheld, func(op string) bool { return !s.run.Skipped[op] }) {
		connect.Warn(s.task.Log, "the publication %s withholds the operations %v: see its publish option", name,
			withheld)
	}
	if s.task.Config.Bool("publish.via.partition.root") && !p.viaRoot {
		connect.Warn(s.task.Log, "publish.via.partition.root has no effect on an existing publication: run "+
			"ALTER PUBLICATION %s SET (publish_via_partition_root = true)", pgx.Identifier{name}.Sanitize())
	}
	rows, _ := s.db.Query(ctx, `SELECT schemaname, tablename, coalesce(to_jsonb(t)->>'rowfilter', ''),
		(SELECT to_jsonb(t)->'attnames' FROM pg_publication_rel r JOIN pg_publication p ON p.oid = r.prpubid
			JOIN pg_class c ON c.oid = r.prrelid JOIN pg_namespace n ON n.oid = c.relnamespace
			WHERE (p.pubname, n.nspname, c.relname) = (t.pubname, schemaname, tablename)
				AND to_jsonb(r)->>'prattrs' IS NOT NULL)
		FROM pg_publication_tables t WHERE pubname = $1`, name)
	var table tableName
	var one published
	_, err = pgx.ForEachRow(rows, []any{&table.schema, &table.name, &one.filter, &one.columns}, func() error {
		p.tables[table], one = one, published{}
		return nil
	})
	s.publication = p
	return explain(err)
}

// captured returns the tables that the connector reads, by the names that their changes have.
func (s *source) captured(ctx context.Context) ([]tableName, error) {
	tables, err := listTables(ctx, s.db, &s.wanted, s.publication.viaRoot)
	for t := range s.publication.tables { // a partition can be published without its root
		if s.publication.viaRoot && s.wanted.has(t.schema, t.name) {
			tables = append(tables, t)
		}
	}
	slices.SortFunc(tables, func(a, b tableName) int {
		return cmp.Or(cmp.Compare(a.schema, b.schema), cmp.Compare(a.name, b.name))
	})
	return slices.Compact(tables), err
}

// describePublished is describe without the columns and rows that the publication withholds.
func (s *source) describePublished(ctx context.Context, name tableName) (relation, error) {
	r, err := describe(ctx, s.db, name.schema, name.name)
	p := s.publication.tables[name]
	r.filter = p.filter
	if len(p.columns) > 0 {
		r.columns = slices.DeleteFunc(r.columns, func(c column) bool { return !slices.Contains(p.columns, c.name) })
	}
	return r, err
}

// tableFacts are what decides whether all rows and changes of a table reach the connector.
type tableFacts struct {
	Schema, Name                      string
	Unlogged, Partitioned, RowsHidden bool
	Relatives                         [][]string // its ancestors and partitions, as schema and name
}

// checkComplete looks for wanted tables whose rows or changes would be missing. Before a snapshot that is an error
// for a table that table.include.list names, and otherwise a warning.
func (s *source) checkComplete(ctx context.Context, snapshots func(tableName) bool) error {
	rows, _ := s.db.Query(ctx, `SELECT n.nspname, c.relname, c.relpersistence = 'u', c.relkind = 'p',
		row_security_active(c.oid), (SELECT jsonb_agg(ARRAY[m.nspname, r.relname])
			FROM (SELECT relid FROM pg_partition_tree(c.oid) UNION SELECT pg_partition_ancestors(c.oid)) f
			JOIN pg_class r ON r.oid = f.relid JOIN pg_namespace m ON m.oid = r.relnamespace WHERE r.oid <> c.oid)
		FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
		WHERE c.relkind IN ('r', 'p') AND n.nspname !~ '^pg_' AND n.nspname <> 'information_schema' ORDER BY 1, 2`)
	all, err := pgx.CollectRows(rows, pgx.RowToStructByPos[tableFacts])
	if err != nil {
		return explain(err)
	}
	config := s.task.Config
	strict := config.Text("table.include.list") != "" && config.Text("publication.autocreate.mode") != "no_tables"
	all = slices.DeleteFunc(all, func(t tableFacts) bool { return !s.wanted.has(t.Schema, t.Name) })
	if len(all) == 0 {
		connect.Warn(s.task.Log, "no table matched the include and exclude lists at the start; names are schema.table")
	}
	var faults []string
	for _, t := range all {
		id, snapshot := t.Schema+"."+t.Name, snapshots(tableName{t.Schema, t.Name})
		if t.RowsHidden && snapshot {
			faults = append(faults, "row-level security hides rows of "+id+" (give database.user BYPASSRLS)")
		}
		if why := s.unstreamed(t); why != "" && strict && snapshot {
			faults = append(faults, id+" gets no changes: "+why)
		} else if why != "" {
			connect.Warn(s.task.Log, "%s gets no changes: %s", id, why)
		}
	}
	if len(faults) > 0 {
		return errors.New(strings.Join(faults, "; "))
	}
	return nil
}

// unstreamed returns why the changes of a table do not arrive, or "".
func (s *source) unstreamed(t tableFacts) string {
	why := "add it to the publication " + s.task.Config.Text("publication.name") + ", or exclude it"
	for _, name := range append(t.Relatives, []string{t.Schema, t.Name}) {
		if len(name) != 2 {
			continue
		}
		if _, ok := s.publication.tables[tableName{name[0], name[1]}]; ok && s.wanted.has(name[0], name[1]) {
			return ""
		} else if ok {
			why = "they are published as " + strings.Join(name, ".") +
				": include that, or see publish_via_partition_root in ALTER PUBLICATION"
		}
	}
	switch {
	case s.publication.tables == nil, t.Partitioned && len(t.Relatives) == 0:
		return ""
	case t.Unlogged:
		return "it is UNLOGGED"
	}
	return why
}
