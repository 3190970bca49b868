package chaos

// The applications of TestABankContinuesFromItsBackup. A feed writes transfers and a compacted topic. A teller turns
// each transfer into a debit and a credit, in transactions that include its offsets. A Streams application repartitions
// these entries by account and sums them.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/instance"
)

const (
	transfersTopic, entriesTopic, balancesTopic, profilesTopic = "transfers", "entries", "balances", "profiles"

	tellerGroup    = "teller"
	bankPartitions = 3
	bankAccounts   = 17
)

type bankTransfer struct {
	ID               string
	From, To, Amount int64
}

type bankEntry struct {
	Transfer        string
	Account, Amount int64
}

type bankBalance struct{ Entries, Amount int64 }

func (t bankTransfer) entries() []bankEntry {
	return []bankEntry{{t.ID, t.From, -t.Amount}, {t.ID, t.To, t.Amount}}
}

func (b bankBalance) add(e bankEntry) bankBalance {
	return bankBalance{b.Entries + 1, b.Amount + e.Amount}
}

// toJSON is for the types above, which cannot fail.
func toJSON(v any) []byte {
	text, _ := json.Marshal(v)
	return text
}

func transferAt(partition int32, offset int64) *kgo.Record {
	n := offset*bankPartitions + int64(partition)
	t := bankTransfer{fmt.Sprint(partition, "/", offset), n % bankAccounts, n * n % bankAccounts, 1 + n%97}
	return &kgo.Record{Topic: transfersTopic, Partition: partition, Value: toJSON(t)}
}

// profileAt writes a key that is overwritten, keys that stay, and keys that are deleted some rounds later.
func profileAt(partition int32, offset int64) *kgo.Record {
	n := offset / 4
	keys := []string{"latest", fmt.Sprint("kept-", n), fmt.Sprint("deleted-", n), fmt.Sprint("deleted-", n-10)}
	r := &kgo.Record{Topic: profilesTopic, Partition: partition, Key: []byte(keys[offset%4])}
	if offset%4 != 3 {
		r.Value = fmt.Append(nil, offset)
	}
	return r
}

// checkProfiles requires the state of the compacted topic below the end offsets to be that of all writes below them.
func checkProfiles(records []*kgo.Record, ends []int64) error {
	apply := func(state map[string]string, r *kgo.Record) {
		key := fmt.Sprintf("%d/%s", r.Partition, r.Key)
		state[key] = string(r.Value)
		if r.Value == nil {
			delete(state, key)
		}
	}
	got, want := map[string]string{}, map[string]string{}
	for _, r := range records {
		if r.Offset < ends[r.Partition] {
			apply(got, r)
		}
	}
	for p, end := range ends {
		for offset := range end {
			apply(want, profileAt(int32(p), offset))
		}
	}
	if !maps.Equal(got, want) {
		return fmt.Errorf("the profiles below %v are\n%v, want\n%v", ends, got, want)
	}
	return nil
}

func (c *backupCluster) createBank() {
	c.troupe("topic", "create", transfersTopic, entriesTopic, balancesTopic, "-p", fmt.Sprint(bankPartitions))
	c.troupe("topic", "create", profilesTopic, "-p", fmt.Sprint(bankPartitions), "-c", "cleanup.policy=compact",
		"-c", "segment.ms=300", "-c", "min.cleanable.dirty.ratio=0.01", "-c", "delete.retention.ms=500")
}

// bankFeed writes rounds of one transfer and one profile for each partition.
type bankFeed struct {
	client *kgo.Client
	next   []int64 // offsets of the transfers

	mu     sync.Mutex
	rounds []feedRound
}

type feedRound struct{ sent, acknowledged time.Time }

func (c *backupCluster) newFeed() *bankFeed {
	f := &bankFeed{client: c.dial(c.ctx), next: c.ends(transfersTopic)}
	c.Cleanup(f.client.Close)
	return f
}

func (f *bankFeed) write(ctx context.Context, rounds int) error {
	for range rounds {
		var records []*kgo.Record
		for p, offset := range f.next {
			records = append(records, transferAt(int32(p), offset), profileAt(int32(p), offset))
			f.next[p]++
		}
		sent := time.Now()
		if err := f.client.ProduceSync(ctx, records...).FirstErr(); err != nil {
			return err
		}
		f.mu.Lock()
		f.rounds = append(f.rounds, feedRound{sent, time.Now()})
		f.mu.Unlock()
		time.Sleep(10 * time.Millisecond)
	}
	return nil
}

func (f *bankFeed) history() []feedRound {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.rounds)
}

// startBank runs the feed and the applications. stop does not need the cluster.
func (c *backupCluster) startBank() (_ *bankFeed, stop func()) {
	feed := c.newFeed()
	ctx, cancel := context.WithCancel(c.ctx)
	stopApplications := c.startApplications(ctx)
	var feeding sync.WaitGroup
	feeding.Go(func() {
		var err error
		for err == nil {
			err = feed.write(ctx, 1)
		}
		c.Log("the feed has ended:", err)
	})
	stop = func() {
		cancel()
		feed.client.Close()
		feeding.Wait()
		stopApplications()
	}
	c.Cleanup(stop)
	return feed, stop
}

// startApplications starts the teller, and the Streams application without local state. Until ctx ends, stop makes them
// leave their groups. After that it does not wait for the Streams application, which retries a commit for a minute.
func (c *backupCluster) startApplications(ctx context.Context) (stop func()) {
	b := streams.NewBuilder("bank")
	entries := streams.From(b, streams.Topic[string, bankEntry]{Name: entriesTopic})
	byAccount := streams.GroupBy(entries, func(_ string, e bankEntry) string { return fmt.Sprint(e.Account) })
	streams.To(streams.Updates(streams.Aggregate(byAccount, "sums", bankBalance.add)),
		streams.Topic[string, bankBalance]{Name: balancesTopic})
	app, err := instance.Start(ctx, b, instance.Config{
		Brokers: c.brokers.Addrs(), PurgeInterval: 500 * time.Millisecond,
		Client: []kgo.Opt{kgo.WithContext(ctx), kgo.MetadataMinAge(50 * time.Millisecond)},
		Log:    slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn})),
	})
	c.must(err)
	polling, cancel := context.WithCancel(ctx)
	var teller sync.WaitGroup
	teller.Go(func() {
		for polling.Err() == nil {
			if err := c.runTeller(ctx, polling); err != nil {
				c.Log("the teller has failed:", err)
			}
		}
	})
	stop = sync.OnceFunc(func() {
		cancel()
		teller.Wait()
		if err := app.Stop(ctx); err != nil && ctx.Err() == nil {
			c.Error(err)
		}
	})
	c.Cleanup(stop)
	return stop
}

// runTeller aborts every fifth transaction, and keeps each one open for a moment so that restore points meet some.
func (c *backupCluster) runTeller(ctx, polling context.Context) error {
	s, err := kgo.NewGroupTransactSession(c.options(ctx, kgo.TransactionalID(tellerGroup),
		kgo.ConsumerGroup(tellerGroup), kgo.ConsumeTopics(transfersTopic))...)
	if err != nil {
		return err
	}
	defer s.Close()
	for n := 1; ; n++ {
		transfers := s.PollRecords(polling, 100).Records()
		if polling.Err() != nil {
			return nil
		}
		var records []*kgo.Record
		for _, r := range transfers {
			var t bankTransfer
			err = errors.Join(err, json.Unmarshal(r.Value, &t))
			for _, e := range t.entries() {
				p := int32(e.Account % bankPartitions)
				records = append(records, &kgo.Record{Topic: entriesTopic, Partition: p, Value: toJSON(e)})
			}
		}
		if err = errors.Join(err, s.Begin()); err != nil {
			return err
		}
		err = s.ProduceSync(ctx, records...).FirstErr()
		time.Sleep(20 * time.Millisecond)
		if _, ended := s.End(ctx, kgo.TransactionEndTry(err == nil && n%5 != 0)); err != nil || ended != nil {
			return errors.Join(err, ended)
		}
	}
}

// awaitActivity waits until there are balances, and compaction has removed profiles.
func (c *backupCluster) awaitActivity() {
	c.await(func() error {
		balances, err := c.read(balancesTopic)
		if len(balances) == 0 {
			return errors.Join(errors.New("there are no balances"), err)
		}
		profiles, err := c.read(profilesTopic)
		if len(profiles) == 0 || profiles[0].Offset == 0 {
			return errors.Join(errors.New("the profiles are not compacted"), err)
		}
		return nil
	})
}

// continueBank runs the applications until they have processed the old and some new transfers, and checks the results.
func (c *backupCluster) continueBank() {
	stop := c.startApplications(c.ctx)
	c.must(c.newFeed().write(c.ctx, 20))
	transfers, err := c.read(transfersTopic)
	c.must(err)
	ends := c.ends(transfersTopic)
	var positions kadm.OffsetResponses
	c.await(func() (err error) {
		positions, err = c.admin.FetchOffsets(c.ctx, tellerGroup)
		for p, end := range ends {
			if o, _ := positions.Lookup(transfersTopic, int32(p)); o.At != end {
				err = errors.Join(err, fmt.Errorf("the teller is at %d of %d in partition %d", o.At, end, p))
			}
		}
		return err
	})
	c.await(func() error { return c.checkBalances(transfers) })
	stop()
	c.must(errors.Join(c.checkEntries(transfers, positions), c.checkBalances(transfers)))
	c.Logf("%d transfers are processed exactly once", len(transfers))
}

// checkEntries requires one debit and one credit for each transfer below the teller's positions, and no other entry.
// So the entries add up to 0.
func (c *backupCluster) checkEntries(transfers []*kgo.Record, positions kadm.OffsetResponses) error {
	records, err := c.read(entriesTopic)
	surplus := map[string]int{}
	for _, r := range records {
		surplus[string(r.Value)]++
	}
	for p, end := range c.ends(transfersTopic) {
		if o, _ := positions.Lookup(transfersTopic, int32(p)); o.At <= 0 || o.At > end {
			err = errors.Join(err, fmt.Errorf("the teller is at %d of %d in partition %d", o.At, end, p))
		}
	}
	for _, r := range transfers {
		if o, _ := positions.Lookup(transfersTopic, r.Partition); r.Offset < o.At {
			var t bankTransfer
			c.must(json.Unmarshal(r.Value, &t))
			for _, e := range t.entries() {
				surplus[string(toJSON(e))]--
			}
		}
	}
	maps.DeleteFunc(surplus, func(_ string, n int) bool { return n == 0 })
	if err == nil && len(surplus) > 0 {
		err = fmt.Errorf("%d entries are surplus or missing: %.2000s", len(surplus), fmt.Sprint(surplus))
	}
	return err
}

// checkBalances compares the results of the Streams application with a recomputation from the transfers.
func (c *backupCluster) checkBalances(transfers []*kgo.Record) error {
	got, want := map[string]bankBalance{}, map[string]bankBalance{}
	for _, r := range transfers {
		var t bankTransfer
		c.must(json.Unmarshal(r.Value, &t))
		for _, e := range t.entries() {
			want[fmt.Sprint(e.Account)] = want[fmt.Sprint(e.Account)].add(e)
		}
	}
	records, err := c.read(balancesTopic)
	for _, r := range records {
		var b bankBalance
		account := string(r.Key)
		c.must(json.Unmarshal(r.Value, &b))
		if b.Entries <= got[account].Entries || b.Entries > want[account].Entries {
			c.Fatalf("account %s goes from %+v to %+v, and should end at %+v", account, got[account], b, want[account])
		}
		got[account] = b
	}
	if err == nil && !maps.Equal(got, want) {
		err = fmt.Errorf("the balances are\n%v, want\n%v", got, want)
	}
	return err
}
