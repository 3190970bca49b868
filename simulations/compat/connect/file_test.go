package connect_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// TestLinesOfRotatedFilesCountOnce has a program write a log, and rotate it, while the worker that reads it is killed with signal 9 again and again. Each line must be in
// the topic once, in its order, and in the file that a sink writes at least once, whole.
func TestLinesOfRotatedFilesCountOnce(t *testing.T) {
	rest := testkit.Address(t)
	const lines, kills = 4000, 4
	binary, err := built()
	if err != nil {
		t.Fatal(err)
	}
	brokers := troupetest.Start(t).Bootstrap()
	settings := map[string]string{"bootstrap.servers": strings.Join(brokers, ","), "exactly.once.source.support": "enabled", "key.converter": "StringConverter", "value.converter": "StringConverter"}
	dir := t.TempDir()
	log, out := filepath.Join(dir, "app.log"), filepath.Join(dir, "out.txt")
	var worker *process.Broker
	start := func() {
		if worker, err = process.Start(process.TroupeConnect(binary, rest), filepath.Join(dir, "worker"),
			settings); err != nil {
			t.Fatal(err)
		}
	}
	start()
	defer func() { worker.Stop() }()
	makeConnector(t, worker.Addr, "in", map[string]string{"connector.class": "FileStreamSource", "file": log, "topic": "lines", "batch.size": "100"})
	makeConnector(t, worker.Addr, "out", map[string]string{"connector.class": "FileStreamSink", "file": out, "topics": "lines", "consumer.override.session.timeout.ms": "6000"})

	written := make(chan error, 1)
	go func() { written <- writeRotating(log, lines) }()
	for range kills {
		time.Sleep(1500 * time.Millisecond)
		worker.Kill()
		start()
	}
	if err := <-written; err != nil {
		t.Fatal(err)
	}
	inOrder(t, brokers, "lines", lines, lineNumber)
	wholeLines(t, out, lines)
	if t.Failed() {
		t.Logf("the log of the worker ends:\n%s", worker.Tail())
	}
}

// writeRotating writes numbers for as long as the worker is killed, and begins the file anew after every thousand.
func writeRotating(path string, lines int) error {
	for n := 0; n < lines; {
		f, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
		if err != nil {
			return err
		}
		for range 1000 {
			if _, err := fmt.Fprintf(f, "line %d of the log\n", n); err != nil {
				return err
			}
			if n++; n%100 == 0 {
				time.Sleep(120 * time.Millisecond)
			}
		}
		if err := f.Close(); err != nil || n == lines {
			return err
		}
		if err := os.Rename(path, fmt.Sprintf("%s.%d", path, n)); err != nil {
			return err
		}
	}
	return nil
}

func lineNumber(line string) int {
	n, err := strconv.Atoi(strings.TrimSuffix(strings.TrimPrefix(line, "line "), " of the log"))
	if err != nil {
		return -1
	}
	return n
}

func inOrder(t *testing.T, brokers []string, topic string, n int, number func(value string) int) {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	next := 0
	for next < n && ctx.Err() == nil {
		for _, r := range client.PollFetches(ctx).Records() {
			if number(string(r.Value)) != next {
				t.Fatalf("offset %d has %q where number %d should be", r.Offset, r.Value, next)
			}
			next++
		}
	}
	if next < n {
		t.Errorf("%d of %d records came", next, n)
	}
}

func wholeLines(t *testing.T, path string, lines int) {
	seen, all := map[int]bool{}, 0
	for end := time.Now().Add(20 * time.Second); len(seen) < lines && time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		seen, all = map[int]bool{}, 0
		for line := range strings.Lines(string(b)) {
			seen[lineNumber(strings.TrimSuffix(line, "\n"))] = true
			all++
		}
	}
	t.Logf("the sink wrote %d lines for %d records", all, lines)
	if len(seen) != lines || seen[-1] {
		t.Errorf("%d different lines, want %d; some are torn: %v", len(seen), lines, seen[-1])
	}
}
