package mysql

import (
	"fmt"
	"testing"
)

func TestDDLThatChangesRowsNamesItsTables(t *testing.T) {
	for statement, want := range map[string]string{
		"ALTER TABLE a DROP COLUMN b":                     "[d.a]",
		"alter table `x`.`a b` modify n bigint":           "[x.a b]",
		"ALTER TABLE a EXCHANGE PARTITION p WITH TABLE b": "[d.a d.b]",
		"DROP TABLE `a`,`b`":                              "[d.a d.b]",
		"ALTER TABLE a ADD c int DEFAULT 5":               "[d.a]",
		"ALTER IGNORE TABLE a ADD UNIQUE (n)":             "[d.a]",
		"ALTER TABLE a ADD c int":                         "[]",
		"ALTER TABLE a DROP INDEX i":                      "[]",
		"CREATE TABLE a (n int)":                          "[]",
	} {
		if got := fmt.Sprint(alteredBy("d", statement)); got != want {
			t.Errorf("%s: got %s, want %s", statement, got, want)
		}
	}
}
