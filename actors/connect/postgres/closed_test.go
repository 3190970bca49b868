package postgres

import (
	"errors"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/troupe-broker/troupe/actors/connect"
)

func TestAConnectionClosedDuringAQueryIsRetried(t *testing.T) {
	if err := explain(pgconn.ErrConnClosed); !errors.Is(err, connect.ErrRetriable) {
		t.Errorf("%v is not retriable", err)
	}
}
