// Command fuzz runs the fuzz targets below the directories that it is given, one on each processor. Go's own command runs one target, and does not say what that cost.
//
//	go run ./simulations/fuzz -each 1m actors transport
//	go run ./simulations/fuzz -hours 24 .
//
// With -hours it goes on until its ledger has so many hours of processor, those of earlier runs included, and gives more to the targets that still find new paths.
// A target that fails is left out from then on, and the others go on; Go keeps the input in testdata/fuzz of the package, where it is a test. The exit code is then 1.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"sync"
	"syscall"
	"time"
)

type options struct {
	roots []string
	only  string
	each  string // as -fuzztime
	hours float64
	lanes int
	ours  bool
	home  string
}

func main() {
	var o options
	flag.StringVar(&o.only, "only", "", "a regular expression for 'directory Target'")
	flag.StringVar(&o.each, "each", "1m", "what every target gets: a time, or a number of inputs like 500x")
	flag.Float64Var(&o.hours, "hours", 0, "instead of -each: go on until the ledger has so many hours of processor")
	flag.IntVar(&o.lanes, "lanes", runtime.GOMAXPROCS(0), "targets at once")
	flag.BoolVar(&o.ours, "ours", false, "only the module's own code tells the fuzzer where it has been, so that libraries are not compiled once more; without the build tag invariants")
	flag.StringVar(&o.home, "in", filepath.Join("bin", "fuzz"), "the directory of the corpus and the ledger")
	flag.Parse()
	o.roots = flag.Args()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, o, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "fuzz:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, o options, out io.Writer) error {
	only, err := regexp.Compile(o.only)
	if err != nil {
		return fmt.Errorf("-only: %w", err)
	}
	targets, err := targetsBelow(o.roots)
	if err != nil {
		return err
	}
	if targets = slices.DeleteFunc(targets, func(t target) bool { return !only.MatchString(t.String()) }); len(targets) == 0 {
		return errors.New("there is no target: name directories that have some, and look at -only")
	}
	s, err := newShop(o.home, o.ours)
	if err != nil {
		return err
	}
	defer s.close()
	l, err := readLedger(filepath.Join(o.home, "ledger.jsonl"))
	if err != nil {
		return err
	}
	c := &campaign{options: o, out: out, ledger: l, waiting: targets}
	var lanes sync.WaitGroup
	for range max(1, o.lanes) {
		lanes.Go(func() {
			for t, length := c.next(); length != "" && ctx.Err() == nil; t, length = c.next() {
				c.ended(s.fuzz(ctx, t, length))
			}
		})
	}
	lanes.Wait()
	fmt.Fprintf(out, "%d targets, %d failed; the ledger has %.2f hours of processor\n", len(targets), len(c.failures), l.hours())
	return errors.Join(append(c.failures, context.Cause(ctx))...)
}

// campaign hands out turns to the lanes.
type campaign struct {
	options
	mu       sync.Mutex // guards what follows
	out      io.Writer
	ledger   *ledger
	waiting  []target
	failures []error
}

// next takes a target from those that wait. length is its -fuzztime; empty if there is nothing left to do.
func (c *campaign) next() (t target, length string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.waiting) == 0 || c.hours > 0 && c.ledger.hours() >= c.hours {
		return t, ""
	}
	at, length := 0, c.each
	if c.hours > 0 {
		var d time.Duration
		at, d = c.ledger.choose(c.waiting)
		length = d.String()
	}
	t = c.waiting[at]
	c.waiting = slices.Delete(c.waiting, at, at+1)
	return t, length
}

// ended writes a turn down, and with -hours lets its target wait for another.
func (c *campaign) ended(t turn, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	err = errors.Join(err, c.ledger.add(t))
	fmt.Fprintf(c.out, "%6.2f h  %-56s %6.1f s %10d inputs %5d new\n", c.ledger.hours(), t.target, t.Seconds, t.Inputs, t.New)
	if err != nil {
		fmt.Fprintln(c.out, err)
		c.failures = append(c.failures, fmt.Errorf("%s failed", t.target))
	} else if c.hours > 0 {
		c.waiting = append(c.waiting, t.target)
	}
}
