package browse

import (
	"context"
	"errors"
	"time"

	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/actors/schema/codec"
	"github.com/troupe-broker/troupe/actors/schema/frame"
	"github.com/troupe-broker/troupe/transport/admin/decoders"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/admin/recordfilter"
	"github.com/troupe-broker/troupe/transport/admin/recordjson"
)

const (
	registryWaitMax = 3 * time.Second // in one page
	schemasMax      = 256             // in one page; binary data can look like any number of schema IDs
)

var errSchemas = errors.New("too many different schema IDs in one page")

// decoding decodes the keys and values of one page. A failure affects only that key or value.
type decoding struct {
	ctx                      context.Context
	topic                    string
	keyDecoder, valueDecoder *decoders.Decoder // nil if the query names none
	auto                     *decoders.Decoder
	exact                    *codec.Codec // for a key or value without a decoder; may be nil
	registry                 *codec.Codec
	lookUp                   decoders.Schemas // nil without a registry
	readsFields              bool

	schemas     map[schemaUse]schemaResult
	waited      time.Duration // for the registry
	undecoded   int64
	registryErr error
}

type schemaUse struct {
	subject string
	id      frame.ID
}

type schemaResult struct {
	schema *codec.Schema
	err    error
}

// part is a key or value.
type part struct {
	stored []byte
	shown  decoders.Result
	fields recordfilter.Data // what a filter or column reads
}

func (p *part) bytes() []byte {
	if p.shown.JSON != nil {
		return p.shown.JSON
	}
	return p.stored
}

// satisfies also tests the stored bytes, unless they have a schema: a wrong guess must not hide their text.
func (p *part) satisfies(test func([]byte) bool) bool {
	return test(p.bytes()) || p.shown.JSON != nil && p.shown.SchemaID == "" && test(p.stored)
}

func newDecoding(ctx context.Context, q Query) (*decoding, error) {
	d := &decoding{
		ctx: ctx, topic: q.Topic, exact: q.Codec, registry: q.Registry, readsFields: q.Filter+q.Columns != "",
		schemas: map[schemaUse]schemaResult{},
	}
	if q.Codec != nil {
		d.registry = q.Codec
	}
	if d.registry != nil {
		d.lookUp = d.resolve
	}
	var failure error
	named := func(name string) *decoders.Decoder {
		if name == "" || failure != nil {
			return nil
		} else if name == decoders.Auto && d.auto != nil {
			return d.auto
		}
		decoder, err := decoders.New(name, q.Files)
		if err != nil {
			failure = problem.Usage("", "%v", err)
		}
		return decoder
	}
	d.auto = named(decoders.Auto)
	d.keyDecoder, d.valueDecoder = named(q.KeyDecoder), named(q.ValueDecoder)
	return d, failure
}

func (d *decoding) decode(p *part, r *record.Record, isKey bool) {
	data, decoder, header := r.Value, d.valueDecoder, frame.ValueHeader
	if isKey {
		data, decoder, header = r.Key, d.keyDecoder, frame.KeyHeader
	}
	p.stored = data
	if data == nil {
		return
	}
	if len(r.Headers) == 0 && decoders.IsPlainJSON(data) && (decoder == nil || decoder == d.auto) {
		p.fields.Bytes = data // the same result as below, for the records that most searches read
		return
	}
	in := decoders.Input{Topic: d.topic, IsKey: isKey, Key: r.Key, Data: data}
	for _, h := range r.Headers {
		if h.Key == header {
			in.Header = h.Value
		}
	}
	if decoder != nil {
		p.shown = decoder.Decode(in, d.lookUp)
	} else if d.exact != nil {
		p.shown = d.decodeExactly(in)
	}
	doc, err := p.shown.JSON, p.shown.Err
	if decoder == nil && d.readsFields {
		guessed := d.auto.Decode(in, d.lookUp)
		doc, err = guessed.JSON, guessed.Err
	}
	p.fields = (recordfilter.Data{Bytes: in.Data})
	if doc != nil {
		p.fields = recordfilter.Data{Bytes: doc, IsJSON: true}
	}
	if err != nil {
		d.undecoded++
		if errors.Is(err, codec.ErrRegistry) {
			d.registryErr = err
		}
	}
}

// decodeExactly converts data with a schema ID as troupe consume --decode does.
func (d *decoding) decodeExactly(in decoders.Input) decoders.Result {
	if in.Header == nil && (len(in.Data) == 0 || in.Data[0] > 1) {
		return decoders.Result{} // no magic byte; Split would allocate an error for every plain record
	}
	id, _, err := frame.Split(in.Data, in.Header)
	if in.Header == nil && (err != nil || id == frame.ID{}) {
		return decoders.Result{} // such as a small big-endian integer
	}
	var decoded recordjson.Decoded
	if err == nil {
		_, err = d.resolve(in.Subject(), id)
	}
	if err == nil {
		decoded, err = recordjson.Decode(d.ctx, d.exact, in.Subject(), &in.Data, in.Header)
	}
	if err != nil {
		return decoders.Result{Err: err}
	}
	return decoders.Result{
		JSON: in.Data, SchemaID: decoded.SchemaID, Message: decoded.Message, Warning: decoded.Warning,
	}
}

// resolve returns a schema, with one attempt per page.
func (d *decoding) resolve(subject string, id frame.ID) (*codec.Schema, error) {
	if known, tried := d.schemas[schemaUse{subject, id}]; tried {
		return known.schema, known.err
	} else if len(d.schemas) == schemasMax {
		return nil, errSchemas
	}
	ctx, cancel := context.WithTimeout(d.ctx, (registryWaitMax-d.waited)*2/3) // leaves time for other schemas
	defer cancel()
	began := time.Now()
	s, err := d.registry.Resolve(ctx, subject, id)
	d.schemas[schemaUse{subject, id}], d.waited = schemaResult{s, err}, d.waited+time.Since(began)
	return s, err
}
