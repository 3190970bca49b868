package recordjson

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"uuid"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/schema"
	"github.com/troupe-broker/troupe/actors/schema/codec"
	"github.com/troupe-broker/troupe/actors/schema/frame"
	"github.com/troupe-broker/troupe/transport/admin/decoders"
)

// Decoded is the outcome of decoding a key or value. It is zero if there was nothing to decode.
type Decoded struct {
	SchemaID, Failure, Message string
	Decoder                    string // instead of SchemaID
	Warning                    string // why the JSON may not be what the producer meant
}

// DecodedBy returns the outcome of a decoder.
func DecodedBy(r decoders.Result) Decoded {
	d := Decoded{SchemaID: r.SchemaID, Message: r.Message, Warning: r.Warning}
	if r.SchemaID == "" {
		d.Decoder = r.Decoder
	}
	if r.Err != nil {
		d.Failure = r.Err.Error()
	}
	return d
}

// IsJSON reports whether the key or value was replaced.
func (d Decoded) IsJSON() bool { return d.SchemaID != "" || d.Decoder != "" }

// KeyDecoded tells how the key was decoded.
func (j Record) KeyDecoded() Decoded {
	return Decoded{j.KeySchemaID, j.KeyError, j.KeyMessage, j.KeyDecoder, j.KeyWarning}
}

// ValueDecoded tells how the value was decoded.
func (j Record) ValueDecoded() Decoded {
	return Decoded{j.ValueSchemaID, j.ValueError, j.ValueMessage, j.ValueDecoder, j.ValueWarning}
}

// Decode replaces a key or value with JSON. After an error the data is unchanged and Failure is set.
func Decode(ctx context.Context, c *codec.Codec, subject string, data *[]byte, header []byte) (Decoded, error) {
	doc, err := c.Read(ctx, subject, *data, header)
	if err != nil {
		return Decoded{Failure: err.Error()}, err
	}
	result := Decoded{SchemaID: doc.ID.String()}
	if doc.Schema.Type() == schema.Protobuf && doc.Payload[0] != 0 { // the first message needs no name
		result.Message, err = doc.Schema.RecordName(doc.Payload)
	}
	if err != nil {
		return Decoded{Failure: err.Error()}, err
	}
	if a, ambiguous := doc.Schema.Ambiguity(doc.Payload); ambiguous {
		result.Warning = a.String()
	}
	*data = doc.JSON
	return result, nil
}

// OfDecoded is like [Of], but embeds a key and value that [Decode] replaced as JSON instead of text.
func OfDecoded(r *kgo.Record, key, value Decoded) Record {
	j := Of(r)
	j.KeyMessage, j.ValueMessage = key.Message, value.Message
	j.KeyDecoder, j.ValueDecoder = key.Decoder, value.Decoder
	j.KeyWarning, j.ValueWarning = key.Warning, value.Warning
	j.KeySchemaID, j.KeyError = key.SchemaID, key.Failure
	if key.IsJSON() {
		j.Key, j.KeyBase64 = bytes.Clone(r.Key), nil
	}
	j.ValueSchemaID, j.ValueError = value.SchemaID, value.Failure
	if value.IsJSON() {
		j.Value, j.ValueBase64 = bytes.Clone(r.Value), nil
	}
	return j
}

// LastHeader returns the value of the last header with a name, or nil.
func LastHeader(r *kgo.Record, name string) (value []byte) {
	for _, h := range r.Headers {
		if h.Key == name {
			value = h.Value
		}
	}
	return value
}

// Encoder encodes keys or values with a schema. The zero value leaves them as they are.
type Encoder struct {
	Subject, Message string
	Encode           func(doc []byte) ([]byte, error) // from [codec.Codec.Encoder]
	// Resolve, unless nil, finds the schema that a decoded record names. It is used if there is no Encode.
	Resolve func(id frame.ID) (*codec.Schema, error)
}

// For returns the encoder for a key or value: s, or one for the schema that it was decoded with.
func (s *Encoder) For(from Decoded) (*Encoder, error) {
	if s.Encode != nil || s.Resolve == nil || from.SchemaID == "" {
		return s, nil
	}
	var id frame.ID
	var prefix []byte
	if number, err := strconv.ParseInt(from.SchemaID, 10, 32); err == nil {
		id.Number, prefix = int32(number), frame.Append(nil, int32(number))
	} else {
		id.GUID, err = uuid.Parse(from.SchemaID)
		if err == nil {
			id.IsGUID, prefix = true, append([]byte{1}, id.GUID[:]...)
		} else {
			return nil, fmt.Errorf("%.40q is not a schema ID", from.SchemaID)
		}
	}
	found, err := s.Resolve(id)
	return &Encoder{Subject: "schema id " + from.SchemaID, Message: from.Message,
		Encode: func(doc []byte) ([]byte, error) {
			payload, err := found.FromJSON(doc, from.Message)
			return append(slices.Clip(prefix), payload...), err
		}}, err
}

// Replace encodes data, which is the key or value of r, and removes the schema ID header of that part.
func (s *Encoder) Replace(r *kgo.Record, part string, data *[]byte, header string) (err error) {
	if s.Encode == nil {
		return nil
	}
	// Readers prefer an id in a header to the one that is written here.
	r.Headers = slices.DeleteFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == header })
	if *data == nil {
		return nil
	}
	*data, err = s.Encode(*data)
	if err != nil {
		return fmt.Errorf("the %s does not match %s: %w", part, s.Subject, err)
	}
	return nil
}

// Document sets a key or value of -J to its JSON as written, if there is a schema to encode it with.
func (s *Encoder) Document(flag string, data *[]byte, raw json.RawMessage, from Decoded) error {
	switch {
	case s.Encode == nil && from.SchemaID != "":
		return fmt.Errorf("the record was decoded with a schema; add %s, or consume without --decode", flag)
	case s.Encode == nil:
	case from.Message != "" && !strings.HasSuffix("."+from.Message, "."+strings.TrimPrefix(s.Message, ".")):
		return fmt.Errorf("the record is a Protobuf %s: select it with --message or --key-message", from.Message)
	case from.Failure != "" || from.Decoder != "" || raw == nil && *data != nil:
		return fmt.Errorf("%s takes JSON, not base64 or undecoded data", flag)
	case *data != nil || from.SchemaID != "": // a decoded null is not a tombstone
		*data = raw
	}
	return nil
}
