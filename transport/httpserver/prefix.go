package httpserver

import (
	"context"
	"net/http"
	"regexp"
	"strings"
)

// validPrefix needs no escaping in a URL or a page, and cannot name another host or a parent directory.
var validPrefix = regexp.MustCompile(`^(/[\w~-][\w.~-]*)+$`)

type prefixKey struct{}

// WithoutPrefix returns the request as if the service were at the root. The prefix is the header X-Forwarded-Prefix, or
// else the configured one if the path has it. A proxy may have removed it from the path already.
func WithoutPrefix(r *http.Request, configured string) *http.Request {
	prefix := strings.TrimSuffix(r.Header.Get("X-Forwarded-Prefix"), "/")
	forwarded := validPrefix.MatchString(prefix)
	if !forwarded {
		prefix = strings.TrimSuffix(configured, "/")
	}
	rest, inPath := strings.CutPrefix(r.URL.EscapedPath()+"/", prefix+"/")
	if !validPrefix.MatchString(prefix) || !inPath && !forwarded {
		return r
	}
	r = r.WithContext(context.WithValue(r.Context(), prefixKey{}, prefix))
	if inPath {
		u := *r.URL
		u.Path, u.RawPath = "/"+strings.TrimPrefix(u.Path[len(prefix):], "/"), "/"+strings.TrimSuffix(rest, "/")
		r.URL = &u
	}
	return r
}

// Prefix returns what [WithoutPrefix] found, such as "/kafka", or "".
func Prefix(r *http.Request) string {
	prefix, _ := r.Context().Value(prefixKey{}).(string)
	return prefix
}
