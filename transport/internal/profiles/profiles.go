// Package profiles serves Go's runtime profiles with the paths and parameters that go tool pprof expects.
//
// It replaces net/http/pprof, whose import registers unauthenticated handlers on http.DefaultServeMux and so would
// publish the profiles of every application that embeds a broker.
package profiles

import (
	"bytes"
	"cmp"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/url"
	"runtime"
	"runtime/pprof"
	"runtime/trace"
	"strconv"
	"strings"
	"time"

	"github.com/google/pprof/profile"

	"github.com/troupe-broker/troupe/actors/env/sleep"
)

const (
	binaryType = "application/octet-stream"
	textType   = "text/plain; charset=utf-8"
)

// Index serves the list at /debug/pprof/ and the named profiles below it. debug=N selects text, gc=1 collects garbage
// before a heap profile, and seconds=N returns the change during that time.
func Index(w http.ResponseWriter, r *http.Request) {
	name := strings.TrimPrefix(r.URL.Path, "/debug/pprof/")
	p := pprof.Lookup(name)
	debug, _ := strconv.Atoi(r.FormValue("debug"))
	switch timed := r.FormValue("seconds") != ""; {
	case name == "":
		list(w)
	case p == nil:
		fail(w, http.StatusNotFound, "unknown profile")
	case timed && debug != 0:
		fail(w, http.StatusBadRequest, "seconds cannot be combined with debug")
	case timed:
		delta(w, r, p)
	default:
		if gc, _ := strconv.Atoi(r.FormValue("gc")); gc > 0 && name == "heap" {
			runtime.GC()
		}
		setType(w, binaryType)
		if debug != 0 {
			setType(w, textType)
		}
		_ = p.WriteTo(w, debug) // fails only if the client has gone
	}
}

func list(w http.ResponseWriter) {
	setType(w, "text/html; charset=utf-8")
	_, _ = io.WriteString(w, "<!doctype html>\n<title>/debug/pprof/</title>\n")
	for _, p := range pprof.Profiles() {
		link, name := url.PathEscape(p.Name()), html.EscapeString(p.Name())
		_, _ = fmt.Fprintf(w, "<a href=\"./%s?debug=1\">%s</a> (%d)<br>\n", link, name, p.Count())
	}
	for _, link := range []string{"goroutine?debug=2", "cmdline", "profile", "symbol", "trace"} {
		_, _ = fmt.Fprintf(w, "<a href=\"%s\">%[1]s</a><br>\n", link)
	}
}

// Profile serves a CPU profile of seconds=N, 30 by default.
func Profile(w http.ResponseWriter, r *http.Request) {
	capture(w, r, cmp.Or(duration(r), 30*time.Second), pprof.StartCPUProfile, pprof.StopCPUProfile)
}

// Trace serves an execution trace of seconds=N, 1 by default.
func Trace(w http.ResponseWriter, r *http.Request) {
	capture(w, r, cmp.Or(duration(r), time.Second), trace.Start, trace.Stop)
}

// Symbol names the functions at the addresses in the query, which are separated by +.
func Symbol(w http.ResponseWriter, r *http.Request) {
	setType(w, textType)
	_, _ = io.WriteString(w, "num_symbols: 1\n") // any positive number tells pprof that symbols exist
	for word := range strings.SplitSeq(r.URL.RawQuery, "+") {
		address, _ := strconv.ParseUint(word, 0, 64)
		if f := runtime.FuncForPC(uintptr(address)); f != nil {
			_, _ = fmt.Fprintf(w, "%#x %s\n", address, f.Name())
		}
	}
}

func capture(w http.ResponseWriter, r *http.Request, d time.Duration, start func(io.Writer) error, stop func()) {
	setType(w, binaryType)
	extendDeadline(w, r, d)
	if err := start(w); err != nil {
		fail(w, http.StatusInternalServerError, err.Error())
		return
	}
	sleep.For(r.Context(), d)
	stop()
}

func delta(w http.ResponseWriter, r *http.Request, p *pprof.Profile) {
	d := duration(r)
	if d == 0 {
		fail(w, http.StatusBadRequest, "seconds must be a positive number")
		return
	}
	extendDeadline(w, r, d)
	change, err := changeDuring(p, func() { sleep.For(r.Context(), d) })
	if err != nil {
		fail(w, http.StatusInternalServerError, err.Error())
		return
	}
	setType(w, binaryType)
	_ = change.Write(w)
}

func changeDuring(p *pprof.Profile, pause func()) (*profile.Profile, error) {
	before, err := snapshot(p)
	if err != nil {
		return nil, err
	}
	pause()
	after, err := snapshot(p)
	if err != nil {
		return nil, err
	}
	before.Scale(-1)
	after.DurationNanos = after.TimeNanos - before.TimeNanos
	return profile.Merge([]*profile.Profile{before, after})
}

func snapshot(p *pprof.Profile) (*profile.Profile, error) {
	var b bytes.Buffer
	if err := p.WriteTo(&b, 0); err != nil {
		return nil, err
	}
	return profile.Parse(&b)
}

// duration returns the parameter seconds, or 0 if it is not a positive number.
func duration(r *http.Request) time.Duration {
	seconds, _ := strconv.ParseFloat(r.FormValue("seconds"), 64)
	return max(0, time.Duration(seconds*float64(time.Second)))
}

// extendDeadline adds the duration of a profile to the server's write timeout.
func extendDeadline(w http.ResponseWriter, r *http.Request, d time.Duration) {
	if s, ok := r.Context().Value(http.ServerContextKey).(*http.Server); ok && s.WriteTimeout > 0 {
		_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(d).Add(s.WriteTimeout))
	}
}

func setType(w http.ResponseWriter, contentType string) {
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("X-Content-Type-Options", "nosniff")
}

func fail(w http.ResponseWriter, status int, reason string) {
	w.Header().Set("X-Go-Pprof", "1") // makes go tool pprof print the reason
	http.Error(w, reason, status)
}
