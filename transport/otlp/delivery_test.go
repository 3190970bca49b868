package otlp

import (
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe-broker/troupe/transport/kafka/api"
)

type collector func(*http.Request) (*http.Response, error)

func (c collector) RoundTrip(r *http.Request) (*http.Response, error) { return c(r) }

func TestRetries(t *testing.T) {
	for _, row := range []struct {
		statuses                 []int // one for each expected request; 0 is a broken connection
		retryAfter, body, logged string
		took                     time.Duration // of simulated time, if Retry-After decides it
	}{
		{statuses: []int{0, 502, 503, 504, 200}, body: "{}"},
		{statuses: []int{429, 200}, retryAfter: "30", took: 30 * time.Second},
		{statuses: []int{503, 200}, retryAfter: "Sat, 01 Jan 2000 00:01:00 GMT", took: time.Minute - batchWait},
		{statuses: []int{503, 200}, retryAfter: "99999999999999", took: retryAfterMax},
		{statuses: []int{503, 503}, retryAfter: "300", logged: "cannot send"}, // closed during the backoff
		{statuses: []int{503, 503, 503, 503, 503}, logged: "cannot send"},
		{statuses: []int{400}, logged: "cannot send"},
		{statuses: []int{500}, logged: "cannot send"},
		{statuses: []int{307}, logged: "cannot send"},
		{statuses: []int{200}, body: "\x0a\x00"},
		{statuses: []int{200}, body: "\x0a\x07\x08\x03\x12\x03old", logged: "rejected_spans=3 reason=old"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var log strings.Builder
			var times []time.Time
			logger := slog.New(slog.NewTextHandler(&log, nil))
			e := Start(Config{Endpoint: "http://127.0.0.1:1", Headers: "key=a", Logger: logger})
			e.web.Transport = collector(func(r *http.Request) (*http.Response, error) {
				status := row.statuses[len(times)%len(row.statuses)]
				times = append(times, time.Now())
				if status == 0 || r.Header.Get("Key") != "a" {
					return nil, io.EOF
				}
				body := io.NopCloser(strings.NewReader(row.body))
				header := http.Header{"Retry-After": {row.retryAfter}, "Location": {"http://127.0.0.2:1"}}
				return &http.Response{StatusCode: status, Header: header, Body: body}, nil
			})
			e.Take(&api.Trace{})
			time.Sleep(retryAfterMax + time.Minute)
			e.Close(t.Context())
			if len(times) != len(row.statuses) || row.took > 0 && times[1].Sub(times[0]) != row.took {
				t.Errorf("%+v: requests at %v", row, times)
			}
			if !strings.Contains(log.String(), row.logged) || row.logged == "" && log.Len() > 0 {
				t.Errorf("%+v: logged %q", row, log.String())
			}
		})
	}
}

func TestHeaders(t *testing.T) {
	t.Setenv("OTEL_EXPORTER_OTLP_HEADERS", "a=b, key = Basic%20a+b== ,")
	for _, row := range [][3]string{{"", "", "Basic a+b=="}, {"", "key=t", "t"}, {"key=s", "key=t", "s"}} {
		t.Setenv("OTEL_EXPORTER_OTLP_TRACES_HEADERS", row[1])
		if got := (Config{Headers: row[0]}).headers().Get("Key"); got != row[2] {
			t.Errorf("%q: got %q", row, got)
		}
	}
	for _, text := range []string{"sesame", "key: sesame==", "key=sesame%", "key=sesame%0A", "=sesame"} {
		if _, err := ParseHeaders(text); err == nil || strings.Contains(err.Error(), "sesame") {
			t.Errorf("%q: %v", text, err)
		}
	}
}
