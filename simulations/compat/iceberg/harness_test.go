package iceberg

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

type settings = map[string]string

// built is troupe's binary.
var built func() (string, error)

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "iceberg-")
	if err != nil {
		panic(err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	built = sync.OnceValues(func() (string, error) { return process.Build(dir) })
	m.Run()
}

func troupe(t *testing.T) string {
	binary, err := built()
	must(t, err)
	return binary
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func bounded(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	t.Cleanup(cancel)
	return ctx
}

func with(base, more settings) settings {
	base = maps.Clone(base)
	maps.Copy(base, more)
	return base
}

func showOnFailure(t *testing.T, log string) {
	t.Cleanup(func() {
		if text, err := os.ReadFile(log); t.Failed() && err == nil {
			t.Logf("%s ends:\n%s", log, text[max(0, len(text)-4000):])
		}
	})
}

// start runs processes until the test ends.
func start(t *testing.T, s settings, subjects ...process.Subject) *process.Cluster {
	c, err := process.StartAll(subjects, t.TempDir(), s)
	must(t, err)
	t.Cleanup(func() {
		for i, b := range c.Brokers {
			if b != nil {
				c.Kill(i)
			}
		}
	})
	for _, b := range c.Brokers {
		showOnFailure(t, b.Log)
	}
	return c
}

func dial(t *testing.T, brokers []string, options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(brokers...), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }))...)
	must(t, err)
	t.Cleanup(client.Close)
	return client
}

func putConnector(t *testing.T, worker, name string, config settings) {
	t.Helper()
	testkit.Eventually(t, func() error {
		url := "http://" + worker + "/connectors/" + name + "/config"
		request, err := http.NewRequest(http.MethodPut, url, strings.NewReader(toJSON(t, config)))
		must(t, err)
		_, err = send(request)
		return err
	})
}

// send returns the body of a successful response.
func send(request *http.Request) (string, error) {
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode >= 300 {
		err = fmt.Errorf("%s: %s: %s", request.URL, response.Status, body)
	}
	return string(body), err
}

const partitions = 3

// topic knows the columns of the values that were encoded for it.
type topic struct {
	t        *testing.T
	name     string
	brokers  []string
	registry string
	client   *kgo.Client
	admin    *kadm.Client
	columns  map[string]row // by value
	records  int            // generated so far
}

// createTopic creates a topic with a replica on each broker.
func createTopic(t *testing.T, brokers []string, registry, name string, s settings) *topic {
	client := dial(t, brokers)
	tp := &topic{t, name, brokers, registry, client, kadm.NewClient(client), map[string]row{}, 0}
	testkit.Eventually(t, func() error {
		_, err := tp.admin.CreateTopic(t.Context(), partitions, int16(len(brokers)), nil, name)
		return err
	})
	tp.alter(s)
	return tp
}

func (tp *topic) alter(s settings) {
	var changes []kadm.AlterConfig
	for name, value := range s {
		changes = append(changes, kadm.AlterConfig{Name: name, Value: &value})
	}
	testkit.Eventually(tp.t, func() error {
		altered, err := tp.admin.AlterTopicConfigs(tp.t.Context(), changes, tp.name)
		if err == nil && altered[0].Err != nil {
			err = fmt.Errorf("%w: %s", altered[0].Err, altered[0].ErrMessage)
		}
		return err
	})
}

func (tp *topic) produce(records []*kgo.Record) {
	tp.t.Helper()
	must(tp.t, tp.client.ProduceSync(bounded(tp.t), records...).FirstErr())
}

func (tp *topic) transact(records []*kgo.Record, end kgo.TransactionEndTry) {
	tp.t.Helper()
	client := dial(tp.t, tp.brokers, kgo.TransactionalID(tp.name))
	defer client.Close()
	must(tp.t, client.BeginTransaction())
	must(tp.t, client.ProduceSync(bounded(tp.t), records...).FirstErr())
	must(tp.t, client.EndTransaction(bounded(tp.t), end))
}

// consume reads the topic with read_committed. It returns the rows of the values that were encoded for it and of
// tombstones, and the dead letters, without their reason.
func (tp *topic) consume() (rows, deadLetters []row) {
	tp.t.Helper()
	var ends kadm.ListedOffsets
	testkit.Eventually(tp.t, func() (err error) {
		if ends, err = tp.admin.ListEndOffsets(tp.t.Context(), tp.name); err != nil {
			return err
		}
		return ends.Error()
	})
	client := dial(tp.t, tp.brokers, kgo.ConsumeTopics(tp.name), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.KeepControlRecords(), kgo.FetchMaxWait(100*time.Millisecond))
	defer client.Close()
	for ctx, open := bounded(tp.t), ends[tp.name]; len(open) > 0; {
		fetches := client.PollFetches(ctx)
		must(tp.t, fetches.Err())
		for _, r := range fetches.Records() {
			if r.Offset+1 >= open[r.Partition].Offset {
				delete(open, r.Partition)
			}
			if columns, known := tp.columns[string(r.Value)]; r.Attrs.IsControl() {
				continue
			} else if known || r.Value == nil {
				rows = append(rows, rowOf(r, columns))
			} else {
				deadLetters = append(deadLetters, rowOf(r, row{"value": r.Value}))
			}
		}
	}
	return rows, deadLetters
}

func rowOf(r *kgo.Record, columns row) row {
	headers := []any{}
	for _, h := range r.Headers {
		headers = append(headers, row{"key": h.Key, "value": h.Value})
	}
	all := row{
		"_kafka_partition": r.Partition, "_kafka_offset": r.Offset, "_kafka_timestamp": r.Timestamp,
		"_kafka_key": r.Key, "_kafka_headers": headers,
	}
	maps.Copy(all, columns)
	return all
}
