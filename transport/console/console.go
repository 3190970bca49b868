// Package console serves the web console: a static application that calls the HTTP API of package adminapi.
// Its source is in web; dist is the bundle that web/build.mjs makes, committed so that building needs no Node.js.
package console

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	_ "embed"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"time"
)

var (
	//go:embed dist/index.html
	index []byte
	//go:embed dist/app.js
	script []byte
	//go:embed dist/app.css
	style []byte
	//go:embed dist/icon.svg
	icon []byte
	//go:embed dist/licenses.txt
	licenses []byte

	acceptsGzip = regexp.MustCompile(`(?i)(^|,)\s*gzip\s*(;\s*q=(1|0\.0*[1-9])|,|$)`)
)

// Handler serves the bundle under /assets/, and the application at every other path outside /api/, so that deep
// links work. The caller adds the security headers.
func Handler() http.Handler {
	assets := map[string]http.HandlerFunc{
		"/assets/app.js":       file("text/javascript", script),
		"/assets/app.css":      file("text/css", style),
		"/assets/icon.svg":     file("image/svg+xml", icon),
		"/assets/licenses.txt": file("text/plain", licenses),
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch path := r.URL.Path; {
		case assets[path] == nil && (strings.HasPrefix(path, "/assets/") || strings.HasPrefix(path, "/api/")):
			http.NotFound(w, r)
		case r.Method != http.MethodGet && r.Method != http.MethodHead:
			w.Header().Set("Allow", "GET, HEAD")
			http.Error(w, "this is a page of the console; the API is under /api/v1", http.StatusMethodNotAllowed)
		case assets[path] != nil:
			assets[path](w, r)
		default:
			servePage(w, r)
		}
	})
}

// file compresses on first use, so a console that is never opened costs nothing.
func file(contentType string, plain []byte) http.HandlerFunc {
	prepare := sync.OnceValues(func() ([]byte, string) {
		var compressed bytes.Buffer
		w := gzip.NewWriter(&compressed)
		_, _ = w.Write(plain) // a bytes.Buffer does not fail
		_ = w.Close()
		return compressed.Bytes(), fmt.Sprintf(`W/"%.12x"`, sha256.Sum256(plain))
	})
	return func(w http.ResponseWriter, r *http.Request) {
		body, etag := prepare()
		if acceptsGzip.MatchString(r.Header.Get("Accept-Encoding")) {
			w.Header().Set("Content-Encoding", "gzip")
		} else {
			body = plain
		}
		w.Header().Set("Content-Type", contentType+"; charset=utf-8")
		w.Header().Set("Cache-Control", "no-cache")
		w.Header().Set("ETag", etag)
		w.Header().Add("Vary", "Accept-Encoding")
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(body))
	}
}
