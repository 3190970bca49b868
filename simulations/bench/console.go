package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os/exec"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/simulations/process"
)

const (
	consoleAddr     = "127.0.0.1:21680"
	haystackRecords = 10_000_000
	haystackBatch   = 1000
	needle          = "order-05123456"
)

func (r *run) withConsole(settings map[string]string, measure func(*process.Broker, *client) error) error {
	own := map[string]string{"console.listener": consoleAddr, "log.durability": "os"}
	return r.each(r.wanted([]variant{{"troupe", r.troupe, own}}), settings,
		func(_ variant, b *process.Broker, c *client) error {
			if err := c.ready("load", 8); err != nil {
				return err
			}
			return measure(b, c)
		})
}

// followRecords requests pages as the console does, until they or ctx end, and counts their records.
func followRecords(ctx context.Context, query string, pause time.Duration) (records int, _ error) {
	address := "http://" + consoleAddr + "/api/v1/topics/load/records?preview=256&" + query + "&cursor="
	for cursor := ""; ctx.Err() == nil; time.Sleep(pause) {
		response, err := http.Get(address + cursor)
		if err != nil {
			return 0, err
		}
		var page struct {
			Records      []struct{}
			Cursor, What string
			Missing      []string
		}
		err = errors.Join(json.NewDecoder(response.Body).Decode(&page), response.Body.Close())
		if err != nil || page.What != "" || len(page.Missing) > 0 {
			return 0, fmt.Errorf("%s: %s %v %v", address, page.What, page.Missing, err)
		}
		records, cursor = records+len(page.Records), page.Cursor
		if cursor == "" {
			break
		}
	}
	return records, nil
}

func writeHaystack(c *client) error {
	const value = `{"id":"order-%08d","customer":"customer-%05d","status":"shipped","country":"DE","cents":%-5d}`
	for first := 0; first < haystackRecords; first += haystackBatch {
		builder := record.NewBuilder(record.Options{})
		for n, now := first, time.Now().UnixMilli(); n < first+haystackBatch; n++ {
			builder.Append(now, nil, fmt.Appendf(nil, value, n, n%99991, n%9973), nil)
		}
		batch, err := builder.Build()
		if err != nil {
			return err
		}
		_ = c.conn.SetDeadline(time.Now().Add(time.Minute))
		if _, err := c.conn.Write(produceFrame("load", int32(first/haystackBatch%8), batch)); err != nil {
			return err
		}
		response, err := readFrame(c.r, nil)
		if err == nil {
			err = kerr.ErrorForCode(produceError(response, len("load")))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// consoleSearchRow times searches of the whole topic. Memory is the broker's peak over its RSS before the first search.
func (r *run) consoleSearchRow() error {
	console := func(query string) func() (int, error) {
		return func() (int, error) {
			return followRecords(context.Background(), "budget_ms=400&key_decoder=auto&value_decoder=auto&"+query, 0)
		}
	}
	// The filter reads the last field of every record.
	filter := "filter=" + url.QueryEscape(`value.cents > 7306 && value.id == "`+needle+`"`)
	interpreted := "filter=" + url.QueryEscape(`value.cents > 9999 || value.id.endsWith("`+needle+`")`)
	grep := func() (int, error) {
		const script = `"$0" consume load -b "$1" -o start -e | grep -F "$2"`
		out, err := exec.Command("sh", "-c", script, r.binary, troupeAddr, needle).Output()
		return bytes.Count(out, []byte("\n")), err
	}
	return r.withConsole(nil, func(b *process.Broker, c *client) error {
		if err := writeHaystack(c); err != nil {
			return err
		}
		before := b.RSS()
		for range r.rounds {
			for label, search := range map[string]func() (int, error){
				"troupe console, newest first":                 console("from=newest&contains=" + needle),
				"troupe console, oldest first":                 console("from=oldest&contains=" + needle),
				"troupe console, field filter, newest first":   console("from=newest&" + filter),
				"troupe console, field filter, oldest first":   console("from=oldest&" + filter),
				"troupe console, filter with ||, oldest first": console("from=oldest&" + interpreted),
				"troupe consume and grep":                      grep,
			} {
				began := time.Now()
				if found, err := search(); err != nil || found != 1 {
					return fmt.Errorf("%s found %d records: %v", label, found, err)
				}
				r.report.add("search in 10,000,000 records", label, sample{"s": time.Since(began).Seconds()})
			}
		}
		r.report.add("memory for searches", "troupe", sample{"more RSS MB": float64(b.PeakRSS()-before) / 1e6})
		return nil
	})
}

func (r *run) consoleTailsRow() error {
	load := produceLoad{Topic: "load", Partitions: 8, BatchBytes: 256 << 10, Conns: 2, Depth: 8}
	load.Warm, load.For = r.span/4, r.span
	return r.withConsole(rolling, func(b *process.Broker, _ *client) error {
		if _, err := load.run(b); err != nil { // fills the page cache up to the retention limit
			return err
		}
		for i := range 2 * r.rounds {
			ctx, stop := context.WithCancel(context.Background())
			tails := make([]error, []int{0, 10, 10, 0}[i%4]) // this order cancels a drift
			var running sync.WaitGroup
			for n := range tails {
				running.Go(func() {
					if shown, err := followRecords(ctx, "from=live", 500*time.Millisecond); shown == 0 {
						tails[n] = errors.Join(errors.New("a tail showed no records"), err)
					}
				})
			}
			got, err := load.run(b)
			stop()
			running.Wait()
			if err := errors.Join(append(tails, err)...); err != nil {
				return err
			}
			r.report.add("produce beside live tails", fmt.Sprintf("troupe, %d tails", len(tails)), got.sample())
		}
		return nil
	})
}
