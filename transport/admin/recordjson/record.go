// Package recordjson is the JSON form of a record, shared by the command line and the HTTP API.
package recordjson

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/clienttime"
	"github.com/troupe-broker/troupe/transport/admin/decoders"
	"github.com/troupe-broker/troupe/transport/admin/internal/jsonbytes"
)

// Record is one record as consume -J prints and produce -J reads it. Nothing is lost between the two: bytes that are
// not UTF-8 travel as base64 in the field of that name, and null and empty stay distinct.
type Record struct {
	Topic       string          `json:"topic,omitempty"`
	Partition   *int32          `json:"partition,omitempty"`
	Offset      *int64          `json:"offset,omitempty" doc:"ignored by produce"`
	Timestamp   *int64          `json:"timestamp,omitempty" doc:"milliseconds since 1970"`
	Key         json.RawMessage `json:"key,omitempty" doc:"text or null; produce also takes any JSON"`
	KeyBase64   *string         `json:"key_base64,omitempty" doc:"instead of key, if that is not UTF-8"`
	Value       json.RawMessage `json:"value,omitempty" doc:"text or null (a tombstone); produce also takes any JSON"`
	ValueBase64 *string         `json:"value_base64,omitempty" doc:"instead of value, if that is not UTF-8"`
	Headers     []Header        `json:"headers,omitempty" doc:"in order; a name may repeat"`

	Control *Control `json:"control,omitempty" doc:"instead of key and value, of a control record (consume --control)"`

	KeySchemaID   string `json:"key_schema_id,omitempty" doc:"with --decode: the id or GUID; key is then any JSON"`
	KeyError      string `json:"key_error,omitempty" doc:"with --decode: why the key is left undecoded"`
	ValueSchemaID string `json:"value_schema_id,omitempty" doc:"with --decode: the id or GUID; value is then any JSON"`
	ValueError    string `json:"value_error,omitempty" doc:"with --decode: why the value is left undecoded"`
	KeyMessage    string `json:"key_message,omitempty" doc:"with --decode: the Protobuf message, unless the first"`
	ValueMessage  string `json:"value_message,omitempty" doc:"with --decode: the Protobuf message, unless the first"`

	KeyDecoder   string `json:"key_decoder,omitempty" doc:"such as int64; key is then its JSON, also for produce"`
	ValueDecoder string `json:"value_decoder,omitempty" doc:"as key_decoder, for the value"`

	KeyWarning   string `json:"key_warning,omitempty" doc:"why the decoded key may not be what its producer meant"`
	ValueWarning string `json:"value_warning,omitempty" doc:"as key_warning, for the value"`
}

// Header is one header of a record.
type Header struct {
	Key         string          `json:"key"`
	KeyBase64   *string         `json:"key_base64,omitempty"`
	Value       json.RawMessage `json:"value,omitempty"`
	ValueBase64 *string         `json:"value_base64,omitempty"`
}

// Of makes the JSON form of r. It shares no memory with r.
func Of(r *kgo.Record) Record {
	ts := r.Timestamp.UnixMilli()
	j := Record{Topic: r.Topic, Partition: &r.Partition, Offset: &r.Offset, Timestamp: &ts}
	if r.Attrs.IsControl() {
		j.Control = ControlOf(r)
		return j
	}
	j.Key, j.KeyBase64 = TextOrBase64(r.Key)
	j.Value, j.ValueBase64 = TextOrBase64(r.Value)
	for _, h := range r.Headers {
		j.Headers = append(j.Headers, HeaderOf(h.Key, h.Value))
	}
	return j
}

// HeaderOf returns the JSON form of a header.
func HeaderOf(key string, value []byte) Header { return Header(jsonbytes.HeaderOf(key, value)) }

// TextOrBase64 returns b as a JSON string or null, or else in base64.
func TextOrBase64(b []byte) (json.RawMessage, *string) { return jsonbytes.TextOrBase64(b) }

// Kafka returns the record that j stands for, with partition -1 if j names none. A JSON value that is not text is its
// own compact JSON. The value is required, so that a missing field never becomes a tombstone.
func (j Record) Kafka() (*kgo.Record, error) {
	if j.Control != nil {
		return nil, errors.New("cannot produce a control record; consume without --control")
	}
	r := &kgo.Record{Topic: j.Topic, Partition: -1}
	var err error
	if j.Value == nil && j.ValueBase64 == nil {
		return nil, errors.New(`there is no value; a tombstone is "value":null`)
	}
	r.Key, err = encodedBytes("key", j.Key, j.KeyBase64, j.KeyDecoder)
	if err != nil {
		return nil, err
	}
	r.Value, err = encodedBytes("value", j.Value, j.ValueBase64, j.ValueDecoder)
	if err != nil {
		return nil, err
	}
	for _, h := range j.Headers {
		header := kgo.RecordHeader{Key: h.Key}
		if h.KeyBase64 != nil {
			key, err := bytesOf("key of a header", nil, h.KeyBase64)
			if err != nil {
				return nil, err
			}
			header.Key = string(key)
		}
		if h.Value == nil && h.ValueBase64 == nil {
			return nil, fmt.Errorf(`the header %q has no value; one without a value is "value":null`, h.Key)
		}
		header.Value, err = bytesOf("value of a header", h.Value, h.ValueBase64)
		if err != nil {
			return nil, err
		}
		r.Headers = append(r.Headers, header)
	}
	if j.Partition != nil {
		r.Partition = *j.Partition
	}
	if j.Timestamp != nil {
		if err := clienttime.Check(*j.Timestamp); err != nil {
			return nil, err
		}
		r.Timestamp = time.UnixMilli(*j.Timestamp)
	}
	return r, nil
}

// encodedBytes is bytesOf for a key or value that a decoder may have replaced.
func encodedBytes(what string, raw json.RawMessage, encoded *string, decoder string) ([]byte, error) {
	if decoder == "" {
		return bytesOf(what, raw, encoded)
	} else if encoded != nil {
		return nil, fmt.Errorf("%s_decoder excludes %[1]s_base64", what)
	}
	data, err := decoders.Encode(decoder, nil, raw)
	if err != nil {
		return nil, fmt.Errorf("the %s: %w", what, err)
	}
	return data, nil
}

func bytesOf(what string, raw json.RawMessage, encoded *string) ([]byte, error) {
	if encoded != nil {
		if raw != nil {
			return nil, fmt.Errorf("the %s is given twice: as text and in base64", what)
		}
		b, err := base64.StdEncoding.DecodeString(*encoded)
		if err != nil {
			return nil, fmt.Errorf("the %s is not base64: %w", what, err)
		}
		return append([]byte{}, b...), nil
	}
	if len(raw) == 0 || string(raw) == "null" {
		return nil, nil
	}
	if raw[0] == '"' {
		var s string
		err := json.Unmarshal(raw, &s)
		return []byte(s), err
	}
	var compact bytes.Buffer
	err := json.Compact(&compact, raw)
	return compact.Bytes(), err
}
