package iceberg

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

// accountColumns have a name, a type, the value for a number n, and the canonical form of the column in SQL.
var accountColumns = [][4]string{
	{"id", "int PRIMARY KEY", "n", "id"},
	{"small", "smallint", "n - 50", "small"},
	{"big", "bigint", "n::bigint << 50", "big"},
	{"balance", "numeric(20,4)", "(n - 50) * 1.0001", "balance::text"},
	{"unbounded", "numeric", "n * 0.125", "trim_scale(unbounded)::text"},
	{"single", "real", "n / 4.0", "single"},
	{"score", "double precision", "CASE WHEN n % 7 = 0 THEN 'NaN' ELSE n / 8.0::float8 END", "score"},
	{"active", "boolean", "n % 2 = 0", "active"},
	{"name", "varchar(40)", "'Zoë ' || nullif(n % 5, 0)", "name"},
	{"mood", "mood", "'calm'", "mood"},
	{"token", "uuid", "md5(n::text)::uuid", "token"},
	{"document", "jsonb", "jsonb_build_object('n', n)", "document::text"},
	{"photo", "bytea", "int4send(n)", "'0x' || encode(photo, 'hex')"},
	{"born", "date", "date '1969-12-01' + n", "born"},
	{"wakes", "time", "time '06:00' + n * interval '1.000001 s'", "to_char(wakes, 'HH24:MI:SS.US')"},
	{"local", "timestamp", "timestamp '1969-12-31' + n * interval '1 h 1 us'", `to_char(local, ` + isoFormat + `)`},
	{"seen", "timestamptz", "now()", `to_char(seen AT TIME ZONE 'UTC', ` + isoFormat + `) || '+00:00'`},
	{"numbers", "int[]", "ARRAY[n, NULL, -n]", "numbers"},
	{"writing", "text", "repeat(md5(n::text), 100)", "writing"}, // stored out of line
}

const isoFormat = `'YYYY-MM-DD"T"HH24:MI:SS.US'`

func accountParts(part func(column [4]string) string) string {
	var parts []string
	for _, column := range accountColumns {
		parts = append(parts, part(column))
	}
	return strings.Join(parts, ", ")
}

func insertAccounts(first, last int) string {
	return fmt.Sprintf("INSERT INTO accounts SELECT %s FROM generate_series(%d, %d) n",
		accountParts(func(c [4]string) string { return c[2] }), first, last)
}

func TestUpsertTableEqualsPostgres(t *testing.T) {
	t.Parallel()
	pgPort, worker := testkit.PortText(t), testkit.Address(t)
	need.Postgres(t)
	r, warehouse := startReader(t, unusedEndpoint), "file://"+t.TempDir()
	db, err := process.StartPostgres("127.0.0.1:"+pgPort, settings{"wal_writer_delay": "5ms"})
	must(t, err)
	t.Cleanup(db.Remove)
	must(t, db.Exec("CREATE TYPE mood AS ENUM ('calm', 'busy')",
		"CREATE TABLE accounts ("+accountParts(func(c [4]string) string { return c[0] + " " + c[1] })+")",
		"ALTER TABLE accounts ALTER writing SET STORAGE EXTERNAL", insertAccounts(1, 100)))
	broker := start(t, settings{
		"iceberg.storage.url": warehouse, "connect.enable": "true", "connect.listeners": "http://" + worker,
		"group.initial.rebalance.delay.ms": "0",
	}, process.Troupe(troupe(t), testkit.Address(t), ""))
	createTopic(t, broker.Addrs(), "", "bank.public.accounts",
		settings{"iceberg.enable": "true", "iceberg.commit.interval.ms": "100"})
	putConnector(t, worker, "bank", settings{
		"connector.class": "postgres-cdc", "topic.prefix": "bank", "database.hostname": "127.0.0.1",
		"database.port": pgPort, "database.dbname": "postgres", "database.user": "postgres",
		"database.password": "postgres", "poll.interval.ms": "10",
	})
	accounts, added := tableIn(warehouse, "kafka", "bank_public_accounts"), ""
	accounts.ValuesOnly = true
	awaitSource := func() []row {
		t.Helper()
		rows := sourceRows(t, db, accountParts(func(c [4]string) string { return c[3] + " AS " + c[0] })+added)
		testkit.Eventually(t, func() error { return r.difference("pyiceberg", accounts, everything, rows) })
		return rows
	}
	awaitSource()

	// The event of an UPDATE that leaves writing unchanged lacks its value. After a change of the key no earlier row
	// has it, so that UPDATE sets it.
	must(t, db.Exec(insertAccounts(101, 200), "UPDATE accounts SET balance = balance + 1 WHERE id % 3 = 0",
		"DELETE FROM accounts WHERE id % 10 = 1", "UPDATE accounts SET id = -id, writing = 'moved' WHERE id % 10 = 2"))
	awaitSource()
	must(t, db.Exec("ALTER TABLE accounts ADD COLUMN region text", insertAccounts(201, 300), insertAccounts(1, 1),
		"UPDATE accounts SET region = 'north', mood = 'busy', numbers = NULL WHERE id % 4 = 0"))
	added = ", region"
	broker.Kill(0)
	must(t, db.Exec("DELETE FROM accounts WHERE id % 10 = 3", "UPDATE accounts SET small = 0 WHERE id % 6 = 0"))
	must(t, broker.Start(0))
	awaitSource()
	must(t, db.Exec("UPDATE accounts SET big = big + 1", "DELETE FROM accounts WHERE id % 10 = 4"))
	rows := awaitSource()
	broker.Stop()
	r.check(libraries, accounts, rows,
		filter{"region = 'north'", func(r row) bool { return r["region"] == "north" }},
		filter{"balance < 0.0000", func(r row) bool { return strings.HasPrefix(r["balance"].(string), "-") }},
		filter{"isnan(score)", func(r row) bool { return r["score"] == "NaN" }})
}

func sourceRows(t *testing.T, db *process.Postgres, columns string) (rows []row) {
	conn, err := pgx.Connect(bounded(t), db.URL("postgres"))
	must(t, err)
	defer func() { must(t, conn.Close(t.Context())) }()
	var text []byte
	must(t, conn.QueryRow(bounded(t), "SELECT json_agg(a) FROM (SELECT "+columns+" FROM accounts) a").Scan(&text))
	must(t, fromJSON(text, &rows))
	return rows
}
