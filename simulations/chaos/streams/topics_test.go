package streams_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/disk"
	"github.com/troupe-broker/troupe/actors/streams/instance"
)

func (s *shop) client(more ...kgo.Opt) *kgo.Client {
	s.Helper()
	cl, err := kgo.NewClient(append(more, kgo.SeedBrokers(s.config.Brokers...))...)
	if err != nil {
		s.Fatal(err)
	}
	s.Cleanup(cl.Close)
	return cl
}

// write gives a topic records, with a timestamp in milliseconds.
func (s *shop) write(topic string, timestamp int64, keysAndValues ...string) {
	s.Helper()
	cl := s.client()
	for i := 0; i < len(keysAndValues); i += 2 {
		r := &kgo.Record{Topic: topic, Key: []byte(keysAndValues[i]), Value: []byte(keysAndValues[i+1]), Timestamp: time.UnixMilli(timestamp)}
		if err := cl.ProduceSync(s.Context(), r).FirstErr(); err != nil {
			s.Fatal(err)
		}
	}
}

func (s *shop) delete(topic string) {
	s.Helper()
	if _, err := kadm.NewClient(s.client()).DeleteTopic(s.Context(), topic); err != nil {
		s.Fatal(err)
	}
}

// last reads a topic until it has said what is wanted of each key last.
func (s *shop) last(topic string, want map[string]string) {
	s.Helper()
	cl, got := s.client(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted())), map[string]string{}
	ctx, cancel := context.WithTimeout(s.Context(), time.Minute)
	defer cancel()
	for !maps.Equal(got, want) {
		if cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got[string(r.Key)] = string(r.Value) }); ctx.Err() != nil {
			s.Fatalf("topic %s has %v, not %v", topic, got, want)
		}
	}
}

// watchful has instances look at their topics often.
func watchful(c *instance.Config) {
	c.Client = append(slices.Clone(c.Client), kgo.MetadataMaxAge(100*time.Millisecond))
}

func TestTopicsAreDeletedWhileItRuns(t *testing.T) {
	byEitherProtocol(t, func(s *shop) {
		i := s.start(counting(), watchful)
		s.count(10)
		s.delete(words.Name)
		s.says(i, "missing topics [words], which application counting reads or writes")
		s.CreateTopic(words.Name, 2)
		s.count(10)
		s.delete("counting-n-changelog")
		s.says(i, "data loss: topic counting-n-changelog of application counting was deleted")
	})
}

// TestOffsetsOfADeletedTopicDoNotCountForTheNextOne: it is made anew while a task is in the middle of a record of it.
func TestOffsetsOfADeletedTopicDoNotCountForTheNextOne(t *testing.T) {
	byEitherProtocol(t, func(s *shop) {
		stands, goOn := make(chan struct{}), make(chan struct{})
		stand := sync.OnceFunc(func() { close(stands); <-goOn })
		s.start(lengths(func(at string) bool {
			if at == "record" {
				stand()
			}
			return false
		}))
		say(s.T, s.config.Brokers, "333")
		<-stands
		s.delete(words.Name)
		s.CreateTopic(words.Name, 2)
		close(goOn)
		say(s.T, s.config.Brokers, "1")
		until(s.T, s.config.Brokers, map[string]int64{"0": 1})
	})
}

func TestATopicGrowsWhileItRuns(t *testing.T) {
	byEitherProtocol(t, func(s *shop) {
		b := streams.NewBuilder("copying")
		streams.To(streams.From(b, words), streams.Topic[string, string]{Name: counts.Name})
		stateless, stateful := s.start(b, watchful), s.start(counting(), watchful)
		s.has(stateless, running, running)
		if _, err := kadm.NewClient(s.client()).UpdatePartitions(s.Context(), 3, words.Name); err != nil {
			s.Fatal(err)
		}
		s.has(stateless, running, running, running)
		s.says(stateful, "has 2 partitions, but the application needs 3: its input has changed")
	})
}

// TestVersionsAndForeignKeysOutlastTheirInstance: the second instance finds them on its disk, the third in the changelogs.
func TestVersionsAndForeignKeysOutlastTheirInstance(t *testing.T) {
	byEitherProtocol(t, func(s *shop) {
		topic := func(name string) streams.Topic[string, string] { return streams.Topic[string, string]{Name: name} }
		for name, partitions := range map[string]int{"prices": 1, "sales": 1, "priced": 1, "users": 2, "orders": 1, "named": 1} {
			s.CreateTopic(name, partitions)
		}
		both := func(a, b string) string { return a + " " + b }
		b := streams.NewBuilder("shop")
		priced := streams.JoinTable(streams.From(b, topic("sales")), streams.VersionedTableFrom(b, topic("prices"), "prices", time.Hour), "priced", both)
		streams.To(streams.SelectKey(priced, func(_, v string) string { return v[:1] }), topic("priced"))
		named := streams.JoinForeign(streams.TableFrom(b, topic("orders"), "orders"), streams.TableFrom(b, topic("users"), "users"), "named",
			func(_, user string) (string, bool) { return user, true }, both)
		streams.To(streams.Updates(named), topic("named"))

		now, dir, prices := time.Now().UnixMilli(), s.TempDir(), map[string]string{}
		s.write("prices", now+10, "tea", "first")
		s.write("prices", now+30, "tea", "third")
		s.write("prices", now+20, "tea", "second")
		s.write("orders", now, "1", "a", "2", "b", "3", "a")
		for n, stores := range []func(*streams.Topology, string) (instance.Stores, error){disk.In(dir), disk.In(dir), nil} {
			i := s.start(b, func(c *instance.Config) { c.Stores = stores })
			s.write("users", now, "a", fmt.Sprint("alice", n), "b", fmt.Sprint("bob", n))
			s.last("named", map[string]string{"1": fmt.Sprint("a alice", n), "2": fmt.Sprint("b bob", n), "3": fmt.Sprint("a alice", n)})
			s.await(i, "no lag", func(w instance.WorkerState) bool { return w.Tasks[0].Phase == running && w.Tasks[0].Lag == 0 })
			for at, want := range []string{"first", "second", "third"} {
				sale := fmt.Sprint(3*n + at)
				s.write("sales", now+15+10*int64(at), "tea", sale)
				prices[sale] = sale + " " + want
			}
			s.last("priced", prices)
			s.stop(i)
			if restored := i.Stats.Restored.Load(); restored > 0 != (stores == nil) {
				s.Errorf("instance %d has read %d records of changelogs", n, restored)
			}
		}
	})
}
