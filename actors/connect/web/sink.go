package web

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/convert"
)

// Sink is the connector that sends records.
var Sink = connect.Plugin{
	Class:      "http-sink",
	Aliases:    []string{"io.aiven.kafka.connect.http.HttpSinkConnector"},
	Keys:       sinkKeys,
	KeepsNulls: true,
	Version:    "1.0",
	Doc:        "Sends records to an HTTP server.",
	Settings: slices.Concat(connect.Settings{
		{Name: "http.url", Type: connect.Text, Required: true, Importance: connect.High, Valid: validURL, Doc: "URL to send records to. ${topic} and ${key} are replaced with the record's topic and key."},
		{Name: "http.method", Type: connect.Text, Default: "POST", Valid: connect.OneOf("POST", "PUT", "PATCH"), Doc: "HTTP method."},
		{Name: "http.headers.content.type", Type: connect.Text, Default: "application/json", Importance: connect.Low, Doc: "Value of the Content-Type header."},
		{Name: "batching.enabled", Type: connect.Boolean, Default: "false", Doc: "Batch records that have the same URL into one request."},
		{Name: "batch.max.size", Type: connect.Int, Default: "500", Valid: connect.AtLeast(1), Doc: "Maximum number of records per batch."},
		{Name: "batch.prefix", Type: connect.Text, Empty: true, Doc: "Text before the first record of a batch."},
		{Name: "batch.separator", Type: connect.Text, Default: "\n", Doc: "Separator between the records of a batch."},
		{Name: "batch.suffix", Type: connect.Text, Default: "\n", Doc: "Text after the last record of a batch."},
		{Name: "behavior.on.null.values", Type: connect.Text, Default: "ignore", Valid: connect.OneOf("ignore", "delete", "fail"),
			Doc: "How to handle tombstones: skip them, send a DELETE to the URL, or fail."},
	}, clientSettings),
	Sink: func() connect.Sink { return &sink{} },
}

type sink struct {
	*client
	url, method, onNull       string
	json                      connect.Converter
	most                      int // records in a request
	prefix, separator, suffix string
	header                    http.Header
	// sent is behind what every partition has sent of a Put that failed, so that records that are put again because of others do not go again.
	sent map[connect.Partition]int64
}

func (s *sink) Start(_ context.Context, task connect.SinkTask) error {
	c := task.Config
	*s = sink{
		client: newClient(c), url: c.Text("http.url"), method: c.Text("http.method"), onNull: c.Text("behavior.on.null.values"), json: convert.PlainJSON(), most: 1,
		header: http.Header{"Content-Type": {c.Text("http.headers.content.type")}}, sent: map[connect.Partition]int64{},
	}
	if c.Bool("batching.enabled") {
		s.most, s.prefix, s.separator, s.suffix = int(c.Int("batch.max.size")), c.Text("batch.prefix"), c.Text("batch.separator"), c.Text("batch.suffix")
	}
	return nil
}

func (s *sink) Stop() {
	if s.client != nil {
		s.close()
	}
}

func (s *sink) Open(_ context.Context, partitions []connect.Partition) (map[connect.Partition]int64, error) {
	for _, p := range partitions {
		delete(s.sent, p)
	}
	return nil, nil
}

func (s *sink) Close(context.Context, []connect.Partition) error { return nil }

func (s *sink) Flush(context.Context) (map[connect.Partition]int64, error) { return nil, nil }

// message is a record as it is sent.
type message struct {
	record            connect.Record
	method, url, body string
}

func (s *sink) Put(ctx context.Context, records []connect.Record) error {
	var batch []message
	for _, r := range records {
		if r.Offset < s.sent[r.Original] {
			continue
		}
		m, err := s.message(r)
		if err != nil {
			if sending := s.send(ctx, batch); sending != nil { // in their order
				return sending
			}
			return &connect.RecordError{Record: r, Err: err}
		}
		if m.method == "" {
			continue
		}
		if len(batch) > 0 && (len(batch) == s.most || m.url != batch[0].url || m.method != batch[0].method || m.method == http.MethodDelete) {
			if err := s.send(ctx, batch); err != nil {
				return err
			}
			batch = nil
		}
		batch = append(batch, m)
	}
	if err := s.send(ctx, batch); err != nil {
		return err
	}
	clear(s.sent) // whatever has these offsets from now on is of a topic that was made anew, or has lost its end
	return nil
}

// message has no method if nothing is to be sent.
func (s *sink) message(r connect.Record) (message, error) {
	m := message{record: r, method: s.method}
	key := connect.TextOf(r.Key.Value)
	if path, _, _ := strings.Cut(s.url, "?"); strings.Contains(path, "${key}") && (key == "" || key == "." || key == "..") {
		return m, fmt.Errorf("key %q in the path of http.url would refer to a parent resource", key)
	}
	m.url = strings.NewReplacer("${topic}", escaped(r.Topic), "${key}", escaped(key)).Replace(s.url)
	switch v := r.Value.Value.(type) {
	case nil:
		if s.onNull == "fail" {
			return m, errors.New("the record has no value, and behavior.on.null.values is fail")
		}
		m.method = map[string]string{"delete": http.MethodDelete}[s.onNull]
	case string:
		m.body = v
	case []byte:
		m.body = string(v)
	default:
		b, err := s.json.Write(r.Topic, r.Value)
		m.body = string(b)
		return m, err
	}
	return m, nil
}

// escaped is one value in a path as well as in a query.
func escaped(text string) string { return strings.ReplaceAll(url.QueryEscape(text), "+", "%20") }

// send sends messages in one request, and finds out which is to blame if the server refuses it.
func (s *sink) send(ctx context.Context, batch []message) error {
	if len(batch) == 0 {
		return nil
	}
	bodies := make([]string, len(batch))
	for i := range batch {
		bodies[i] = batch[i].body
	}
	body := strings.Join(bodies, s.separator)
	if batch[0].method != http.MethodDelete {
		body = s.prefix + body + s.suffix
	}
	_, _, err := s.do(ctx, batch[0].method, batch[0].url, s.header, body)
	for wait := 100 * time.Millisecond; errors.Is(err, connect.ErrRetriable) && wait < time.Second && ctx.Err() == nil; wait *= 2 {
		pause(ctx, wait) // the worker's own pauses grow until all records have gone, which are many requests
		_, _, err = s.do(ctx, batch[0].method, batch[0].url, s.header, body)
	}
	var refused *refusal
	gone := errors.As(err, &refused) && batch[0].method == http.MethodDelete && (refused.status == http.StatusNotFound || refused.status == http.StatusGone)
	switch {
	case err == nil, gone:
		for _, m := range batch {
			s.sent[m.record.Original] = m.record.Offset + 1
		}
		return nil
	case refused == nil || refused.final():
		return err
	case len(batch) == 1:
		return &connect.RecordError{Record: batch[0].record, Err: err}
	}
	if err := s.send(ctx, batch[:len(batch)/2]); err != nil {
		return err
	}
	return s.send(ctx, batch[len(batch)/2:])
}
