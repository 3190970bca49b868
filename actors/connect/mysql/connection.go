package mysql

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/client"
	wire "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/packet"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/packets"
	"github.com/troupe-broker/troupe/actors/env/bounded"
	"github.com/troupe-broker/troupe/actors/textfile"
)

// loginTimeout is how long a server may take to let somebody in.
const loginTimeout = 30 * time.Second

// session is how the server has to write values for the codecs to read them, and all rows, whatever its own settings are. It waits for a connector that is paused as long as it can.
const session = "SET NAMES utf8mb4, time_zone = '+00:00', sql_mode = '', sql_select_limit = 18446744073709551615, net_write_timeout = 31536000, wait_timeout = 31536000"

// connection is one to the server. A host that is gone is noticed by the keepalives of TCP.
type connection struct {
	*client.Conn
	socket  net.Conn
	plain   net.Conn // above TLS, if there is that
	mariadb bool
}

func dial(ctx context.Context, config connect.Config) (*connection, error) {
	secure, err := encryption(config)
	if err != nil {
		return nil, err
	}
	c, err := login(ctx, config, secure)
	if err != nil && sslMode(config) == "preferred" && strings.Contains(err.Error(), "does not support TLS") {
		c, err = login(ctx, config, nil)
	}
	if err != nil {
		return nil, explain(err)
	}
	noTimeout := ", max_execution_time = 0"
	if c.mariadb {
		noTimeout = ", max_statement_time = 0"
	}
	if _, err := c.query(ctx, session+noTimeout); err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

func login(ctx context.Context, config connect.Config, secure *tls.Config) (_ *connection, err error) {
	ctx, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	c := &connection{}
	if c.socket, err = new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(config.Text("database.hostname"), config.Text("database.port"))); err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, c.close)()
	if err := c.greet(ctx, config, secure); err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

// greet logs in over the socket. From then on the library reads only packets that were checked.
func (c *connection) greet(ctx context.Context, config connect.Config, secure *tls.Config) (err error) {
	defer garbled(&err)
	socket := &packets.Login{Conn: c.socket}
	dialed := func(context.Context, string, string) (net.Conn, error) { return socket, nil }
	c.Conn, err = client.ConnectWithDialer(ctx, "tcp", "", config.Text("database.user"), config.Text("database.password"), "", dialed, func(conn *client.Conn) error {
		conn.SetTLSConfig(secure)
		return nil
	})
	if err != nil {
		return err
	}
	socket.Done, c.plain, c.mariadb = true, c.Conn.Conn.Conn, strings.Contains(c.GetServerVersion(), "MariaDB")
	c.Conn.Conn = packet.NewTLSConn(packets.Checked(c.plain, bufio.NewReaderSize(c.plain, c.BufferSize))) // which is the one without a buffer of its own
	return nil
}

// garbled makes an error of a panic, which is the library's answer to a packet that ends early.
func garbled(err *error) {
	if r := recover(); r != nil {
		*err = fmt.Errorf("malformed server response: %v", r)
	} else if errors.Is(*err, wire.ErrMalformPacket) {
		*err = fmt.Errorf("malformed server response: %w", *err)
	}
}

// trust is what is asked of a server.
type trust int

const (
	inClear trust = iota
	anybody
	bySigner
	byName
)

// sslModes have the names of both of Debezium's connectors.
var sslModes = map[string]trust{
	"disabled": inClear, "preferred": anybody, "required": anybody, "verify_ca": bySigner, "verify_identity": byName,
	"disable": inClear, "trust": anybody, "verify-ca": bySigner, "verify-full": byName,
}

// sslMode is read as Debezium does: a connector that comes from Kafka Connect was not validated here.
func sslMode(config connect.Config) string {
	return cmp.Or(strings.ToLower(strings.TrimSpace(config.Text("database.ssl.mode"))), "preferred")
}

// encryption is nil for none.
func encryption(config connect.Config) (*tls.Config, error) {
	mode, known := sslModes[sslMode(config)]
	if !known {
		return nil, fmt.Errorf("database.ssl.mode must be one of %s", strings.Join(slices.Sorted(maps.Keys(sslModes)), ", "))
	}
	if mode == inClear {
		return nil, nil
	}
	c := &tls.Config{ServerName: config.Text("database.hostname"), InsecureSkipVerify: mode != byName}
	if file := config.Text("database.sslrootcert"); file != "" {
		text, err := bounded.ReadFile(file, bounded.FileMax)
		if c.RootCAs = x509.NewCertPool(); err == nil && !c.RootCAs.AppendCertsFromPEM(textfile.PEM(text)) {
			err = fmt.Errorf("%s has no certificate", file)
		}
		if err != nil {
			return nil, fmt.Errorf("database.sslrootcert: %w", err)
		}
	}
	if file := config.Text("database.sslcert"); file != "" {
		chain, one := bounded.ReadFile(file, bounded.FileMax)
		key, other := bounded.ReadFile(config.Text("database.sslkey"), bounded.FileMax)
		own, err := tls.X509KeyPair(textfile.PEM(chain), textfile.PEM(key))
		if err = cmp.Or(one, other, err); err != nil {
			return nil, fmt.Errorf("database.sslcert and database.sslkey: %w", err)
		}
		c.Certificates = []tls.Certificate{own}
	}
	if mode == bySigner {
		c.VerifyConnection = func(state tls.ConnectionState) error {
			between := x509.NewCertPool()
			for _, certificate := range state.PeerCertificates[1:] {
				between.AddCert(certificate)
			}
			_, err := state.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: c.RootCAs, Intermediates: between})
			return err
		}
	}
	return c, nil
}

// close may be called on any goroutine, and ends what waits for the server.
func (c *connection) close() { c.socket.Close() }

const (
	// answerMax bounds the bytes that the rows of query take, and is enough for a million tables.
	answerMax = 256 << 20
	// columnsRead is the most that anybody reads of such a row.
	columnsRead = 8
	// keptMax is how much room for the value of a column the library may keep from row to row.
	keptMax = 1 << 10
)

// query has all rows of a statement, as texts; null is empty, and so are the first columnsRead where the server has sent fewer.
func (c *connection) query(ctx context.Context, statement string) (rows [][]string, err error) {
	defer context.AfterFunc(ctx, c.close)()
	const sliceSize, stringSize = 24, 16
	size := 0
	err = c.execute(statement, func(values []wire.FieldValue) error {
		row := make([]string, max(len(values), columnsRead))
		size += sliceSize + stringSize*len(row)
		for i := range values {
			row[i] = textOf(values[i].Value())
			size += len(row[i])
		}
		if rows = append(rows, row); size > answerMax {
			return fmt.Errorf("response exceeds %d bytes", answerMax)
		}
		return nil
	})
	if err != nil {
		return nil, explain(err)
	}
	return rows, nil
}

// execute lends take the rows of a statement as they come. An error that is not the server's own ends the connection, on which the rest of the answer would be.
func (c *connection) execute(statement string, take func([]wire.FieldValue) error) (err error) {
	defer func() {
		if err != nil && answer(err) == 0 {
			c.close()
		}
	}()
	defer garbled(&err)
	return c.ExecuteSelectStreaming(statement, new(wire.Result), func(row []wire.FieldValue) error {
		err := take(row)
		for i := range row {
			if cap(row[i].AsString()) > keptMax { // or each column would keep as much as its largest value had
				row[i] = wire.FieldValue{}
			}
		}
		return err
	}, nil)
}

// named has the rows of a statement that shows names and values, as SHOW STATUS does.
func (c *connection) named(ctx context.Context, statement string) (map[string]string, error) {
	rows, err := c.query(ctx, statement)
	all := map[string]string{}
	for _, row := range rows {
		all[strings.ToLower(row[0])] = row[1]
	}
	return all, err
}

// needed is what a server must be set to, if it has the setting.
var needed = map[string]string{
	"log_bin": "ON", "binlog_format": "ROW", "binlog_row_image": "FULL", "binlog_row_metadata": "FULL", "binlog_row_value_options": "",
}

// checkServer says all that is to be changed at once.
func (c *connection) checkServer(ctx context.Context) error {
	has, err := c.named(ctx, `SHOW GLOBAL VARIABLES WHERE Variable_name = 'log_bin' OR Variable_name LIKE 'binlog%'`)
	if err != nil {
		return err
	}
	if has["binlog_row_metadata"] == "" {
		return fmt.Errorf("the binlog of server version %s has no column names: MySQL 8.0 or MariaDB 10.5 or later is required", c.GetServerVersion())
	}
	var wrong []string
	for _, name := range slices.Sorted(maps.Keys(needed)) {
		if value, ok := has[name]; ok && value != needed[name] {
			wrong = append(wrong, fmt.Sprintf("%s='%s' (it is '%s')", name, needed[name], value))
		}
	}
	if wrong != nil {
		return fmt.Errorf("the server must be set to %s", strings.Join(wrong, ", "))
	}
	return nil
}

const privileges = "SELECT on the tables, REPLICATION SLAVE and REPLICATION CLIENT, and for a snapshot of MySQL RELOAD or LOCK TABLES"

// remedies say what to do about an answer of the server, by its number. What passes by itself or by somebody's hand, with the connector as it is, is tried again.
var remedies = map[uint16]struct {
	retry  bool
	advice string
}{
	1040: {true, "too many connections: raise max_connections"},
	1044: {false, "database.user needs " + privileges},
	1045: {true, "the password of database.user is wrong, or the user lacks one of " + privileges},
	1053: {true, "the server is stopping"},
	1142: {false, "database.user needs " + privileges},
	1146: {true, "a table was dropped during the snapshot"},
	1205: {true, "a long-running statement blocks the start of the snapshot: see snapshot.lock.timeout.ms"},
	1227: {false, "database.user needs " + privileges},
	1317: {true, "the statement was killed"},
	1412: {true, "a table was altered during the snapshot"},
	1927: {true, "the connection was terminated, or the server is shutting down"},
	4052: {true, sameID},
}

const sameID = "another process reads the binlog with the same server ID: each connector needs a unique database.server.id"

// answer is the number of what the server has said, 0 if err is not that.
func answer(err error) uint16 {
	if said, ok := errors.AsType[*wire.MyError](err); ok {
		return said.Code
	}
	return 0
}

// explain says what to do about an error of a connection, and marks it if another try makes sense. nil stays nil.
func explain(err error) error {
	r, known := remedies[answer(err)]
	switch {
	case err == nil:
		return nil
	case answer(err) == 0:
		return connect.Retriable(fmt.Errorf("database connection: %w", err))
	case answer(err) == wire.ER_MASTER_FATAL_ERROR_READING_BINLOG && strings.Contains(err.Error(), "same server_uuid/server_id"):
		return connect.Retriable(fmt.Errorf("%w: %s", err, sameID))
	case !known:
		return err
	case r.retry:
		return connect.Retriable(fmt.Errorf("%w: %s", err, r.advice))
	}
	return fmt.Errorf("%w: %s", err, r.advice)
}
