package connect_test

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

// bank is a database with the tables moves and accounts.
type bank struct {
	database
	db     *sql.DB
	source map[string]string // settings of the connector that reads them
	url    string            // of the sinks
	topics string            // what theirs begin with
	add    string            // behind an INSERT into accounts: what adds to one that is there
}

// TestPostgresToPostgresOnce has transactions go from tables over topics into other tables, while the database, the broker and the workers are killed with
// signal 9. moved has no key, so a row that comes twice is there twice. PIPELINE_KILLS is how often; 8 if it is not set. If it is set there are a thousand transactions
// for each kill at least, and the moves also go through an application of package streams into the table totals, which is killed like the others.
func TestPostgresToPostgresOnce(t *testing.T) {
	pgPort := testkit.PortText(t)
	kills, _ := strconv.Atoi(os.Getenv("PIPELINE_KILLS"))
	need.Postgres(t)
	pg, err := process.StartPostgres("127.0.0.1:"+pgPort, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer pg.Remove()
	if err := pg.Exec("CREATE TABLE moves (id BIGSERIAL PRIMARY KEY, account INT, amount INT)", "CREATE TABLE accounts (id INT PRIMARY KEY, balance BIGINT)"); err != nil {
		t.Fatal(err)
	}
	db, err := sql.Open("pgx", pg.URL("postgres"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	bank{pg, db, map[string]string{
		"connector.class": "postgres-cdc", "database.hostname": "127.0.0.1", "database.port": pgPort,
		"database.user": "postgres", "database.password": "postgres", "database.dbname": "postgres",
		"topic.prefix": "bank", "table.include.list": "public.moves,public.accounts",
	}, pg.URL("postgres"), "bank.public.", "ON CONFLICT (id) DO UPDATE SET balance = accounts.balance + EXCLUDED.balance"}.copiedOnce(t, cmp.Or(kills, 8), kills > 0)
}

// TestMySQLToMySQLOnce is the same with mysql-cdc, and 4 kills by default.
func TestMySQLToMySQLOnce(t *testing.T) {
	kills, _ := strconv.Atoi(os.Getenv("PIPELINE_KILLS"))
	if kills == 0 {
		kills = 4
	}
	eachMySQL(t, func(t *testing.T, m mysqlServer) {
		run, config := m.database(t, "bank", connect.Config{"connector.class": "mysql-cdc", "table.include.list": "bank.moves,bank.accounts"})
		run("CREATE TABLE moves (id BIGINT AUTO_INCREMENT PRIMARY KEY, account INT, amount INT); CREATE TABLE accounts (id INT PRIMARY KEY, balance BIGINT)")
		db, _ := sql.Open("mysql", "root@tcp("+m.Addr+")/bank")
		defer db.Close()
		bank{m, db, config, m.URL("bank"), "t.bank.", "ON DUPLICATE KEY UPDATE balance = balance + VALUES(balance)"}.copiedOnce(t, kills, false)
	})
}

func (b bank) copiedOnce(t *testing.T, kills int, streamed bool) {
	broker, rest := testkit.Address(t), testkit.Address(t)
	db, transactions := b.db, 0
	if streamed {
		transactions = 1000 * kills
	}
	binary, err := built()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	worker := map[string]string{"bootstrap.servers": broker}
	parts := []*part{
		{subject: process.Troupe(binary, broker, testkit.Address(t)), dir: filepath.Join(dir, "broker")},
		{subject: process.TroupeConnect(binary, rest), dir: filepath.Join(dir, "one"), settings: worker},
		{subject: process.TroupeConnect(binary, testkit.Address(t)), dir: filepath.Join(dir, "two"), settings: worker},
	}
	if streamed {
		parts = append(parts, &part{subject: streamAt(testkit.Address(t), broker), dir: filepath.Join(dir, "stream")})
	}
	for _, p := range parts {
		p.start(t)
		defer func() { p.running.Kill() }()
	}
	configure(t, rest, "from", b.source)
	target := map[string]string{"connector.class": "sql-sink", "connection.url": b.url, "auto.create": "true"}
	configure(t, rest, "moves", target, map[string]string{"topics": b.topics + "moves", "table.name.format": "moved"})
	configure(t, rest, "accounts", target, map[string]string{"topics": b.topics + "accounts",
		"table.name.format": "accounts_copy", "insert.mode": "upsert", "pk.mode": "record_key",
		"delete.enabled": "true"})
	if streamed {
		if _, err := endAt(t, broker).CreateTopic(t.Context(), 2, 1, nil, "totals"); err != nil {
			t.Fatal(err)
		}
		configure(t, rest, "totals", target, map[string]string{"topics": "totals", "table.name.format": "totals",
			"key.converter": "ByteArrayConverter"})
	}

	// A snapshot that is interrupted begins anew, so that its rows come again: it has to be over.
	for began, come := time.Now(), 0; come == 0; db.QueryRow("SELECT count(*) FROM moved").Scan(&come) {
		if time.Since(began) > testkit.Timeout {
			t.Fatalf("no row has come:\n%s", states(rest))
		}
		b.transfer()
		time.Sleep(100 * time.Millisecond)
	}
	ctx, stop := context.WithCancel(t.Context())
	written := make(chan struct{})
	go func() {
		defer close(written)
		for done := 0; ctx.Err() == nil || done < transactions && t.Context().Err() == nil; {
			if b.transfer() {
				done++
			}
		}
	}()
	killed := map[string]int{}
	for range kills {
		time.Sleep(time.Duration(500+rand.IntN(2000)) * time.Millisecond)
		if n := rand.IntN(len(parts) + 1); n == len(parts) {
			killed["database"]++
			b.Kill()
			if err := b.Start(); err != nil {
				t.Fatal(err)
			}
		} else {
			killed[filepath.Base(parts[n].dir)]++
			parts[n].running.Kill()
			parts[n].start(t)
		}
	}
	stop()
	<-written
	const differences = `SELECT (SELECT count(*) FROM moves), (SELECT count(*) FROM moved), (SELECT count(DISTINCT id) FROM moved),
		(SELECT count(*) FROM (SELECT * FROM accounts EXCEPT SELECT * FROM accounts_copy) a) + (SELECT count(*) FROM (SELECT * FROM accounts_copy EXCEPT SELECT * FROM accounts) b)`
	var moves, moved, distinct, different int
	patience := time.Minute + time.Duration(transactions)*3*time.Millisecond
	for began := time.Now(); time.Since(began) < patience; time.Sleep(100 * time.Millisecond) {
		err = db.QueryRow(differences).Scan(&moves, &moved, &distinct, &different)
		if err == nil && moved >= moves && different == 0 {
			break
		}
	}
	t.Logf("%d rows of %d transactions after these kills: %v", moves, moves/2, killed)
	if err != nil || moves == 0 || moved != moves || distinct != moves || different != 0 {
		t.Errorf("of %d rows %d have come, %d of them different ones, and %d accounts are different (%v)\nmissing are %s\n%s", moves, moved, distinct, different, err, missing(db),
			states(rest))
	}
	if streamed {
		wrong, lacking := 0, moves
		for began := time.Now(); time.Since(began) < patience && wrong == 0 && lacking > 0; time.Sleep(time.Second) {
			err = db.QueryRow(wrongTotals).Scan(&wrong, &lacking)
		}
		if err != nil || wrong+lacking > 0 {
			t.Errorf("the stream has made %d wrong rows, and %d are missing (%v)\n%s", wrong, lacking, err,
				states(rest))
		}
	}
	if t.Failed() {
		for _, p := range parts {
			t.Logf("the log of %s ends:\n%s", filepath.Base(p.dir), p.running.Tail())
		}
	}
}

// missing are the first and last of the rows that have not come, by where they are missing.
func missing(db *sql.DB) (said string) {
	rows, err := db.Query(`WITH m AS (SELECT id FROM moves EXCEPT SELECT id FROM moved), g AS (SELECT id, id - row_number() OVER (ORDER BY id) AS gap FROM m)
		SELECT min(id), max(id) FROM g GROUP BY gap ORDER BY 1 LIMIT 20`)
	if err != nil {
		return err.Error()
	}
	defer rows.Close()
	for rows.Next() {
		var from, to int64
		rows.Scan(&from, &to)
		said += fmt.Sprintf("%d-%d ", from, to)
	}
	return said
}

// part is a process that is killed and started again on the same directory.
type part struct {
	subject  process.Subject
	dir      string
	settings map[string]string
	running  *process.Broker
}

func (p *part) start(t *testing.T) {
	t.Helper()
	var err error
	if p.running, err = process.Start(p.subject, p.dir, p.settings); err != nil {
		t.Fatal(err)
	}
}

// transfer moves money between two accounts, and sometimes closes one. It may fail: then nothing has happened, or nobody knows.
func (b bank) transfer() (done bool) {
	tx, err := b.db.Begin()
	if err != nil {
		time.Sleep(10 * time.Millisecond)
		return false
	}
	defer tx.Rollback()
	from, to, amount := rand.IntN(100), rand.IntN(100), rand.IntN(1000)
	tx.Exec(fmt.Sprintf("INSERT INTO moves (account, amount) VALUES (%d, %d), (%d, %d)", from, -amount, to, amount))
	tx.Exec(fmt.Sprintf("INSERT INTO accounts VALUES (%d, %d) %s", from, -amount, b.add))
	if amount < 50 {
		tx.Exec(fmt.Sprintf("DELETE FROM accounts WHERE id = %d", to))
	}
	return tx.Commit() == nil
}

// configure makes a connector of settings, of which the later ones count.
func configure(t *testing.T, worker, name string, settings ...map[string]string) {
	t.Helper()
	config := map[string]string{}
	for _, some := range settings {
		for k, v := range some {
			config[k] = v
		}
	}
	body, _ := json.Marshal(config)
	said := ""
	for began := time.Now(); time.Since(began) < 20*time.Second; time.Sleep(100 * time.Millisecond) {
		r, _ := http.NewRequestWithContext(t.Context(), http.MethodPut, "http://"+worker+"/connectors/"+name+"/config", strings.NewReader(string(body)))
		r.Header.Set("Content-Type", "application/json")
		answer, err := http.DefaultClient.Do(r)
		if err != nil {
			said = err.Error()
			continue
		}
		text, _ := io.ReadAll(answer.Body)
		answer.Body.Close()
		if answer.StatusCode < 300 {
			return
		}
		said = string(text)
	}
	t.Fatalf("making the connector %s: %s", name, said)
}

// states is what a worker says of all connectors.
func states(worker string) string {
	answer, err := http.Get("http://" + worker + "/connectors?expand=status")
	if err != nil {
		return err.Error()
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	return fmt.Sprint(string(text), err)
}
