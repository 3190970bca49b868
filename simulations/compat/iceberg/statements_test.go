package iceberg

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
)

// columnType is a type of both databases. Its texts are formats: value of a number, and show of a column, which gives
// the text that reader.py has for it.
type columnType struct {
	name, value, show string
	becomes           []string // the types that it can be changed to
}

// dialect has the statements in which the databases differ.
type dialect struct {
	postgres bool
	types    map[string]columnType
}

var postgresDialect = dialect{true, map[string]columnType{
	"int":    {"int", "%d", "%s::text", []string{"int", "long", "text", "money", "double"}},
	"long":   {"bigint", "%d", "%s::text", []string{"int", "text", "fine"}},
	"text":   {"text", "'é%d'", "%s", []string{"text"}},
	"large":  {"text", "repeat(md5('%d'), 100)", "%s", []string{"large"}},
	"money":  {"numeric(12,2)", "%d * 1.25", "%s::text", []string{"fine", "int", "text"}},
	"fine":   {"numeric(16,4)", "%d * 1.0625", "%s::text", []string{"money", "text"}},
	"double": {"float8", "%d + 0.5", "%s::text", []string{"int", "money"}},
	"bool":   {"boolean", "%d %% 2 = 0", "%s::text", []string{"int", "text"}},
	"date":   {"date", "date '1969-12-01' + %d", "%s::text", []string{"local", "text"}},
	"local": {"timestamp", "timestamp '2024-01-01' + %d * interval '1 h 1 us'", "to_char(%s, " + isoFormat + ")",
		[]string{"zoned", "date"}},
	"zoned": {"timestamptz", "timestamptz '2024-01-01 00:00+02' + %d * interval '1 h 1 us'",
		"to_char(%s AT TIME ZONE 'UTC', " + isoFormat + ") || '+00:00'", []string{"local"}},
	// The values that follow have no place in the column of their type.
	"time": {"time", "(ARRAY['24:00', '06:30:01.5'])[1 + %d %% 2]::time", "to_char(%s, 'HH24:MI:SS.US')",
		[]string{"text"}},
	"nan": {"numeric(12,2)", "(ARRAY['NaN', '1.5'])[1 + %d %% 2]::numeric", "%s::text", []string{"text"}},
}}

const mariaTimestamp = "DATE_FORMAT(%s, '%%Y-%%m-%%dT%%H:%%i:%%s.%%f')"

var mariaDialect = dialect{false, map[string]columnType{
	"int":    {"int", "%d", "%s", []string{"long", "text", "money", "double"}},
	"long":   {"bigint", "%d", "%s", []string{"int", "text", "fine"}},
	"text":   {"varchar(60)", "'é%d'", "%s", []string{"large"}},
	"large":  {"text", "repeat(md5(%d), 100)", "%s", []string{"large"}},
	"money":  {"decimal(12,2)", "%d * 1.25", "%s", []string{"fine", "int", "text"}},
	"fine":   {"decimal(16,4)", "%d * 1.0625", "%s", []string{"money", "text"}},
	"double": {"double", "%d + 0.5", "%s", []string{"int", "money"}},
	"date":   {"date", "DATE '1969-12-01' + INTERVAL %d DAY", "%s", []string{"local", "text"}},
	"local": {"datetime(6)", "TIMESTAMP '2024-01-01 00:00:00.000001' + INTERVAL %d HOUR", mariaTimestamp,
		[]string{"date", "text"}},
	"time": {"time(6)", "SEC_TO_TIME(%d * 600 - 3600)", "%s", []string{"text"}},
	"huge": {"bigint unsigned", "CAST(%d %% 2 AS UNSIGNED) * 18446744073709551615", "%s", []string{"text"}},
}}

type column struct {
	name string
	kind string
}

// script generates the statements for one table from a seed. Its columns id and code are unique, and never change
// their type for one that merges values.
type script struct {
	dialect
	random  *rand.Rand
	table   string
	columns []column // besides id and code
	key     string   // empty without one
	dropped bool
	log     []string
}

// step is a list of statements. If they succeed, apply changes the script's model.
type step struct {
	statements []string
	apply      func()
}

func pick[T any](r *rand.Rand, all []T) T { return all[r.IntN(len(all))] }

func (s *script) value(kind string) string {
	return fmt.Sprintf(s.types[kind].value, s.random.IntN(200))
}

// newColumn takes its name from a small set, so that names come back.
func (s *script) newColumn() (column, bool) {
	c := column{pick(s.random, strings.Fields("a b c d e f g")), pick(s.random, slices.Sorted(maps.Keys(s.types)))}
	return c, !slices.ContainsFunc(s.columns, func(has column) bool { return has.name == c.name })
}

func (s *script) alter(format string, args ...any) string {
	form := "ALTER TABLE %s %s"
	if !s.postgres {
		form = pick(s.random, []string{form, form, "/*!40000 ALTER TABLE %s %s */", "ALTER /* tool */ TABLE %s %s"})
	}
	return fmt.Sprintf(form, s.table, fmt.Sprintf(format, args...))
}

func (s *script) create() step {
	definition, columns := "id int NOT NULL, code varchar(20) NOT NULL", []column(nil)
	for _, name := range []string{"a", "b", "c"} {
		c, _ := s.newColumn()
		definition, columns = definition+", "+name+" "+s.types[c.kind].name, append(columns, column{name, c.kind})
	}
	statements := []string{"CREATE TABLE " + s.table + " (" + definition + ", PRIMARY KEY (id))"}
	for _, c := range columns {
		if s.postgres && c.kind == "large" {
			statements = append(statements, s.alter("ALTER %s SET STORAGE EXTERNAL", c.name))
		}
	}
	return step{statements, func() { s.columns, s.key, s.dropped = columns, "id", false }}
}

func (s *script) insert(rows int) step {
	var tuples []string
	nulls := s.random.IntN(3) > 0 // which a column may refuse
	for range rows {
		id := s.random.IntN(100000)
		values := []string{fmt.Sprint(id), fmt.Sprintf("'%c%d'", pick(s.random, []rune("kÖ")), id)}
		for _, c := range s.columns {
			choices := []string{s.value(c.kind), s.value(c.kind)}
			if nulls {
				choices = append(choices, "NULL")
			}
			values = append(values, pick(s.random, choices))
		}
		tuples = append(tuples, "("+strings.Join(values, ", ")+")")
	}
	names := "id, code"
	for _, c := range s.columns {
		names += ", " + c.name
	}
	statement := "INSERT INTO " + s.table + " (" + names + ") VALUES " + strings.Join(tuples, ", ")
	return step{statements: []string{statement}}
}

func (s *script) next() step {
	switch {
	case s.dropped:
		return s.create()
	case s.key == "" && s.random.IntN(2) == 0:
		return s.addKey()
	case s.random.IntN(5) < 3:
		return s.change()
	}
	return s.define()
}

func (s *script) change() step {
	some := fmt.Sprintf(" WHERE id %% %d = %d", 3+s.random.IntN(5), s.random.IntN(3))
	c := pick(s.random, s.columns)
	return pick(s.random, []step{
		s.insert(1), s.insert(12),
		{statements: []string{"UPDATE " + s.table + " SET " + c.name + " = " + s.value(c.kind) + some}},
		{statements: []string{"UPDATE " + s.table + " SET " + c.name + " = " + s.value(c.kind) + some}},
		{statements: []string{"UPDATE " + s.table + " SET id = id + 100001" + some}},
		{statements: []string{"DELETE FROM " + s.table + some}},
	})
}

func (s *script) addKey() step {
	key := pick(s.random, []string{"id", "code", "code, id"})
	statements := []string{s.alter("ADD PRIMARY KEY (%s)", key)}
	if s.postgres {
		statements = append(statements, s.alter("REPLICA IDENTITY DEFAULT"))
	}
	return step{statements, func() { s.key = key }}
}

// retype returns the statement that gives a column another type. In PostgreSQL it may change the values too.
func (s *script) retype(c column, kind string) string {
	name := s.types[kind].name
	if !s.postgres {
		return s.alter("MODIFY %s %s", c.name, name)
	}
	using := c.name
	if kind == c.kind {
		using = map[bool]string{true: c.name + " * 100", false: "upper(" + c.name + ")"}[kind == "int"]
	}
	return s.alter("ALTER %s DROP DEFAULT, ALTER %[1]s TYPE %s USING (%s)::%[2]s", c.name, name, using)
}

func (s *script) define() step {
	at := s.random.IntN(len(s.columns))
	c, kind := s.columns[at], pick(s.random, s.types[s.columns[at].kind].becomes)
	added, free := s.newColumn()
	add := func() { s.columns = append(s.columns, added) }
	addition := s.alter("ADD COLUMN %s %s", added.name, s.types[added.kind].name)
	dropKey, required := "DROP PRIMARY KEY", s.alter("MODIFY %s %s NOT NULL", c.name, s.types[c.kind].name)
	keyless, widen := []string{s.alter("%s", dropKey)}, s.alter("MODIFY id bigint NOT NULL")
	if s.postgres {
		dropKey, required = "DROP CONSTRAINT "+s.table+"_pkey", s.alter("ALTER %s SET NOT NULL", c.name)
		keyless = []string{s.alter("REPLICA IDENTITY FULL"), s.alter("%s", dropKey)}
		widen = s.alter("ALTER id TYPE bigint USING id + 1")
	}
	key := pick(s.random, []string{"id", "code", "code, id"})
	fillNulls := fmt.Sprintf("UPDATE %s SET %s = %s WHERE %[2]s IS NULL", s.table, c.name, s.value(c.kind))
	steps := []step{
		{[]string{s.retype(c, kind)}, func() { s.columns[at].kind = kind }},
		{[]string{s.retype(c, kind)}, func() { s.columns[at].kind = kind }},
		{statements: []string{"TRUNCATE TABLE " + s.table}},
		{statements: []string{widen}},
		{statements: []string{fillNulls, required}},
		{[]string{s.alter("%s, ADD PRIMARY KEY (%s)", dropKey, key)}, func() { s.key = key }},
		pick(s.random, []step{
			{keyless, func() { s.key = "" }},
			{[]string{"DROP TABLE " + s.table}, func() { s.dropped = true }},
			{statements: []string{s.alter("ADD UNIQUE (code)")}},
		}),
	}
	if s.postgres {
		load := []string{s.alter("SET UNLOGGED"), "DELETE FROM " + s.table + " WHERE id % 3 = 0", s.alter("SET LOGGED")}
		steps = append(steps, step{statements: load})
	}
	if len(s.columns) > 1 {
		drop := func() { s.columns = slices.Delete(s.columns, at, at+1) }
		steps = append(steps, step{[]string{s.alter("DROP COLUMN %s", c.name)}, drop})
	}
	if free {
		fill := "UPDATE " + s.table + " SET " + added.name + " = " + s.value(added.kind) + " WHERE id % 2 = 0"
		rename := s.alter("RENAME COLUMN %s TO %s", c.name, added.name)
		replace := []string{
			addition, fill, s.alter("DROP COLUMN %s", c.name), s.alter("RENAME COLUMN %s TO %s", added.name, c.name),
		}
		steps = append(steps,
			step{[]string{addition}, add},
			step{[]string{addition + " DEFAULT (" + s.value(added.kind) + ")"}, add},
			step{[]string{rename}, func() { s.columns[at].name = added.name }},
			step{replace, func() { s.columns[at].kind = added.kind }},
		)
	}
	return pick(s.random, steps)
}

// query selects the rows as text.
func (s *script) query() string {
	selected := "id, code"
	for _, c := range s.columns {
		selected += ", " + fmt.Sprintf(s.types[c.kind].show, c.name) + " AS " + c.name
	}
	return "SELECT " + selected + " FROM " + s.table
}
