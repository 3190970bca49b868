package sql

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/pattern"
)

var selectionSettings = connect.Settings{
	{Name: "table.include.list", Type: connect.List, Group: "Database", Valid: validPatterns,
		Doc: "Regular expressions for the tables to read, as table, schema.table or database.schema.table."},
	{Name: "table.exclude.list", Type: connect.List, Group: "Database", Valid: validPatterns,
		Doc: "Regular expressions for the tables not to read."},
	{Name: "table.types", Type: connect.List, Default: "TABLE", Group: "Database",
		Doc: "TABLE, VIEW or both. What table.whitelist names is read in any case."},
	{Name: "catalog.pattern", Type: connect.Text, Group: "Database", Doc: "The MySQL database whose tables are read."},
	{Name: "incrementing.column.mapping", Type: connect.List, Group: "Mode", Valid: validMapping,
		Doc: "incrementing.column.name for each table, as REGEX:COLUMN."},
	{Name: "timestamp.columns.mapping", Type: connect.List, Group: "Mode", Valid: validMapping,
		Doc: "timestamp.column.name for each table, as REGEX:[COLUMN|COLUMN]."},
	{Name: "validate.non.null", Type: connect.Boolean, Default: "true", Group: "Mode",
		Doc: "Warn if those columns allow NULL, since such rows are never read."},
}

func validPatterns(list string) error {
	for _, expression := range connect.SplitList(list) {
		if _, err := pattern.Whole(expression); err != nil {
			return err
		}
	}
	return nil
}

func validMapping(list string) error {
	for _, entry := range connect.SplitList(list) {
		colon := strings.LastIndex(entry, ":")
		if colon < 0 {
			return fmt.Errorf("%q is not REGEX:COLUMN", entry)
		}
		if err := validPatterns(entry[:colon]); err != nil {
			return err
		}
	}
	return nil
}

// matchesTable reports whether a regular expression matches a table, given as schema.name, by any of its names.
func matchesTable(config connect.Config, table string) func(expression string) bool {
	names := []string{table, table[strings.LastIndex(table, ".")+1:]}
	if u, _, err := parse(config.Text("connection.url")); err == nil {
		names = append(names, strings.TrimPrefix(u.Path, "/")+"."+table)
	}
	return func(expression string) bool {
		regex, err := pattern.Whole(expression)
		return err == nil && slices.ContainsFunc(names, regex.MatchString)
	}
}

// selects reports whether the source reads a table or a view.
func selects(config connect.Config, d *dialect, schema, name string, view bool) bool {
	full := strings.TrimPrefix(schema+"."+name, ".")
	matches := matchesTable(config, full)
	named := func(entry string) bool {
		return matches(regexp.QuoteMeta(strings.NewReplacer(`"`, "", "`", "").Replace(entry)))
	}
	like := func(setting string) bool {
		wildcards := strings.NewReplacer("%", ".*").Replace(regexp.QuoteMeta(config.Text(setting)))
		matched, _ := regexp.MatchString("^"+wildcards+"$", schema)
		return wildcards == "" || matched
	}
	included := config.List("table.include.list")
	if !like("schema.pattern") || d == mariadb && !like("catalog.pattern") ||
		len(included) > 0 && !slices.ContainsFunc(included, matches) ||
		slices.ContainsFunc(config.List("table.exclude.list"), matches) {
		return false
	}
	if wanted := config.List("table.whitelist"); len(wanted) > 0 {
		return slices.ContainsFunc(wanted, named)
	}
	types := strings.ToUpper(cmp.Or(config.Text("table.types"), "TABLE"))
	return strings.Contains(types, map[bool]string{true: "VIEW", false: "TABLE"}[view]) &&
		!slices.ContainsFunc(config.List("table.blacklist"), named) && !strings.HasPrefix(name, "troupe_connect_")
}

// columnsFor returns the columns that a mapping has for a table, or else those of the setting for all tables.
func columnsFor(config connect.Config, table, mapping, otherwise string) []string {
	for _, entry := range config.List(mapping) {
		if colon := strings.LastIndex(entry, ":"); colon >= 0 && matchesTable(config, table)(entry[:colon]) {
			return connect.SplitList(strings.ReplaceAll(strings.Trim(entry[colon+1:], " []"), "|", ","))
		}
	}
	return config.List(otherwise)
}
