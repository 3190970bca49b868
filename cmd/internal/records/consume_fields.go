package records

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/env/bounded"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/actors/schema/codec"
	"github.com/troupe-broker/troupe/actors/schema/frame"
	"github.com/troupe-broker/troupe/transport/admin/decoders"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/admin/recordfilter"
	"github.com/troupe-broker/troupe/transport/admin/recordjson"
)

const protoFileSizeMax = 2 << 20

// fieldFlags are the flags of consume that match the console's record browser.
type fieldFlags struct {
	filter, keyDecoder, valueDecoder string
	protos                           []string
	countMapEntries                  bool
}

func (f *fieldFlags) add(fs *pflag.FlagSet) {
	fs.StringVar(&f.filter, "filter", "", "only records for which this `CEL` expression holds: 'value.cents > 100'")
	fs.StringVar(&f.keyDecoder, "key-decoder", "", "print keys as JSON with a `DECODER`, as for --value-decoder")
	fs.StringVar(&f.valueDecoder, "value-decoder", "", "print values as JSON with a `DECODER`: "+decoders.Names)
	fs.StringArrayVar(&f.protos, "proto", nil, "a .proto `FILE` or descriptor set for protobuf:MESSAGE; repeatable")
	fs.BoolVar(&f.countMapEntries, "count-map-entries", false,
		"decode nested Protobuf messages as the Python client and release 0.3.0 number them")
}

// withKey adds the test of --key, unless that is empty. A decoded string matches without its quotes too.
func withKey(key string, keep func(*kgo.Record) bool) func(*kgo.Record) bool {
	if key == "" {
		return keep
	}
	quoted, _ := display.JSON(key)
	isKey := recordfilter.Unescaping(func(b []byte) bool { return string(b) == key })
	return func(r *kgo.Record) bool {
		return (isKey(r.Key) || bytes.Equal(r.Key, quoted) && recordOf(r).KeyDecoded().IsJSON()) && keep(r)
	}
}

// fields holds what fieldFlags select. A filter reads what "auto" decodes, unless a decoder is named.
type fields struct {
	key, value           *decoders.Decoder
	showsKey, showsValue bool
	expression           *recordfilter.Expression // nil without --filter
	tested               int64                    // records
}

// newFields returns nil without such flags.
func newFields(ctx context.Context, flags *ConsumeFlags) (out *fields, err error) {
	f := flags.fields
	switch {
	case len(f.protos) > 0 && !strings.Contains(f.keyDecoder+f.valueDecoder, "protobuf:"):
		return nil, problem.Usage("--value-decoder protobuf:MESSAGE", "--proto needs the name of a message")
	case f.filter+flags.key != "" && flags.share != "":
		return nil, problem.Usage("read without --share",
			"--filter and --key cannot be used with a share group: skipped records would reach the delivery limit")
	case f.filter+f.keyDecoder+f.valueDecoder == "":
		return nil, nil
	}
	var files []decoders.File
	for _, name := range f.protos {
		content, err := bounded.ReadFile(name, protoFileSizeMax)
		if err != nil {
			return nil, problem.Usage("", "--proto: %v", err)
		}
		files = append(files, decoders.File{Name: filepath.ToSlash(name), Content: content})
	}
	out = &fields{showsKey: f.keyDecoder != "", showsValue: f.valueDecoder != ""}
	out.key, err = decoders.New(cmp.Or(f.keyDecoder, decoders.Auto), files)
	if err != nil {
		return nil, problem.Usage("", "--key-decoder: %v", err)
	}
	out.value, err = decoders.New(cmp.Or(f.valueDecoder, decoders.Auto), files)
	if err != nil {
		return nil, problem.Usage("", "--value-decoder: %v", err)
	}
	if f.filter != "" {
		out.expression, err = recordfilter.Compile(ctx, f.filter)
		if err != nil {
			return nil, problem.Usage(recordfilter.Example, "invalid --filter: %v", err)
		}
	}
	return out, nil
}

// applyFields evaluates the filter and then, if it selects r, replaces the parts that have a named decoder.
func (d *decoder) applyFields(r *kgo.Record, result *decodedRecord) (selected bool, _ error) {
	f := d.fields
	schemas := func(subject string, id frame.ID) (*codec.Schema, error) { return d.codec.Resolve(d.ctx, subject, id) }
	var key, value decoders.Result
	if f.showsKey || f.expression != nil && f.expression.ReadsKey {
		in := decoders.Input{Topic: r.Topic, IsKey: true, Data: r.Key, Key: r.Key}
		in.Header = recordjson.LastHeader(r, frame.KeyHeader)
		key = f.key.Decode(in, schemas)
	}
	if f.showsValue || f.expression != nil && f.expression.ReadsValue {
		in := decoders.Input{Topic: r.Topic, Data: r.Value, Key: r.Key}
		in.Header = recordjson.LastHeader(r, frame.ValueHeader)
		value = f.value.Decode(in, schemas)
	}
	if err := cmp.Or(d.report(r, "key", key.Err), d.report(r, "value", value.Err)); err != nil {
		return false, err
	}
	d.warn(r, key.Warning, value.Warning)
	selected = f.expression == nil || f.match(r, key, value)
	if selected && f.showsKey {
		result.key, r.Key = recordjson.DecodedBy(key), shownData(key, r.Key).Bytes
	}
	if selected && f.showsValue {
		result.value, r.Value = recordjson.DecodedBy(value), shownData(value, r.Value).Bytes
	}
	if result.key.Failure+result.value.Failure == "" && (key.Err != nil || value.Err != nil) {
		d.failed++ // decode counts only what is printed
	}
	return selected, nil
}

func shownData(decoded decoders.Result, stored []byte) recordfilter.Data {
	if decoded.JSON != nil {
		return recordfilter.Data{Bytes: decoded.JSON, IsJSON: true}
	}
	return recordfilter.Data{Bytes: stored}
}

func (f *fields) match(r *kgo.Record, key, value decoders.Result) bool {
	fields := recordfilter.Record{
		Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, Timestamp: r.Timestamp.UnixMilli(),
		Key: shownData(key, r.Key), Value: shownData(value, r.Value),
	}
	for _, h := range r.Headers {
		fields.Headers = append(fields.Headers, record.Header(h))
	}
	f.tested++
	return f.expression.Match(&fields)
}

// finishFilter reports the records on which the filter failed. If that was all of them, it is an error.
func (d *decoder) finishFilter(err error) error {
	e := d.fields.expression
	if e == nil || e.Failed == 0 {
		return err
	}
	what := fmt.Sprintf("--filter failed on %d of %s", e.Failed, display.Count(int(d.fields.tested), "record"))
	if err == nil && e.Failed == d.fields.tested {
		return &problem.Error{What: what, Why: e.Example, Next: "has(value.FIELD) tests whether a field exists"}
	}
	d.app.Say("warning: %s, first at %s", what, display.Visible(e.Example))
	return err
}
