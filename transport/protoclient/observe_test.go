package protoclient

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// journal collects values from any goroutine.
type journal[T any] struct {
	mu     sync.Mutex
	values []T
}

// add returns the number of values so far.
func (j *journal[T]) add(v T) int {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.values = append(j.values, v)
	return len(j.values)
}

func (j *journal[T]) all() []T {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.values)
}

func (j *journal[T]) String() string { return strings.Trim(fmt.Sprint(j.all()), "[]") }

// testLog keeps the lines that an actor system logs.
type testLog struct{ journal[string] }

func (l *testLog) Write(line []byte) (int, error) {
	l.add(string(line))
	return len(line), nil
}

// logged counts the occurrences of a text in the client's log.
func (f *fixture) logged(text string) int { return strings.Count(f.log.String(), text) }

func sorted(j *journal[string]) string {
	return strings.Join(slices.Sorted(slices.Values(j.all())), " ")
}

func events[T any](f *fixture) *journal[T] {
	j := &journal[T]{}
	f.root.ActorSystem().EventStream.Subscribe(func(event any) {
		if e, ok := event.(T); ok {
			j.add(e)
		}
	})
	return j
}

func equal[T comparable](t testing.TB, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("got %v, want %v", got, want)
	}
}

// put produces a record for each word. Its key is the first letter.
func (f *fixture) put(topic string, partition int32, words string) {
	producer := must(f.client.NewProducer(ProducerConfig{}))
	var futures []*actor.Future
	for word := range strings.FieldsSeq(words) {
		m := &Produce{Topic: topic, Partition: &partition, Key: []byte(word[:1]), Value: []byte(word)}
		futures = append(futures, f.request(producer, m))
	}
	for _, future := range futures {
		must(Await[Produced](future))
	}
}

// read returns the committed records of a topic.
func (f *fixture) read(topic string) (records []Record) {
	s := f.subscribe(Subscription{Topics: []string{topic}, ReadCommitted: true}, ack)
	settle()
	f.root.Stop(s.pid)
	for _, b := range s.batches {
		records = append(records, b.Records...)
	}
	return records
}

func values(records []Record) string {
	var words []string
	for _, r := range records {
		words = append(words, string(r.Value))
	}
	return strings.Join(words, " ")
}

// onBatch is an actor that ignores all other messages.
func onBatch(handle func(actor.Context, *Batch)) actor.ReceiveFunc {
	return func(ctx actor.Context) {
		if b, ok := ctx.Message().(*Batch); ok {
			handle(ctx, b)
		}
	}
}

// worker calls each for the values of a batch. If none panics, it adds them to done and acknowledges them.
func worker(done *journal[string], each func(value string)) actor.ReceiveFunc {
	return onBatch(func(_ actor.Context, b *Batch) {
		for _, r := range b.Records {
			each(string(r.Value))
		}
		for _, r := range b.Records {
			done.add(string(r.Value))
		}
		b.Ack()
	})
}

func succeed(string) {}

// poison panics at values with an exclamation mark.
func poison(value string) {
	if strings.Contains(value, "!") {
		panic("cannot handle " + value)
	}
}

func (f *fixture) spawn(receive actor.ReceiveFunc) *actor.PID {
	return f.root.Spawn(actor.PropsFromFunc(receive))
}

func (f *fixture) kafka() *kgo.Client {
	k := must(kgo.NewClient(kgo.SeedBrokers(f.cluster.Bootstrap()...), kgo.Dialer(f.cluster.Dial)))
	f.Cleanup(k.Close)
	return k
}

// alter changes the settings of a topic or a group.
func (f *fixture) alter(kind kmsg.ConfigResourceType, name string, settings ...string) {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: name}
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		config := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: &value}
		resource.Configs = append(resource.Configs, config)
	}
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = append(request.Resources, resource)
	equal(f, must(request.RequestWith(f.Context(), f.kafka())).Resources[0].ErrorCode, 0)
	settle()
}
