package cli

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
)

func TestConsumeReachesAnEndBehindTransactionMarkers(t *testing.T) {
	addr := testkit.Address(t)
	clitest.FakeCluster(t, addr, "txn")
	clitest.WithTransactions(t, addr)
	for _, c := range []struct{ args, want string }{
		{"consume t -e -p 0", "plain committed aborted"},
		{"consume t -e -p 0 --committed", "plain committed"},
		{"consume t -o :4 -p 0 --committed", "plain committed"},
		{"consume t -o 2:4 -p 0 --committed", ""},
		{"consume t -o 2:4 -p 0", "aborted"},
	} {
		ctx, cancel := context.WithTimeout(context.Background(), testkit.Timeout)
		var out bytes.Buffer
		code := run(ctx, clitest.AppFor(addr, &out).Terminal, strings.Fields(c.args+" -b "+addr))
		cancel()
		if got := strings.Join(strings.Fields(out.String()), " "); code != 0 || got != c.want {
			t.Errorf("%s: exit %d, got %q, want %q", c.args, code, got, c.want)
		}
	}
}
