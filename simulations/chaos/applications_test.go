package chaos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

const applicationPartitions = 6

// TestApplicationsHearNothing has programs produce, with and without transactions, and consume in groups of both protocols that commit by themselves, all with the
// settings that franz-go comes with, while each node is killed, started, stopped and started, APPLICATIONS_ROUNDS times (default 1), and at last all are killed at
// once. The cluster gives them no error, and what they find is what was written. Logs stay in APPLICATIONS_DIR, if it is set.
func TestApplicationsHearNothing(t *testing.T) {
	rounds, dir := intEnv("APPLICATIONS_ROUNDS", 1), cmp.Or(os.Getenv("APPLICATIONS_DIR"), t.TempDir())
	binary, err := process.Build(dir)
	if err != nil {
		t.Fatal(err)
	}
	c, err := process.StartCluster(binary, dir, 3, testkit.Ports(t, 9), map[string]string{"min.insync.replicas": "2"})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Stop()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute+time.Duration(rounds)*4*time.Minute)
	defer cancel()
	said, err := os.Create(filepath.Join(dir, "clients.log"))
	if err != nil {
		t.Fatal(err)
	}
	defer said.Close()
	a := &applications{t: t, ctx: ctx, addrs: c.Addrs(), log: said}
	admin := a.client("admin", kgo.MetadataMinAge(10*time.Millisecond))
	defer admin.Close()
	if resp, err := kadm.NewClient(admin).CreateTopic(ctx, applicationPartitions, 3, nil, topic); err != nil || resp.Err != nil {
		t.Fatal(err, resp.Err)
	}
	groups := []*readers{a.group("classic"), a.group("KIP-848", kgo.ServerSideBalancer())}
	producing, stop := context.WithCancel(ctx)
	defer stop()
	var producers sync.WaitGroup
	producers.Go(func() { a.produce(producing) })
	producers.Go(func() { a.transact(producing) })
	for n := range 6 * rounds {
		strike, node := []Strike{Killed, Stopped}[n/3%2], n%3
		if err := sleep(ctx, 2*time.Second); err != nil {
			t.Fatal(err)
		}
		awaitStable(ctx, t, admin, "classic")
		strike.Strike(c, node)
		if err := sleep(ctx, time.Second); err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(strike.Heal(c, node), whole(ctx, Config{Replicas: 3, Partitions: applicationPartitions}, kadm.NewClient(admin))); err != nil {
			t.Fatal(err)
		}
		t.Logf("%s, node %d: %d records and %d transactions so far", strike.Name, node+1, a.count("record"), a.count("transaction"))
	}
	// As before the other kills, let clients connect to the new leaders. With any broker, franz-go does not retry
	// when a connection ends before its first response (see kgo.AlwaysRetryEOF).
	if err := sleep(ctx, 2*time.Second); err != nil {
		t.Fatal(err)
	}
	awaitStable(ctx, t, admin, "classic")
	for _, b := range c.Brokers {
		b.Halt() // or a failover between two kills has clients open such connections
	}
	for node := range c.Brokers {
		c.Kill(node)
	}
	var starting sync.WaitGroup
	for node := range c.Brokers {
		starting.Go(func() {
			if err := c.Start(node); err != nil {
				t.Error(err)
			}
		})
	}
	starting.Wait()
	if err := errors.Join(whole(ctx, Config{Replicas: 3, Partitions: applicationPartitions}, kadm.NewClient(admin)), sleep(ctx, time.Second)); err != nil {
		t.Fatal(err)
	}
	stop()
	producers.Wait()
	t.Logf("all nodes killed: %d records and %d transactions", a.count("record"), a.count("transaction"))
	all := a.group("afterwards", kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	for _, r := range append(groups, all) {
		r.finish()
	}
	a.compare(all)
}

// applications are programs that work with one topic, and what they were told.
type applications struct {
	t     *testing.T
	ctx   context.Context
	addrs []string
	log   *os.File

	mu      sync.Mutex
	written []string // values that were acknowledged, or committed
	unsure  []string // of transactions that ended unheard, with semicolons
}

func (a *applications) client(name string, opts ...kgo.Opt) *kgo.Client {
	a.t.Helper()
	said := kgo.BasicLogger(a.log, kgo.LogLevelInfo, func() string { return time.Now().UTC().Format("15:04:05.000 ") + name + " " })
	cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(a.addrs...), kgo.WithLogger(said))...)
	if err != nil {
		a.t.Fatal(err)
	}
	return cl
}

func (a *applications) note(to *[]string, values ...string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	*to = append(*to, values...)
}

// count is how many values of a kind were acknowledged.
func (a *applications) count(kind string) (n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, v := range a.written {
		if strings.HasPrefix(v, kind) {
			n++
		}
	}
	return n
}

// produce writes two hundred records a second, with keys.
func (a *applications) produce(ctx context.Context) {
	cl := a.client("producer")
	defer cl.Close()
	tick := time.NewTicker(5 * time.Millisecond)
	for n := 0; ctx.Err() == nil; n++ {
		<-tick.C
		value := fmt.Sprint("record ", n)
		cl.Produce(a.ctx, &kgo.Record{Topic: topic, Key: strconv.AppendInt(nil, int64(n%50), 10), Value: []byte(value)}, func(_ *kgo.Record, err error) {
			if err != nil {
				a.t.Errorf("%s: %v", value, err)
				return
			}
			a.note(&a.written, value)
		})
	}
	if err := cl.Flush(a.ctx); err != nil {
		a.t.Error(err)
	}
}

// transact writes three records in each transaction. Where it does not hear how one ended, it begins anew with another client, as after a restart.
func (a *applications) transact(ctx context.Context) {
	for n := 0; ctx.Err() == nil; n++ {
		cl := a.client("transactions", kgo.TransactionalID("application"))
		for ; ctx.Err() == nil; n++ {
			var values []string
			for i := range 3 {
				values = append(values, fmt.Sprintf("transaction %d, record %d", n, i))
			}
			if err := a.transaction(cl, values); err != nil {
				a.note(&a.unsure, strings.Join(values, ";"))
				a.told("transactions", err)
				break
			}
			a.note(&a.written, values...)
		}
		cl.Close()
	}
}

func (a *applications) transaction(cl *kgo.Client, values []string) error {
	if err := cl.BeginTransaction(); err != nil {
		return err
	}
	var records []*kgo.Record
	for _, v := range values {
		records = append(records, &kgo.Record{Topic: topic, Value: []byte(v), Key: []byte(v)})
	}
	if err := cl.ProduceSync(a.ctx, records...).FirstErr(); err != nil {
		return errors.Join(fmt.Errorf("producing %s: %w", values[0], err), cl.EndTransaction(a.ctx, kgo.TryAbort))
	}
	if err := cl.EndTransaction(a.ctx, kgo.TryCommit); err != nil {
		return fmt.Errorf("committing %s: %w", values[0], err)
	}
	return nil
}

// awaitStable waits for the end of a rebalance that the previous failure caused. JoinGroup is the first request on
// its connection, so franz-go would report the loss of any broker during it.
func awaitStable(ctx context.Context, t *testing.T, admin *kgo.Client, group string) {
	for {
		described, err := kadm.NewClient(admin).DescribeGroups(ctx, group)
		if err == nil && described[group].State == "Stable" {
			return
		}
		if sleep(ctx, 100*time.Millisecond) != nil {
			t.Fatalf("group %s is not stable: %+v, %v", group, described[group], err)
		}
	}
}

// told takes an error that an application was shown. What franz-go says of any cluster is no failure: that it could not connect to a node that was killed, where by
// chance it tried the same one twice; and that records were lost, if a leader epoch had nothing yet but the end of a transaction: it counts the offset of that, but not
// the epoch. Whether something is lost is seen in the end.
func (a *applications) told(who string, err error) {
	said := fmt.Sprintf("%s: %s: %v", time.Now().UTC().Format("15:04:05.000"), who, err)
	var lost *kgo.ErrDataLoss
	var dial *net.OpError
	if errors.As(err, &lost) || errors.As(err, &dial) && dial.Op == "dial" {
		a.t.Log(said)
	} else {
		a.t.Error(said)
	}
}

// readers are two members of a group, which commits by itself.
type readers struct {
	*applications
	name string
	stop context.CancelFunc
	done sync.WaitGroup

	seen map[string]int // how often, by value; guarded by mu
}

func (a *applications) group(name string, opts ...kgo.Opt) *readers {
	ctx, stop := context.WithCancel(a.ctx)
	r := &readers{applications: a, name: name, stop: stop, seen: map[string]int{}}
	for i := range 2 {
		cl := a.client(fmt.Sprint(name, " member ", i), append(opts, kgo.ConsumerGroup(name), kgo.ConsumeTopics(topic))...)
		r.done.Go(func() { defer cl.Close(); r.read(ctx, cl) })
	}
	return r
}

func (r *readers) read(ctx context.Context, cl *kgo.Client) {
	for ctx.Err() == nil {
		polled := cl.PollFetches(ctx)
		polled.EachError(func(_ string, p int32, err error) {
			if ctx.Err() == nil {
				r.told(fmt.Sprintf("%s, partition %d", r.name, p), err)
			}
		})
		r.mu.Lock()
		polled.EachRecord(func(rec *kgo.Record) { r.seen[string(rec.Value)]++ })
		r.mu.Unlock()
	}
}

// finish waits until the group has seen everything.
func (r *readers) finish() {
	defer r.done.Wait()
	defer r.stop()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		r.mu.Lock()
		missing := slices.DeleteFunc(slices.Clone(r.written), func(v string) bool { return r.seen[v] > 0 })
		again := 0
		for _, n := range r.seen {
			again += n - 1
		}
		r.mu.Unlock()
		if len(missing) == 0 {
			r.t.Logf("%s: has read everything, %d records more than once", r.name, again)
			return
		}
		if time.Now().After(deadline) {
			r.t.Errorf("%s: after a minute %d records are missing, the first are %v", r.name, len(missing), missing[:min(5, len(missing))])
			return
		}
	}
}

// compare holds what a group found that was not disturbed against what was written: nothing twice, and all of a transaction or nothing.
func (a *applications) compare(r *readers) {
	for v, n := range r.seen {
		if n > 1 {
			a.t.Errorf("%s: there %d times", v, n)
		}
	}
	for _, values := range a.unsure {
		found := 0
		for v := range strings.SplitSeq(values, ";") {
			found += r.seen[v]
		}
		if found != 0 && found != 3 {
			a.t.Errorf("%d of %s", found, values)
		}
	}
}
