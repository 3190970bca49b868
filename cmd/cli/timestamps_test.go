package cli

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/actors/record/recordtest"
	"github.com/troupe-broker/troupe/actors/testkit"
)

func TestConsumePrintsOutOfRangeTimestampsExactly(t *testing.T) {
	t.Parallel()
	s := &session{addr: testkit.Address(t)}
	server, _ := startServer(t, "start", "--set", "listeners=PLAINTEXT://"+s.addr, "--set", "http.listener=",
		"--set", "log.dirs="+t.TempDir(), "--set", "group.initial.rebalance.delay.ms=0")
	server.waitFor(t, "ready")
	run := func(command string) string {
		out, errs, code := s.run("", splitWords(command))
		if code != 0 {
			t.Fatalf("%s: exit %d: %s", command, code, errs)
		}
		return out
	}
	run("topic create t -p 2 -c message.timestamp.after.max.ms=9223372036854775807 -c retention.ms=-1")
	run("share offsets s --to earliest --topic t")
	var want []string
	random := rand.New(rand.NewPCG(1, 2))
	for i := range 12 { // more than one fetch for each partition
		batch := record.NewBuilder(record.Options{Codec: record.Codec(i / 10)})
		for j, now := range []int64{1.7e12, 1.7e15, 1.7e18} { // in milliseconds, microseconds and nanoseconds
			timestamp := now + random.Int64N(now/10)
			batch.Append(timestamp, nil, make([]byte, 30_000), nil)
			want = append(want, fmt.Sprintf("%d/%d/%d", i%2, i/2*3+j, timestamp))
		}
		recordtest.Produce(t, "t", int32(i%2), batch, kgo.SeedBrokers(s.addr))
	}
	slices.Sort(want)
	for _, mode := range []string{"-o start", "-o start -g g", "--share s"} {
		got := strings.Fields(run(`consume t -n 36 -f '%p/%o/%d\n' ` + mode))
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("%s:\ngot  %v\nwant %v", mode, got, want)
		}
	}
}
