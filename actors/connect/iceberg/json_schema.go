package iceberg

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/columns"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/internal/jsonschema"
	"github.com/troupe-broker/troupe/actors/schema"
	"github.com/troupe-broker/troupe/actors/schema/codec"
	"github.com/troupe-broker/troupe/actors/schema/frame"
)

// The topic's latest schema is looked up again after schemaAgeMax, or after schemaAgeMin if a value does not fit it.
const schemaAgeMin, schemaAgeMax = 1000, 60_000 // ms

// jsonSchema is a registered JSON Schema.
type jsonSchema struct {
	registered *codec.Schema
	model      *schema.JSONModel // nil if it has dynamic references
	// The reader gives values of the shape. Both are nil if the schema has no Connect types, and err says why.
	reader *jsonschema.Reader
	shape  *columns.Shape
	err    error
	// fromConnect says that a converter wrote it, so that its Connect types say more than its JSON types.
	fromConnect bool
	declared    bool // the table has its columns
	hasColumns  bool
}

func newJSONSchema(registered *codec.Schema, isTimeColumn func(path string) bool) *jsonSchema {
	s := &jsonSchema{registered: registered}
	s.model, s.err = registered.JSONModel(registered.References)
	if s.err != nil {
		s.model = nil
		return s
	}
	s.reader, s.err = jsonschema.NewReader(s.model, jsonschema.ReadOptions{NonRequired: jsonschema.AllOptional})
	if s.err == nil {
		s.shape, s.err = columns.FromConnect(s.reader.Schema())
	}
	if s.err == nil {
		columns.DeclareTimes(s.shape, s.model, isTimeColumn)
		s.fromConnect = strings.Contains(registered.Text, `"connect.index"`) || isEnvelope(s.shape)
	}
	return s
}

// isTimeColumn reports whether a column is a date or a timestamp, or is new and has to be one for its partition field.
// Other date-times are strings in the formats auto and schema.
func (w *writer) isTimeColumn(path string) bool {
	if w.table != nil {
		if column, _ := w.table.Schema().ByName(path); column != nil {
			return column.Type.Kind == format.Date || column.Type.Kind == format.TimestampTZ
		}
	}
	return slices.Contains([]string{"year", "month", "day", "hour"}, w.values.growth.Partitions[path])
}

// decode is a columns.Decoder. It returns a columns.Partial for a valid payload that the shape cannot hold.
func (s *jsonSchema) decode(payload []byte) (*columns.Shape, any, error) {
	if s.err != nil {
		return nil, nil, s.err
	}
	d, cause := s.reader.Read(payload)
	if cause == nil {
		return s.shape, d.Value, nil
	}
	d, rest, err := s.reader.Split(payload)
	if err != nil || d.Value == nil {
		return nil, nil, cause
	} else if invalid := s.violation(payload); invalid != nil {
		return nil, nil, fmt.Errorf("the value does not fit its columns, and is not valid for its schema: %w", invalid)
	}
	var overflow strings.Builder
	if _, isObject := rest.(map[string]any); isObject {
		encoder := json.NewEncoder(&overflow)
		encoder.SetEscapeHTML(false)
		err = encoder.Encode(rest)
	} else if rest != nil {
		overflow.Write(payload)
	}
	if err != nil {
		return nil, nil, cause
	}
	return s.shape, d.Value, &columns.Partial{Overflow: strings.TrimSpace(overflow.String()), Cause: cause}
}

// violation returns why a JSON text is invalid. It returns nil for one that is beyond the validator.
func (s *jsonSchema) violation(payload []byte) error {
	_, invalid := s.registered.ToJSON(payload) // unlike Validate, it accepts what it cannot decide
	if invalid == nil {
		return nil
	} else if _, err := schema.DecodeJSON(payload); err != nil {
		return nil
	}
	return invalid
}

// jsonSchemaOf returns nil for a schema of another type.
func (v *values) jsonSchemaOf(ctx context.Context, id frame.ID) (*jsonSchema, error) {
	s, known := v.jsonSchemas[id]
	if known {
		return s, nil
	}
	registered, err := v.resolveSchema(ctx, v.topic+"-value", id)
	if err != nil {
		return nil, err
	} else if registered.Type() == schema.JSON {
		s = newJSONSchema(registered, v.isTimeColumn)
	}
	remember(v.jsonSchemas, id, s)
	return s, nil
}

// topicSchema returns the latest schema of the subject TOPIC-value if that is a JSON Schema, and otherwise nil.
func (v *values) topicSchema(ctx context.Context, ageMax int64) (*jsonSchema, error) {
	if v.lake.registry == nil || now()-v.latestAt < ageMax {
		return v.latest, nil
	}
	found, err := v.lake.registry.SchemaByVersion(ctx, v.topic+"-value", -1)
	if err != nil && !isNotFound(err) {
		return nil, connect.Retriable(fmt.Errorf("schema registry: %w", err))
	}
	var latest *jsonSchema
	if err == nil && found.Type == sr.TypeJSON {
		latest, err = v.jsonSchemaOf(ctx, frame.ID{Number: int32(found.ID)})
		if errors.Is(err, connect.ErrRetriable) {
			return nil, err
		} else if err != nil && v.latestID != found.ID {
			connect.Warn(v.log, "the JSON Schema of topic %s is ignored: %v", v.topic, err)
		}
	}
	v.latest, v.latestID, v.latestAt = latest, found.ID, now()
	return latest, nil
}

func isNotFound(err error) bool {
	refused, ok := errors.AsType[*sr.ResponseError](err)
	return ok && refused.StatusCode == http.StatusNotFound
}
