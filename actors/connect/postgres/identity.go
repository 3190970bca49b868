package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// identityRule is an entry of replica.identity.autoset.values.
type identityRule struct {
	tables       debezium.Pattern
	clause, code string // as ALTER TABLE and pg_class have it
	index        string
}

func identityRules(list string) (rules []identityRule, err error) {
	for _, entry := range connect.SplitList(list) {
		tables, identity, _ := strings.Cut(entry, ":")
		kind, index, _ := strings.Cut(strings.TrimSpace(identity), " ")
		rule := identityRule{clause: strings.ToUpper(kind), index: strings.TrimSpace(index)}
		rule.code = map[string]string{"DEFAULT": "d", "FULL": "f", "NOTHING": "n", "INDEX": "i"}[rule.clause]
		if rule.code == "" || (rule.code == "i") != (rule.index != "") {
			return nil, fmt.Errorf("%q does not end with :DEFAULT, :FULL, :NOTHING or :INDEX NAME", entry)
		}
		if rule.code == "i" {
			rule.clause = "USING INDEX " + pgx.Identifier{rule.index}.Sanitize()
		}
		rule.tables, err = debezium.NewPattern(tables)
		if err != nil {
			return nil, err
		}
		rules = append(rules, rule)
	}
	return rules, nil
}

// setIdentities applies replica.identity.autoset.values. A table that the role does not own causes a warning.
func (s *source) setIdentities(ctx context.Context) error {
	rules, _ := identityRules(s.task.Config.Text("replica.identity.autoset.values")) // the status has the error
	if len(rules) == 0 {
		return nil
	}
	tables, err := s.captured(ctx)
	for _, t := range tables {
		i := slices.IndexFunc(rules, func(r identityRule) bool {
			return debezium.Matches(r.tables, t.schema+"."+t.name)
		})
		if i < 0 {
			continue
		}
		rows, _ := s.db.Query(ctx, `SELECT c.oid::regclass::text FROM pg_class c
			WHERE (c.oid = $1::regclass OR c.oid IN (SELECT relid FROM pg_partition_tree($1::regclass)))
			AND (relreplident::text <> $2 OR $2 = 'i' AND NOT EXISTS (SELECT FROM pg_index JOIN pg_class x
				ON x.oid = indexrelid WHERE indrelid = c.oid AND indisreplident AND x.relname = $3))`,
			pgx.Identifier{t.schema, t.name}.Sanitize(), rules[i].code, rules[i].index)
		names, err := pgx.CollectRows(rows, pgx.RowTo[string])
		for ; len(names) > 0 && err == nil; names = names[1:] {
			_, err = s.db.Exec(ctx, "ALTER TABLE "+names[0]+" REPLICA IDENTITY "+rules[i].clause)
		}
		if errors.Is(explain(err), connect.ErrRetriable) {
			return explain(err)
		} else if err != nil {
			connect.Warn(s.task.Log, "replica.identity.autoset.values was not applied to %s: %v", t.name, err)
		}
	}
	return err
}

// keyAt returns the key that a table had when the log described it, which need not be the key that it has now.
func keyAt(m *pglogrepl.RelationMessage, now relation) (key []string) {
	var names []string
	for _, c := range m.Columns {
		names = append(names, c.Name)
		if c.Flags&1 != 0 && m.ReplicaIdentity != 'f' {
			key = append(key, c.Name)
		}
	}
	if len(key) > 0 { // the log lacks the order of the index
		slices.SortStableFunc(key, func(a, b string) int {
			return slices.Index(formerNames(now, names), a) - slices.Index(formerNames(now, names), b)
		})
		return key
	}
	return formerNames(now, names)
}

// formerNames returns the current key by the column names of the log: a renamed column has kept its position. It
// returns none if a column is missing, since a part of a key would merge rows.
func formerNames(now relation, names []string) (key []string) {
	for _, name := range now.key {
		if at := now.column(name); !slices.Contains(names, name) {
			if at < 0 || len(names) != len(now.columns) || now.column(names[at]) >= 0 {
				return nil
			}
			name = names[at]
		}
		key = append(key, name)
	}
	return key
}

// column returns the index of a column, or -1.
func (r *relation) column(name string) int {
	return slices.IndexFunc(r.columns, func(c column) bool { return c.name == name })
}
