package sql

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	fake "github.com/troupe-broker/troupe/actors/connect/internal/packets/packetstest"
	"github.com/troupe-broker/troupe/actors/testkit"
)

// TestAServerOfMySQLIsNotBelieved has one that is honest but for one answer. It also notices a driver whose connection is no longer where checked looks for it.
func TestAServerOfMySQLIsNotBelieved(t *testing.T) {
	addr := testkit.Address(t)
	const columns, more = "\xfe\x00\x00\x00\x00\x00\x01\x00\x00", "\x00\x00\x00\x0a\x00\x00\x00"
	for name, c := range map[string]struct {
		word    string
		packets []string
		want    string
	}{
		"honest":             {"nothing", nil, "[db.t] <nil>"},
		"no limit":           {"max_allowed_packet", []string{"\x01", fake.Column, fake.EOF, "\xfb", fake.EOF}, "malformed server response"},
		"long login":         {"max_allowed_packet", []string{"\x01", fake.Column + strings.Repeat("x", 1<<20), fake.EOF, "\x071000000", fake.EOF}, "invalid connection"},
		"columns":            {"table_name", []string{columns}, "invalid connection"},
		"columns of another": {"table_name", []string{more, columns}, "invalid connection"},
	} {
		for _, secure := range []string{"false", "skip-verify"} {
			t.Run(name+" "+secure, func(t *testing.T) {
				fake.Serve(t, addr, func(command string, a *fake.Answer) {
					switch {
					case strings.Contains(command, c.word):
						a.Send(c.packets...)
					case strings.Contains(command, "max_allowed_packet"):
						a.Send(fake.Table(1, "1000000")...)
					case strings.Contains(command, "table_name"):
						a.Send(fake.Table(3, "db", "t", "0")...)
					}
				})
				if got := fmt.Sprint(list(t.Context(), connect.Config{"connection.url": "mysql://u@" + addr +
					"/db?tls=" + secure})); !strings.Contains(got, c.want) {
					t.Errorf("%s, want %s", got, c.want)
				}
			})
		}
	}
}
