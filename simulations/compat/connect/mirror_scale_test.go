package connect_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
)

// pour writes n records of 100 bytes that do not compress to the two partitions of a topic, at so many a second; 0: as fast as that goes, which it answers. They are in transactions
// of 10,000, of which every tenth is aborted.
func (e end) pour(topic string, n int, rate float64) (reached float64, err error) {
	const together = 10_000
	noise := make([]byte, 1<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	began, ctx := time.Now(), e.t.Context()
	for done := 0; done < n && err == nil; done += together {
		if rate > 0 {
			time.Sleep(time.Until(began.Add(time.Duration(float64(done) / rate * float64(time.Second)))))
		}
		records := make([]*kgo.Record, min(together, n-done))
		for i := range records {
			records[i] = &kgo.Record{Topic: topic, Partition: int32(i % 2), Value: noise[i*100:][:100]}
		}
		err = errors.Join(e.cl.BeginTransaction(), e.cl.ProduceSync(ctx, records...).FirstErr(), e.cl.EndTransaction(ctx, kgo.TransactionEndTry(done/together%10 != 9)))
	}
	return float64(n) / time.Since(began).Seconds(), err
}

// ends is the sum of where the partitions of a topic end.
func (e end) ends(topic string) (sum int64) {
	all, _ := e.ListEndOffsets(e.t.Context(), topic)
	all.Each(func(o kadm.ListedOffset) { sum += max(0, o.Offset) })
	return sum
}

// lagOf watches until ctx ends, and answers for how long at most a copy lacked what its topic had.
func lagOf(ctx context.Context, up, down end, topic string) (most time.Duration) {
	type look struct {
		at   time.Time
		ends int64
	}
	for lacks := []look(nil); ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		lacks = append(lacks, look{time.Now(), up.ends(topic)})
		has := down.ends(topic)
		most = max(most, time.Since(lacks[0].at))
		for len(lacks) > 0 && lacks[0].ends <= has {
			lacks = lacks[1:]
		}
	}
	return most
}

// TestAMirrorKeepsUpAndIsPromoted has troupe mirror --keep-offsets copy MIRROR_RECORDS records in transactions, which come half as fast as the source takes them from one producer when
// nothing else runs, beside a topic with the gaps of compaction. The copies are the same to the byte. Then the source is killed.
func TestAMirrorKeepsUpAndIsPromoted(t *testing.T) {
	const lagMax, promoteMax = time.Second, 5 * time.Second
	records := sizeOf(t, "MIRROR_RECORDS")
	binary, east, _ := sites(t)
	up, down, writer := endAt(t, eastAddr), endAt(t, westAddr), endAt(t, eastAddr, kgo.TransactionalID("pour"), kgo.MaxBufferedRecords(1<<20))
	east.topic("limit", 2)
	east.topic("orders", 2)
	east.topic("table", 1, "cleanup.policy", "compact", "segment.bytes", "1048576", "min.cleanable.dirty.ratio", "0.01")
	for range 10 {
		up.write("table", 0, 20_000, func(i int) string { return fmt.Sprint(i % 100) })
	}
	testkit.Until(t, "the table is compacted", func() bool {
		has := int32(0)
		for _, b := range up.batches("table", 0, 0) {
			has += b.NumRecords()
		}
		return has < 200_000
	})
	_, err := east.adm.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "min.compaction.lag.ms", Value: new("86400000")}}, "table") // so that it stays as it is compared
	east.must(err)
	_, err = writer.pour("limit", 50_000, 0) // which finds coordinators
	east.must(err)
	limit, err := writer.pour("limit", records, 0)
	east.must(err)
	_, err = writer.pour("orders", 10, 0)
	east.must(err)
	east.commit("shop", map[string]int64{"orders": 3})

	clusters := []string{"--keep-offsets", "--from", eastAddr, "--to", westAddr, "--topics", "orders,table"}
	command(t, binary, append([]string{"mirror"}, clusters...)...)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	level(ctx, t, up, down, "orders", "table")
	watched, enough := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer enough()
	var lag time.Duration
	watching.Go(func() { lag = lagOf(watched, up, down, "orders") })
	reached, err := writer.pour("orders", records, limit/2)
	east.must(err)
	level(ctx, t, up, down, "orders")
	enough()
	watching.Wait()
	t.Logf("%d records at %.0f a second, of %.0f that the source takes: the copy was %v behind at most", records, reached, limit, lag.Round(time.Millisecond))
	if lag > lagMax || reached < 0.9*limit/2 {
		t.Errorf("it may be %v, at %.0f a second", lagMax, limit/2)
	}
	same(t, up, down, "orders", 0, 0)
	same(t, up, down, "orders", 1, 0)
	same(t, up, down, "table", 0, 0)
	testkit.Until(t, "the group is where it was", func() bool {
		has, _ := down.FetchOffsets(ctx, "shop")
		at, _ := has.Lookup("orders", 0)
		return at.At == 3
	})

	east.b.Kill()
	began := time.Now()
	promote := exec.Command(binary, append([]string{"mirror", "promote"}, clusters...)...)
	said, _ := promote.CombinedOutput()
	took := time.Since(began)
	down.write("orders", 0, 1, func(int) string { return "mine" })
	t.Logf("promoted after %v, and written to after %v:\n%s", took.Round(time.Millisecond), time.Since(began).Round(time.Millisecond), said)
	if code := promote.ProcessState.ExitCode(); code != 4 || took > promoteMax { // nobody knows what is missing
		t.Errorf("exit %d; it may take %v", code, promoteMax)
	}
}
