package cli

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/transport/admin"
)

// hookedConn calls a function before each request.
type hookedConn struct {
	net.Conn
	before func()
}

func (c hookedConn) Write(request []byte) (int, error) {
	c.before()
	return c.Conn.Write(request)
}

// A topic and its group are deleted before the first request of an operation, then before the second, and so on.
func TestListingsOutliveADeletedTopicOrGroup(t *testing.T) {
	t.Parallel()
	queries, err := admin.ParseOffsetQueries([]string{"start", "end"}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	all := []string{".*"}
	for name, list := range map[string]func(context.Context, *admin.Client) (any, error){
		"describe": func(ctx context.Context, c *admin.Client) (any, error) {
			return c.DescribeMatchingTopics(ctx, all, false)
		},
		"offsets": func(ctx context.Context, c *admin.Client) (any, error) {
			return c.ListMatchingOffsets(ctx, all, nil, queries)
		},
		"transactions": func(ctx context.Context, c *admin.Client) (any, error) {
			return c.OpenTransactions(ctx, nil, -1, time.Now())
		},
		"lag":       func(ctx context.Context, c *admin.Client) (any, error) { return c.Lag(ctx, nil) },
		"summaries": func(ctx context.Context, c *admin.Client) (any, error) { return c.SummarizeGroups(ctx) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			addr := troupeAt(t)
			must := func(lines ...string) {
				for _, line := range lines {
					if _, errs, code := execute(t, addr, line); code != 0 {
						t.Errorf("%s: %s", line, errs)
					}
				}
			}
			must("topic create kept", "group seek kept --to start --topic kept")
			var remaining atomic.Int64 // requests until the deletion
			for n := int64(1); remaining.Load() <= 0; n++ {
				doomed := fmt.Sprint("doomed", n)
				must("topic create "+doomed, "group seek "+doomed+" --to start --topic "+doomed,
					"group seek kept --to start --topic "+doomed)
				remaining.Store(n)
				before := func() {
					if remaining.Add(-1) == 0 {
						must("group delete --yes "+doomed, "topic delete --yes "+doomed)
					}
				}
				client, err := admin.Connect(t.Context(), admin.Config{
					Brokers: []string{addr}, Timeout: testkit.Timeout,
					WrapConn: func(conn net.Conn) net.Conn { return hookedConn{conn, before} },
				})
				if err != nil {
					t.Fatal(err)
				}
				rows, err := list(t.Context(), client)
				client.Close()
				if err != nil || name != "transactions" && !strings.Contains(fmt.Sprint(rows), "kept") {
					t.Errorf("with a deletion before request %d: %v, %v", n, rows, err)
				}
			}
		})
	}
}
