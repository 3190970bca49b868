package mysql

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

const qualifiedName = `(?:` + identifier + `\s*\.\s*)?` + identifier

var (
	altersTable = regexp.MustCompile(`(?is)^` + comments +
		`ALTER\s+(?:ONLINE\s+|IGNORE\s+)*TABLE\s+(?:IF\s+EXISTS\s+)?` +
		qualifiedName + `(.*)`)
	replacesTables = regexp.MustCompile(`(?is)^` + comments + `(?:RENAME|DROP)\s+TABLES?\s+(?:IF\s+EXISTS\s+)?(.*)|^` +
		comments + `CREATE\s+OR\s+REPLACE\s+TABLE\s+([^(]*)`)
	listedTables = regexp.MustCompile(`(?i)(?:^|,|\sTO\s)\s*` + qualifiedName)
	dropsSchema  = regexp.MustCompile(`(?is)^` + comments + `DROP\s+(?:DATABASE|SCHEMA)\s+(?:IF\s+EXISTS\s+)?` +
		identifier)
	writesTable = regexp.MustCompile(`(?is)^` + comments + `(?:INSERT|REPLACE|DELETE)\b[\w\s]*?\b(?:INTO|FROM)\s+` +
		qualifiedName)
	dropsDuplicates = regexp.MustCompile(`(?is)^` + comments + `ALTER\s+(?:ONLINE\s+)?IGNORE\b`)
	exchangedWith   = regexp.MustCompile(`(?i)\b(?:WITH\s+TABLE|RENAME\s+(?:TO|AS))\s+` + qualifiedName)

	// keepsRows are the parts of ALTER TABLE that have a word of changesRows and change no row.
	keepsRows = regexp.MustCompile("(?i)`[^`]*`|'[^']*'|" +
		`\bDEFAULT\s+(?:NULL|CHAR\w*|COLLATE)\b|\bSET\s+DEFAULT\b|` +
		`\b(?:DROP|RENAME)\s+(?:INDEX|KEY|FOREIGN|CONSTRAINT|CHECK|DEFAULT)\b|\bAUTO_INCREMENT\s*=?\s*\d`)
	changesRows = regexp.MustCompile(`(?i)\b(?:RENAME|CHANGE|MODIFY|DROP|CONVERT|EXCHANGE|TRUNCATE|IMPORT|DISCARD|` +
		`PRIMARY|DEFAULT|NOT\s+NULL|AUTO_INCREMENT|AS)\b`)
)

// named makes a table of the two groups of qualifiedName.
func named(database string, groups []string) tableName {
	unquoted := func(name string) string {
		if name != "" && (name[0] == '`' || name[0] == '"') {
			return strings.ReplaceAll(name[1:len(name)-1], "``", "`")
		}
		return name
	}
	return tableName{cmp.Or(unquoted(groups[0]), database), unquoted(groups[1])}
}

// alteredBy returns the tables whose rows a DDL statement may change. It errs towards naming one.
func alteredBy(database, statement string) (tables []tableName) {
	var others [][]string
	if m := altersTable.FindStringSubmatch(statement); m != nil {
		if changesRows.MatchString(keepsRows.ReplaceAllString(m[3], " ")) || dropsDuplicates.MatchString(statement) {
			others = append([][]string{m}, exchangedWith.FindAllStringSubmatch(m[3], -1)...)
		}
	} else if m := replacesTables.FindStringSubmatch(statement); m != nil {
		others = listedTables.FindAllStringSubmatch(m[1]+m[2], -1)
	}
	for _, m := range others {
		tables = append(tables, named(database, m[1:]))
	}
	return tables
}

// checkStatement reports a statement that changes captured rows without row events.
func (s *source) checkStatement(database, text string) error {
	if changes.MatchString(text) {
		// Amazon RDS writes its heartbeats to the server's own database in this way.
		m := writesTable.FindStringSubmatch(text)
		if m != nil && slices.Contains(ownDatabases, named(database, m[1:]).database) {
			return nil
		}
		s.divergedBy(database, m)
		return s.run.Unlogged("the database "+database,
			"a session had binlog_format other than ROW, or rolled back a prepared XA transaction")
	}
	if m := dropsSchema.FindStringSubmatch(text); m != nil {
		if name := named("", []string{"", m[1]}).name; s.wanted.databases.Has(name) {
			return s.run.Unlogged("the database "+name, "it was dropped")
		}
	}
	for _, t := range alteredBy(database, text) {
		if s.wanted.has(t) {
			if err := s.run.Unlogged(t.String(), "DDL has changed its name, columns, key or partitions"); err != nil {
				return err
			}
		}
	}
	return nil
}
