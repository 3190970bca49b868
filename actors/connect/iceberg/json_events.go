package iceberg

import (
	"context"
	"fmt"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/columns"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/jsondoc"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

const mongoConnector = "mongodb"

// isChangeEvent reports whether a document is an event of Debezium.
func isChangeEvent(doc jsondoc.Value) bool {
	return doc.Get("op").Kind() == jsondoc.String && doc.Get("after").Kind() != jsondoc.Missing &&
		doc.Get("source").Get("connector").Kind() != jsondoc.Missing
}

// rowAfter is rowOf for an event without a schema. MongoDB's has its document in a string.
func rowAfter(event jsondoc.Value) (rowDocument, error) {
	op, after := event.Get("op").Text(), event.Get("after")
	if after.Kind() == jsondoc.Object && isWrite(op) {
		return rowDocument{Value: after, wrapped: true, integers: true}, nil
	}
	return mongoRow(op, after.Text())
}

func isWrite(op string) bool {
	return op == debezium.OpRead || op == debezium.OpCreate || op == debezium.OpUpdate
}

// mongoRow returns the row after an event that has it as Extended JSON, or has none.
func mongoRow(op, after string) (rowDocument, error) {
	switch {
	case op == debezium.OpDelete:
		return rowDocument{}, nil
	case op == debezium.OpTruncate:
		return rowDocument{}, errTruncate
	case !isWrite(op) || after == "":
		return rowDocument{}, unfit(fmt.Errorf("the event has no row for its operation %.20q; MongoDB's connector "+
			"needs capture.mode=change_streams_update_full", op))
	}
	var document jsondoc.Document
	doc, err := document.Parse([]byte(after))
	if err == nil {
		doc, err = document.Parse(jsondoc.AppendPlain(nil, doc))
	}
	if err != nil {
		return rowDocument{}, unfit(fmt.Errorf("after: %w", err))
	}
	return rowDocument{Value: doc, wrapped: true}, nil
}

// isMongoEnvelope reports whether values of a shape, which may be nil, could be the change events of MongoDB.
func isMongoEnvelope(s *columns.Shape) bool {
	if s == nil || s.Member("op") == nil || s.Member("source") == nil || s.Member("after") == nil {
		return false
	}
	return s.Member("after").Shape.Kind == format.String && s.Member("source").Shape.Member("connector") != nil
}

// textAt returns a string in nested structs, or nothing.
func textAt(v value, path ...string) string {
	if v.data == nil {
		return ""
	}
	data, err := v.shape.Convert(v.data)
	if err != nil {
		return ""
	} else if len(path) == 0 {
		text, _ := data.(string)
		return text
	}
	member := v.shape.Member(path[0])
	if member == nil {
		return ""
	}
	return textAt(value{member.Shape, member.Get(data)}, path[1:]...)
}

func isMongoEvent(v value) bool {
	return isMongoEnvelope(v.shape) && textAt(v, "source", "connector") == mongoConnector
}

// copiesDatabase reports whether a value is a change event whose row the table would have in upsert mode.
func (w *writer) copiesDatabase(v value) bool {
	return isEnvelope(v.shape) || w.values.format == asJSON && isMongoEvent(v)
}

// mongoValue returns the row for a value with the shape of MongoDB's events. Only the format json unwraps the document.
func (w *writer) mongoValue(ctx context.Context, event value, r *columns.Row) (value, error) {
	if !isMongoEvent(event) {
		return event, nil
	}
	op := textAt(event, "op")
	switch {
	case w.upserts == nil && r.Key != nil:
		return event, w.setProperty(ctx, mongoKey, "true")
	case w.upserts == nil, w.values.format != asJSON && op != debezium.OpDelete:
		return event, nil
	}
	row, err := mongoRow(op, textAt(event, "after"))
	if err != nil || row.Kind() == jsondoc.Missing {
		return value{}, err
	}
	return w.rowValue(ctx, r, jsonText{payload: r.Value}, row)
}
