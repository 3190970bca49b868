package sql

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
)

// openWithOrWithoutPooler opens PostgreSQL directly or through a pooler such as PgBouncer, which it recognises by the
// made-up process id. There each transaction may get another session, so nothing is prepared or set in one.
func openWithOrWithoutPooler(config *pgx.ConnConfig) *sql.DB {
	var pooled atomic.Bool
	before := func(_ context.Context, c *pgx.ConnConfig) error {
		if pooled.Load() {
			c.DefaultQueryExecMode = pgx.QueryExecModeExec
		}
		return nil
	}
	after := func(ctx context.Context, conn *pgx.Conn) error {
		var pid uint32
		err := conn.QueryRow(ctx, "SELECT pg_backend_pid()", pgx.QueryExecModeExec).Scan(&pid)
		switch {
		case err != nil:
		case pid == conn.PgConn().PID():
			_, err = conn.Exec(ctx, fmt.Sprintf(
				"SET idle_in_transaction_session_timeout = %d; SET extra_float_digits = 3", silenceMax.Milliseconds()))
		case conn.Config().DefaultQueryExecMode != pgx.QueryExecModeExec:
			pooled.Store(true)
			err = driver.ErrBadConn // database/sql connects again
		}
		if err != nil {
			_ = conn.Close(ctx)
		}
		return err
	}
	return stdlib.OpenDB(*config, stdlib.OptionBeforeConnect(before), stdlib.OptionAfterConnect(after))
}
