package instance

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/streams"
)

var names = streams.Topic[string, string]{Name: "names"}

// naming counts words by the names that a global table has for them.
func naming() (*streams.Builder, *streams.GlobalTable[string, string]) {
	b := streams.NewBuilder("naming")
	table := streams.GlobalTableFrom(b, names)
	named := streams.LeftJoinGlobal(streams.From(b, words), table, func(_, word string) (string, bool) { return word, true }, func(_ string, name *string) string {
		if name == nil {
			return "nameless"
		}
		return *name
	})
	streams.To(streams.Updates(streams.Count(streams.GroupBy(named, func(_, name string) string { return name }), "n")), counts)
	return b, table
}

func TestGlobalTablesAreWholeBeforeTheFirstRecordAndKeptUp(t *testing.T) {
	t.Parallel()
	brokers := cluster(t, kfake.SeedTopics(5, names.Name))
	cl, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.DefaultProduceTopic(names.Name), kgo.TransactionalID("names"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	write := func(partition int32, key string, value []byte) {
		t.Helper()
		must(cl.BeginTransaction())
		must(cl.ProduceSync(t.Context(), &kgo.Record{Partition: partition, Key: []byte(key), Value: value}).FirstErr())
	}
	for partition, key := range []string{"a", "b", "c"} { // partition 1 is emptied, and 4 has had no record
		write(int32(partition), key, fmt.Append(nil, "name of ", key))
		must(cl.EndTransaction(t.Context(), kgo.TransactionEndTry(key != "c")))
	}
	deleted, err := kadm.NewClient(cl).DeleteRecords(t.Context(), kadm.Offsets{names.Name: {1: {Topic: names.Name, Partition: 1, At: -1}}})
	must(err)
	must(deleted.Error())
	write(3, "d", []byte("name of d"))
	say(t, brokers, "a", "b", "c", "d", "a")

	b, table := naming()
	i := start(t, b, Config{Brokers: brokers, Workers: 2})
	select { // the open transaction keeps the table from its end, for long enough that tasks which do not wait get ahead
	case <-i.globals.whole:
		t.Error("the table is whole before its last transaction has ended")
	case <-time.After(time.Second):
	}
	must(cl.EndTransaction(t.Context(), kgo.TryCommit))
	until(t, brokers, map[string]int64{"name of a": 2, "name of d": 1, "nameless": 2})

	write(0, "a", nil)
	must(cl.EndTransaction(t.Context(), kgo.TryCommit))
	write(4, "e", []byte("name of e"))
	must(cl.EndTransaction(t.Context(), kgo.TryCommit))
	for key, want := range map[string]string{"a": "", "d": "name of d", "e": "name of e"} {
		eventually(t, func() (bool, any) {
			got, ok, err := GetGlobal(t.Context(), i, table, key)
			return ok == (want != "") && got == want && err == nil, []any{key, got, ok, err}
		})
	}
	say(t, brokers, "a", "e")
	until(t, brokers, map[string]int64{"name of a": 2, "name of d": 1, "name of e": 1, "nameless": 3})
}

func TestTheMissingTopicOfAGlobalTableIsNamed(t *testing.T) {
	b, _ := naming()
	if _, err := Start(t.Context(), b, Config{Brokers: cluster(t)}); err == nil || !strings.Contains(err.Error(), "there is no topic names, which application naming reads as a global table") {
		t.Errorf("it says %v", err)
	}
}
