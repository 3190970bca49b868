package iceberg

import (
	"context"
	"errors"

	"github.com/tidwall/gjson"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/columns"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/jsondoc"
	"github.com/troupe-broker/troupe/actors/schema/frame"
)

// A JSON value becomes a row in one of two ways. By schema, the Connect types of its JSON Schema or embedded schema are
// the columns. By columns, the table's columns take what fits them and the overflow takes the rest, which cannot fail.
// The format json prefers the second way. The others use it for a valid value if the first fails.

// attempt is the state of the record that is being added.
type attempt struct {
	records   []connect.Record // it, and those after it
	canRepeat bool             // by columns, if it fails
	byColumns bool
}

// addRecord adds the first of the records.
func (w *writer) addRecord(ctx context.Context, records []connect.Record, r *columns.Row) error {
	v := w.values
	v.attempt = attempt{records: records}
	defer func() { v.attempt = attempt{} }()
	if err := w.setKey(ctx, &records[0], r); err != nil {
		return err
	}
	err := w.add(ctx, &records[0], r)
	if isUnfit(err) && v.attempt.canRepeat {
		v.attempt.byColumns, r.Overflow = true, ""
		if again := w.add(ctx, &records[0], r); !isUnfit(again) {
			err = again
		}
	}
	if errors.Is(err, errTruncate) {
		return w.upserts.truncate()
	}
	return err
}

func isUnfit(err error) bool {
	_, is := errors.AsType[unfitError](err)
	return is
}

// jsonText is a value that is meant to be JSON.
type jsonText struct {
	payload []byte
	framed  bool        // it has a schema ID
	schema  *jsonSchema // of that ID; may be nil
}

// jsonOf returns no payload for a value that has a schema of another type.
func (v *values) jsonOf(ctx context.Context, r *columns.Row) (jsonText, error) {
	header := lastHeader(r, frame.ValueHeader)
	if _, framed := frameOf(r.Value, header); !framed {
		return jsonText{payload: r.Value}, nil
	}
	id, payload, _ := frame.Split(r.Value, header) // frameOf has checked it
	s, err := v.jsonSchemaOf(ctx, id)
	if s == nil {
		return jsonText{}, err
	}
	return jsonText{payload, true, s}, nil
}

// jsonValue is valueOf for the format json.
func (w *writer) jsonValue(ctx context.Context, source *connect.Record, r *columns.Row) (value, error) {
	v := w.values
	if isConverted(source.Value) && !v.attempt.byColumns {
		return w.schemaValue(ctx, source, r)
	}
	text, err := v.jsonOf(ctx, r)
	if err != nil {
		return value{}, unfit(err)
	} else if text.payload == nil {
		return w.schemaValue(ctx, source, r)
	}
	doc, err := v.document.Parse(text.payload)
	if err != nil {
		return value{}, unfit(err)
	}
	embeds := !text.framed && isConnectEnvelope(doc)
	if !text.framed && !embeds {
		text.schema, err = v.topicSchema(ctx, schemaAgeMax)
		if err != nil {
			return value{}, err
		}
	}
	if !v.attempt.byColumns && (embeds || text.schema != nil && text.schema.fromConnect) {
		return w.schemaValue(ctx, source, r)
	}
	return w.columnsValue(ctx, r, text, doc)
}

// schemaValue is valueOf for the format schema.
func (w *writer) schemaValue(ctx context.Context, source *connect.Record, r *columns.Row) (value, error) {
	v := w.values
	if v.attempt.byColumns {
		return w.validValue(ctx, r)
	}
	decoded, err := v.decode(ctx, source.Value, r)
	if err != nil && !isConverted(source.Value) && lastHeader(r, frame.ValueHeader) == nil && v.isPlainJSON(r.Value) {
		decoded, err = v.decodePlain(ctx, r.Value, err)
	}
	isEvent := w.upserts != nil && isEnvelope(decoded.shape)
	// A copy of a database table has its own rules for what does not fit, and a transform's result is not JSON.
	isTransformed := v.transformed && isConverted(source.Value)
	v.attempt.canRepeat = !isEvent && !isTransformed
	if partial, ok := errors.AsType[*columns.Partial](err); ok {
		overflow := partial.Overflow
		if isEvent {
			overflow = gjson.Get(overflow, "after").Raw
		}
		if err := w.setOverflow(ctx, r, overflow); err != nil {
			return value{}, err
		}
	} else if err != nil {
		return value{}, unfit(err)
	}
	if isMongoEnvelope(decoded.shape) {
		return w.mongoValue(ctx, decoded, r)
	}
	return decoded, nil
}

// isPlainJSON reports whether a value is JSON without a schema.
func (v *values) isPlainJSON(b []byte) bool {
	if _, framed := frameOf(b, nil); framed {
		return false
	}
	doc, err := v.document.Parse(b)
	return err == nil && !isConnectEnvelope(doc)
}

// decodePlain decodes a value by the topic's JSON Schema. It returns the given error if there is none.
func (v *values) decodePlain(ctx context.Context, b []byte, without error) (decoded value, _ error) {
	for _, age := range []int64{schemaAgeMax, schemaAgeMin} { // the producer may have a newer version
		s, err := v.topicSchema(ctx, age)
		if err != nil {
			return value{}, err
		} else if s == nil {
			continue
		}
		decoded.shape, decoded.data, without = s.decode(b)
		if without == nil {
			break
		}
	}
	if decoded.data == nil {
		return value{}, without
	}
	return decoded, without
}

var errNotValid = unfit(errors.New("the value is not valid JSON of its schema"))

// validValue converts a value by columns if it is valid for its JSON Schema, or is an object or array without one.
func (w *writer) validValue(ctx context.Context, r *columns.Row) (value, error) {
	v := w.values
	text, err := v.jsonOf(ctx, r)
	if err != nil {
		return value{}, unfit(err)
	}
	doc, err := v.document.Parse(text.payload)
	if err != nil || !text.framed && isConnectEnvelope(doc) {
		return value{}, errNotValid
	}
	if !text.framed {
		text.schema, err = v.topicSchema(ctx, schemaAgeMin)
		if err != nil {
			return value{}, err
		}
	}
	isNested := doc.Kind() == jsondoc.Object || doc.Kind() == jsondoc.Array
	if text.schema == nil && !isNested || text.schema != nil && text.schema.violation(text.payload) != nil {
		return value{}, errNotValid
	}
	return w.columnsValue(ctx, r, text, doc)
}

// isConnectEnvelope reports whether a document is what JsonConverter writes for a value that has a schema.
func isConnectEnvelope(doc jsondoc.Value) bool {
	if doc.Len() != 2 || doc.Get("payload").Kind() == jsondoc.Missing {
		return false
	}
	s := doc.Get("schema")
	switch s.Get("type").Text() {
	case "struct":
		return s.Get("fields").Kind() == jsondoc.Array
	case "boolean", "int8", "int16", "int32", "int64", "float", "double", "string", "bytes", "array", "map":
		return s.Get("optional").Kind() == jsondoc.Boolean
	}
	return false
}
