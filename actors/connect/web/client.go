package web

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/env/httpclient"
)

// answerMax is the largest answer that is read, in bytes.
const answerMax = 64 << 20

var clientSettings = connect.Settings{
	{Name: "http.authorization.type", Type: connect.Text, Default: "static", Valid: connect.OneOf("none", "static"), Importance: connect.Low,
		Doc: "static: send http.headers.authorization if it is set; none: no authorization."},
	{Name: "http.headers.authorization", Type: connect.Password, Doc: "Value of the Authorization header, such as Bearer TOKEN."},
	{Name: "http.headers.additional", Type: connect.Password, Importance: connect.Low, Valid: validHeaders, Doc: "Other headers, as name:value,other:value"},
	{Name: "http.timeout", Type: connect.Int, Default: "30", Valid: connect.AtLeast(1), Importance: connect.Low, Doc: "Response timeout in seconds."},
}

func validHeaders(text string) error {
	for i, header := range connect.SplitList(text) {
		if name, _, ok := strings.Cut(header, ":"); !ok || strings.TrimSpace(name) == "" {
			return fmt.Errorf("header %d is not of the form name:value", i+1)
		}
	}
	return nil
}

func validURL(text string) error {
	u, err := url.Parse(strings.NewReplacer("${offset}", "0", "${topic}", "t", "${key}", "k").Replace(text))
	if err == nil && (u.Scheme != "http" && u.Scheme != "https" || u.Host == "") {
		err = errors.New("expected http://host/path or https://host/path")
	}
	return err
}

// client belongs to one goroutine.
type client struct {
	http    *http.Client
	headers http.Header
	home    string // who else is asked, since an answer says so, does not get headers: they may be secrets; "": nobody else is
	// busy is until when the server does not want to be asked.
	busy time.Time
}

func newClient(config connect.Config) *client {
	c := &client{headers: http.Header{"User-Agent": {"troupe"}}}
	c.http = httpclient.New(httpclient.Options{
		Transport:   httpclient.CloneShared(),
		Timeout:     time.Duration(config.Int("http.timeout")) * time.Second,
		ResponseMax: httpclient.Unlimited, // do has the limit, whose error is not retriable
	})
	for _, header := range config.List("http.headers.additional") {
		name, value, _ := strings.Cut(header, ":")
		c.headers.Add(strings.TrimSpace(name), strings.TrimSpace(value))
	}
	if authorization := config.Text("http.headers.authorization"); authorization != "" && config.Text("http.authorization.type") == "static" {
		c.headers.Set("Authorization", authorization)
	}
	return c
}

// origin has the scheme, too: the same host without TLS is everybody on the way there.
func origin(u *url.URL) string { return u.Scheme + "://" + u.Host }

func (c *client) close() {
	c.http.CloseIdleConnections()
}

// refusal is what a server says that does not want a request as it is.
type refusal struct {
	status int
	text   string
}

func (r *refusal) Error() string { return r.text }

// final says that no other request would fare better.
func (r *refusal) final() bool {
	return r.status < 400 || r.status == http.StatusUnauthorized || r.status == http.StatusForbidden || r.status == http.StatusMethodNotAllowed
}

// do has the answer to a request, or an error: a *refusal, or one that wraps connect.ErrRetriable.
func (c *client) do(ctx context.Context, method, target string, header http.Header, body string) (*http.Response, []byte, error) {
	if wait := time.Until(c.busy); wait > 0 {
		pause(ctx, min(wait, time.Second))
		return nil, nil, connect.Retriable(fmt.Errorf("%s requested a backoff until %s", target, c.busy.UTC().Format(time.RFC3339)))
	}
	request, err := http.NewRequestWithContext(ctx, method, target, strings.NewReader(body))
	if err != nil {
		return nil, nil, err
	}
	if c.home == "" || origin(request.URL) == c.home {
		request.Header = c.headers.Clone()
	}
	for name, values := range header {
		request.Header[name] = values
	}
	response, err := c.http.Do(request)
	if redirect, ok := errors.AsType[*httpclient.RedirectError](err); ok {
		return nil, nil, &refusal{redirect.Status, fmt.Sprintf("%s: %v", target, redirect)}
	}
	if err != nil {
		return nil, nil, connect.Retriable(err)
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(response.Body, answerMax+1))
	if err != nil {
		return nil, nil, connect.Retriable(fmt.Errorf("reading the response from %s: %w", target, err))
	}
	if len(answer) > answerMax {
		return nil, nil, fmt.Errorf("the response from %s is larger than %d MiB", target, answerMax>>20)
	}
	return response, answer, c.judge(method, target, response, answer)
}

func (c *client) judge(method, target string, response *http.Response, answer []byte) error {
	status := response.StatusCode
	if status < 300 || status == http.StatusNotModified {
		return nil
	}
	text := fmt.Sprintf("%s %s: %s", method, target, response.Status)
	if said := strings.TrimSpace(string(answer[:min(len(answer), 300)])); said != "" {
		text += ": " + said
	}
	switch {
	case status >= 500, status == http.StatusRequestTimeout, status == http.StatusTooEarly, status == http.StatusTooManyRequests:
		c.busy = retryAfter(response.Header.Get("Retry-After"), time.Now())
		return connect.Retriable(errors.New(text))
	}
	return &refusal{status, text}
}

// retryAfterMax bounds how long a server is left alone: some name the seconds since 1970 by mistake.
const retryAfterMax = time.Hour

// retryAfter reads a number of seconds or a date; the zero time is for neither.
func retryAfter(text string, now time.Time) time.Time {
	at, _ := http.ParseTime(text)
	if seconds, err := strconv.ParseUint(text, 10, 31); err == nil {
		at = now.Add(time.Duration(seconds) * time.Second)
	}
	if at.Sub(now) > retryAfterMax {
		return now.Add(retryAfterMax)
	}
	return at
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
