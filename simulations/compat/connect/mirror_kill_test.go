package connect_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
)

// TestAMirrorCopiesEachRecordOnce has two processes share a mirror, and kills them and the brokers of both clusters in turn while records are written and read at the
// source. Every record is at the target once and in its order, and no group that goes on there misses one.
func TestAMirrorCopiesEachRecordOnce(t *testing.T) {
	binary, east, west := sites(t)
	const partitions = 4
	east.topic("orders", partitions)
	file := writeMirrorFile(t, strings.ReplaceAll(mirrorFile, "tasks.max = 2", "tasks.max = 3\nwest.session.timeout.ms = 2000\nwest.heartbeat.interval.ms = 200\nwest.errors.restart.delay.ms = 500"))
	var stops [2]func(syscall.Signal)
	begin := func(i int) { _, stops[i] = command(t, binary, "mirror", file) }
	begin(0)
	begin(1)

	ctx, cancel := context.WithCancel(t.Context())
	var writing sync.WaitGroup
	var written [partitions]int
	writing.Go(func() {
		for p := 0; ctx.Err() == nil; p = (p + 1) % partitions {
			var batch []*kgo.Record
			for range 1 + rand.IntN(100) {
				batch = append(batch, &kgo.Record{Topic: "orders", Partition: int32(p), Key: fmt.Append(nil, written[p])})
				written[p]++
			}
			if err := east.ProduceSync(t.Context(), batch...).FirstErr(); err != nil {
				t.Error(err)
				return
			}
			time.Sleep(time.Millisecond)
		}
	})
	for i := range 6 {
		time.Sleep(time.Duration(500+rand.IntN(1500)) * time.Millisecond)
		switch s := []*site{east, west}[i/2%2]; i % 4 {
		case 1, 3:
			s.b.Kill()
			s.start(binary, s.b.Addr)
		default:
			stops[i/2%2](syscall.SIGKILL)
			begin(i / 2 % 2)
		}
	}
	cancel()
	writing.Wait()
	began := time.Now()
	east.commit("shop", map[string]int64{"orders": int64(written[0] / 2)})
	for p := range int32(partitions) {
		testkit.Until(t, fmt.Sprintf("all %d records of partition %d are there", written[p], p), func() bool {
			return len(west.records("east.orders", p)) >= written[p]
		})
		for i, r := range west.records("east.orders", p) {
			if string(r.Key) != fmt.Sprint(i) {
				t.Fatalf("partition %d: record %d is %s", p, i, r.Key)
			}
		}
	}
	late := time.Since(began)
	testkit.Until(t, "the group is there", func() bool { return west.at("shop", "east.orders") != "" })
	var at int
	if _, err := fmt.Sscan(west.at("shop", "east.orders"), &at); err != nil || at > written[0]/2 {
		t.Errorf("a group that has read %d of %d records goes on at %d (%v)", written[0]/2, written[0], at, err)
	}
	t.Logf("%v records, the last %v after they were written; the group goes on %d before where it was", written, late, written[0]/2-at)
}
