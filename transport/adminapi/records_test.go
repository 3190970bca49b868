package adminapi

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/simulations/troupetest"
	"github.com/troupe-broker/troupe/transport/internal/browse"
)

// recordsFixture has the topic t.
type recordsFixture struct {
	testAPI
	cluster *troupetest.Cluster
}

func newRecordsFixture(t *testing.T, partitions int, options ...troupetest.Option) recordsFixture {
	t.Parallel()
	cluster := troupetest.Start(t, options...)
	cluster.CreateTopic("t", partitions)
	return recordsFixture{serve(t, cluster), cluster}
}

func (f recordsFixture) ok(_ any, err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f recordsFixture) client(options ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(append(options, kgo.SeedBrokers(f.cluster.Bootstrap()...), kgo.DefaultProduceTopic("t"),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	f.ok(nil, err)
	f.t.Cleanup(c.Close)
	return c
}

func (f recordsFixture) page(query string) browse.RecordPage {
	f.t.Helper()
	return fetch[browse.RecordPage](f.testAPI, "GET /topics/t/records?"+query, "")
}

// keys follows the cursor to the end.
func (f recordsFixture) keys(query string) (keys []string) {
	for page := f.page(query); ; page = f.page(query + "&cursor=" + page.Cursor) {
		f.ok(nil, page.Gap())
		for _, r := range page.Records {
			keys = append(keys, strings.Trim(string(r.Key), `"`))
		}
		if page.Cursor == "" {
			return keys
		}
	}
}

func TestRecordsPagesHoldEachCommittedRecordOnce(t *testing.T) {
	f, random := newRecordsFixture(t, 3), rand.New(rand.NewPCG(1, 2))
	producer, now := f.client(kgo.TransactionalID("x")), time.Now().UnixMilli()
	var want []string
	for round := range 12 {
		commit := round%3 == 0
		var records []*kgo.Record
		for n := round * 60; n < (round+1)*60; n++ {
			records = append(records, &kgo.Record{Key: fmt.Appendf(nil, "%03d", n), Partition: random.Int32N(3),
				Timestamp: time.UnixMilli(now + int64(n))})
			if commit {
				want = append(want, fmt.Sprintf("%03d", n))
			}
		}
		f.ok(nil, producer.BeginTransaction())
		f.ok(producer.ProduceSync(t.Context(), records...).First())
		if round < 11 { // the last stays open
			f.ok(nil, producer.EndTransaction(t.Context(), kgo.TransactionEndTry(commit)))
		}
	}
	if page := f.page(""); len(page.Records) != 50 || page.Uncommitted != 60 {
		t.Errorf("newest: %d records, %d uncommitted", len(page.Records), page.Uncommitted)
	}
	reversed := slices.Clone(want)
	slices.Reverse(reversed)
	for query, want := range map[string][]string{
		"from=oldest&limit=7": want, "limit=7": reversed, "limit=1000": reversed,
		"key=181": {"181"}, "key=18": nil, "contains=061": nil, "regex=^[03].0$&from=oldest&limit=2": {
			"000", "010", "020", "030", "040", "050", "360", "370", "380", "390"},
		fmt.Sprint("from=@", now+598): {"598", "599"},
	} {
		if got := f.keys(query); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", query, got, want)
		}
	}
}

func TestRecordsLargeAndOutOfOrder(t *testing.T) {
	f, random := newRecordsFixture(t, 2), rand.New(rand.NewPCG(3, 4))
	producer := f.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
	tail := f.page("from=live")
	var want []string
	for n := range 60 { // partition 0 exceeds a backward window
		want = append(want, fmt.Sprintf("%02d", n))
		r := kgo.KeyStringRecord(want[n], strings.Repeat("€", 300_000))
		r.Partition, r.Timestamp = int32(n/50), time.Now().Add(-time.Duration(random.IntN(99))*time.Second)
		f.ok(producer.ProduceSync(t.Context(), r).First())
	}
	for _, query := range []string{"", "&limit=9&budget_ms=1", "&limit=9&from=oldest"} {
		if got := slices.Sorted(slices.Values(f.keys("preview=4" + query))); !slices.Equal(got, want) {
			t.Errorf("%s: %v", query, got)
		}
	}
	f.want("GET /topics/t/records?preview=4&limit=1", "", 200, `"value":"€","truncated_from":900002`)
	if page := f.page("partition=1"); len(page.Records) != 4 || page.Remaining != 6 {
		t.Errorf("a page has %d large records and leaves %d", len(page.Records), page.Remaining)
	}
	tail = f.page("preview=4&cursor=" + tail.Cursor)
	if tail.Skipped < 55 || len(tail.Records)+int(tail.Skipped) != 60 {
		t.Errorf("the tail has %d records and skipped %d", len(tail.Records), tail.Skipped)
	}

	// Records are deleted under a cursor, and under an export that waits for its client.
	cursor := f.page("from=0&partition=0&limit=1&preview=4").Cursor
	export, err := http.Get(f.url + "/topics/t/records/export?partition=0")
	f.ok(nil, err)
	defer func() { _ = export.Body.Close() }()
	f.ok(kadm.NewClient(producer).DeleteRecords(t.Context(), kadm.Offsets{"t": {0: {Topic: "t", At: 49}}}))
	f.want("GET /topics/t/records?preview=4&cursor="+cursor, "", 200, `"key":"49"`, `"skipped":48`)
	if text, err := io.ReadAll(export.Body); err == nil || !strings.Contains(string(text), "INCOMPLETE EXPORT") {
		t.Errorf("the export ended after %d bytes with %v", len(text), err)
	}
}

func TestRecordsExportAndImport(t *testing.T) {
	f := newRecordsFixture(t, 1)
	parts := []string{`"key":null,"value":""`, `"key":"","value":"null"`, `"key":"=1+1","value_base64":"/w=="`,
		`"key":"null","value":null,"headers":[{"key":"h","value":null},{"key":"h","value":""}]`}
	f.header.Set("Content-Type", "application/x-www-form-urlencoded") // curl -d
	f.want("POST /topics/t/records", "[{"+strings.Join(parts, "},{")+"}]", 200, `"offset":0,"records":4`)
	file := f.want("GET /topics/t/records/export", "", 200, parts...)
	f.want("GET /topics/t/records/export?format=csv", "", 200, ",,null,,text,", ",'=1+1,text,")
	f.cluster.CreateTopic("u", 1)
	for bad, why := range map[string]string{
		`{"value":1,"timestamp":253402300799000}`: "outside the years",
		`{"valeu":1}`: "line 5: unknown field", `{"value":`: "line 5: invalid JSON", `]`: "unexpected data",
		`{"value":1,"partition":1}`: "no partition 1", `{"value":"","truncated_from":9}`: "truncated_from",
		`{"value":"` + strings.Repeat("x", 1100_000) + `"}`: "max.message.bytes",
	} {
		f.want("POST /topics/u/records", file+bad, 400, why)
	}
	f.want("POST /topics/u/records", `[{"value":1}`, 400, "line 1")
	f.want("POST /topics/u/records", "", 400, "no records")
	f.want("POST /topics/u/records?dry_run=true&repartition=true", `{"value":1,"partition":7}`, 200, `"records":1`)
	f.want("POST /topics/u/records", "\ufeff"+strings.ReplaceAll(file, "\n", "\r\n\r\n"), 200)
	if got := f.want("GET /topics/u/records/export", "", 200); got != strings.ReplaceAll(file, `"t"`, `"u"`) {
		t.Errorf("exported %s, imported %s", file, got)
	}
	for query, status := range map[string]int{"from=x": 400, "cursor=AA": 400, "regex=(": 400, "regex=a{999}": 400,
		"partition=1": 404, "cursor=" + f.page("limit=1").Cursor: 400} {
		f.want("GET /topics/u/records?"+query, "", status)
	}
	f.want("GET /topics/absent/records", "", 404)
	f.want("POST /topics/absent/records", file, 404)
	topics, err := kadm.NewClient(f.client()).ListTopics(t.Context())
	groups, groupsErr := kadm.NewClient(f.client()).ListGroups(t.Context())
	if err != nil || groupsErr != nil || len(topics) != 2 || len(groups) != 0 {
		t.Errorf("browsing left topics %v and groups %v: %v, %v", topics.Names(), groups, err, groupsErr)
	}
}

// schemaOutage fails the requests for schema 9.
type schemaOutage struct{}

func (schemaOutage) RoundTrip(r *http.Request) (*http.Response, error) {
	if strings.HasSuffix(r.URL.Path, "/ids/9") {
		return nil, io.ErrUnexpectedEOF
	}
	return http.DefaultTransport.RoundTrip(r)
}

func TestRecordsWithSchemas(t *testing.T) {
	f := newRecordsFixture(t, 1)
	url := f.cluster.SchemaRegistry()
	api := serve(t, f.cluster, func(c *Config) {
		c.Registry = Upstream{URL: func() string { return url }, Transport: schemaOutage{}}
	})
	registry, err := sr.NewClient(sr.URLs(url))
	f.ok(nil, err)
	f.ok(registry.CreateSchema(t.Context(), "t-value", sr.Schema{Schema: `"long"`}))
	api.want("POST /topics/t/records?schema=absent", `{"value":1}`, 404)
	api.want("POST /topics/t/records?schema=t-value", `{"value":"x"}`, 400, "does not match")
	api.want("POST /topics/t/records?schema=t-value", `{"key_base64":"AAAAAAkC","value":9007199254740993}`, 200)
	api.want("GET /topics/t/records?decode=true&contains=740993", "", 200, `"value":9007199254740993`, `"key_error"`)
	api.want("GET /topics/t/records?decode=true&contains=740993&raw=true", "", 200, `"value_base64":"AAAAAA`)
	api.want("GET /topics/t/records/export?decode=true&key=1", "", 503)
	api.want("GET /topics/t/records?decode=true&preview=99", "", 200, `"value":"9007199254740993"`)
}

func TestRecordsNameMissingPartitions(t *testing.T) {
	f := newRecordsFixture(t, 1, troupetest.Nodes(3))
	f.ok(kadm.NewClient(f.client()).CreateTopic(t.Context(), 3, 1, nil, "u"))
	for p := range 3 {
		f.cluster.Leader("u", p)
		f.want("POST /topics/u/records", fmt.Sprintf(`{"partition":%d,"value":"v%[1]d"}`, p), 200)
	}
	f.cluster.Stop(f.cluster.Leader("u", 1))
	f.want("GET /topics/u/records", "", 200, "v0", "v2", `"missing":["partition 1`)
	f.want("GET /topics/u/records/export?partition=1", "", 502, "partition 1")
	export, err := http.Get(f.url + "/topics/u/records/export")
	f.ok(nil, err)
	defer func() { _ = export.Body.Close() }()
	text, err := io.ReadAll(export.Body)
	for _, want := range []string{"v0", "v2", "INCOMPLETE EXPORT: cannot read partition 1"} {
		if err == nil || !strings.Contains(string(text), want) {
			t.Errorf("the export ended with %v and lacks %q:\n%s", err, want, text)
		}
	}
}

func TestRecordsNewestAfterCompaction(t *testing.T) {
	f := newRecordsFixture(t, 1, troupetest.Set("log.cleanup.policy", "compact"), troupetest.Set("log.roll.ms", "1"),
		troupetest.Set("log.cleaner.backoff.ms", "10"), troupetest.Set("log.cleaner.min.cleanable.ratio", "0"))
	f.want("POST /topics/t/records", `{"value":1}`, 400, "needs a key")
	var input strings.Builder
	for n := range 60 {
		fmt.Fprintf(&input, `{"key":%d,"value":1}%s`, n, strings.Repeat(`{"key":"x","value":1}`, 30))
	}
	f.want("POST /topics/t/records", input.String(), 200)
	for deadline := time.Now().Add(time.Minute); len(f.keys("from=0:1800&limit=1000")) > 60; {
		time.Sleep(50 * time.Millisecond)
		if time.Now().After(deadline) {
			t.Fatal("the topic was not compacted")
		}
		f.want("POST /topics/t/records", `{"key":"x","value":null}`, 200) // rolls the segment
	}
	if page := f.page(""); len(page.Records) != 50 || len(f.keys("key=0")) != 1 {
		t.Errorf("the newest page has %d records", len(page.Records))
	}
}

func TestRecordsWithTimestampsOutOfOrder(t *testing.T) {
	f, now := newRecordsFixture(t, 2), time.Now()
	var records []*kgo.Record
	add := func(partition int32, key string, age time.Duration) {
		records = append(records, &kgo.Record{Key: []byte(key), Partition: partition, Timestamp: now.Add(-age)})
	}
	add(0, "a", 90*time.Minute)
	add(0, "latest", 0)
	add(0, "yesterday", 24*time.Hour)
	add(0, "b", 80*time.Minute)
	for range 20 {
		add(1, "other", time.Minute)
	}
	f.ok(f.client().ProduceSync(t.Context(), records...).First())
	for query, want := range map[string][]string{
		"from=@-2h:-1h&limit=1": {"a", "b"}, "from=@:-1h&limit=1": {"a", "yesterday", "b"},
		"from=@-2h&partition=0&limit=1": {"a", "latest", "b"},
	} {
		if got := f.keys(query); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", query, got, want)
		}
	}
	f.want("GET /topics/t/records?limit=5", "", 200, `"key":"latest"`)
}
