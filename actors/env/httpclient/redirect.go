package httpclient

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
)

// RedirectError is a 3xx response that was not followed. A retry does not help.
type RedirectError struct {
	Method string
	Status int
	// Location lacks the user and the query, which may be secret. It is nil if the response has no valid one.
	Location *url.URL
}

func (e *RedirectError) Error() string { return e.Reason() + ": " + e.Remedy() }

// Reason says what the server responded.
func (e *RedirectError) Reason() string {
	text := fmt.Sprintf("the response to %s is %d %s", e.Method, e.Status, http.StatusText(e.Status))
	if e.Location == nil {
		return text
	}
	return fmt.Sprintf("%s and redirects to %.500s, which is not followed", text, e.Location)
}

// Remedy says what to do.
func (e *RedirectError) Remedy() string {
	switch {
	case e.Location == nil:
		return "check the URL, and any proxy in front of the server"
	case e.Status == http.StatusSeeOther && !isRead(e.Method):
		// 303 can lead to the result of a write, but also to a sign-in page, so it proves nothing.
		return "check whether the request took effect, and configure a URL that responds with 2xx"
	}
	return "configure the URL that the server redirects to"
}

// checkRedirect returns nil if the response is no redirect, or one that http.Client may follow.
func checkRedirect(r *http.Request, response *http.Response, follow bool) error {
	status := response.StatusCode
	if status/100 != 3 || status == http.StatusNotModified && isRead(r.Method) {
		return nil
	}
	refused := &RedirectError{Method: cmp.Or(r.Method, http.MethodGet), Status: status}
	location := response.Header.Get("Location")
	to, err := r.URL.Parse(location)
	if location == "" || err != nil {
		return refused
	}
	if follow && repeats(r, status) {
		return nil
	}
	refused.Location = &url.URL{Scheme: to.Scheme, Host: to.Host, Path: to.Path}
	return refused
}

// repeats reports whether http.Client would send the same request to the new location.
func repeats(r *http.Request, status int) bool {
	switch status {
	case http.StatusMovedPermanently, http.StatusFound, http.StatusSeeOther:
		return isRead(r.Method)
	case http.StatusTemporaryRedirect, http.StatusPermanentRedirect:
		return r.Body == nil || r.Body == http.NoBody || r.GetBody != nil
	}
	return false
}

func isRead(method string) bool {
	return method == "" || method == http.MethodGet || method == http.MethodHead
}
