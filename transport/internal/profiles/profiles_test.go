package profiles

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"reflect"
	"runtime/pprof"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/pprof/profile"
)

func get(serve http.HandlerFunc, path string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	serve(w, httptest.NewRequest("GET", "/debug/pprof/"+path, nil))
	return w
}

func TestResponses(t *testing.T) {
	const gzipMagic = "\x1f\x8b"
	for _, c := range []struct {
		serve  http.HandlerFunc
		path   string
		status int
		want   string
	}{
		{Index, "", 200, "heap?debug=1"},
		{Index, "heap?gc=1", 200, gzipMagic},
		{Index, "goroutine?debug=2", 200, "TestResponses"},
		{Index, "nothing", 404, "unknown profile"},
		{Index, "heap?seconds=-1", 400, "positive"},
		{Index, "heap?seconds=1&debug=1", 400, "combined"},
		{Profile, "profile?seconds=0.01", 200, gzipMagic},
		{Trace, "trace?seconds=0.01", 200, " trace\x00"},
		{Symbol, fmt.Sprintf("symbol?x+%#x", reflect.ValueOf(Trace).Pointer()), 200, "profiles.Trace\n"},
	} {
		if w := get(c.serve, c.path); w.Code != c.status || !strings.Contains(w.Body.String(), c.want) {
			t.Errorf("%s: got %d %.100q, want %d %q", c.path, w.Code, w.Body, c.status, c.want)
		}
	}
}

var handles = pprof.NewProfile("handles")

func TestSecondsReturnsOnlyTheChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		handles.Add(new(int), 0)
		time.AfterFunc(time.Second, func() { handles.Add(new(int), 0) })
		p, err := profile.Parse(get(Index, "handles?seconds=2").Body)
		if err != nil || len(p.Sample) != 1 || p.Sample[0].Value[0] != 1 || p.DurationNanos != 2e9 {
			t.Errorf("got %v, %v; want one new handle in 2 s", p, err)
		}
	})
}
