package sql

import (
	"context"
	"crypto/tls"
	"database/sql"
	"database/sql/driver"
	"errors"
	"io"
	"net"
	"slices"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"
)

var connectionErrors = []error{
	driver.ErrBadConn, sql.ErrConnDone, sql.ErrTxDone, mysql.ErrInvalidConn, pgconn.ErrConnClosed, io.EOF,
	io.ErrUnexpectedEOF, net.ErrClosed, context.Canceled, context.DeadlineExceeded,
}

// transient reports whether an error may go away by itself. One that is not known to is permanent.
func (d *dialect) transient(err error) bool {
	if code, _ := d.code(err); code != "" {
		return d.blame(err) == onMoment
	}
	if errors.As(err, new(*tls.CertificateVerificationError)) {
		return false
	}
	return errors.As(err, new(net.Error)) || errors.As(err, new(*pgconn.ConnectError)) || pgconn.SafeToRetry(err) ||
		slices.ContainsFunc(connectionErrors, func(target error) bool { return errors.Is(err, target) })
}
