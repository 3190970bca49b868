package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync"

	"github.com/jackc/pgx/v5"

	"github.com/troupe-broker/troupe/simulations/process"
)

const (
	databasePort = 5432
	databaseUser = "cdc"
	itemsMax     = 300
)

// shop is PostgreSQL, whose table items changes all the time and is captured into an Iceberg table.
type shop struct {
	w      *world
	server *process.Postgres
	access string // the file pg_hba.conf
	// added are the columns beyond id, quantity and name.
	added []string

	mu   sync.Mutex
	conn *pgx.Conn
}

func (w *world) startShop() *shop {
	access, err := os.CreateTemp("", "pg_hba-") // where the server's user can read it
	w.must(err)
	_, err = access.WriteString("host all all samenet scram-sha-256\n")
	w.must(err)
	w.must(access.Chmod(0o644))
	w.must(access.Close())
	s := &shop{w: w, access: access.Name()}
	s.server, err = process.StartPostgres(w.site.address(0, databasePort), map[string]string{"hba_file": s.access})
	w.must(err)
	s.sql("CREATE ROLE %s SUPERUSER LOGIN PASSWORD '%s'", databaseUser, w.planted.get(databaseUser))
	s.sql("CREATE TABLE items (id int PRIMARY KEY, quantity int NOT NULL, name text)")
	s.fill()
	return s
}

func (s *shop) close() {
	s.server.Remove()
	_ = os.Remove(s.access)
}

func (s *shop) fill() {
	s.sql("INSERT INTO items SELECT i, i, 'first' FROM generate_series(0, 40) i ON CONFLICT DO NOTHING")
}

// sql runs a statement of the operator.
func (s *shop) sql(format string, args ...any) {
	statement := fmt.Sprintf(format, args...)
	s.w.script.line("psql -c %s", quoted([]string{statement}))
	s.w.must(s.server.Exec(statement))
}

// connected runs f on a connection, which it replaces after an error.
func (s *shop) connected(f func(*pgx.Conn) error) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.conn == nil {
		s.conn, err = pgx.Connect(s.w.ctx, s.server.URL("postgres")+"&default_query_exec_mode=simple_protocol")
		if err != nil {
			return err
		}
	}
	if err = f(s.conn); err != nil {
		_ = s.conn.Close(s.w.ctx)
		s.conn = nil
	}
	return err
}

// change writes until the run ends. The database is its own truth, so a statement may fail.
func (s *shop) change() {
	rng := rand.New(rand.NewPCG(s.w.seed, databasePort))
	s.w.apps.writing(s.w.ctx, 3*writeInterval, func() {
		statement := fmt.Sprintf("INSERT INTO items VALUES (%d, 1, 'item %d') "+
			"ON CONFLICT (id) DO UPDATE SET quantity = items.quantity + 1", rng.IntN(itemsMax), rng.Int32())
		if rng.IntN(4) == 0 {
			statement += fmt.Sprintf("; DELETE FROM items WHERE id = %d", rng.IntN(itemsMax))
		}
		_ = s.connected(func(conn *pgx.Conn) error {
			_, err := conn.Exec(s.w.ctx, statement)
			return err
		})
	})
}

// query selects each row as a text, in the SQL of both PostgreSQL and DuckDB.
func (s *shop) query(table string) string {
	columns := strings.Join(append([]string{"id", "quantity", "name"}, s.added...), ", ")
	return fmt.Sprintf("SELECT concat_ws('|', %s) FROM %s ORDER BY id", columns, table)
}

func (s *shop) rows() (rows []string) {
	s.w.await(harness, "PostgreSQL cannot be read", func() error {
		return s.connected(func(conn *pgx.Conn) error {
			result, err := conn.Query(s.w.ctx, s.query("items"))
			if err != nil {
				return err
			}
			rows, err = pgx.CollectRows(result, pgx.RowTo[string])
			return err
		})
	})
	return rows
}
