package network

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/simulations/internal/check"
)

// kcatLine has records written as partition, offset and value.
const kcatLine = `%p %o %s\n`

// kcatSpan is how long one kcat writes. It tells whether all that it was given arrived, and not where; and it gives up when it has lost its connections to all nodes
// at once, whatever may come of that.
const (
	kcatSpan    = 5 * time.Second
	kcatGivesUp = "brokers are down: terminating"
)

// kcatWrite has one kcat after the other, and by it librdkafka's idempotent producer, write line after line to one partition until ctx ends.
func (w *world) kcatWrite(ctx context.Context) {
	for ctx.Err() == nil {
		writing, stop := context.WithTimeout(ctx, kcatSpan)
		ops, err := w.kcatLines(writing)
		stop()
		for _, op := range ops {
			w.book.sent(op, -1, err)
		}
		if err != nil && !strings.Contains(err.Error(), kcatGivesUp) {
			w.complain("kcat: %v", err)
		}
	}
}

// kcatLines returns what one kcat was given.
func (w *world) kcatLines(ctx context.Context) (ops []*check.Op, err error) {
	by := w.book.next()
	cmd := exec.CommandContext(w.ctx, "kcat", "-P", "-b", strings.Join(w.cluster.Addrs(), ","), "-t", written, "-p", "0", "-X", "enable.idempotence=true")
	var said bytes.Buffer
	cmd.Stderr = &said
	in, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return nil, err
	}
	for tick := time.NewTicker(writeEvery); ctx.Err() == nil; <-tick.C {
		op, r := w.book.send(by, written, 0, 0)
		ops = append(ops, op)
		if _, err := fmt.Fprintln(in, string(r.Value)); err != nil {
			break // it has ended, and says why
		}
	}
	in.Close()
	if err := cmd.Wait(); err != nil {
		return ops, fmt.Errorf("%w: %s", err, said.Bytes())
	}
	return ops, nil
}

// kcatRead has kcat read a topic from its beginning to its end, and holds that against what another client read.
func (w *world) kcatRead(topic string, want []string) {
	out, err := exec.CommandContext(w.ctx, "kcat", "-C", "-q", "-e", "-b", strings.Join(w.cluster.Addrs(), ","), "-t", topic, "-o", "beginning", "-f", kcatLine).Output()
	if err != nil {
		w.complain("kcat reading: %v", err)
		return
	}
	got := slices.Sorted(strings.Lines(string(out)))
	slices.Sort(want)
	for i := range max(len(got), len(want)) {
		if i >= len(got) || i >= len(want) || got[i] != want[i] {
			w.complain("kcat read %d records of %s, franz-go %d; the first difference is record %d of %s", len(got), topic, len(want), i, at(got, i)+" and "+at(want, i))
			return
		}
	}
}

func at(lines []string, i int) string {
	if i < len(lines) {
		return fmt.Sprintf("%.80q", lines[i])
	}
	return "nothing"
}
