package sql

import (
	"bufio"
	"context"
	"database/sql/driver"
	"fmt"
	"net"
	"reflect"

	"github.com/go-sql-driver/mysql"

	"github.com/troupe-broker/troupe/actors/connect/internal/packets"
)

// checked makes connections to MySQL whose driver reads no more than package packets lets it.
//
// The driver begins TLS by itself on what it has dialed, and has no hook above that. So two of its private fields are set, by their names: to check in the dialer would
// leave every server that speaks TLS free to end the process. With a driver that has other fields no connection is made.
type checked struct{ config *mysql.Config }

func (checked) Driver() driver.Driver { return mysql.MySQLDriver{} }

func (c checked) Connect(ctx context.Context) (_ driver.Conn, err error) {
	socket, config := &packets.Login{}, c.config.Clone()
	config.DialFunc = func(ctx context.Context, network, address string) (_ net.Conn, err error) {
		socket.Conn, err = new(net.Dialer).DialContext(ctx, network, address)
		return socket, err
	}
	defer func() {
		if r := recover(); r != nil { // as for a max_allowed_packet that is null
			err = fmt.Errorf("malformed server response: %v", r)
		}
		if err != nil && socket.Conn != nil {
			socket.Close()
		}
	}()
	connector, err := mysql.NewConnector(config)
	if err != nil {
		return nil, err
	}
	conn, err := connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	field := func(name string) *net.Conn {
		f := reflect.ValueOf(conn).Elem().FieldByName(name)
		return reflect.NewAt(f.Type(), f.Addr().UnsafePointer()).Interface().(*net.Conn)
	}
	plain := field("netConn")
	socket.Done, *plain = true, packets.Checked(*plain, bufio.NewReader(*plain))
	*field("rawConn") = socket.Conn // by whose descriptor it sees that an idle connection has ended
	return conn, nil
}
