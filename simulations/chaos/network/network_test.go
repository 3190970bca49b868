package network

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/internal/wire"
	"github.com/troupe-broker/troupe/simulations/process"
)

func TestMain(m *testing.M) { os.Exit(wire.Main(m.Run)) }

// TestNothingIsLostWhateverBreaks breaks things for NETWORK_SPAN (default 40 s) around NETWORK_NODES nodes (default 3), each for NETWORK_FAULT (default 1 s) to
// thrice that. NETWORK_SEED has it other things in another order, NETWORK_ONLY="SIGSTOP,two halves" only these, NETWORK_DURABILITY=os has nodes
// acknowledge what the page cache has, KAFKA_JARS adds the clients in Java, and NETWORK_DIR keeps the logs:
//
//	NETWORK_SPAN=30m NETWORK_NODES=5 NETWORK_FAULT=4s go test ./simulations/chaos/network -v -count 1 -timeout 1h
func TestNothingIsLostWhateverBreaks(t *testing.T) {
	need.Programs(t, "kcat")
	jars := os.Getenv("KAFKA_JARS")
	if os.Getenv(need.LevelVariable) == need.Full {
		jars = need.KafkaJars(t)
	}
	net, err := wire.New(0, 0)
	if err != nil {
		t.Skip("NOT CHECKED ON THIS MACHINE: what a broken network does to real brokers and their clients:", err)
	}
	net.Close()
	dir := cmp.Or(os.Getenv("NETWORK_DIR"), t.TempDir())
	binary, err := process.Build(dir)
	if err != nil {
		t.Fatal(err)
	}
	cfg := Config{
		Binary: binary, Jars: jars, Dir: dir, Nodes: number("NETWORK_NODES", 3), Span: span("NETWORK_SPAN", 40*time.Second), Fault: span("NETWORK_FAULT", time.Second),
		Seed: uint64(number("NETWORK_SEED", 1)), Progress: t.Logf,
		Only: strings.FieldsFunc(os.Getenv("NETWORK_ONLY"), func(r rune) bool { return r == ',' }),
		Settings: map[string]string{
			"log.durability": cmp.Or(os.Getenv("NETWORK_DURABILITY"), "disk"), "min.insync.replicas": "2", "log.segment.bytes": strconv.Itoa(1 << 20),
			"group.initial.rebalance.delay.ms": "0", "group.min.session.timeout.ms": "1000",
		},
	}
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute+2*cfg.Span)
	defer cancel()
	got, err := Run(ctx, cfg)
	t.Logf("%d nodes, seed %d; struck: %v; done: %v", cfg.Nodes, cfg.Seed, got.Struck, got.Done)
	for _, what := range []string{"send ok", "end-txn ok", "copies", "records read"} {
		if got.Done[what] == 0 {
			t.Errorf("%s: none, so the run proves nothing", what)
		}
	}
	if t.Failed() || err != nil || len(got.Problems) > 0 {
		logs, _ := filepath.Glob(filepath.Join(dir, "*.log"))
		for _, name := range slices.Sorted(slices.Values(logs)) {
			said, _ := os.ReadFile(name)
			t.Logf("%s ends:\n%s", filepath.Base(name), said[max(0, len(said)-2000):])
		}
	}
	// The causes come last, where the summary of a test run looks for them.
	for _, p := range got.Problems {
		t.Error(p)
	}
	if err != nil {
		t.Error(err)
	}
}

func number(name string, otherwise int) int {
	if n, err := strconv.Atoi(os.Getenv(name)); err == nil {
		return n
	}
	return otherwise
}

func span(name string, otherwise time.Duration) time.Duration {
	if d, err := time.ParseDuration(os.Getenv(name)); err == nil {
		return d
	}
	return otherwise
}
