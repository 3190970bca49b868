package cli

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/simulations/troupetest"
)

func TestAShareConsumerDoesNotTakeAnOfflinePartitionForEmpty(t *testing.T) {
	t.Parallel()
	cluster := troupetest.Start(t, troupetest.Nodes(3))
	s := &session{addr: strings.Join(cluster.Bootstrap(), ",")}
	for _, line := range []string{
		"topic create t -p 1 --replication 1", "group alter g -c share.auto.offset.reset=earliest", "produce t",
		"consume t --share g -n 1",
	} {
		if _, errs, code := s.run("one\ntwo\n", splitWords(line)); code != 0 {
			t.Fatal(line, errs)
		}
	}
	cluster.Stop(cluster.Leader("t", 0))
	_, errs, code := s.run("", splitWords("consume t --share g -e"))
	if code == 0 || !strings.Contains(errs, "t-0") {
		t.Errorf("exit %d: %s", code, errs)
	}
}

func TestAGroupConsumerDoesNotTakeARebalanceForTheEnd(t *testing.T) {
	t.Parallel()
	s := &session{addr: troupetest.Start(t).Bootstrap()[0]}
	if _, errs, code := s.run("one\n", splitWords("produce t")); code != 0 {
		t.Fatal(errs)
	}
	// This member never rejoins, so the next join lasts until its session expires.
	ctx, kill := context.WithCancel(t.Context())
	defer kill()
	dead, err := kgo.NewClient(kgo.SeedBrokers(s.addr), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"),
		kgo.DisableAutoCommit(), kgo.SessionTimeout(8*time.Second), kgo.WithContext(ctx))
	if err != nil {
		t.Fatal(err)
	}
	defer dead.Close()
	if err := dead.PollFetches(ctx).Err(); err != nil {
		t.Fatal(err)
	}
	kill()
	if out, errs, code := s.run("", splitWords("consume t -g g -o start -e")); code != 0 || out != "one\n" {
		t.Errorf("exit %d: %q %s", code, out, errs)
	}
}
