package registry

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

type client interface {
	// write registers the job's schemas and serializes its value. Python also produces the record, and returns nil.
	// The test produces and consumes for JavaScript, whose Kafka client is a separate package with native code.
	write(*testing.T, job) (*encoded, error)
	// read deserializes the job's records with the schemas that it fetches from the registry.
	read(*testing.T, job) []document
	// admin checks the client's calls that list, configure and delete.
	admin(*testing.T)
}

type fixture struct {
	brokers  []string
	kafka    *kgo.Client
	registry *sr.Client
	clients  map[string]client
}

func TestClients(t *testing.T) {
	f := start(t)
	names := []string{"python", "javascript", "franz-go"}
	for i, name := range names {
		t.Run(name+" admin", f.clients[name].admin)
		// Each client is the first to register once, so text is found by its descriptor and the other way round.
		writers := slices.Concat(names[i:], names[:i])
		for _, typ := range []sr.SchemaType{sr.TypeAvro, sr.TypeProtobuf, sr.TypeJSON} {
			topic := fmt.Sprintf("%s-first-%s", name, typ)
			t.Run(topic, func(t *testing.T) { f.exchange(t, topic, typ, writers) })
		}
	}
}

func start(t *testing.T) *fixture {
	installed := need.Installed(t, "clients")
	registryPort := testkit.Ports(t, 4)
	url := func(node int) string { return fmt.Sprint("http://127.0.0.1:", registryPort+node) }
	members := process.Members(try(process.Build(t.TempDir()))(t), 3, testkit.Ports(t, 9))
	for i := range members {
		members[i] = members[i].With(map[string]string{"schema.registry.listeners": url(i)})
	}
	cluster := try(process.StartAll(members, t.TempDir(), nil))(t)
	t.Cleanup(func() {
		for i, broker := range cluster.Brokers {
			if t.Failed() {
				t.Log(broker.Tail())
			}
			cluster.Kill(i)
		}
	})
	f := &fixture{brokers: cluster.Addrs(), registry: try(sr.NewClient(sr.URLs(url(2))))(t)}
	f.kafka = f.dial(t, kgo.ProducerLinger(0), kgo.RecordDeliveryTimeout(time.Minute))
	f.clients = map[string]client{
		"python":     startPython(t, installed, url(0), f.brokers[0]),
		"javascript": startJavaScript(t, installed, url(1)),
		"franz-go":   franz{f.registry},
	}
	for i := range members {
		awaitRegistry(t, url(i))
	}
	return f
}

func awaitRegistry(t *testing.T, url string) {
	registry := try(sr.NewClient(sr.URLs(url)))(t)
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		if _, err := registry.Subjects(t.Context()); err == nil || time.Now().After(deadline) {
			must(t, err)
			return
		}
	}
}

func (f *fixture) dial(t *testing.T, options ...kgo.Opt) *kgo.Client {
	options = append(options, kgo.SeedBrokers(f.brokers...), kgo.MetadataMinAge(20*time.Millisecond))
	kafka := try(kgo.NewClient(options...))(t)
	t.Cleanup(kafka.Close)
	return kafka
}

// exchange has every client write both versions in both framings to a validated topic, and then read all of it.
func (f *fixture) exchange(t *testing.T, topic string, typ sr.SchemaType, names []string) {
	try(kadm.NewClient(f.kafka).CreateTopic(t.Context(), 1, 1, map[string]*string{
		"confluent.value.schema.validation": new("true"), "value.schema.payload.validation": new("true"),
	}, topic))(t)
	var want []document
	var j job
	for _, version := range []int{original, withNote} {
		for _, name := range names {
			j = newJob(t, topic, typ, version, name)
			for _, j.Header = range []bool{false, true} {
				if record := try(f.clients[name].write(t, j))(t); record != nil {
					must(t, f.produce(t, topic, *record))
				}
				want = append(want, j.Value)
			}
		}
	}
	j.Records = f.consume(t, topic, len(want))
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			equal(t, f.clients[name].read(t, j), want)
			_, err := f.clients[name].write(t, newJob(t, topic, typ, incompatible, name))
			if e := refusal(t, err); e.StatusCode != http.StatusConflict || !strings.Contains(e.Message, "note") {
				t.Errorf("got %d %s, want a conflict that names the field", e.StatusCode, e.Message)
			}
		})
	}
	for i, record := range j.Records {
		equal(t, record.Header != nil, i%2 == 1)
		record.Value = record.Value[:len(record.Value)-1]
		if err := f.produce(t, topic, record); !errors.Is(err, kerr.InvalidRecord) {
			t.Errorf("truncated record %d: got %v, want INVALID_RECORD", i, err)
		}
	}
	f.checkSubjects(t, j)
}

// checkSubjects checks that the clients' spellings of a schema became one version.
func (f *fixture) checkSubjects(t *testing.T, j job) {
	ctx, subject := t.Context(), j.Topic+"-value"
	equal(t, try(f.registry.SubjectVersions(ctx, subject))(t), []int{1, 2})
	equal(t, try(f.registry.SubjectVersions(ctx, j.Reference.Subject))(t), []int{1})
	equal(t, len(try(f.registry.SchemaReferences(ctx, j.Reference.Subject, 1))(t)), 2)
	if j.Type != sr.TypeProtobuf {
		return
	}
	latest := try(f.registry.SchemaByVersion(ctx, subject, -1))(t)
	if text := latest.Schema.Schema; !strings.Contains(text, "map<string, string> tags") {
		t.Errorf("tags is not printed as a map:\n%s", text)
	}
	ctx = sr.WithParams(ctx, sr.Format("serialized"))
	equal(t, try(f.registry.SchemaByVersion(ctx, subject, 2))(t).Schema, try(f.registry.SchemaByID(ctx, latest.ID))(t))
}

func (f *fixture) produce(t *testing.T, topic string, e encoded) error {
	record := &kgo.Record{Topic: topic, Value: e.Value}
	if e.Header != nil {
		record.Headers = []kgo.RecordHeader{{Key: "__value_schema_id", Value: e.Header}}
	}
	return f.kafka.ProduceSync(t.Context(), record).FirstErr()
}

func (f *fixture) consume(t *testing.T, topic string, count int) (records []encoded) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	consumer := f.dial(t, kgo.ConsumeTopics(topic))
	for len(records) < count {
		fetches := consumer.PollFetches(ctx)
		must(t, fetches.Err())
		for _, record := range fetches.Records() {
			e := encoded{Value: record.Value}
			if len(record.Headers) > 0 {
				e.Header = record.Headers[0].Value
			}
			records = append(records, e)
		}
	}
	return records
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// try is must for a call with a result: try(f())(t).
func try[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		must(t, err)
		return value
	}
}

// equal compares as JSON, since decoders differ in their number types.
func equal[T any](t *testing.T, got, want T) {
	t.Helper()
	if a, b := try(json.Marshal(got))(t), try(json.Marshal(want))(t); !slices.Equal(a, b) {
		t.Errorf("\n got %s\nwant %s", a, b)
	}
}

func refusal(t *testing.T, err error) *sr.ResponseError {
	t.Helper()
	response, ok := errors.AsType[*sr.ResponseError](err)
	if !ok {
		t.Fatalf("got %v, want an error response", err)
	}
	return response
}
