package s3

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	"github.com/minio/minio-go/v7"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/connecttest"
	"github.com/troupe-broker/troupe/actors/internal/cloudhttp"
	"github.com/troupe-broker/troupe/actors/testkit"
)

var event = &connect.Schema{Type: connect.TypeStruct, Name: "event", Fields: []connect.Field{{Name: "n", Schema: connect.Int64Schema}, {Name: "kind", Schema: connect.StringSchema}}}

var zero = connect.Partition{Topic: "t"}

func record(offset int64) connect.Record {
	return connect.Record{Topic: "t", Original: zero, Offset: offset, Timestamp: offset * 1000,
		Value: connect.Data{Schema: event, Value: connect.NewStruct(event).Set("n", offset).Set("kind", string(rune('a'+offset%3)))}}
}

func records(from, to int64) (all []connect.Record) {
	for i := from; i < to; i++ {
		all = append(all, record(i))
	}
	return all
}

// bucket is an S3 server with a bucket, that can be told to fail.
type bucket struct {
	t      testing.TB
	url    string
	broken func(*http.Request) int // the status of an answer; 0: none of its own
}

func newBucket(t testing.TB) *bucket {
	b := &bucket{t: t}
	backend := s3mem.New()
	if err := backend.CreateBucket("bucket"); err != nil {
		t.Fatal(err)
	}
	real := gofakes3.New(backend, gofakes3.WithLogger(gofakes3.DiscardLog())).Server()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if b.broken != nil {
			if status := b.broken(r); status != 0 {
				io.Copy(io.Discard, r.Body)
				w.WriteHeader(status)
				return
			}
		}
		real.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	b.url = server.URL
	return b
}

func (b *bucket) config(settings connect.Settings, own connect.Config) connect.Config {
	config := connect.Config{"s3.bucket.name": "bucket", "store.url": b.url, "aws.access.key.id": "id", "aws.secret.access.key": "secret", "s3.poll.interval.ms": "1"}
	maps.Copy(config, own)
	return settings.Filled(config)
}

func (b *bucket) sink(own connect.Config) *sink {
	b.t.Helper()
	config := b.config(Sink.Settings, own)
	if wrong := Sink.Check(b.t.Context(), config); wrong != nil {
		b.t.Fatal(wrong)
	}
	s := &sink{}
	b.t.Cleanup(s.Stop)
	if err := s.Start(b.t.Context(), connect.SinkTask{Config: config, Log: slog.New(slog.DiscardHandler), Report: func(_ connect.Record, err error) error { return err }}); err != nil {
		b.t.Fatal(err)
	}
	s.Open(b.t.Context(), []connect.Partition{zero})
	return s
}

func (b *bucket) put(s *sink, records []connect.Record) {
	b.t.Helper()
	if err := s.Put(b.t.Context(), records); err != nil {
		b.t.Fatal(err)
	}
}

func (b *bucket) safe(s *sink, want int64) {
	b.t.Helper()
	safe, err := s.Flush(b.t.Context())
	if err != nil || safe == nil || safe[zero] != want {
		b.t.Errorf("offsets to commit: %v (%v), want %d", safe, err, want)
	}
}

func (b *bucket) keys() []string { return slices.Sorted(maps.Keys(b.contents())) }

func (b *bucket) contents() map[string]string {
	s, err := newStore(b.config(Sink.Settings, nil))
	if err != nil {
		b.t.Fatal(err)
	}
	all := map[string]string{}
	for o := range s.client.API.ListObjectsIter(b.t.Context(), "bucket", minio.ListObjectsOptions{Recursive: true}) {
		body, _, _, err := s.client.API.GetObject(b.t.Context(), "bucket", o.Key, minio.GetObjectOptions{})
		if err != nil {
			b.t.Fatal(err)
		}
		content, _ := io.ReadAll(body)
		all[o.Key] = string(content)
	}
	return all
}

// read answers the values that the source finds.
func (b *bucket) read(kept connect.Position, want int) (values []string) {
	b.t.Helper()
	s := &source{}
	defer s.Stop()
	err := s.Start(b.t.Context(), connect.SourceTask{Config: b.config(Source.Settings, nil), Offset: func(p connect.Position) connect.Position { return kept }})
	for end := time.Now().Add(testkit.Timeout); err == nil && len(values) < want && time.Now().Before(end); {
		var found []connect.Record
		found, err = s.Poll(b.t.Context())
		for _, r := range found {
			switch v := r.Value.Value.(type) {
			case *connect.Struct:
				values = append(values, fmt.Sprint(v.Get("n")))
			case map[string]any:
				values = append(values, fmt.Sprint(v["n"]))
			default:
				values = append(values, fmt.Sprintf("%s", v))
			}
		}
	}
	if err != nil {
		b.t.Fatal(err)
	}
	return values
}

func numbers(from, to int) (all []string) {
	for i := from; i < to; i++ {
		all = append(all, fmt.Sprint(i))
	}
	return all
}

func TestWhatWasWrittenIsReadInItsOrder(t *testing.T) {
	for extension, settings := range map[string]connect.Config{
		".json": {}, ".json.gz": {"s3.compression.type": "gzip"}, ".json.zst": {"s3.compression.type": "zstd"}, ".snappy.parquet": {"format.class": "io.confluent.connect.s3.format.parquet.ParquetFormat"},
	} {
		t.Run(extension, func(t *testing.T) {
			b := newBucket(t)
			settings["flush.size"] = "10"
			s := b.sink(settings)
			b.safe(s, 0)
			b.put(s, records(0, 25))
			b.safe(s, 20)
			want := []string{"topics/t/partition=0/t+0+0000000000" + extension, "topics/t/partition=0/t+0+0000000010" + extension}
			if keys := b.keys(); !slices.Equal(keys, want) {
				t.Errorf("there are %v, want %v", keys, want)
			}
			values := b.read(nil, 20)
			if !slices.Equal(values, numbers(0, 20)) {
				t.Errorf("read %v", values)
			}
			values = b.read(connect.Position{"object": "10", "records": "3"}, 7)
			if !slices.Equal(values, numbers(13, 20)) {
				t.Errorf("read %v behind 13", values)
			}
		})
	}
}

func TestObjectsAreReadWhateverTheirNamesEndIn(t *testing.T) {
	for _, extension := range []string{"", ".TXT", ".ld-json", "_raw"} {
		b := newBucket(t)
		s := b.sink(connect.Config{"format.class": "ByteArrayFormat", "format.bytearray.extension": extension, "flush.size": "1"})
		b.put(s, []connect.Record{{Topic: "t", Original: zero, Value: connect.Data{Value: "x"}}})
		b.safe(s, 1)
		if values := b.read(nil, 1); !slices.Equal(values, []string{"x"}) {
			t.Errorf("of %v comes %v", b.keys(), values)
		}
	}
}

func TestAValueThatTakesSeveralLinesIsWarnedOf(t *testing.T) {
	for format, warns := range map[string]bool{"ByteArrayFormat": true, "JsonFormat": false} {
		b := newBucket(t)
		s := b.sink(connect.Config{"format.class": format, "flush.size": "9"})
		var log strings.Builder
		s.task.Log = slog.New(slog.NewTextHandler(&log, nil))
		for i, value := range []string{"a", "a\nb"} {
			r := connect.Record{Topic: "t", Original: zero, Offset: int64(i), Value: connect.Data{Value: value}}
			b.put(s, []connect.Record{r})
			if strings.Contains(log.String(), "line feeds") != (warns && i == 1) {
				t.Errorf("%s, %q: the log has %q", format, value, log.String())
			}
		}
	}
}

func TestATaskThatBeginsAgainReplacesWhatWasNotCommitted(t *testing.T) {
	b := newBucket(t)
	settings := connect.Config{"flush.size": "7", "rotate.interval.ms": "5000", "partitioner.class": "io.confluent.connect.storage.partitioner.FieldPartitioner", "partition.field.name": "kind"}
	s := b.sink(settings)
	b.put(s, records(0, 19))
	first := b.keys()
	again := b.sink(settings)
	for i := range int64(19) { // in other portions
		b.put(again, records(i, i+1))
	}
	b.put(again, records(19, 40))
	if keys := b.keys(); len(first) == 0 || !slices.Equal(keys[:3], first[:3]) {
		t.Errorf("the first task had %v, the second one %v", first, keys)
	}
	b.safe(again, 35)
	values := b.read(nil, 35)
	slices.Sort(values) // each directory has its own
	want := numbers(0, 35)
	slices.Sort(want)
	if !slices.Equal(values, want) {
		t.Errorf("read %v", values)
	}
}

func TestFailuresOfTheServerPass(t *testing.T) {
	b := newBucket(t)
	s := b.sink(connect.Config{"flush.size": "10"})
	b.broken = func(r *http.Request) int {
		if r.Method == http.MethodPut {
			return http.StatusServiceUnavailable
		}
		return 0
	}
	err := s.Put(t.Context(), records(0, 15))
	if !errors.Is(err, connect.ErrRetriable) {
		t.Fatalf("a server that answers 503: %v", err)
	}
	if _, err := s.Flush(t.Context()); !errors.Is(err, connect.ErrRetriable) {
		t.Errorf("a flush meanwhile: %v", err)
	}
	b.broken = nil
	b.put(s, records(0, 15))
	b.safe(s, 10)
	b.broken = func(*http.Request) int { return http.StatusForbidden }
	if err := s.Put(t.Context(), records(15, 25)); err == nil || errors.Is(err, connect.ErrRetriable) {
		t.Errorf("a server that refuses: %v", err)
	}
	b.broken = nil
	if values := b.read(nil, 10); !slices.Equal(values, numbers(0, 10)) {
		t.Errorf("read %v", values)
	}
}

func TestAServerThatStallsIsAskedAgain(t *testing.T) {
	b := newBucket(t)
	s := b.sink(connect.Config{"flush.size": "10"})
	s.store.timeout = 50 * time.Millisecond
	var awake atomic.Bool
	b.broken = func(r *http.Request) int {
		if awake.Load() {
			return 0
		}
		io.Copy(io.Discard, r.Body) // only then the server sees that the client is gone
		<-r.Context().Done()
		return http.StatusInternalServerError
	}
	if err := s.Put(t.Context(), records(0, 10)); !errors.Is(err, connect.ErrRetriable) {
		t.Errorf("got %v", err)
	}
	awake.Store(true)
	s.store.timeout = time.Minute
	b.put(s, nil)
	b.safe(s, 10)
}

// TestAnObjectThatStallsIsGivenUp has a server that stops in the middle of an object, behind whose first records a task begins again.
func TestAnObjectThatStallsIsGivenUp(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
		w.Header().Set("Content-Length", "1000")
		fmt.Fprint(w, "1\n")
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	}))
	defer server.Close()
	for _, extension := range []string{".json", ".parquet"} {
		b := &bucket{t: t, url: server.URL}
		s := &source{}
		defer s.Stop()
		kept := func(connect.Position) connect.Position { return connect.Position{"object": 0, "records": 5} }
		if err := s.Start(t.Context(), connect.SourceTask{Config: b.config(Source.Settings, nil), Offset: kept}); err != nil {
			t.Fatal(err)
		}
		s.store.timeout = 50 * time.Millisecond
		s.queue = []named{{key: "t+0+0" + extension, partition: zero, extension: extension}}
		if _, err := s.Poll(t.Context()); !errors.Is(err, connect.ErrRetriable) {
			t.Errorf("%s: got %v", extension, err)
		}
	}
}

func TestLargeObjectsAreUploadedInParts(t *testing.T) {
	b := newBucket(t)
	parts := 0
	b.broken = func(r *http.Request) int {
		if r.URL.Query().Has("partNumber") {
			if parts++; parts == 2 {
				return 503
			}
		}
		return 0
	}
	s := b.sink(connect.Config{"flush.size": "7", "format.class": "ByteArrayFormat", "s3.part.size": fmt.Sprint(partMin)})
	large := strings.Repeat("x", 3<<20)
	for i := range int64(7) {
		r := record(i)
		r.Value = connect.Data{Schema: connect.BytesSchema, Value: []byte(fmt.Sprint(i, large))}
		b.put(s, []connect.Record{r})
		if kept := s.partitions[zero].files["partition=0"]; kept != nil && kept.object.kept.Len() > 9<<20 {
			t.Errorf("%d bytes are in memory", kept.object.kept.Len())
		}
	}
	b.safe(s, 7)
	values := b.read(nil, 7)
	for i, v := range values {
		if v != fmt.Sprint(i, large) {
			t.Errorf("value %d has %d bytes", i, len(v))
		}
	}
	if len(values) != 7 || parts < 4 {
		t.Errorf("%d values, %d parts", len(values), parts)
	}
}

func TestATopicThatWasMadeAnewIsNoOldOne(t *testing.T) {
	b := newBucket(t)
	s := b.sink(connect.Config{"flush.size": "10"})
	b.put(s, records(0, 15))
	if err := s.Put(t.Context(), records(0, 1)); err == nil || !strings.Contains(err.Error(), "topics.dir") || errors.Is(err, connect.ErrRetriable) {
		t.Errorf("the first record of a new topic: %v", err)
	}
}

func TestObjectsAreCompleteByTheClock(t *testing.T) {
	b := newBucket(t)
	s := b.sink(connect.Config{"flush.size": "1000", "rotate.schedule.interval.ms": "3600000"})
	b.put(s, records(0, 3))
	b.safe(s, 0)
	s.partitions[zero].put = time.Now().Add(-time.Hour)
	b.safe(s, 3)
}

func TestDirectoriesByTime(t *testing.T) {
	at := time.Date(2024, 3, 31, 0, 59, 0, 0, time.UTC) // an hour before Berlin's clocks skip one
	for want, config := range map[string]connect.Config{
		"year=2024/month=03/day=31/hour=00": {"partitioner.class": "HourlyPartitioner"},
		"year=2024/month=03/day=31":         {"partitioner.class": "x.DailyPartitioner", "timezone": "Europe/Berlin"},
		"dt=20240331-0145":                  {"partitioner.class": "TimeBasedPartitioner", "timezone": "Europe/Berlin", "path.format": "'dt='yyyyMMdd-HHmm", "partition.duration.ms": "900000"},
		"year=1970/month=01/day=01/hour=00": {"partitioner.class": "HourlyPartitioner", "timestamp.extractor": "RecordField", "timestamp.field": "n"},
		"kind=b/n=7":                        {"partitioner.class": "FieldPartitioner", "partition.field.name": "kind, n"},
		"partition=0":                       {},
	} {
		by, err := partitionerOf(Sink.Settings.Filled(config))
		if err != nil {
			t.Fatalf("%v: %v", config, err)
		}
		r := record(7)
		r.Timestamp = at.UnixMilli()
		if got, err := by(&r); got != want || err != nil {
			t.Errorf("%v: %s, %v; want %s", config, got, err, want)
		}
	}
	for _, path := range []string{"", "'open", "QQ"} {
		if _, err := partitionerOf(Sink.Settings.Filled(connect.Config{"partitioner.class": "TimeBasedPartitioner", "partition.duration.ms": "1", "path.format": path})); err == nil {
			t.Errorf("path.format=%s is taken", path)
		}
	}
}

func TestAFieldThatIsNullHasADirectory(t *testing.T) {
	by, err := byField([]string{"kind"})
	if err != nil {
		t.Fatal(err)
	}
	if got, err := by(&connect.Record{Value: connect.Data{Schema: event, Value: connect.NewStruct(event)}}); got != "kind=null" || err != nil {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestCrashesLeaveNoTraces(t *testing.T) {
	var all []connect.Record
	for i := range int64(9) {
		all = append(all, connect.Record{Topic: "t", Partition: int32(i % 2), Value: record(i).Value, Timestamp: i})
	}
	connecttest.OnceThroughCrashes(t, all, func(t testing.TB) connecttest.Target {
		b := newBucket(t)
		config := b.config(nil, connect.Config{"flush.size": "2"})
		delete(config, "s3.poll.interval.ms")
		return connecttest.Target{Plugin: Sink, Config: config, Has: func() any { return b.contents() }}
	})
}

func TestReadingGoesOnAnywhere(t *testing.T) {
	b := newBucket(t)
	b.put(b.sink(connect.Config{"flush.size": "4"}), records(0, 12))
	connecttest.ResumesAnywhere(t, Source, b.config(nil, connect.Config{"record.batch.max.size": "3"}), 12)
}

func TestAnOffsetFarBehindTheEndOfAnObject(t *testing.T) {
	b := newBucket(t)
	b.put(b.sink(connect.Config{"flush.size": "2"}), records(0, 4))
	if got := b.read(connect.Position{"object": int64(0), "records": int64(1 << 62)}, 2); !slices.Equal(got, numbers(2, 4)) {
		t.Errorf("read %v", got)
	}
}

func TestABucketThatIsNotThere(t *testing.T) {
	b := newBucket(t)
	if wrong := Sink.Check(t.Context(), b.config(Sink.Settings, connect.Config{"s3.bucket.name": "other", "flush.size": "1"})); len(wrong["s3.bucket.name"]) != 1 {
		t.Errorf("got %v", wrong)
	}
}

// TestAnObjectThatAListingHasMissedIsRead has two objects appear while a listing is between their directories.
func TestAnObjectThatAListingHasMissedIsRead(t *testing.T) {
	b := newBucket(t)
	s := &source{}
	defer s.Stop()
	if err := s.Start(t.Context(), connect.SourceTask{Config: b.config(Source.Settings, nil), Offset: func(connect.Position) connect.Position { return nil }}); err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"topics/t/kind=z/t+0+0000000001.json", "topics/t/kind=a/t+0+0000000000.json"} {
		o := &object{store: s.store, key: key}
		fmt.Fprintln(o, 1)
		if err := errors.Join(o.complete(t.Context()), s.look(t.Context())); err != nil {
			t.Fatal(err)
		}
	}
	if len(s.queue) != 2 || s.queue[0].offset != 0 {
		t.Errorf("to be read are %v", s.queue)
	}
}

func TestAListingThatStallsIsGivenUp(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, "<ListBucketResult>")
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	}))
	defer server.Close()
	b, s := &bucket{t: t, url: server.URL}, &source{}
	if err := s.Start(t.Context(), connect.SourceTask{Config: b.config(Source.Settings, nil)}); err != nil {
		t.Fatal(err)
	}
	s.store.timeout = 50 * time.Millisecond
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	if _, err := s.Poll(ctx); !errors.Is(err, connect.ErrRetriable) || ctx.Err() != nil {
		t.Errorf("got %v, and the task: %v", err, ctx.Err())
	}
}

// TestObjectsThatAreHalfCompleteTakeNoMore has a flush fail between two objects. A task goes on after that if the flush was for partitions that go.
func TestObjectsThatAreHalfCompleteTakeNoMore(t *testing.T) {
	b := newBucket(t)
	s := b.sink(connect.Config{"flush.size": "100", "rotate.schedule.interval.ms": "3600000", "partitioner.class": "FieldPartitioner", "partition.field.name": "kind"})
	b.put(s, records(0, 2))
	s.schedule = time.Nanosecond
	b.broken = func(r *http.Request) int {
		if strings.Contains(r.URL.Path, "kind=b") {
			return http.StatusServiceUnavailable
		}
		return 0
	}
	if _, err := s.Flush(t.Context()); !errors.Is(err, connect.ErrRetriable) {
		t.Fatal(err)
	}
	b.broken = nil
	b.put(s, records(2, 5))
	b.safe(s, 5)
	if all := fmt.Sprint(b.contents()); strings.Count(all, "\n") != 5 {
		t.Errorf("five records are committed, and there is %s", all)
	}
}

func TestWhatAServerSendsTakesBoundedMemory(t *testing.T) {
	content := strings.Repeat(strings.Repeat(" ", pollBytes/2)+"\n", cloudhttp.ResponseMax/(pollBytes/2))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.ServeContent(w, r, "", time.Now(), strings.NewReader(content))
	}))
	defer server.Close()
	s := &source{}
	defer s.Stop()
	if err := s.Start(t.Context(), connect.SourceTask{Config: (&bucket{t: t, url: server.URL}).config(Source.Settings, nil), Offset: func(connect.Position) connect.Position { return nil }}); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Poll(t.Context()); !strings.Contains(fmt.Sprint(err), "exceeds") {
		t.Errorf("a listing: %v", err)
	}
	s.queue = []named{{key: "t+0+0.bin", partition: zero, extension: ".bin"}}
	for range 2 {
		if records, err := s.Poll(t.Context()); len(records) != 2 {
			t.Errorf("%d long lines at a time, %v", len(records), err)
		}
	}
	if _, err := nextLine(bufio.NewReader(strings.NewReader(content)), 10_000); !strings.Contains(fmt.Sprint(err), "more than") {
		t.Errorf("a line: %v", err)
	}
}

// Confluent's sink writes them beside the values with store.kafka.keys and store.kafka.headers.
func TestObjectsOfKeysAndHeadersAreNoValues(t *testing.T) {
	b := newBucket(t)
	s, err := newStore(b.config(Sink.Settings, nil))
	if err != nil {
		t.Fatal(err)
	}
	for i, key := range []string{"0.headers.json", "0.json", "0.keys.json", "1.headers.json", "1.json", "1.keys.json"} {
		o := &object{store: s, key: "topics/t/partition=0/t+0+000000000" + key}
		fmt.Fprintf(o, "\"%d\"\n", i)
		if err := o.complete(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if values := b.read(nil, 2); !slices.Equal(values, []string{"1", "4"}) {
		t.Errorf("read %q", values)
	}
}
