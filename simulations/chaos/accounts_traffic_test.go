package chaos

import (
	"context"
	"encoding/json"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
)

// accountsTraffic sends transfers, and follows their progress in the changelog.
type accountsTraffic struct {
	t        *testing.T
	client   *kgo.Client
	silences [accountPartitions]*Silence

	mu     sync.Mutex
	sent   int
	newest [accountPartitions]int // the highest committed payment ID
}

// send has every account pay once. It then sends up to 1,000 transfers a second until ctx ends, half of them among a
// few accounts, so that their order decides which are refused.
func (a *accountsTraffic) send(ctx context.Context) {
	random := rand.New(rand.NewPCG(1, 1))
	for from := range accountCount {
		a.transfer(from, random.IntN(accountCount), 1+random.IntN(openingBalance))
	}
	for sleep(ctx, 50*time.Millisecond) == nil {
		for _, among := range slices.Repeat([]int{20, accountCount}, 25) {
			a.transfer(random.IntN(among), random.IntN(among), 1+random.IntN(openingBalance))
		}
	}
}

func (a *accountsTraffic) transfer(from, to, amount int) {
	a.mu.Lock()
	a.sent++
	p := payment{ID: a.sent, Amount: amount, To: strconv.Itoa(to)}
	a.mu.Unlock()
	// The audit finds a transfer that was not written.
	a.client.Produce(a.t.Context(), &kgo.Record{Topic: topic, Key: []byte(strconv.Itoa(from)), Value: toJSON(p)}, nil)
}

func (a *accountsTraffic) follow(ctx context.Context) {
	for ctx.Err() == nil {
		a.client.PollFetches(ctx).EachRecord(a.observe)
	}
}

func (a *accountsTraffic) observe(r *kgo.Record) {
	var state accountState
	_ = json.Unmarshal(r.Value, &state) // the audit finds a malformed state
	a.mu.Lock()
	defer a.mu.Unlock()
	p := r.Partition
	a.newest[p] = max(a.newest[p], state.LastID)
	a.silences[p].Heard(0)
}

// awaitProgress waits until every partition has committed a transfer that was sent after the call. It returns each
// partition's longest pause since the previous call.
func (a *accountsTraffic) awaitProgress() (pauses [accountPartitions]time.Duration) {
	a.t.Helper()
	a.mu.Lock()
	mark := max(a.sent, accountCount)
	a.mu.Unlock()
	testkit.Eventually(a.t, func() error {
		a.mu.Lock()
		defer a.mu.Unlock()
		return testkit.Expect(slices.Min(a.newest[:]) > mark, "partitions are at %v, want past %d", a.newest, mark)
	})
	for p, s := range a.silences {
		pauses[p] = s.Pause().Round(100 * time.Millisecond)
	}
	return pauses
}
