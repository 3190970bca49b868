package postgres

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/env/bounded"
)

// readBuffer is how much is read of a connection at once.
const readBuffer = 256 << 10

// written is how the server has to write values for the codecs to read them, whatever its own settings are. lc_monetary is not among them: who set it
// while he connects could not ask any more what it was (plainMoney).
var written = map[string]string{
	"datestyle": "ISO", "timezone": "UTC", "intervalstyle": "postgres", "bytea_output": "hex", "extra_float_digits": "3", "client_encoding": "UTF8",
	"statement_timeout": "0", "idle_in_transaction_session_timeout": "0",
	"row_security": "off", // a policy that would hide rows then causes an error
}

// noTimeouts turns off those that only newer servers have, and that older ones would refuse at start-up.
const noTimeouts = `SELECT set_config(name, '0', false) FROM pg_settings
	WHERE name IN ('idle_session_timeout', 'transaction_timeout')`

// connection has the buffer through which a connection is read, to know whether there is more without waiting.
type connection struct {
	*pgconn.PgConn
	buffer *bufio.Reader
}

func (c *connection) buffered() bool { return c.buffer.Buffered()+c.Frontend().ReadBufferLen() > 0 }

// address is how config connects.
func address(config connect.Config) (*pgx.ConnConfig, error) {
	trusted := config.Text("database.sslrootcert")
	if trusted == "system" {
		trusted = ""
	}
	if err := bounded.Check(trusted, config.Text("database.sslcert"), config.Text("database.sslkey")); err != nil {
		return nil, fmt.Errorf("database.sslrootcert, database.sslcert or database.sslkey: %w", err)
	}
	var text strings.Builder
	quote := strings.NewReplacer(`\`, `\\`, `'`, `\'`)
	for setting, name := range map[string]string{
		"database.hostname": "host", "database.port": "port", "database.dbname": "dbname", "database.user": "user", "database.password": "password",
		"database.sslmode": "sslmode", "database.sslcert": "sslcert", "database.sslkey": "sslkey", "database.sslrootcert": "sslrootcert", "database.sslpassword": "sslpassword",
	} {
		if value := config.Text(setting); value != "" {
			fmt.Fprintf(&text, "%s='%s' ", name, quote.Replace(value))
		}
	}
	c, err := pgx.ParseConfig(text.String())
	if err != nil {
		return nil, fmt.Errorf("database.hostname, database.port or database.ssl…: %w", err) // pgx leaves the password out
	}
	for name, value := range written {
		c.RuntimeParams[name] = value
	}
	c.RuntimeParams["application_name"] = "troupe " + config.Text("slot.name")
	c.OnNotification = func(*pgconn.PgConn, *pgconn.Notification) {} // or pgx keeps all that a server sends
	c.DefaultQueryExecMode = pgx.QueryExecModeExec
	return c, nil
}

// dial opens a connection for statements.
func dial(ctx context.Context, config connect.Config) (*pgx.Conn, error) {
	c, err := address(config)
	if err != nil {
		return nil, err
	}
	conn, err := pgx.ConnectConfig(ctx, c)
	if err != nil {
		return nil, explain(err)
	}
	if _, err := conn.Exec(ctx, noTimeouts); err != nil {
		conn.Close(ctx)
		return nil, explain(err)
	}
	for _, statement := range strings.Split(strings.ReplaceAll(config.Text("database.initial.statements"), ";;", "\x00"), ";") {
		if statement = strings.ReplaceAll(statement, "\x00", ";"); strings.TrimSpace(statement) == "" {
			continue
		}
		if _, err := conn.Exec(ctx, statement); err != nil {
			conn.Close(ctx)
			return nil, fmt.Errorf("database.initial.statements: %w", explain(err))
		}
	}
	return conn, nil
}

// moneyPointMax is the most digits that the server gives money behind the point. Source: cash_out.
const moneyPointMax = 10

// plainMoney has a connection write money as the codec reads it, and answers how many digits it had behind the point until then.
func plainMoney(ctx context.Context, db *pgx.Conn) (point int, err error) {
	if err := db.QueryRow(ctx, "SELECT scale('0'::money::numeric)").Scan(&point); err != nil {
		return 0, explain(err)
	}
	if point < 0 || point > moneyPointMax {
		return 0, fmt.Errorf("the server reports an invalid scale of %d for money", point)
	}
	_, err = db.Exec(ctx, "SET lc_monetary = 'C'")
	return point, explain(err)
}

// dialReplication opens one for the replication protocol.
func dialReplication(ctx context.Context, config connect.Config) (*connection, error) {
	c, err := address(config)
	if err != nil {
		return nil, err
	}
	out := &connection{}
	c.RuntimeParams["replication"], c.RuntimeParams["lc_monetary"] = "database", "C"
	c.BuildFrontend = func(r io.Reader, w io.Writer) *pgproto3.Frontend {
		out.buffer = bufio.NewReaderSize(r, readBuffer)
		return pgproto3.NewFrontend(out.buffer, w)
	}
	out.PgConn, err = pgconn.ConnectConfig(ctx, &c.Config)
	if err == nil {
		if err = out.Exec(ctx, noTimeouts).Close(); err != nil {
			out.Close(ctx)
		}
	}
	return out, explain(err)
}

// remedies say what to do about an answer of the server, by its SQLSTATE. What passes by itself or by somebody's hand, with the connector as it is, is tried again.
var remedies = map[string]struct {
	retry  bool
	advice string
}{
	"28P01": {true, "the password of database.user is wrong"},
	"28000": {true, "the server rejected database.user: check pg_hba.conf and that the role has REPLICATION"},
	"3D000": {false, "the database does not exist: check database.dbname"},
	"42501": {false, "database.user needs REPLICATION, SELECT on the tables, and ownership of them for publication.autocreate.mode"},
	"53300": {true, "too many connections: raise max_connections or max_wal_senders"},
	"53400": {true, "all slots are in use: drop one, or raise max_replication_slots"},
	"55006": {true, "another process is using the slot: each connector needs a unique slot.name"},
	"57P01": {true, "the connection was terminated, or the server is shutting down"},
	"57P02": {true, "the server crashed"},
	"57P03": {true, "the server is starting or stopping"},
	"58P01": {false, slotLost},
}

const slotLost = "data loss: the server removed WAL that this connector had not read. Delete the slot and the connector's offsets to take a new " +
	"snapshot, and raise max_slot_wal_keep_size"

// explain says what to do about err, and marks it if another try makes sense. nil stays nil.
func explain(err error) error {
	var answer *pgconn.PgError
	var network net.Error
	switch {
	case err == nil || errors.Is(err, connect.ErrRetriable) || errors.Is(err, context.Canceled):
		return err
	case errors.As(err, &answer):
		if strings.Contains(answer.Message, "can no longer get changes from replication slot") {
			return fmt.Errorf("%w: %s", err, slotLost)
		}
		r, known := remedies[answer.Code]
		if known {
			err = fmt.Errorf("%w: %s", err, r.advice)
		}
		if r.retry || strings.HasPrefix(answer.Code, "08") {
			return connect.Retriable(err)
		}
		return err
	case errors.As(err, &network), errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, net.ErrClosed), isConnect(err):
		return connect.Retriable(fmt.Errorf("database connection: %w", err))
	}
	return err
}

func isConnect(err error) bool {
	var failed *pgconn.ConnectError
	return errors.As(err, &failed) || pgconn.SafeToRetry(err) || errors.Is(err, pgconn.ErrConnClosed)
}
