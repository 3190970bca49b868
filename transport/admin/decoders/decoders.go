// Package decoders shows the bytes of a key or value as JSON, for people and for filters. The console and troupe
// consume share it. A decoder has a name such as "int64" or "windowed:text"; "auto" guesses one for each record.
//
// Decoding never changes a record, and a failure concerns only one key or value. [Encode] reverses the decoders that
// need no schema.
package decoders

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/schema"
	"github.com/troupe-broker/troupe/actors/schema/codec"
	"github.com/troupe-broker/troupe/actors/schema/frame"
)

// The names of the decoders that callers treat specially.
const (
	Auto   = "auto"
	Text   = "text"
	Schema = "schema"
	// SchemaWithMapEntries is Schema with [schema.Schema.CountingMapEntries].
	SchemaWithMapEntries = "schema:map-entries"
)

const (
	hexName      = "hex"
	msgpackName  = "msgpack"
	protobufName = "protobuf"
	internalName = "internal"
	depthMax     = 100 // of nested values
)

// Names describes the valid names, for help texts.
const Names = "auto, text, hex, int16, int32, int64, float, double, uuid, msgpack, schema, internal, " +
	"protobuf[:MESSAGE], or windowed, session or window-store with an optional :DECODER"

var errNoRegistry = errors.New("the data starts with a schema ID, but no schema registry is configured")

// Input is a key or value with what is needed to interpret it.
type Input struct {
	Topic  string
	IsKey  bool
	Data   []byte
	Key    []byte // of the record; it selects the format of an internal topic's value
	Header []byte // the value of the record's frame.KeyHeader or frame.ValueHeader, or nil
}

// Subject returns the subject of the default name strategy.
func (in Input) Subject() string {
	if in.IsKey {
		return in.Topic + "-key"
	}
	return in.Topic + "-value"
}

// Result is a decoded key or value. Without JSON the data is null or text, or could not be decoded. JSON and Err are
// both set after a guess that replaces a failure, and for a document that violates its JSON Schema.
type Result struct {
	JSON     []byte
	Decoder  string // the name that produced JSON; never Auto
	SchemaID string // with Schema
	Message  string // with Schema: the Protobuf message, unless it is the first
	Err      error
	Warning  string // why JSON may not be what the producer meant
}

// Schemas returns a schema from the registry. Its errors are those of [codec.Codec.Resolve].
type Schemas func(subject string, id frame.ID) (*codec.Schema, error)

func (schemas Schemas) countingMapEntries() Schemas {
	if schemas == nil {
		return nil
	}
	return func(subject string, id frame.ID) (*codec.Schema, error) {
		s, err := schemas(subject, id)
		if err != nil {
			return nil, err
		}
		counting := *s
		counting.Schema = s.CountingMapEntries()
		return &counting, nil
	}
}

// Decoder decodes keys or values. It is immutable.
type Decoder struct {
	name    string
	inner   *Decoder     // of a windowed key
	message *fileMessage // of Protobuf from files
}

var automatic = &Decoder{name: Auto}

// New returns the named decoder. files define the message of "protobuf:MESSAGE".
func New(name string, files []File) (d *Decoder, err error) {
	kind, argument, hasArgument := strings.Cut(name, ":")
	d = &Decoder{name: kind}
	_, isScalar := scalars[kind]
	switch _, isWindow := windows[kind]; {
	case name == SchemaWithMapEntries:
		d.name = name
	case isWindow && !hasArgument:
		d.inner = automatic
	case isWindow:
		d.inner, err = New(argument, files)
		if err == nil && d.inner.inner != nil {
			err = errors.New("windowed decoders cannot be nested")
		}
	case kind == protobufName && hasArgument:
		d.message, err = findMessage(files, argument)
	case hasArgument,
		!isScalar && !slices.Contains([]string{Auto, Text, Schema, msgpackName, protobufName, internalName}, kind):
		err = fmt.Errorf("unknown decoder %q: use %s", name, Names)
	}
	return d, err
}

// Decode converts in. schemas may be nil.
func (d *Decoder) Decode(in Input, schemas Schemas) Result {
	var doc []byte
	var err error
	name := d.name
	switch {
	case in.Data == nil, name == Text:
		return Result{}
	case name == Auto:
		return guess(in, schemas)
	case name == Schema:
		return decodeSchema(in, schemas)
	case name == SchemaWithMapEntries:
		return decodeSchema(in, schemas.countingMapEntries())
	case d.inner != nil:
		return decodeWindow(name, d.inner, in, schemas)
	case d.message != nil:
		name += ":" + d.message.name
		doc, err = d.message.decode(in.Data)
	case name == protobufName:
		doc, err = appendWireFields(nil, in.Data, 0)
	case name == msgpackName:
		doc, err = decodeMessagePack(in.Data)
	case name == internalName:
		doc, err = decodeInternal(in)
	default:
		doc, err = scalars[name].toJSON(in.Data)
	}
	if err != nil {
		return Result{Err: fmt.Errorf("not %s: %w", name, err)}
	}
	return Result{JSON: doc, Decoder: name}
}

func decodeSchema(in Input, schemas Schemas) Result {
	id, payload, err := frame.Split(in.Data, in.Header)
	if err != nil {
		return Result{Err: err}
	} else if schemas == nil {
		return Result{Err: errNoRegistry}
	}
	s, err := schemas(in.Subject(), id)
	if err != nil {
		return Result{Err: err}
	}
	out := Result{Decoder: Schema, SchemaID: id.String()}
	out.JSON, err = s.ToReadableJSON(payload)
	if err == nil && s.Type() == schema.Protobuf && payload[0] != 0 {
		out.Message, err = s.RecordName(payload)
	}
	if a, ambiguous := s.Ambiguity(payload); ambiguous {
		out.Warning = a.String()
	}
	if err != nil && s.Type() == schema.JSON && json.Valid(payload) { // serializers need not validate
		out.JSON, out.Err = bytes.TrimSpace(payload), fmt.Errorf("it violates schema id %s: %w", id, err)
	} else if err != nil {
		return Result{Err: fmt.Errorf("schema id %s: %w", id, err)}
	}
	return out
}

// Encode converts what the named decoder shows back to bytes. MessagePack may get other widths for its numbers.
func Encode(name string, files []File, doc []byte) ([]byte, error) {
	d, err := New(name, files)
	if err != nil {
		return nil, err
	}
	return d.encode(doc)
}

func (d *Decoder) encode(doc []byte) ([]byte, error) {
	switch s, isScalar := scalars[d.name]; {
	case isScalar:
		return s.fromJSON(doc)
	case d.name == Text:
		text, err := unquote(doc)
		return []byte(text), err
	case d.name == msgpackName:
		return encodeMessagePack(doc)
	case d.inner != nil:
		return encodeWindow(d.name, d.inner, doc)
	case d.message != nil:
		return d.message.encode(doc)
	}
	return nil, fmt.Errorf("what the decoder %s shows cannot be encoded; use the original bytes", d.name)
}
