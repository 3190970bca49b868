package web

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/connecttest"
)

// server remembers requests, and answers by a function that it calls for one after the other.
type server struct {
	*httptest.Server
	mu   sync.Mutex
	seen []string
}

func serve(t testing.TB, answer func(w http.ResponseWriter, r *http.Request, body string)) *server {
	s := &server{}
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		b, _ := io.ReadAll(r.Body)
		s.mu.Lock()
		defer s.mu.Unlock()
		s.seen = append(s.seen, r.Method+" "+r.URL.RequestURI()+" "+string(b))
		answer(w, r, string(b))
	}))
	t.Cleanup(s.Close)
	return s
}

func (s *server) expect(t *testing.T, want ...string) {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if !reflect.DeepEqual(s.seen, want) {
		t.Errorf("got %q, want %q", s.seen, want)
	}
	s.seen = nil
}

func fine(http.ResponseWriter, *http.Request, string) {}

func text(topic, key, value string) connect.Record {
	return connect.Record{Topic: topic, Key: connect.Data{Schema: connect.StringSchema, Value: key}, Value: connect.Data{Schema: connect.StringSchema, Value: value}}
}

func TestSinkSendsEachRecordOrManyAtATime(t *testing.T) {
	s := serve(t, fine)
	one := connecttest.StartSink(t, Sink, connect.Config{"http.url": s.URL + "/${topic}/${key}", "behavior.on.null.values": "delete"})
	one.Put(text("a", "k/1", "x"), connect.Record{Topic: "a", Key: connect.Data{Value: int64(2)}, Value: connect.Data{Value: map[string]any{"n": int64(5)}}})
	one.Put(connect.Record{Topic: "a", Key: connect.Data{Value: int64(2)}})
	s.expect(t, "POST /a/k%2F1 x", `POST /a/2 {"n":5}`, "DELETE /a/2 ")

	many := connecttest.StartSink(t, Sink, connect.Config{
		"http.url": s.URL, "http.method": "PUT", "batching.enabled": "true", "batch.max.size": "2", "batch.prefix": "[", "batch.separator": ",", "batch.suffix": "]",
	})
	many.Put(text("a", "", "1"), text("a", "", "2"), connect.Record{Topic: "a"}, text("a", "", "3"))
	s.expect(t, "PUT / [1,2]", "PUT / [3]")
}

func TestARecordThatAServerRefusesIsFoundInABatch(t *testing.T) {
	var taken []string
	s := serve(t, func(w http.ResponseWriter, _ *http.Request, body string) {
		if strings.Contains(body, "bad") {
			http.Error(w, "no bad ones", http.StatusUnprocessableEntity)
			return
		}
		taken = append(taken, strings.Fields(body)...)
	})
	sink := connecttest.StartSink(t, Sink, connect.Config{"http.url": s.URL, "batching.enabled": "true"})
	sink.Put(text("a", "", "1"), text("a", "", "2"), text("a", "", "bad3"), text("a", "", "4"), text("a", "", "bad5"), text("a", "", "6"))
	if want := []string{"1", "2", "4", "6"}; !reflect.DeepEqual(taken, want) || len(sink.Refused()) != 2 {
		t.Errorf("the server took %q, want %q; refused were %v", taken, want, sink.Refused())
	}
}

func TestServersThatAreBusyAreAskedAgain(t *testing.T) {
	t.Parallel()
	tries, first := 0, time.Time{}
	s := serve(t, func(w http.ResponseWriter, _ *http.Request, _ string) {
		if tries++; tries == 1 {
			first = time.Now()
			w.Header().Set("Retry-After", "1")
			w.WriteHeader(http.StatusTooManyRequests)
		} else if time.Since(first) < 900*time.Millisecond {
			t.Error("asked again before the time that it said")
		}
	})
	sink := connecttest.StartSink(t, Sink, connect.Config{"http.url": s.URL})
	sink.Put(text("a", "", "1"))
	s.expect(t, "POST / 1", "POST / 1")
}

// TestAServerThatSometimesFailsGetsAllInTime guards that pauses do not grow while records go.
func TestAServerThatSometimesFailsGetsAllInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked, took := 0, 0
		c := &sink{}
		if err := c.Start(t.Context(), connect.SinkTask{Config: Sink.Settings.Filled(connect.Config{"http.url": "http://x"})}); err != nil {
			t.Fatal(err)
		}
		c.http.Transport = transport(func(*http.Request) *http.Response {
			if asked++; asked%3 == 0 {
				return &http.Response{StatusCode: http.StatusServiceUnavailable, Body: http.NoBody}
			}
			took++
			return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}
		})
		records := make([]connect.Record, 300)
		for i := range records {
			records[i] = text("a", "", "x")
			records[i].Offset = int64(i)
		}
		if err := c.Put(t.Context(), records); err != nil || took != len(records) {
			t.Errorf("%d of %d records, %v", took, len(records), err)
		}
	})
}

type transport func(*http.Request) *http.Response

func (f transport) RoundTrip(r *http.Request) (*http.Response, error) { return f(r), nil }

func TestWhatOnlyAnotherConfigurationHelpsEndsTheTask(t *testing.T) {
	for _, status := range []int{
		http.StatusUnauthorized, http.StatusForbidden, http.StatusMethodNotAllowed, http.StatusMovedPermanently,
		http.StatusFound, http.StatusSeeOther, http.StatusNotModified, http.StatusTemporaryRedirect,
	} {
		s := serve(t, func(w http.ResponseWriter, r *http.Request, _ string) {
			w.Header().Set("Location", "/elsewhere")
			w.WriteHeader(status)
		})
		task := &sink{}
		if err := task.Start(t.Context(), connect.SinkTask{Config: Sink.Settings.Filled(connect.Config{"http.url": s.URL})}); err != nil {
			t.Fatal(err)
		}
		err := task.Put(t.Context(), []connect.Record{text("a", "", "1")})
		var blamed *connect.RecordError
		if err == nil || errors.As(err, &blamed) || errors.Is(err, connect.ErrRetriable) {
			t.Errorf("%d: %v", status, err)
		}
		task.Stop()
	}
}

// events is an interface with pages of two, and numbers beyond the precision of floating point.
func events(t testing.TB, n int) *server {
	const first = 9007199254740993
	return serve(t, func(w http.ResponseWriter, r *http.Request, _ string) {
		after, _ := strconv.Atoi(r.URL.Query().Get("after"))
		from, _ := strconv.Atoi(r.URL.Query().Get("from"))
		from = max(from, after-first+1, 0)
		var all []string
		for i := from; i < min(from+2, n); i++ {
			all = append(all, fmt.Sprintf(`{"id":%d,"n":%d}`, first+i, i))
		}
		next := "null"
		if from+2 < n {
			next = fmt.Sprintf(`"?after=%d&from=%d"`, after, from+2)
		}
		fmt.Fprintf(w, `{"events":[%s],"next":%s}`, strings.Join(all, ","), next)
	})
}

func eventsConfig(s *server) connect.Config {
	return connect.Config{
		"http.url": s.URL + "/e?after=${offset}", "topic": "t", "poll.interval.ms": "5", "http.offset.initial": "0",
		"response.records": ".events[]", "response.offset": "if .events == [] then $offset else .events[-1].id end", "response.next": ".next", "record.key": ".id",
	}
}

func TestSourceReadsAllPagesOnce(t *testing.T) {
	t.Parallel()
	s := events(t, 7)
	source := connecttest.StartSource(t, Source, eventsConfig(s))
	var got []any
	for _, r := range source.Read(7) {
		got = append(got, r.Value.Value.(map[string]any)["n"])
	}
	if want := []any{int64(0), int64(1), int64(2), int64(3), int64(4), int64(5), int64(6)}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if more := source.Rest(100 * time.Millisecond); len(more) > 0 {
		t.Errorf("read again: %v", more)
	}
}

func TestSourceGoesOnBetweenPages(t *testing.T) {
	t.Parallel()
	s := events(t, 7)
	source := connecttest.StartSource(t, Source, eventsConfig(s))
	for want := range 3 {
		if r := source.Read(2); r[0].Value.Value.(map[string]any)["n"] != int64(2*want) {
			t.Fatalf("page %d begins with %v", want, r[0].Value.Value)
		}
		source.Restart()
	}
	source.Read(1)
	source.Restart()
	if more := source.Rest(100 * time.Millisecond); len(more) > 0 {
		t.Errorf("read again: %v", more)
	}
}

func TestAnswersThatAreTheSameAreNotReadAgain(t *testing.T) {
	t.Parallel()
	s := serve(t, func(w http.ResponseWriter, r *http.Request, _ string) {
		if w.Header().Set("ETag", `"1"`); r.Header.Get("If-None-Match") == `"1"` {
			w.WriteHeader(http.StatusNotModified)
			return
		}
		fmt.Fprint(w, `[1,2]`)
	})
	source := connecttest.StartSource(t, Source, connect.Config{"http.url": s.URL + "/", "topic": "t", "poll.interval.ms": "5"})
	if all := source.Rest(200 * time.Millisecond); len(all) != 2 || all[1].Value.Value != int64(2) {
		t.Errorf("%v", all)
	}
}

// TestAPageWithoutAnAnswerIsTheLast: the source asks for what is new after it, not for that page for ever.
func TestAPageWithoutAnAnswerIsTheLast(t *testing.T) {
	s := serve(t, func(w http.ResponseWriter, r *http.Request, _ string) {
		if r.URL.Path == "/2" {
			w.WriteHeader(http.StatusNoContent)
			return
		}
		w.Header().Set("Link", `</2>; rel="next"`)
		fmt.Fprintf(w, `[%s]`, r.URL.Query().Get("after"))
	})
	source := connecttest.StartSource(t, Source, connect.Config{
		"http.url": s.URL + "/?after=${offset}", "topic": "t", "poll.interval.ms": "5", "http.offset.initial": "1", "response.offset": ".[0] + 1",
	})
	for i, r := range source.Read(3) {
		if r.Value.Value != int64(i+1) {
			t.Errorf("record %d is %v", i+1, r.Value.Value)
		}
	}
}

func TestWithoutAnExpressionTheAnswerIsTheRecord(t *testing.T) {
	s := serve(t, func(w http.ResponseWriter, _ *http.Request, _ string) { fmt.Fprint(w, `[1,2]`) })
	source := connecttest.StartSource(t, Source, connect.Config{"http.url": s.URL, "topic": "t", "response.records": ""})
	if got := source.Read(1)[0].Value.Value; !reflect.DeepEqual(got, []any{int64(1), int64(2)}) {
		t.Errorf("%v", got)
	}
}

// An answer may lead to somebody else's server, who has no business with the headers.
func TestOtherServersDoNotGetTheHeaders(t *testing.T) {
	got := make(chan string, 2)
	other := serve(t, func(w http.ResponseWriter, r *http.Request, _ string) {
		got <- r.Header.Get("Authorization") + r.Header.Get("X-Key")
		fmt.Fprint(w, `{"n":2}`)
	})
	s := serve(t, func(w http.ResponseWriter, r *http.Request, _ string) {
		got <- r.Header.Get("Authorization") + r.Header.Get("X-Key")
		w.Header().Set("Link", "<"+other.URL+`/2>; rel="next"`)
		fmt.Fprint(w, `{"n":1}`)
	})
	source := connecttest.StartSource(t, Source, connect.Config{
		"http.url": s.URL, "topic": "t", "http.authorization.type": "static", "http.headers.authorization": "secret", "http.headers.additional": "X-Key: too",
	})
	source.Read(2)
	if first, second := <-got, <-got; first != "secrettoo" || second != "" {
		t.Errorf("the server gets %q, the other one %q", first, second)
	}
}

func TestLinksLeadToTheNextPage(t *testing.T) {
	for link, want := range map[string]string{
		"": "", `</1>; rel="first", </2?a=b>; rel="next"`: "/2?a=b", `</3>; title="x"; rel=next`: "/3", `</1>; rel="prev"`: "",
	} {
		if got := linkNext(http.Header{"Link": {link}}); got != want {
			t.Errorf("%s: %q, want %q", link, got, want)
		}
	}
}

func TestRetryAfter(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	for text, want := range map[string]time.Time{
		"": {}, "x": {}, "-5": {}, "120": now.Add(2 * time.Minute), "Fri, 02 Jan 2026 03:05:05 GMT": now.Add(time.Minute),
		"1767323045": now.Add(time.Hour), "Fri, 02 Jan 2099 03:05:05 GMT": now.Add(time.Hour),
	} {
		if got := retryAfter(text, now); !got.Equal(want) {
			t.Errorf("%q: %v, want %v", text, got, want)
		}
	}
}

func TestSettingsThatCannotWork(t *testing.T) {
	wrong := Source.Settings.Check(connect.Config{"http.url": "api.example.com", "topic": "t", "response.next": ".a |", "http.headers.additional": "x"})
	for _, name := range []string{"http.url", "response.next", "http.headers.additional"} {
		if len(wrong[name]) != 1 {
			t.Errorf("%s: %v", name, wrong[name])
		}
	}
}

func TestRecordsOfATopicThatWasMadeAnewAreSent(t *testing.T) {
	s, task := serve(t, fine), &sink{}
	if err := task.Start(t.Context(), connect.SinkTask{Config: Sink.Settings.Filled(connect.Config{"http.url": s.URL})}); err != nil {
		t.Fatal(err)
	}
	defer task.Stop()
	for _, value := range []string{"old", "new"} { // both at offset 0
		if err := task.Put(t.Context(), []connect.Record{text("a", "", value)}); err != nil {
			t.Fatal(err)
		}
	}
	s.expect(t, "POST / old", "POST / new")
}

func TestAKeyNamesNothingButItself(t *testing.T) {
	s := serve(t, fine)
	sink := connecttest.StartSink(t, Sink, connect.Config{"http.url": s.URL + "/items/${key}?id=${key}", "behavior.on.null.values": "delete"})
	for _, key := range []string{"", ".", "..", "1 &all=true"} {
		sink.Put(connect.Record{Topic: "a", Key: connect.Data{Schema: connect.StringSchema, Value: key}})
	}
	s.expect(t, "DELETE /items/1%20%26all%3Dtrue?id=1%20%26all%3Dtrue ")
	if len(sink.Refused()) != 3 {
		t.Errorf("refused were %v", sink.Refused())
	}
}

// A server behind a proxy that ends TLS often names its next page with http.
func TestHeadersDoNotLeaveTLS(t *testing.T) {
	s := &source{}
	config := Source.Settings.Filled(connect.Config{"http.url": "https://x/", "topic": "t", "http.headers.authorization": "secret"})
	if err := s.Start(t.Context(), connect.SourceTask{Config: config, Offset: func(connect.Position) connect.Position { return nil }}); err != nil {
		t.Fatal(err)
	}
	var got []string
	s.http.Transport = transport(func(r *http.Request) *http.Response {
		got = append(got, r.URL.Scheme+" "+r.Header.Get("Authorization"))
		return &http.Response{StatusCode: http.StatusOK, Header: http.Header{"Link": {fmt.Sprintf(`<http://x/%d>; rel="next"`, len(got))}}, Body: io.NopCloser(strings.NewReader("[]"))}
	})
	for range 2 {
		if _, err := s.Poll(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if want := []string{"https secret", "http "}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOffsetsHaveNoSecretsAndOutliveThem(t *testing.T) {
	s := serve(t, func(w http.ResponseWriter, r *http.Request, _ string) {
		w.Header().Set("Link", fmt.Sprintf(`<%sx?%s>; rel="next"`, r.URL.Path, r.URL.RawQuery))
		fmt.Fprint(w, `[1]`)
	})
	kept := map[string]connect.Position{}
	for _, secret := range []string{"secret1", "secret2"} {
		pollOnce(t, strings.Replace(s.URL, "//", "//me:"+secret+"@", 1)+"/?key="+secret, kept)
	}
	if strings.Contains(fmt.Sprint(kept), "secret") {
		t.Errorf("kept is %v", kept)
	}
	s.expect(t, "GET /?key=secret1 ", "GET /x?key=secret2 ")
}

func TestAdditionalHeadersAreSecrets(t *testing.T) {
	wrong := Sink.Settings.Check(connect.Config{"http.headers.additional": "X-Key:secret1,secret2"})["http.headers.additional"]
	if len(wrong) != 1 || strings.Contains(wrong[0], "secret") {
		t.Errorf("%q", wrong)
	}
}

func TestOffsetsDoNotHaveThePath(t *testing.T) {
	s := serve(t, func(w http.ResponseWriter, r *http.Request, _ string) {
		w.Header().Set("Link", fmt.Sprintf(`<%sx>; rel="next"`, r.URL.Path))
		fmt.Fprint(w, `[1]`)
	})
	kept := map[string]connect.Position{}
	for _, path := range []string{"/me/me-hush1/all", "/me/me-hush1/all", "/me/me-hush2/all"} { // another path may be another list
		pollOnce(t, strings.Replace(s.URL, "//", "//me:hush@", 1)+path, kept)
	}
	if strings.Contains(fmt.Sprint(kept), "hush") {
		t.Errorf("kept is %v", kept)
	}
	s.expect(t, "GET /me/me-hush1/all ", "GET /me/me-hush1/allx ", "GET /me/me-hush2/all ")
}

// pollOnce has a task begin at the offsets that are kept, and keeps that of its first record.
func pollOnce(t *testing.T, url string, kept map[string]connect.Position) {
	t.Helper()
	task, config := &source{}, connect.Config{"http.url": url, "topic": "t"}
	if err := task.Start(t.Context(), connect.SourceTask{Config: Source.Settings.Filled(config), Offset: func(p connect.Position) connect.Position { return kept[fmt.Sprint(p)] }}); err != nil {
		t.Fatal(err)
	}
	records, err := task.Poll(t.Context())
	if task.Stop(); err != nil {
		t.Fatal(err)
	}
	kept[fmt.Sprint(records[0].SourcePartition)] = records[0].SourceOffset
}
