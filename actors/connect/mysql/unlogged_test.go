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

		"/*!40000 ALTER TABLE a ADD c int DEFAULT 2 */":           "[d.a]",
		"ALTER TABLE a /*M!100100 DROP c */":                      "[d.a]",
		"ALTER TABLE a /* 99999 DROP c */ ADD d int":              "[]",
		"/*!40000 ALTER TABLE `a` DISABLE KEYS */":                "[]",
		"rename /* tool */ table a to `#b`, -- it's\n c to a":     "[d.a d.#b d.c d.a]",
		`ALTER TABLE a COMMENT '/*', DROP c, COMMENT '*/'`:        "[d.a]",
		"SET STATEMENT x='a FOR b', y=1 FOR ALTER TABLE a DROP c": "[d.a]",
	} {
		if got := fmt.Sprint(alteredBy("d", executedText(statement))); got != want {
			t.Errorf("%s: got %s, want %s", statement, got, want)
		}
	}
}
