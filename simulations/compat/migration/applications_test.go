package migration

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
)

// applications controls testdata/Applications.java.
type applications struct {
	t         testing.TB
	dir       string
	consumers []string // downstream first
	commands  io.Writer
	responses *bufio.Scanner
	orders    int // acknowledged
}

func startApplications(t testing.TB, properties string, kafka4 bool) *applications {
	a := &applications{t: t, dir: t.TempDir(), consumers: []string{"sink", "totals", "billing"}}
	if kafka4 {
		a.consumers = append(a.consumers, "workers")
	}
	java := exec.CommandContext(t.Context(), "java", append(slices.Clone(briefly), "-cp", need.MirrorMakerJars(t)+"/*",
		"testdata/Applications.java", properties, a.dir, connectAddr, fmt.Sprint(kafka4))...)
	commands, err := java.StdinPipe()
	must(t, err)
	responses, err := java.StdoutPipe()
	must(t, err)
	var log strings.Builder
	java.Stderr = &log
	must(t, java.Start())
	t.Cleanup(func() {
		_ = java.Wait()
		if t.Failed() { // the test's context has killed it
			t.Logf("the applications' errors end:\n%s", log.String()[max(0, log.Len()-6000):])
		}
	})
	// Log lines share the pipe, so it must be read while no command is waiting.
	lines, drained := io.Pipe()
	a.commands, a.responses = commands, bufio.NewScanner(lines)
	go func() {
		var last []string
		for s := bufio.NewScanner(responses); s.Scan(); {
			last = append(last[max(0, len(last)-40):], s.Text())
			if strings.HasPrefix(s.Text(), "done ") {
				_, _ = fmt.Fprintln(drained, s.Text()) // its reader is never closed
			}
		}
		drained.CloseWithError(fmt.Errorf("the applications have exited:\n%s", strings.Join(last, "\n")))
	}()
	return a
}

func (a *applications) do(words ...any) {
	a.t.Helper()
	_, _ = fmt.Fprintln(a.commands, words...) // the response explains a failure
	if !a.responses.Scan() {
		a.t.Fatal(words, a.responses.Err())
	}
	_, err := fmt.Sscanf(a.responses.Text(), "done %d", &a.orders)
	must(a.t, err)
}

// start returns when every application has processed new records on the cluster.
func (a *applications) start(c *cluster) {
	a.t.Helper()
	before := a.orders
	for _, name := range append([]string{"producer"}, a.consumers...) {
		a.do("start", name, c.secureAddrs())
	}
	if before == 0 {
		testkit.Eventually(a.t, a.createSink)
	}
	testkit.Eventually(a.t, func() error {
		for name, results := range a.results(c) {
			if n := count(results); n <= before+50 {
				return fmt.Errorf("%s has %d results, and had up to %d before the start", name, n, before)
			}
		}
		return nil
	})
}

func (a *applications) createSink() error {
	resp, err := http.Post("http://"+connectAddr+"/connectors", "application/json", strings.NewReader(fmt.Sprintf(
		`{"name": "sink", "config": {"connector.class": "FileStreamSink", "topics": "orders", "file": %q}}`,
		filepath.Join(a.dir, "sink"))))
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	if body, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusCreated {
		return fmt.Errorf("creating the connector: %s", body)
	}
	return nil
}

// stop leaves every consumer with a backlog, so that a wrong position loses or repeats records.
func (a *applications) stop() {
	a.t.Helper()
	for _, name := range a.consumers {
		a.do("stop", name)
		time.Sleep(500 * time.Millisecond)
	}
	a.do("stop", "producer")
}

// results returns the output of each application by key. It is empty if it cannot be read now.
func (a *applications) results(c *cluster) map[string]map[string][]string {
	out := map[string]map[string][]string{}
	for _, topic := range []string{"orders", "invoices", "totals"} {
		var err error
		out[topic], err = c.read(topic)
		if err != nil {
			a.t.Log(err)
		}
	}
	for _, name := range []string{"sink", "workers"} {
		if !slices.Contains(a.consumers, name) {
			continue
		}
		orders := a.lines(name)
		if name == "workers" {
			orders = withoutRedeliveries(orders, a.lines("unacknowledged"))
		}
		out[name] = map[string][]string{}
		for _, order := range orders {
			n, _ := strconv.Atoi(order) // anything else is a wrong value of k0
			out[name][orderKey(n)] = append(out[name][orderKey(n)], order)
		}
	}
	return out
}

func (a *applications) lines(file string) (lines []string) {
	text, _ := os.ReadFile(filepath.Join(a.dir, file)) // it may not exist yet
	for line := range strings.Lines(string(text)) {
		lines = append(lines, strings.TrimSpace(line))
	}
	return lines
}

// withoutRedeliveries removes one repetition of an order for each of its acknowledgements that failed.
func withoutRedeliveries(deliveries, unacknowledged []string) (orders []string) {
	excused, seen := map[string]int{}, map[string]bool{}
	for _, order := range unacknowledged {
		excused[order]++
	}
	for _, order := range deliveries {
		if seen[order] && excused[order] > 0 {
			excused[order]--
			continue
		}
		seen[order] = true
		orders = append(orders, order)
	}
	return orders
}

func TestOnlyAFailedAcknowledgementExcusesARepetition(t *testing.T) {
	got := withoutRedeliveries(strings.Fields("1 2 3 4 1 2 3 3"), strings.Fields("2 3 4 5"))
	if want := strings.Fields("1 2 3 4 1 3"); !slices.Equal(got, want) {
		t.Fatalf("got %v, want %v", got, want)
	}
}

func orderKey(n int) string { return fmt.Sprint("k", n%20) }

func count(results map[string][]string) (n int) {
	for _, values := range results {
		n += len(values)
	}
	return n
}

// check stops the producer. Every acknowledged order must then reach each output once, in the order of its key.
func (a *applications) check(c *cluster) {
	a.t.Helper()
	a.do("stop", "producer")
	orders, totals := map[string][]string{}, map[string][]string{}
	for n := range a.orders {
		digit := fmt.Sprint(n % 10)
		orders[orderKey(n)] = append(orders[orderKey(n)], fmt.Sprint(n))
		totals[digit] = append(totals[digit], fmt.Sprint(len(totals[digit])+1))
	}
	testkit.Eventually(a.t, func() (err error) {
		for name, got := range a.results(c) {
			want := orders
			if name == "totals" {
				want = totals
			}
			err = errors.Join(err, compare(name, got, want))
		}
		return err
	})
	a.t.Logf("%d orders are in every output once; %d share acknowledgements failed", a.orders,
		len(a.lines("unacknowledged")))
}

func compare(name string, got, want map[string][]string) error {
	for key, values := range want {
		has := got[key]
		if name == "workers" { // a share group has no order
			has, values = slices.Sorted(slices.Values(has)), slices.Sorted(slices.Values(values))
		}
		for i, v := range values {
			if i == len(has) || has[i] != v {
				return fmt.Errorf("%s, key %s: %v instead of %s", name, key, has[max(0, i-2):min(len(has), i+3)], v)
			}
		}
	}
	if count(got) != count(want) {
		return fmt.Errorf("%s has %d results instead of %d", name, count(got), count(want))
	}
	return nil
}
