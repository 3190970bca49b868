package convert

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

// jsonReader reads values as their schemas say.
type jsonReader struct {
	schemas, defaults bool
	fillsMissing      bool
	strict            bool // fail.on.undeclared.data
	// fixed is the schema of all values, which then have no envelope.
	fixed *connect.Schema
	// known has the schemas of envelopes by their text.
	known cache[string, *connect.Schema]
	last  opening
	in    jsontext.Decoder
	// room is how many bytes may still be filled in for what a record leaves out.
	room int
}

// opening is what the last envelope had before its payload. Mostly the next one begins alike, and then its schema need not be read.
type opening struct {
	text   []byte
	schema *connect.Schema
}

var errEnvelope = errors.New(`JsonConverter with schemas.enable requires "schema" and "payload" fields and may not contain additional fields. ` +
	`If you are trying to deserialize plain JSON data, set schemas.enable=false in your converter configuration.`)

func (r *jsonReader) Read(_ string, b []byte) (connect.Data, error) {
	if b == nil {
		return connect.Data{}, nil
	}
	r.room = roomFor(len(b))
	if r.schemas && r.fixed == nil {
		return r.envelope(b)
	}
	if len(b) == 0 {
		return connect.Data{}, nil // as Kafka's
	}
	value, err := r.parse(r.fixed, b)
	return connect.Data{Schema: r.fixed, Value: value}, err
}

func (r *jsonReader) envelope(b []byte) (connect.Data, error) {
	if payload, ok := bytes.CutPrefix(b, r.last.text); ok && r.last.text != nil {
		value, err := r.parse(r.last.schema, payload)
		if err == nil && string(payload[r.in.InputOffset():]) == "}" {
			return connect.Data{Schema: r.last.schema, Value: value}, nil
		}
	}
	text, payload, err := split(b)
	if err != nil {
		return connect.Data{}, err
	}
	if r.strict && !json.Valid(b) {
		return connect.Data{}, errors.New("data follows the envelope")
	}
	schema, err := r.schema(b[text.from:text.to])
	if err != nil {
		return connect.Data{}, err
	}
	if text.from < payload.from && string(b[payload.to:]) == "}" {
		r.last = opening{bytes.Clone(b[:payload.from]), schema}
	}
	value, err := r.parse(schema, b[payload.from:payload.to])
	return connect.Data{Schema: schema, Value: value}, err
}

// span is where a part of an envelope stands in it.
type span struct{ from, to int64 }

// split finds the parts of an envelope.
func split(b []byte) (schema, payload span, err error) {
	in := jsontext.NewDecoder(bytes.NewBuffer(b), lenient...)
	if in.PeekKind() != '{' {
		if _, err := in.ReadValue(); err != nil {
			return schema, payload, malformed(err)
		}
		return schema, payload, errEnvelope
	}
	_, _ = in.ReadToken()
	for in.PeekKind() == '"' {
		name, err := in.ReadToken()
		if err != nil {
			return schema, payload, malformed(err)
		}
		part := &payload
		switch name.String() {
		case "payload":
		case "schema":
			part = &schema
		default:
			return schema, payload, errEnvelope
		}
		value, err := in.ReadValue()
		if err != nil {
			return schema, payload, malformed(err)
		}
		*part = span{in.InputOffset() - int64(len(value)), in.InputOffset()}
	}
	if _, err := in.ReadToken(); err != nil {
		return schema, payload, malformed(err)
	}
	if schema.to == 0 || payload.to == 0 {
		return schema, payload, errEnvelope
	}
	return schema, payload, nil
}

// lenient takes what Jackson does. Of members with the same name the last counts.
var lenient = []jsontext.Options{jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)}

func malformed(err error) error {
	return fmt.Errorf("Converting byte[] to Kafka Connect data failed due to serialization error: %w", err)
}

// parse reads one value of JSON.
func (r *jsonReader) parse(s *connect.Schema, b []byte) (any, error) {
	r.in.Reset(bytes.NewBuffer(b), lenient...)
	if s == nil {
		return r.free()
	}
	return r.value(s)
}

func (r *jsonReader) value(s *connect.Schema) (any, error) {
	kind := r.in.PeekKind()
	if kind == 'n' {
		_, _ = r.in.ReadToken()
		return r.absent(s, false)
	}
	switch s.Type {
	case connect.TypeArray:
		return r.array(s, kind)
	case connect.TypeMap:
		if s.Key.Type == connect.TypeString {
			return r.object(s, kind)
		}
		return r.pairs(s, kind)
	case connect.TypeStruct:
		return r.structure(s, kind)
	}
	if kind == '{' || kind == '[' {
		return nil, mismatch(s, kind)
	}
	return r.scalar(s, kind)
}

// absent is what null means.
func (r *jsonReader) absent(s *connect.Schema, missing bool) (any, error) {
	switch {
	case s.Default != nil && (r.defaults || r.fillsMissing && (missing || !s.Optional)):
		return s.Default, r.fill(s.Default)
	case s.Optional:
		return nil, nil
	}
	return nil, fmt.Errorf("Invalid null value for required %s field", s.Type)
}

func mismatch(s *connect.Schema, kind jsontext.Kind) error {
	return fmt.Errorf("a value of type %s cannot be a JSON %s", s.Type, kind)
}

func (r *jsonReader) scalar(s *connect.Schema, kind jsontext.Kind) (any, error) {
	if kind == '"' {
		token, err := r.in.ReadToken()
		if err != nil {
			return nil, malformed(err)
		}
		return ofText(s, token.String())
	}
	raw, err := r.in.ReadValue()
	switch {
	case err != nil:
		return nil, malformed(err)
	case s.Type == connect.TypeBoolean && kind != '0':
		return kind == 't', nil
	case kind != '0':
		return nil, mismatch(s, kind)
	}
	return ofNumber(s, raw)
}

func ofText(s *connect.Schema, text string) (any, error) {
	switch s.Type {
	case connect.TypeString:
		return text, nil
	case connect.TypeBytes:
		b, err := base64.StdEncoding.DecodeString(text)
		if err != nil {
			return nil, fmt.Errorf("Invalid bytes field: %w", err)
		}
		if s.Name == connect.DecimalName {
			scale, err := scaleOf(s)
			return connect.Decimal{Unscaled: connect.FromTwosComplement(b), Scale: scale}, err
		}
		return b, nil
	case connect.TypeFloat32, connect.TypeFloat64:
		if f, ok := notFinite[text]; ok && s.Type == connect.TypeFloat64 {
			return f, nil
		} else if ok {
			return float32(f), nil
		}
	}
	return nil, mismatch(s, '"')
}

var notFinite = map[string]float64{"NaN": math.NaN(), "Infinity": math.Inf(1), "-Infinity": math.Inf(-1)}

func ofNumber(s *connect.Schema, raw []byte) (any, error) {
	switch s.Type {
	case connect.TypeFloat32:
		f, err := strconv.ParseFloat(string(raw), 32)
		return float32(f), err
	case connect.TypeFloat64:
		return strconv.ParseFloat(string(raw), 64)
	case connect.TypeBytes:
		if s.Name == connect.DecimalName {
			return parseDecimal(string(raw))
		}
		return nil, mismatch(s, '0')
	}
	bits, ok := map[connect.Type]int{connect.TypeInt8: 8, connect.TypeInt16: 16, connect.TypeInt32: 32, connect.TypeInt64: 64}[s.Type]
	if !ok {
		return nil, mismatch(s, '0')
	}
	n, err := strconv.ParseInt(string(raw), 10, bits)
	if err != nil {
		return nil, fmt.Errorf("%s is not a valid %s", raw, s.Type)
	}
	return ofInteger(s, n), nil
}

func ofInteger(s *connect.Schema, n int64) any {
	switch s.Name {
	case connect.TimestampName, connect.TimeName:
		return time.UnixMilli(n).UTC()
	case connect.DateName:
		return time.UnixMilli(n * dayMillis).UTC()
	}
	switch s.Type {
	case connect.TypeInt8:
		return int8(n)
	case connect.TypeInt16:
		return int16(n)
	case connect.TypeInt32:
		return int32(n)
	}
	return n
}
