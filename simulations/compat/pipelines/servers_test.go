package pipelines

import (
	"database/sql"
	"fmt"
	"maps"
	"net"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/mysql"
	"github.com/troupe-broker/troupe/actors/connect/postgres"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

type databaseProcess interface {
	URL(database string) string
	Exec(statements ...string) error
	Start(settings ...string) error
	Stop()
	Kill()
	Remove()
}

type server struct {
	databaseProcess
	name, port string
	postgres   bool
	databases  int
}

// running are the servers that the tests share. Each starts when it is first needed.
var running = map[string]*server{}

func TestMain(m *testing.M) {
	m.Run()
	for _, s := range running {
		s.Remove()
	}
}

var (
	postgresServers = []string{"postgres", "postgres18"}
	allServers      = []string{"postgres", "postgres18", "mariadb", "mysql"}
)

func serverOf(t *testing.T, name string) *server {
	if running[name] != nil {
		return running[name]
	}
	port := fmt.Sprint(testkit.ProcessPorts(1))
	s := &server{name: name, port: port, postgres: slices.Contains(postgresServers, name)}
	addr := "127.0.0.1:" + port
	pg := map[string]string{"wal_writer_delay": "5ms"}
	my := map[string]string{
		"binlog-row-metadata": "FULL", "character-set-server": "utf8mb4", "sql-mode": "", "sync-binlog": "0",
		"innodb-flush-log-at-trx-commit": "2", "innodb-file-per-table": "0", "default-time-zone": "+00:00",
	}
	var err error
	switch name {
	case "postgres":
		need.Postgres(t)
		s.databaseProcess, err = process.StartPostgres(addr, pg)
	case "postgres18":
		s.databaseProcess, err = process.StartPostgresFrom(need.Installed(t, "postgres/bin"), addr, pg)
	case "mariadb":
		need.MariaDB(t)
		s.databaseProcess, err = process.StartMariaDB(addr, my)
	default:
		s.databaseProcess, err = process.StartMySQL(need.MySQL(t), addr, my)
	}
	must(t, err)
	running[name] = s
	return s
}

func eachServer(t *testing.T, names []string, test func(*testing.T, *server)) {
	for _, name := range names {
		t.Run(name, func(t *testing.T) { test(t, serverOf(t, name)) })
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// database is a new one that is dropped with its test.
type database struct {
	*server
	t  *testing.T
	id string
	db *sql.DB
}

func (s *server) create(t *testing.T, statements ...string) *database {
	t.Helper()
	s.databases++
	d := &database{server: s, t: t, id: fmt.Sprint("d", s.databases)}
	must(t, s.Exec("CREATE DATABASE "+d.id))
	d.reconnect()
	t.Cleanup(func() {
		_ = d.db.Close()
		drop := "DROP DATABASE " + d.id + s.pick(" WITH (FORCE)", "")
		testkit.Eventually(t, func() error { return s.Exec(drop) }) // the slot is active for another moment
	})
	d.run(statements...)
	return d
}

// pick returns the form of a statement for this server.
func (s *server) pick(postgres, mysql string) string {
	if s.postgres {
		return postgres
	}
	return mysql
}

func (d *database) reconnect() {
	if d.db != nil {
		_ = d.db.Close()
	}
	var err error
	// The lock timeouts end DDL that waits for a snapshot, which only the same goroutine could finish.
	d.db, err = sql.Open(d.pick("pgx", "mysql"), d.pick(d.URL(d.id)+"&default_query_exec_mode=exec&lock_timeout=500",
		"root@tcp(127.0.0.1:"+d.port+")/"+d.id+"?multiStatements=true&lock_wait_timeout=1"))
	must(d.t, err)
}

func (d *database) run(statements ...string) {
	d.t.Helper()
	for _, statement := range statements {
		if _, err := d.db.Exec(statement); err != nil {
			d.t.Fatalf("%.300s: %v", statement, err)
		}
	}
}

// rows returns the result of a query, sorted and without nulls, or its error.
func (d *database) rows(query string) string {
	rows, err := d.db.Query(query)
	if err != nil {
		return err.Error()
	}
	defer func() { _ = rows.Close() }()
	names, _ := rows.Columns()
	var all []string
	for rows.Next() {
		into := make([]any, len(names))
		for i := range into {
			into[i] = new(sql.NullString)
		}
		must(d.t, rows.Scan(into...))
		var row []string
		for i, v := range into {
			if v := v.(*sql.NullString); v.Valid {
				row = append(row, names[i]+"="+v.String)
			}
		}
		slices.Sort(row)
		all = append(all, strings.Join(row, " "))
	}
	must(d.t, rows.Err())
	slices.Sort(all)
	return strings.Join(all, "; ")
}

// cdc returns the connector that reads the database's log.
func (d *database) cdc(more connect.Config) (connect.Plugin, connect.Config) {
	config := connect.Config{
		"topic.prefix": "t", "database.hostname": "127.0.0.1", "database.port": d.port, "poll.interval.ms": "10",
		"database.user": "root", "database.include.list": d.id,
	}
	if !d.postgres {
		return mysql.Plugin, with(config, more)
	}
	delete(config, "database.include.list")
	return postgres.Plugin, with(with(config, connect.Config{
		"database.user": "postgres", "database.password": "postgres", "database.dbname": d.id, "slot.name": d.id,
	}), more)
}

func with(config, more connect.Config) connect.Config {
	config = maps.Clone(config)
	maps.Copy(config, more)
	return config
}

// spawn starts a server that ends with the test, and waits for its port.
func spawn(t *testing.T, addr string, cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	must(t, cmd.Start())
	t.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	testkit.Eventually(t, func() error {
		conn, err := net.Dial("tcp", addr)
		if err == nil {
			err = conn.Close()
		}
		return err
	})
}
