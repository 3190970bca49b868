package chaos

import (
	"cmp"
	"context"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

const accountCount, accountPartitions = 100_000, 6

var accountsSettings = map[string]string{
	"default.replication.factor": "3", "min.insync.replicas": "2", "group.streams.initial.rebalance.delay.ms": "0",
	"offsets.topic.num.partitions": "3", "transaction.state.log.num.partitions": "3",
	"group.streams.session.timeout.ms": "3000", "group.streams.min.session.timeout.ms": "3000",
	"group.streams.heartbeat.interval.ms": "300", "group.streams.min.heartbeat.interval.ms": "300",
}

// TestAccountActorsEqualASequentialModel runs transfers between durable actors in three processes. Each fault hits an
// open transaction, ACCOUNTS_ROUNDS times (default 1). Logs stay in ACCOUNTS_DIR, if it is set.
func TestAccountActorsEqualASequentialModel(t *testing.T) {
	r := startAccountsRun(t)
	ctx, stop := context.WithCancel(t.Context())
	var traffic sync.WaitGroup
	t.Cleanup(traffic.Wait)
	defer stop()
	traffic.Go(func() { r.send(ctx) })
	traffic.Go(func() { r.follow(ctx) })
	faults := []struct {
		name   string
		inject func(app, coordinator int)
	}{
		{"Close", r.closeApplication}, {"kill -9 of an application", r.killApplication},
		{"kill -9 of a broker", r.killBroker}, {"SIGSTOP, and kill -9 of a broker", r.outlastSession},
	}
	r.heal()
	for n, fault := range slices.Repeat(faults, intEnv("ACCOUNTS_ROUNDS", 1)) {
		app := n % len(r.apps)
		owned := r.members()[r.apps[app].clientID].partitions
		fault.inject(app, r.haltInTransaction(app))
		t.Logf("%s: the application had %v; pauses by partition: %v", fault.name, owned, r.awaitProgress())
		r.heal()
	}
	stop()
	traffic.Wait()
	testkit.Eventually(t, r.audit)
	for _, app := range r.apps {
		r.must(app.close())
	}
	r.must(r.audit())
	if !strings.Contains(tails(r.dir), plannedPanic) {
		t.Error("no application logged a panic")
	}
}

type accountsRun struct {
	accountsTraffic
	dir     string
	cluster *process.Cluster
	admin   *kadm.Client
	apps    [3]*accountsProcess
}

func startAccountsRun(t *testing.T) *accountsRun {
	r := &accountsRun{accountsTraffic: accountsTraffic{t: t}, dir: cmp.Or(os.Getenv("ACCOUNTS_DIR"), t.TempDir())}
	for p := range r.silences {
		r.silences[p] = NewSilence(1)
	}
	binary, err := process.Build(r.dir)
	r.must(err)
	r.cluster, err = process.StartCluster(binary, r.dir, 3, testkit.Ports(t, 9), accountsSettings)
	r.must(err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(tails(r.dir))
		}
		r.cluster.Stop()
	})
	r.client, err = kgo.NewClient(kgo.SeedBrokers(r.cluster.Addrs()...), kgo.ConsumeTopics(accountsChangelog),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(200*time.Millisecond), kgo.AlwaysRetryEOF(),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.MetadataMaxAge(time.Second),
		kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }))
	r.must(err)
	t.Cleanup(r.client.Close)
	r.admin = kadm.NewClient(r.client)
	_, err = r.admin.CreateTopic(t.Context(), accountPartitions, 3, nil, topic)
	r.must(err)
	return r
}

func (r *accountsRun) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// heal starts or resumes every process, and waits until all share the work.
func (r *accountsRun) heal() {
	for i, broker := range r.cluster.Brokers {
		if broker == nil {
			r.must(r.cluster.Start(i))
		}
	}
	for i, app := range r.apps {
		if app == nil || app.ProcessState != nil {
			r.apps[i] = startAccountsProcess(r.t, r.dir, r.cluster.Addrs())
		}
		r.signal(i, syscall.SIGCONT)
	}
	testkit.Eventually(r.t, func() error {
		members := r.members()
		idle := func(app *accountsProcess) bool { return len(members[app.clientID].partitions) == 0 }
		return testkit.Expect(!slices.ContainsFunc(r.apps[:], idle), "an application has no partition: %v", members)
	})
	testkit.Eventually(r.t, func() error {
		topics, err := r.admin.ListTopicsWithInternal(r.t.Context())
		topics.EachPartition(func(p kadm.PartitionDetail) {
			err = cmp.Or(err, testkit.Expect(len(p.ISR) == len(p.Replicas), "not in sync: %+v", p))
		})
		return err
	})
	r.t.Logf("all processes work; pauses by partition: %v", r.awaitProgress())
}

func (r *accountsRun) signal(app int, s syscall.Signal) { r.must(r.apps[app].Process.Signal(s)) }

type accountsMember struct {
	transactionalID string
	partitions      []int32
}

// members describes the group by client ID. It is empty while the coordinator is unavailable.
func (r *accountsRun) members() map[string]accountsMember {
	request := kmsg.NewPtrStreamsGroupDescribeRequest()
	request.Groups = []string{accountsGroup}
	members := map[string]accountsMember{}
	for _, broker := range r.client.SeedBrokers() {
		response, err := request.RequestWith(r.t.Context(), broker)
		if err != nil {
			continue
		}
		for _, m := range response.Groups[0].Members {
			member := accountsMember{transactionalID: accountsGroup + "-" + m.MemberID}
			for _, tasks := range m.Assignment.ActiveTasks {
				member.partitions = append(member.partitions, tasks.Partitions...)
			}
			members[m.ClientID] = member
		}
	}
	return members
}

// haltInTransaction stops an application with SIGSTOP at a moment when it has an open transaction in the changelog,
// and returns the index of the transaction's coordinator. A fault at a random moment often falls between two.
func (r *accountsRun) haltInTransaction(app int) (coordinator int) {
	var id string
	closed := func() error {
		described, _ := r.admin.DescribeTransactions(r.t.Context(), id)
		txn := described[id]
		coordinator = int(txn.Coordinator) - 1
		return testkit.Expect(txn.State != "Ongoing" || len(txn.Topics[accountsChangelog]) == 0, "open")
	}
	testkit.Until(r.t, "an open transaction", func() bool {
		id = r.members()[r.apps[app].clientID].transactionalID
		for range 1000 { // without backoff: a transaction may be open for only a millisecond
			if closed() == nil {
				continue
			}
			r.signal(app, syscall.SIGSTOP)
			if testkit.Poll(100*time.Millisecond, closed) != nil { // a commit may have been in flight
				return true
			}
			r.signal(app, syscall.SIGCONT)
		}
		return false
	})
	return coordinator
}

func (r *accountsRun) closeApplication(app, _ int) {
	r.signal(app, syscall.SIGCONT)
	r.must(r.apps[app].close())
}

func (r *accountsRun) killApplication(app, _ int) { r.apps[app].kill() }

func (r *accountsRun) killBroker(app, coordinator int) {
	r.cluster.Kill(coordinator)
	r.signal(app, syscall.SIGCONT)
}

// outlastSession leaves the application stopped. It resumes in heal, after others have changed its accounts.
func (r *accountsRun) outlastSession(app, coordinator int) {
	testkit.Until(r.t, "the session's expiry", func() bool {
		members := r.members()
		_, present := members[r.apps[app].clientID]
		return len(members) > 0 && !present
	})
	r.cluster.Kill(coordinator) // its successor must abort the transaction
}

// audit compares the committed state with a replay of the committed input.
func (r *accountsRun) audit() error {
	ctx, cancel := context.WithTimeout(r.t.Context(), testkit.Timeout)
	defer cancel()
	input, err := readCommitted(ctx, topic, r.cluster.Addrs()...)
	if err != nil {
		return err
	}
	changelog, err := readCommitted(ctx, accountsChangelog, r.cluster.Addrs()...)
	if err != nil {
		return err
	}
	m, err := replayPayments(input)
	r.must(err)
	err = cmp.Or(testkit.Expect(m.transfers == r.sent, "%d of %d transfers are in the input", m.transfers, r.sent),
		testkit.Expect(m.refused > 0, "no transfer was refused"), m.compare(changelog))
	if err == nil {
		r.t.Logf("%d transfers, of which %d were refused", m.transfers, m.refused)
	}
	return err
}
