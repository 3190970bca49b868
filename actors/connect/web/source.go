package web

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/itchyny/gojq"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/convert"
)

// Source is the connector that asks for records.
var Source = connect.Plugin{
	Class:   "http-source",
	Version: "1.0",
	Doc:     "Polls an HTTP server for JSON and turns it into records.",
	Settings: slices.Concat(connect.Settings{
		{Name: "http.url", Type: connect.Text, Required: true, Importance: connect.High, Valid: validURL, Doc: "URL to poll. ${offset} is replaced with the current source offset."},
		{Name: "topic", Type: connect.Text, Required: true, Importance: connect.High, Doc: "Topic to write to."},
		{Name: "poll.interval.ms", Type: connect.Long, Default: "60000", Valid: connect.AtLeast(1), Doc: "How long to wait after the last page."},
		{Name: "http.offset.initial", Type: connect.Text, Empty: true, Doc: "Initial value of ${offset}."},
		{Name: "response.records", Type: connect.Text, Default: `if type == "array" then .[] else . end`, Valid: validJQ, Importance: connect.High,
			Doc: "jq expression that extracts records from a response. Each result is one record value."},
		{Name: "response.offset", Type: connect.Text, Valid: validJQ, Importance: connect.High,
			Doc: "jq expression for the next ${offset} after a response. $offset is the previous one: .[-1].id // $offset"},
		{Name: "response.next", Type: connect.Text, Valid: validJQ,
			Doc: "jq expression for the URL of the next page; null or no result on the last page. Default: the Link header with rel=next."},
		{Name: "record.key", Type: connect.Text, Valid: validJQ, Doc: "jq expression for the record key: .id"},
	}, clientSettings),
	Source:      func() connect.Source { return &source{} },
	ExactlyOnce: true,
}

// Names of what is kept.
const (
	urlField    = "url"
	pathField   = "path"   // a hash of it
	offsetField = "offset" // what ${offset} is
	pageField   = "page"   // the URL to go on with, while there are pages
	comingField = "coming" // what ${offset} will be after the last page
)

type source struct {
	*client
	log                        *slog.Logger
	resumed                    bool // the page is from a stored offset, and may have expired
	url, topic                 string
	every                      time.Duration
	records, offset, next, key *query // nil: not set
	json                       connect.Converter
	hide, show                 *strings.Replacer // between URLs and what is kept of them

	at struct {
		offset, coming any
		page           string // "": begin with url
	}
	due  time.Time // of the next question
	etag struct{ url, tag string }
}

func (s *source) Start(_ context.Context, task connect.SourceTask) (err error) {
	c := task.Config
	s.client, s.url, s.topic, s.every, s.json = newClient(c), c.Text("http.url"), c.Text("topic"), c.Millis("poll.interval.ms"), convert.PlainJSON()
	if own, err := url.Parse(strings.ReplaceAll(s.url, "${offset}", "")); err == nil {
		s.home = origin(own)
	}
	for _, q := range []struct {
		setting string
		query   **query
	}{{"response.records", &s.records}, {"response.offset", &s.offset}, {"response.next", &s.next}, {"record.key", &s.key}} {
		if *q.query, err = newQuery(c.Text(q.setting)); err != nil {
			return fmt.Errorf("%s: %w", q.setting, err)
		}
	}
	s.log = task.Log
	s.hide, s.show = discretion(s.url)
	s.at.offset = c.Text("http.offset.initial")
	if kept := task.Offset(s.partition()); kept != nil {
		s.at.offset, s.at.coming = kept[offsetField], kept[comingField]
		page, _ := kept[pageField].(string)
		s.at.page, s.resumed = s.show.Replace(page), page != ""
	}
	return nil
}

// partition tells paths apart by a hash.
func (s *source) partition() connect.Position {
	sum := sha256.Sum256([]byte(urlParts.FindStringSubmatch(s.url)[2]))
	return connect.Position{urlField: s.hide.Replace(s.url), pathField: hex.EncodeToString(sum[:8])}
}

// urlParts finds the login, with the slashes before it, and the path. Any text matches.
var urlParts = regexp.MustCompile(`^[^/]*(?:(//[^/?#]*@)|//)?[^/?#]*([^?#]*)`)

// discretion takes the login, the path and the parameters of http.url out of URLs, and puts them back: key=secret becomes ${key}, the first step of the path ${/1}. Any of
// them may be a secret, which must not be kept with offsets. Only another path has the source begin anew.
func discretion(own string) (hide, show *strings.Replacer) {
	parts := urlParts.FindStringSubmatch(own)
	var pairs []string
	if parts[1] != "" {
		pairs = append(pairs, parts[1], "//${@}")
	}
	steps := strings.Split(parts[2], "/")
	for _, step := range slices.SortedFunc(slices.Values(steps), func(a, b string) int { return len(b) - len(a) }) { // one may begin with another
		if fixed, _, _ := strings.Cut(step, "${offset}"); fixed != "" {
			pairs = append(pairs, "/"+fixed, fmt.Sprintf("${/%d}", slices.Index(steps, step)))
		}
	}
	_, query, _ := strings.Cut(own, "?")
	for parameter := range strings.SplitSeq(query, "&") {
		if name, _, ok := strings.Cut(parameter, "="); ok && !strings.Contains(parameter, "${offset}") && !slices.Contains(pairs, "${"+name+"}") {
			pairs = append(pairs, parameter, "${"+name+"}")
		}
	}
	hide = strings.NewReplacer(pairs...)
	slices.Reverse(pairs)
	return hide, strings.NewReplacer(pairs...)
}

func (s *source) Stop() {
	if s.client != nil {
		s.close()
	}
}

func (s *source) Poll(ctx context.Context) ([]connect.Record, error) {
	if wait := time.Until(s.due); wait > 0 {
		pause(ctx, min(wait, time.Second))
		return nil, nil
	}
	target := s.at.page
	if target == "" {
		target = strings.ReplaceAll(s.url, "${offset}", url.QueryEscape(textOf(s.at.offset)))
	}
	header := http.Header{"Accept": {"application/json"}}
	if s.etag.url == target {
		header.Set("If-None-Match", s.etag.tag)
	}
	response, body, err := s.do(ctx, http.MethodGet, target, header, "")
	if refused, ok := errors.AsType[*refusal](err); ok && s.resumed && !refused.final() {
		connect.Warn(s.log, "the stored page has expired (status %d): earlier pages are read again", refused.status)
		s.at.page, s.resumed = "", false
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	s.resumed = false
	if response.StatusCode == http.StatusNotModified || len(body) == 0 {
		if s.due = time.Now().Add(s.every); s.at.page != "" { // it was the last
			s.at.page, s.at.offset = "", s.at.coming
		}
		return nil, nil
	}
	records, next, err := s.read(ctx, target, response, body)
	if err != nil {
		return nil, fmt.Errorf("response from %s: %w", target, err)
	}
	if s.etag.url, s.etag.tag = target, response.Header.Get("ETag"); s.etag.tag == "" {
		s.etag.url = ""
	}
	if s.at.page = next; next == "" {
		s.at.offset, s.due = s.at.coming, time.Now().Add(s.every)
	}
	if len(records) > 0 {
		last := &records[len(records)-1]
		last.SourcePartition, last.SourceOffset = s.partition(), connect.Position{offsetField: s.at.offset}
		if next != "" {
			last.SourceOffset[pageField], last.SourceOffset[comingField] = s.hide.Replace(next), s.at.coming
		}
	}
	return records, nil
}

// read has the records of an answer, and the URL of the next page, "" after the last. It moves what is coming.
func (s *source) read(ctx context.Context, target string, response *http.Response, body []byte) (records []connect.Record, next string, err error) {
	answer, err := decodeBody(body, response.Header.Get("Content-Type"))
	if err != nil {
		return nil, "", err
	}
	if s.at.page == "" {
		s.at.coming = s.at.offset
	}
	values, err := s.records.all(ctx, answer, s.at.coming)
	for i := 0; i < len(values) && err == nil; i++ {
		var r connect.Record
		r, err = s.record(ctx, values[i])
		records = append(records, r)
	}
	if err != nil {
		return nil, "", err
	}
	if s.offset != nil {
		coming, err := s.offset.one(ctx, answer, s.at.coming)
		if err != nil {
			return nil, "", fmt.Errorf("response.offset: %w", err)
		}
		if coming != nil {
			s.at.coming = coming
		} else if len(records) > 0 {
			connect.Warn(s.log, "response.offset is null for a page with records, so they may be read again")
		}
	}
	next = linkNext(response.Header)
	if s.next != nil {
		found, err := s.next.one(ctx, answer, s.at.coming)
		if err != nil {
			return nil, "", fmt.Errorf("response.next: %w", err)
		}
		if next, err = nextPage(found); err != nil {
			return nil, "", err
		}
	}
	if next == "" {
		return records, "", nil
	}
	base, err := url.Parse(target)
	if err != nil {
		return nil, "", err
	}
	page, err := base.Parse(next)
	if err != nil {
		return nil, "", fmt.Errorf("the next page: %w", err)
	}
	// The URL is kept with the offset, where ${key} stands for a secret: one that an answer names itself would be sent to wherever it says, after a restart.
	if next = strings.ReplaceAll(page.String(), "${", "$%7B"); next == target {
		return nil, "", fmt.Errorf("the next page is the current page: response.next must be null on the last page")
	}
	return records, next, nil
}

// nextPage returns the URL that response.next has yielded, or "" for the values with which APIs mark a last page.
func nextPage(found any) (string, error) {
	if address, ok := found.(string); ok {
		return address, nil
	}
	if slices.Contains([]string{"null", "false", "0", "-1", "[]", "{}"}, textOf(found)) {
		return "", nil
	}
	return "", fmt.Errorf(`response.next: expected a URL or null, got a JSON %s; for a page number, use an expression `+
		`such as if .next then "?page=\(.next)" else null end`, gojq.TypeOf(found))
}

// decodeBody returns the JSON value of a response. JSON Lines become an array.
func decodeBody(body []byte, contentType string) (any, error) {
	values := []any{}
	in := json.NewDecoder(bytes.NewReader(bytes.TrimPrefix(body, []byte("\ufeff"))))
	in.UseNumber() // keeps all digits
	for {
		var v any
		if err := in.Decode(&v); err == io.EOF {
			break
		} else if err != nil {
			return nil, fmt.Errorf("not valid JSON: %w", err)
		}
		values = append(values, v)
	}
	if !utf8.Valid(body) {
		return nil, errors.New("not valid UTF-8")
	}
	if len(values) == 1 && !strings.Contains(contentType, "ndjson") && !strings.Contains(contentType, "jsonl") {
		return values[0], nil
	}
	return values, nil
}

func (s *source) record(ctx context.Context, value any) (connect.Record, error) {
	r := connect.Record{Topic: s.topic, Partition: connect.NoPartition}
	var err error
	if r.Value, err = s.data(value); err != nil || s.key == nil {
		return r, err
	}
	key, err := s.key.one(ctx, value, nil)
	if err != nil {
		return r, fmt.Errorf("record.key: %w", err)
	}
	r.Key, err = s.data(key)
	return r, err
}

// data has the types of values without a schema.
func (s *source) data(v any) (connect.Data, error) {
	b, err := gojq.Marshal(v)
	if err != nil {
		return connect.Data{}, err
	}
	return s.json.Read(s.topic, b)
}

var nextLink = regexp.MustCompile(`<([^>]*)>[^,]*;\s*rel="?next"?`)

// linkNext finds the next page in the header Link. Source: RFC 8288.
func linkNext(header http.Header) string {
	if found := nextLink.FindStringSubmatch(strings.Join(header.Values("Link"), ", ")); found != nil {
		return found[1]
	}
	return ""
}
