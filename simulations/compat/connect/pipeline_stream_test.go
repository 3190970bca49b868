package connect_test

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/instance"
	"github.com/troupe-broker/troupe/simulations/process"
)

// streamProcess is set where this binary is the application between the topics of a pipeline: its broker. With _DOOR it is where that can be seen to run.
const streamProcess = "TROUPE_TEST_STREAM"

// streamAt is such a process.
func streamAt(addr, broker string) process.Subject {
	return process.Subject{Name: "stream", Addr: addr, Command: func(string, map[string]string) (*exec.Cmd, error) {
		c := exec.Command(os.Args[0])
		c.Env = append(os.Environ(), streamProcess+"="+broker, streamProcess+"_DOOR="+addr)
		return c, nil
	}}
}

// runStream takes the moves of each account together, and tells for each move which one it is of its account, and the sum so far: a move that counts twice, or not at all, shows in
// all rows behind it. It ends when it is killed.
func runStream(broker, door string) error {
	type (
		move struct {
			ID, Account, Amount int64
		}
		event struct {
			Payload struct{ After move }
		}
		total struct {
			Last   move
			N, Sum int64
		}
	)
	const row = `{"schema": {"type": "struct", "fields": [{"field": "id", "type": "int64"}, {"field": "n", "type": "int64"}, {"field": "total", "type": "int64"}]}, "payload": {"id": %d, "n": %d, "total": %d}}`
	b := streams.NewBuilder("totals")
	events := streams.From(b, streams.Topic[string, event]{Name: "bank.public.moves"})
	perAccount := streams.GroupBy(events, func(_ string, e event) int64 { return e.Payload.After.Account })
	totals := streams.Aggregate(perAccount, "totals", func(t total, e event) total { return total{e.Payload.After, t.N + 1, t.Sum + e.Payload.After.Amount} })
	rows := streams.MapValues(streams.Updates(totals), func(t total) string { return fmt.Sprintf(row, t.Last.ID, t.N, t.Sum) })
	streams.To(rows, streams.Topic[int64, string]{Name: "totals"})
	l, err := net.Listen("tcp", door)
	if err != nil {
		return err
	}
	defer l.Close()
	for {
		_, err := instance.Start(context.Background(), b, instance.Config{Brokers: []string{broker}, Client: []kgo.Opt{kgo.SessionTimeout(6 * time.Second), kgo.HeartbeatInterval(time.Second)}})
		if err == nil {
			select {}
		}
		slog.Warn("the topics or the broker are not there yet", "error", err)
		time.Sleep(200 * time.Millisecond)
	}
}

// wrongTotals counts the rows that the stream has made and should not have, and those that it has not made. One transaction writes at a time, so ids are in the order of the log.
const wrongTotals = `WITH right_ones AS (SELECT id, row_number() OVER w, (sum(amount) OVER w)::bigint FROM moves WINDOW w AS (PARTITION BY account ORDER BY id)), made AS (SELECT id, n, total FROM totals)
	SELECT (SELECT count(*) FROM (TABLE made EXCEPT ALL TABLE right_ones) a), (SELECT count(*) FROM (TABLE right_ones EXCEPT ALL TABLE made) b)`
