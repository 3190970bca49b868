package generator

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"text/template"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/convert"
)

const sample = `{"id": {{seq}}, "at": "{{now}}", "customer": "{{name}}", "city": "{{city}}", "amount": {{price 5 200}}}`

// Source is the connector.
var Source = connect.Plugin{
	Class:   "generator",
	Version: "1.0",
	Doc:     "Generates test records from templates.",
	Settings: connect.Settings{
		{Name: "topic", Type: connect.Text, Required: true, Importance: connect.High, Doc: "Topic to write to."},
		{Name: "value", Type: connect.Text, Default: sample, Importance: connect.High, Valid: valid, Doc: "Template for values."},
		{Name: "key", Type: connect.Text, Valid: valid, Doc: "Template for string keys. Default: null keys."},
		{Name: "rate", Type: connect.Double, Default: "10", Valid: connect.AtLeast(0), Doc: "Records per second. 0 means unlimited."},
		{Name: "count", Type: connect.Long, Default: "0", Valid: connect.AtLeast(0), Doc: "Total number of records. 0 means unlimited."},
		{Name: "seed", Type: connect.Long, Default: "0", Importance: connect.Low, Doc: "Random seed. Different seeds generate different records."},
	},
	Source:       func() connect.Source { return &source{} },
	ExactlyOnce:  true,
	AlterOffsets: alterOffsets,
}

func valid(text string) error {
	_, err := newMaker(0).parse(text)
	return err
}

const offsetField = "count"

var partition = connect.Position{"generator": "0"}

func alterOffsets(_ connect.Config, offsets []connect.SourceOffset) error {
	for _, o := range offsets {
		if _, err := made(o.Offset); o.Offset != nil && err != nil {
			return err
		}
	}
	return nil
}

// made is how many records there are already.
func made(offset connect.Position) (int64, error) {
	n, err := json.Number(fmt.Sprint(offset[offsetField])).Int64()
	if err != nil || n < 0 {
		return 0, fmt.Errorf(`the offset must be {"%s": record count}, not %v`, offsetField, offset)
	}
	return n, nil
}

const (
	pollMax  = 1000 // records
	idleWait = time.Second
)

type source struct {
	maker      *maker
	topic      string
	key, value *template.Template // key is nil without one
	json       connect.Converter  // nil: values are strings
	rate       float64
	count      int64

	done  int64 // records made
	since time.Time
	first int64 // done, at since
}

func (s *source) Start(_ context.Context, task connect.SourceTask) (err error) {
	config := task.Config
	s.maker, s.topic, s.rate, s.count = newMaker(uint64(config.Int("seed"))), config.Text("topic"), config.Float("rate"), config.Int("count")
	if s.value, err = s.maker.parse(config.Text("value")); err != nil {
		return fmt.Errorf("value: %w", err)
	}
	if key := config.Text("key"); key != "" {
		if s.key, err = s.maker.parse(key); err != nil {
			return fmt.Errorf("key: %w", err)
		}
	}
	if text := strings.TrimSpace(config.Text("value")); strings.HasPrefix(text, "{") && !strings.HasPrefix(text, "{{") || strings.HasPrefix(text, "[") {
		s.json = convert.PlainJSON()
	}
	if offset := task.Offset(partition); offset != nil {
		s.done, err = made(offset)
	}
	s.since, s.first = time.Now(), s.done
	return err
}

func (s *source) Stop() {}

func (s *source) Poll(ctx context.Context) ([]connect.Record, error) {
	n := s.due(ctx)
	records := make([]connect.Record, 0, n)
	for range n {
		r, err := s.record()
		if err != nil {
			return nil, fmt.Errorf("record %d: %w", s.done+1, err)
		}
		s.done++
		r.SourcePartition, r.SourceOffset = partition, connect.Position{offsetField: s.done}
		records = append(records, r)
	}
	return records, nil
}

// due waits until records are, and says how many.
func (s *source) due(ctx context.Context) int64 {
	n := int64(pollMax)
	if s.count > 0 {
		n = min(n, s.count-s.done)
	}
	if n <= 0 {
		wait(ctx, idleWait)
		return 0
	}
	if s.rate == 0 {
		return n
	}
	next := time.Duration(float64(s.done-s.first+1) / s.rate * float64(time.Second))
	if left := next - time.Since(s.since); left > 0 {
		if wait(ctx, min(left, idleWait)); left > idleWait || ctx.Err() != nil {
			return 0
		}
	}
	return max(1, min(n, int64(time.Since(s.since).Seconds()*s.rate)-(s.done-s.first)))
}

func wait(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

func (s *source) record() (connect.Record, error) {
	r := connect.Record{Topic: s.topic, Partition: connect.NoPartition}
	s.maker.next(s.done + 1)
	if s.key != nil {
		key, err := s.maker.text(s.key)
		if err != nil {
			return r, err
		}
		r.Key = connect.Data{Schema: connect.StringSchema, Value: key}
	}
	value, err := s.maker.text(s.value)
	if err != nil {
		return r, err
	}
	if s.json == nil {
		r.Value = connect.Data{Schema: connect.StringSchema, Value: value}
		return r, nil
	}
	if r.Value, err = s.json.Read(s.topic, []byte(value)); err != nil {
		err = fmt.Errorf("the value is not valid JSON: %s: %w", value, err)
	}
	return r, err
}
