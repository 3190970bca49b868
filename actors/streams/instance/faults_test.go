package instance

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/streams"
)

// fake is a broker that can be told what to answer, and what an instance needs to run with it.
func fake(t *testing.T) (*kfake.Cluster, Config) {
	t.Helper()
	t.Parallel()
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, words.Name, counts.Name, names.Name))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c, Config{Brokers: c.ListenAddrs(), Log: slog.New(slog.NewTextHandler(t.Output(), nil))}
}

func TestWhatCannotBeIsAnErrorOfStart(t *testing.T) {
	_, config := fake(t)
	for want, c := range map[string]Config{
		"the brokers do not support streams groups": {Protocol: Streams},
		`unknown protocol "consumer"`:               {Protocol: "consumer"},
		`invalid Config.Endpoint "http://a:80"`:     {Endpoint: "http://a:80"},
		"Config.CommitInterval is 30s":              {CommitInterval: 30 * time.Second},
	} {
		c.Brokers = config.Brokers
		if _, err := Start(t.Context(), counting(), c); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("it says %v, not that %s", err, want)
		}
	}
}

// TestATopicThatWasJustMadeIsNotSaidToBeDeleted, which has people reset their application. Apache Kafka answers CreateTopics before its brokers know.
func TestATopicThatWasJustMadeIsNotSaidToBeDeleted(t *testing.T) {
	_, config := fake(t)
	topology, _ := counting().Build()
	adm := kadm.NewClient(client(t, config.Brokers))
	s, _, err := prepare(t.Context(), adm, topology, -1)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := adm.DeleteTopic(t.Context(), "counting-n-changelog"); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"not every broker knows it yet", "was deleted"} {
		if _, err := s.survey(t.Context(), client(t, config.Brokers)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("it says %v, not %q", err, want)
		}
		s.made = s.made.Add(-prepareWait)
	}
}

// TestATaskWaitsForAPartitionThatAFetchHasLeftOut: a row and a later record become visible together, and a fetch has room for one of them.
func TestATaskWaitsForAPartitionThatAFetchHasLeftOut(t *testing.T) {
	_, config := fake(t)
	b := streams.NewBuilder("joining")
	streams.To(streams.LeftJoinTable(streams.From(b, words), streams.TableFrom(b, names, "names"), "j", func(_ string, name *string) int64 {
		return map[bool]int64{true: 1}[name != nil]
	}), counts)
	config.Client, config.CommitInterval = []kgo.Opt{kgo.FetchMaxBytes(1)}, time.Millisecond
	i, cl, want := start(t, b, config), client(t, config.Brokers, kgo.TransactionalID("both")), map[string]int64{}
	for n := range int64(10) {
		key := fmt.Append(nil, n)
		if err := cl.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		write(t, cl, &kgo.Record{Topic: names.Name, Key: key, Value: key, Timestamp: time.UnixMilli(2*n + 1)}, &kgo.Record{Topic: words.Name, Key: key, Value: key, Timestamp: time.UnixMilli(2*n + 2)})
		if err := cl.EndTransaction(t.Context(), kgo.TryCommit); err != nil {
			t.Fatal(err)
		}
		want[string(key)] = 1
		eventually(t, func() (bool, any) { return i.Stats.Records.Load() == 2*n+2 && i.Stats.Lag.Load() == 0, i.State() })
	}
	until(t, config.Brokers, want)
}

// TestGlobalTablesAreReadAnewAfterAnError, and meanwhile have the rows that they had.
func TestGlobalTablesAreReadAnewAfterAnError(t *testing.T) {
	broker, config := fake(t)
	b, table := naming()
	i, cl := start(t, b, config), client(t, config.Brokers, kgo.DefaultProduceTopic(names.Name))
	has := func(key, want string) (bool, any) {
		got, _, err := GetGlobal(t.Context(), i, table, key)
		return got == want && err == nil, []any{key, got, err}
	}
	write(t, cl, kgo.KeyStringRecord("a", "old"), kgo.KeyStringRecord("b", "gone"))
	eventually(t, func() (bool, any) { return has("b", "gone") })

	refused, mend, id := make(chan struct{}, 2), make(chan struct{}), broker.TopicInfo(names.Name).TopicID
	broker.ControlKey(int16(kmsg.Fetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
		req := r.(*kmsg.FetchRequest)
		if len(req.Topics) == 0 || req.Topics[0].TopicID != id {
			return nil, nil, false
		}
		select {
		case <-mend:
			return nil, nil, false
		case refused <- struct{}{}:
		default:
		}
		broker.KeepControl()
		resp := req.ResponseKind().(*kmsg.FetchResponse)
		resp.Topics = []kmsg.FetchResponseTopic{{TopicID: id, Partitions: []kmsg.FetchResponseTopicPartition{{ErrorCode: kerr.TopicAuthorizationFailed.Code, PreferredReadReplica: -1}}}}
		return resp, nil, true
	})
	write(t, cl, kgo.KeyStringRecord("c", "so that the next fetch names the topic"))
	<-refused
	write(t, cl, kgo.KeyStringRecord("a", "new"), &kgo.Record{Key: []byte("b")})
	<-refused
	if right, got := has("a", "old"); !right {
		t.Errorf("while the topic cannot be read the table has %v", got)
	}
	close(mend)
	eventually(t, func() (bool, any) { return has("a", "new") })
	eventually(t, func() (bool, any) { return has("b", "") })
}

func TestAnOffsetThatIsRefusedIsNotTakenForCommitted(t *testing.T) {
	broker, config := fake(t)
	broker.ControlKey(int16(kmsg.OffsetCommit), func(r kmsg.Request) (kmsg.Response, error, bool) {
		resp := r.ResponseKind().(*kmsg.OffsetCommitResponse)
		resp.Topics = []kmsg.OffsetCommitResponseTopic{{Topic: words.Name, Partitions: []kmsg.OffsetCommitResponseTopicPartition{{ErrorCode: kerr.TopicAuthorizationFailed.Code}}}}
		return resp, nil, true
	})
	b := streams.NewBuilder("latest")
	streams.TableFrom(b, words, "latest")
	config.AtLeastOnce = true
	i, adm := start(t, b, config), kadm.NewClient(client(t, config.Brokers))
	say(t, config.Brokers, "a")
	eventually(t, func() (bool, any) {
		all, _ := adm.FetchOffsets(t.Context(), "latest")
		at, _ := all.Lookup(words.Name, 0)
		return at.At == 1 && i.Stats.Renewed.Load() == 1, all
	})
}

// TestAStoreThatIsNotWhatItsChangelogHasHoldsUpItsTaskAlone, and says so; when retention has taken all of that the task begins.
func TestAStoreThatIsNotWhatItsChangelogHasHoldsUpItsTaskAlone(t *testing.T) {
	_, config := fake(t)
	old := start(t, counting(), config)
	say(t, config.Brokers, "a")
	until(t, config.Brokers, map[string]int64{"a": 1})
	if err := old.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	b := streams.NewBuilder("counting")
	streams.Count(streams.In(streams.GroupBy(streams.From(b, words), func(_, v string) string { return v }), streams.Tumbling(time.Hour)), "n")
	i := start(t, b, config)
	are := func(trouble string, phases ...string) {
		t.Helper()
		eventually(t, func() (bool, any) {
			tasks := i.State().Workers[0].Tasks
			return slices.EqualFunc(tasks, phases, func(t TaskState, phase string) bool { return t.Phase == phase }) && strings.Contains(tasks[1].Trouble, trouble), tasks
		})
	}
	are("topic counting-n-changelog has a record that is invalid for store n; if the topology has changed, reset the application", "running", "restoring")
	const log = "counting-n-changelog"
	adm := kadm.NewClient(client(t, config.Brokers))
	if _, err := adm.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("delete")}}, log); err != nil {
		t.Fatal(err)
	}
	if deleted, err := adm.DeleteRecords(t.Context(), kadm.Offsets{log: {0: {Topic: log, At: -1}}}); err != nil || deleted.Error() != nil {
		t.Fatal(deleted, err)
	}
	are("", "running", "running")
}

// TestAMemberWhoseIDWasLostWithItsCoordinatorAsksForAnother, and its worker goes on.
func TestAMemberWhoseIDWasLostWithItsCoordinatorAsksForAnother(t *testing.T) {
	broker, config := fake(t)
	broker.ControlKey(int16(kmsg.JoinGroup), func(r kmsg.Request) (kmsg.Response, error, bool) {
		resp := r.ResponseKind().(*kmsg.JoinGroupResponse)
		resp.ErrorCode, resp.MemberID = kerr.MemberIDRequired.Code, "given by one that is dead"
		return resp, nil, true
	})
	i := start(t, counting(), config)
	eventually(t, func() (bool, any) { return i.Stats.Tasks.Load() == 2, i.State() })
	if n := i.Stats.Renewed.Load(); n > 0 {
		t.Errorf("its worker began anew %d times", n)
	}
}
