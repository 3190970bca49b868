package protoclient

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

// collector keeps the messages of each key, and emits them all after each one. then runs after these changes.
func collector(then func(a *Actor[[]string], message string)) Durable[[]string, string] {
	return Durable[[]string, string]{
		Group: "d", Topic: Topic[string, string]{Name: "in"},
		Receive: func(a *Actor[[]string], message string) error {
			a.State = append(a.State, message)
			a.Delete = strings.HasSuffix(message, ".")
			Emit(a, Topic[string, string]{Name: "out"}, a.Key, strings.Join(a.State, "+"))
			then(a, message)
			return nil
		},
	}
}

func healthy(*Actor[[]string], string) {}

func (f *fixture) reconnect() {
	equal(f, f.client.Close(f.Context()), nil)
	f.connect(f.cluster.Bootstrap()...)
}

func TestDurableActorsCommitUpToAPoisonRecordAndContinueElsewhere(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.put("in", 0, "a1 b1 b. a! a3 b3")
		retries := events[*Retrying](f)
		must(SubscribeDurable(f.client, collector(func(_ *Actor[[]string], m string) { poison(m) })))
		settle()
		equal(f, values(f.read("out")), "a1 b1 b1+b.")
		equal(f, retries.all()[2].Offset == 3 && retries.all()[2].Deliveries == 3 && len(retries.all()) < 8, true)
		f.reconnect()
		must(SubscribeDurable(f.client, collector(healthy)))
		equal(f, values(f.read("out")), "a1 b1 b1+b. a1+a! a1+a!+a3 b3")
	})
}

func TestAFailedMessageChangesNothingAndIsDeadLetteredOnce(t *testing.T) {
	for name, fail := range map[string]func(*Actor[[]string]){
		"panic":        func(*Actor[[]string]) { panic("no") },
		"hang":         func(*Actor[[]string]) { time.Sleep(10 * time.Second) },
		"large state":  func(a *Actor[[]string]) { a.State[0] = strings.Repeat("x", 2<<20) },
		"large output": func(a *Actor[[]string]) { a.Output[0].Value = make([]byte, 2<<20) },
		"no partition": func(a *Actor[[]string]) { a.Output[0].Partition = new(int32(9)) },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(f *fixture) {
				f.cluster.CreateTopic("dead", 1)
				f.put("in", 0, "a1 b1 a! a3 b2")
				f.fill("k") // without a key
				letters := events[*DeadLettered](f)
				d := collector(func(a *Actor[[]string], m string) {
					if m == "a!" {
						fail(a)
					}
				})
				d.Retry, d.Timeout = Retry{DeadLetterTopic: "dead", MaxDeliveries: 3}, time.Second
				must(SubscribeDurable(f.client, d))
				settle()
				equal(f, values(f.read("out")), "a1 b1 a1+a3 b1+b2")
				equal(f, values(f.read("dead")), "a! k")
				equal(f, letters.all()[0].Deliveries, 3)
			})
		})
	}
}

func TestAKeyHasOneActorWhicheverPartitionItsRecordsAreIn(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.cluster.CreateTopic("three", 3)
		d := collector(healthy)
		d.Topic.Name = "three"
		for p := range int32(3) { // two partitions restart with consumed input and an empty changelog
			must(SubscribeDurable(f.client, d))
			f.put("three", p, fmt.Sprint("a", p))
			settle()
			f.reconnect()
		}
		equal(f, values(f.read("out")), "a0 a0+a1 a0+a1+a2")
	})
}

func TestDurableActorsOfOnePartitionRunInParallel(t *testing.T) {
	simulate(t, func(f *fixture) {
		for key := 'a'; key <= 'z'; key++ {
			f.put("in", 0, fmt.Sprintf("%c1 %[1]c2", key))
		}
		must(SubscribeDurable(f.client, collector(func(*Actor[[]string], string) { time.Sleep(5 * time.Second) })))
		settle()
		out := f.read("out")
		equal(f, len(out), 52)
		equal(f, values(out[50:]), "z1 z1+z2")
	})
}

func TestAStateThatItsSerdeWouldLoseIsRefused(t *testing.T) {
	simulate(t, func(f *fixture) {
		type account struct{ Owner, balance string }
		_, err := SubscribeDurable(f.client, Durable[account, string]{
			Group: "d", Topic: Topic[string, string]{Name: "in"},
			Receive: func(a *Actor[account], m string) error {
				a.State.balance = m
				return nil
			},
		})
		equal(f, errors.Is(err, ErrInvalid) && strings.Contains(err.Error(), "balance"), true)
	})
}
