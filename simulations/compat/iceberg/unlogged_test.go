package iceberg

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/transport/admin"
)

// situation changes a table's rows in a way that leaves no events, or misleading ones. @ stands for its name.
type situation struct {
	name, create, change string
	beyondRepair         bool // the copy cannot be repaired
}

const (
	plainTable       = "CREATE TABLE @ (id int PRIMARY KEY, code text, a int)"
	partitionedTable = plainTable + ` PARTITION BY RANGE (id);
		CREATE TABLE @_low PARTITION OF @ FOR VALUES FROM (0) TO (3);
		CREATE TABLE @_high PARTITION OF @ DEFAULT`
)

var postgresSituations = []situation{
	{name: "reattached", create: partitionedTable, change: `ALTER TABLE @ DETACH PARTITION @_low;
		UPDATE @_low SET a = 0; ALTER TABLE @ ATTACH PARTITION @_low FOR VALUES FROM (0) TO (3)`},
	{name: "renamed", create: plainTable,
		change: "ALTER TABLE @ RENAME TO away; UPDATE away SET a = 0; ALTER TABLE away RENAME TO @"},
	{name: "reloaded", create: plainTable,
		change: "ALTER TABLE @ SET UNLOGGED; UPDATE @ SET a = 0; ALTER TABLE @ SET LOGGED"},
	{name: "deferred", change: "UPDATE @ SET id = id + 1",
		create: "CREATE TABLE @ (id int PRIMARY KEY DEFERRABLE, code text, a int); " +
			"ALTER TABLE @ REPLICA IDENTITY FULL"},
	{name: "staged", create: plainTable + ` PARTITION BY RANGE (id);
		CREATE TABLE @_low PARTITION OF @ FOR VALUES FROM (0) TO (5)`,
		change: `CREATE TABLE @_high PARTITION OF @ DEFAULT; INSERT INTO @ VALUES (9); DROP TABLE @_high;
		INSERT INTO @ VALUES (4)`},
	{name: "rekeyed", create: "CREATE TABLE @ (id int PRIMARY KEY, code text NOT NULL UNIQUE, a int)",
		change: `ALTER TABLE @ REPLICA IDENTITY USING INDEX @_code_key;
		DELETE FROM @ WHERE id = 1; UPDATE @ SET a = 0`},
	{name: "hidden", create: plainTable, beyondRepair: true,
		change: "ALTER TABLE @ ENABLE ROW LEVEL SECURITY, ALTER a TYPE int USING a * 100"},
	{name: "unlogged", create: plainTable, change: "ALTER TABLE @ SET UNLOGGED", beyondRepair: true},
	{name: "partly", create: partitionedTable, change: "ALTER TABLE @_low SET UNLOGGED", beyondRepair: true},
}

// createAll gives each situation a table with rows, and a topic. It returns the names of the tables.
func (b *batch) createAll(all []situation) (tables []string) {
	for _, c := range all {
		s := &sequence{script: &script{dialect: b.dialect, table: c.name, key: "id", columns: []column{{"a", "int"}}}}
		s.topic = "plain." + b.schema + "." + c.name
		b.execute(s, c.create)
		b.execute(s, "INSERT INTO @ (id, code, a) VALUES (1, 'x', 1), (2, 'y', 2), (3, 'z', 3)")
		b.createTopic(s.topic, 2, nil)
		b.sequences, tables = append(b.sequences, s), append(tables, b.schema+"."+c.name)
	}
	return tables
}

func (b *batch) execute(s *sequence, statements string) {
	statements = strings.ReplaceAll(statements, "@", s.table)
	_, err := b.db.ExecContext(bounded(b.t), statements)
	must(b.t, err)
	s.log = append(s.log, statements)
}

func (b *batch) settle() { b.await(func(*sequence, admin.IcebergTable) {}) }

func TestPostgresCopiesFollowWhatTheLogLacks(t *testing.T) {
	t.Parallel()
	src := postgresSource(t)
	_, err := src.db.Exec("ALTER PUBLICATION dbz_publication SET (publish_via_partition_root); " +
		"CREATE ROLE reader LOGIN REPLICATION PASSWORD 'postgres' IN ROLE pg_read_all_data")
	must(t, err)
	b := startBatch(t, src, startReader(t, unusedEndpoint), 1)
	tables := b.createAll(postgresSituations)
	config := settings{"publish.via.partition.root": "true", "database.user": "reader"}
	b.capture("plain", tables, config)
	b.settle()
	for i, s := range b.sequences {
		b.execute(s, postgresSituations[i].change)
		s.beyondRepair = postgresSituations[i].beyondRepair
	}
	b.settle()

	// A column is excluded, changes, and is included again.
	b.sequences = slices.DeleteFunc(b.sequences, func(s *sequence) bool { return s.beyondRepair })
	first := b.sequences[0]
	b.capture("plain", tables, with(config, settings{"column.exclude.list": "public." + first.table + ".a"}))
	first.columns = nil
	b.settle()
	b.execute(first, "UPDATE @ SET a = 7, code = 'seen'")
	b.settle()
	b.capture("plain", tables, config)
	first.columns = []column{{"a", "int"}}
	b.settle()
}

func TestACopyIsIncompleteWhileItsTableIsNotPublished(t *testing.T) {
	t.Parallel()
	b := startBatch(t, postgresSource(t), startReader(t, unusedEndpoint), 1)
	b.createAll([]situation{{name: "removed", create: plainTable}, {name: "omitted", create: plainTable}})
	removed, omitted := b.sequences[0], b.sequences[1]
	b.execute(removed, "CREATE PUBLICATION own FOR TABLE @")
	omitted.beyondRepair = true
	b.capture("plain", nil, settings{"publication.name": "own"})
	b.settle()
	b.execute(removed, "ALTER PUBLICATION own SET TABLE omitted; UPDATE @ SET a = 0")
	removed.beyondRepair, omitted.beyondRepair = true, false
	b.settle()
}

func TestMariaDBCopiesFollowWhatTheLogLacks(t *testing.T) {
	t.Parallel()
	const child = "CREATE TABLE @ (id int PRIMARY KEY, code text, a int, FOREIGN KEY (a) REFERENCES parent (id) %s)"
	all := []situation{
		{name: "parent", create: plainTable, change: "DELETE FROM @ WHERE id = 1"},
		{name: "cascaded", create: fmt.Sprintf(child, "ON DELETE CASCADE"), change: "DO 1"},
		{name: "nulled", create: fmt.Sprintf(child, "ON DELETE SET NULL"), change: "DO 1"},
		{name: "rekeyed", change: "DROP INDEX first ON @",
			create: "CREATE TABLE @ (id int NOT NULL, code text, a int NOT NULL, UNIQUE first (id), UNIQUE (a))"},
		{name: "statement", create: plainTable,
			change: "SET STATEMENT lock_wait_timeout=5 FOR ALTER TABLE @ DROP a, ADD a int DEFAULT 9"},
	}
	b := startBatch(t, mariaSource(t), startReader(t, unusedEndpoint), 1)
	b.capture("plain", b.createAll(all), nil)
	b.settle()
	for i, s := range b.sequences {
		b.execute(s, all[i].change)
	}
	b.execute(b.sequences[3], "UPDATE @ SET code = 'after' WHERE id = 2")
	b.settle()

	// A topic is created again, and no event follows.
	topic := b.sequences[0].topic
	_, err := b.topics.DeleteTopic(bounded(t), topic)
	must(t, err)
	b.createTopic(topic, 1, settings{"iceberg.table.name": "second"})
	b.settle()
}
