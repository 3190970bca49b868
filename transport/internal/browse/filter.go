package browse

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/transport/admin/decoders"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/admin/recordfilter"
	"github.com/troupe-broker/troupe/transport/admin/recordjson"
)

// filter selects the records of one page.
type filter struct {
	Query
	*decoding
	isKey      func([]byte) bool
	quotedKey  []byte              // Key as a decoded string
	tests      []func([]byte) bool // each must hold for the key, the value or a header
	expression *recordfilter.Expression
	columns    []recordfilter.Column
	fields     recordfilter.Record // of the current record
}

func newFilter(ctx context.Context, q Query) (f *filter, err error) {
	if q.Raw && q.Key+q.Contains+q.Regex == "" {
		q.Codec = nil
	}
	f = &filter{Query: q}
	f.decoding, err = newDecoding(ctx, q)
	if err != nil {
		return nil, err
	}
	f.quotedKey, _ = display.JSON(q.Key)
	f.isKey = recordfilter.Unescaping(func(b []byte) bool { return string(b) == q.Key })
	if text := []byte(q.Contains); len(text) > 0 {
		compact := bytes.ReplaceAll(text, []byte(`": `), []byte(`":`)) // as copied from indented JSON
		f.tests = append(f.tests, recordfilter.Unescaping(func(b []byte) bool {
			return bytes.Contains(b, text) || len(compact) < len(text) && bytes.Contains(b, compact)
		}))
	}
	if q.Regex != "" {
		test, err := recordfilter.Regex(ctx, q.Regex)
		if errors.Is(err, recordfilter.ErrRegexSize) {
			return nil, problem.Usage("troupe consume --grep has no limit", "%v", err)
		} else if err != nil {
			return nil, problem.Usage("a Go regular expression, such as (?i)error|timeout", "%v", err)
		}
		f.tests = append(f.tests, recordfilter.Unescaping(test))
	}
	if q.Filter != "" {
		f.expression, err = recordfilter.Compile(ctx, q.Filter)
		if err != nil {
			return nil, problem.Usage(recordfilter.Example, "invalid filter: %v", err)
		}
	}
	f.columns, err = recordfilter.ParseColumns(q.Columns)
	if err != nil {
		return nil, problem.Usage("", "invalid columns: %v", err)
	}
	return f, nil
}

// match returns a copy of r, or nil if the query does not select it.
func (f *filter) match(partition int32, r record.Record) *match {
	var key, value part
	f.decode(&key, &r, true)
	if f.Key != "" && !key.satisfies(f.isKey) && !bytes.Equal(key.shown.JSON, f.quotedKey) {
		return nil
	}
	f.decode(&value, &r, false)
	for _, test := range f.tests {
		inHeader := func(h record.Header) bool { return test(h.Value) || test([]byte(h.Key)) }
		if !value.satisfies(test) && !key.satisfies(test) && !slices.ContainsFunc(r.Headers, inHeader) {
			return nil
		}
	}
	if f.readsFields {
		f.fields = recordfilter.Record{
			Topic: f.Topic, Partition: partition, Offset: r.Offset, Timestamp: r.Timestamp,
			Key: key.fields, Value: value.fields, Headers: r.Headers,
		}
	}
	if f.expression != nil && !f.expression.Match(&f.fields) {
		return nil
	}
	if f.Raw {
		key.shown, value.shown = decoders.Result{}, decoders.Result{}
	}
	size := sizeOf(r)
	r.Key, r.Value = key.bytes(), value.bytes()
	m := newMatch(r, f.Preview)
	m.Topic, m.storedSize = f.Topic, size
	m.key, m.value = recordjson.DecodedBy(key.shown), recordjson.DecodedBy(value.shown)
	for _, c := range f.columns {
		m.addColumn(c.Of(&f.fields), f.Preview)
	}
	return m
}
