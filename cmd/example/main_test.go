package main

import (
	"context"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// TestTheExampleCopiesWhateverNodeDies: the program as it is built, in a process of its own, beside a Kafka client.
func TestTheExampleCopiesWhateverNodeDies(t *testing.T) {
	binary := filepath.Join(t.TempDir(), "example")
	if out, err := exec.Command("go", "build", "-o", binary, ".").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	cluster := troupetest.Start(t, troupetest.Nodes(3))
	cluster.CreateTopic("orders", 3)
	cluster.CreateTopic("shouts", 3)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	program := exec.CommandContext(ctx, binary, "-brokers", strings.Join(cluster.Bootstrap(), ","))
	var said strings.Builder
	program.Stdout, program.Stderr = &said, &said
	if err := program.Start(); err != nil {
		t.Fatal(err)
	}
	shop, err := kgo.NewClient(kgo.SeedBrokers(cluster.Bootstrap()...), kgo.DefaultProduceTopic("orders"), kgo.ConsumeTopics("shouts"),
		kgo.MetadataMinAge(10*time.Millisecond), kgo.FetchMaxWait(100*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer shop.Close()
	for i, order := range []string{"tea", "coffee", "milk", "water"} {
		if i > 0 {
			cluster.Kill(i)
		}
		if err := shop.ProduceSync(ctx, kgo.StringRecord(order)).FirstErr(); err != nil {
			t.Fatal(err)
		}
		for seen := false; !seen; {
			shop.PollFetches(ctx).EachRecord(func(r *kgo.Record) { seen = seen || string(r.Value) == strings.ToUpper(order) })
			if ctx.Err() != nil {
				t.Fatalf("%s was not copied", order)
			}
		}
		if i > 0 {
			cluster.Restart(i)
		}
	}
	_ = program.Process.Signal(syscall.SIGTERM)
	if err := program.Wait(); err != nil || !strings.Contains(said.String(), "copying orders to shouts") {
		t.Errorf("%v\n%s", err, said.String())
	}
}
