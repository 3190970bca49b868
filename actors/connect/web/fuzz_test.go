package web

import (
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/connecttest"
	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// FuzzAnswers has an offset that was kept, and what a server answers then. A task that begins at the offset which comes of it asks what this one would.
func FuzzAnswers(f *testing.F) {
	const events = `{"events":[{"id":1},{"id":12345678901234567890}]`
	f.Add(`null`, uint16(200), events+`,"next":"?page=2&key=sesame"}`, "")
	f.Add(`{"offset":5,"page":"http://api${/1}?${key}","coming":[7]}`, uint16(200), events+`}`, `<https://other/a>; rel="next"`)
	f.Add(`{"offset":{}}`, uint16(503), "busy", "Wed, 21 Oct 2065 07:28:00 GMT")
	f.Add(`null`, uint16(200), events+`,"next":"http://other/?${key}"}`, "") // got the secret after a restart
	config := Source.Settings.Filled(connect.Config{"http.url": "http://api/events?after=${offset}&key=sesame", "topic": "t", "response.records": ".events[]", "response.offset": ".events | last.id // $offset", "record.key": ".id"})
	fuzztest.Run(f, func(t *testing.T, kept string, status uint16, body, header string) {
		start := func(at connect.Position) *source {
			s := &source{}
			if config["response.next"] = ""; header == "" {
				config["response.next"] = ".next"
			}
			if err := s.Start(t.Context(), connect.SourceTask{Config: config, Offset: func(connect.Position) connect.Position { return at }}); err != nil {
				t.Fatal(err)
			}
			return s
		}
		at, _ := connecttest.Offset(kept)
		s := start(at)
		s.http.Transport = transport(func(*http.Request) *http.Response {
			return &http.Response{StatusCode: int(status), Header: http.Header{"Link": {header}, "Retry-After": {header}, "Etag": {header}}, Body: io.NopCloser(strings.NewReader(body))}
		})
		records, err := s.Poll(t.Context())
		if err != nil || len(records) == 0 {
			return
		}
		if next := start(records[len(records)-1].SourceOffset); next.at.page != s.at.page || textOf(next.at.offset) != textOf(s.at.offset) {
			t.Errorf("it goes on at %+v, and after a restart at %+v", s.at, next.at)
		}
	})
}

// FuzzKeys holds that a key is one step of the path and one parameter, whatever it has.
func FuzzKeys(f *testing.F) {
	for _, key := range []string{"a/../b?c=d&e#f", "..", "%2e%2e", "${topic} +"} {
		f.Add(key)
	}
	s := &sink{url: "http://api/${topic}/${key}?key=${key}"}
	fuzztest.Run(f, func(t *testing.T, key string) {
		m, err := s.message(text("t", key, "v"))
		if err != nil {
			return
		}
		u, err := url.Parse(m.url)
		if err != nil || u.Host != "api" || u.Path != "/t/"+key || strings.Count(u.JoinPath().EscapedPath(), "/") != 2 || len(u.Query()) != 1 || u.Query().Get("key") != key {
			t.Errorf("%q goes to %s: %v", key, m.url, err)
		}
	})
}
