package registry

import (
	"encoding/json"
	"net/http"
	"slices"
	"testing"
	"uuid"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"
)

// franz is franz-go's registry client with third-party codecs. It registers and reads Protobuf schemas as text.
type franz struct{ *sr.Client }

func (f franz) write(t *testing.T, j job) (*encoded, error) {
	try(f.CreateSchema(t.Context(), j.Reference.Subject, sr.Schema{Type: j.Type, Schema: j.Money}))(t)
	schema := sr.Schema{Type: j.Type, Schema: j.Order, References: []sr.SchemaReference{j.Reference}}
	registered, err := f.CreateSchema(t.Context(), j.Topic+"-value", schema)
	if err != nil {
		return nil, err
	}
	var index []int
	payload := try(json.Marshal(j.Value))(t)
	switch j.Type {
	case sr.TypeAvro:
		payload = try(avroType(t, j).Encode(j.Value))(t)
	case sr.TypeProtobuf:
		message := dynamicpb.NewMessage(orderType(t, j))
		must(t, protojson.Unmarshal(payload, message))
		payload, index = try(proto.Marshal(message))(t), []int{message.Descriptor().Index()}
	}
	prefix := try(new(sr.ConfluentHeader).AppendEncode(nil, registered.ID, index))(t)
	if j.Header {
		guid := try(uuid.Parse(registered.GUID))(t)
		return &encoded{Value: payload, Header: slices.Concat([]byte{1}, guid[:], prefix[5:])}, nil
	}
	return &encoded{Value: append(prefix, payload...)}, nil
}

func (f franz) read(t *testing.T, j job) []document {
	values := make([]document, len(j.Records))
	for i, record := range j.Records {
		schema, payload := f.writerSchema(t, record)
		equal(t, schema.References, []sr.SchemaReference{j.Reference})
		money := try(f.SchemaTextByVersion(t.Context(), j.Reference.Subject, j.Reference.Version))(t)
		fetched := job{Order: schema.Schema, Money: money, Reference: j.Reference}
		switch schema.Type {
		case sr.TypeAvro:
			try(avroType(t, fetched).Decode(payload, &values[i]))(t)
		case sr.TypeJSON:
			must(t, json.Unmarshal(payload, &values[i]))
		case sr.TypeProtobuf:
			message := dynamicpb.NewMessage(orderType(t, fetched))
			index, payload, err := new(sr.ConfluentHeader).DecodeIndex(payload, 1)
			must(t, err)
			equal(t, index, []int{message.Descriptor().Index()})
			must(t, proto.Unmarshal(payload, message))
			must(t, json.Unmarshal(try(protojson.MarshalOptions{UseProtoNames: true}.Marshal(message))(t), &values[i]))
		}
	}
	return values
}

func (f franz) writerSchema(t *testing.T, record encoded) (schema sr.Schema, payload []byte) {
	if record.Header != nil {
		guid := uuid.UUID(record.Header[1:17]).String()
		return try(f.SchemaByGUID(t.Context(), guid))(t).Schema, slices.Concat(record.Header[17:], record.Value)
	}
	id, payload, err := new(sr.ConfluentHeader).DecodeID(record.Value)
	must(t, err)
	return try(f.SchemaByID(t.Context(), id))(t), payload
}

func avroType(t *testing.T, j job) *avro.Schema {
	var cache avro.SchemaCache
	try(cache.Parse(j.Money))(t)
	return try(cache.Parse(j.Order))(t)
}

func (f franz) admin(t *testing.T) {
	const subject = "franz-go/admin"
	ctx, narrow, text := t.Context(), sr.Schema{Schema: `"float"`}, sr.Schema{Schema: `"string"`}
	must(t, f.SetMode(ctx, sr.ModeImport, subject)[0].Err)
	equal(t, f.Mode(ctx, subject)[0].Mode, sr.ModeImport)
	first := try(f.CreateSchemaWithIDAndVersion(ctx, subject, narrow, 5000, 3))(t)
	equal(t, []int{first.ID, first.Version}, []int{5000, 3})
	must(t, f.ResetMode(ctx, subject)[0].Err)
	second := try(f.CreateSchema(ctx, subject, sr.Schema{Schema: `"double"`}))(t)
	both := []sr.SubjectSchema{first, second}
	equal(t, try(f.Schemas(ctx, subject))(t), both)
	equal(t, try(f.AllSchemas(sr.WithParams(ctx, sr.SubjectPrefix("franz-go/"))))(t), both)
	equal(t, try(f.LookupSchema(ctx, subject, narrow))(t), first)
	equal(t, try(f.SubjectsByID(ctx, first.ID))(t), []string{subject})
	equal(t, try(f.SchemaTextByID(ctx, first.ID))(t), narrow.Schema)
	equal(t, try(f.SchemaIDsByGUID(ctx, first.GUID))(t), []sr.ContextID{{Context: ".", ID: first.ID}})

	equal(t, try(f.CheckCompatibility(ctx, subject, -1, text))(t).Is, false)
	must(t, f.SetCompatibility(ctx, sr.SetCompatibility{Level: sr.CompatNone}, subject)[0].Err)
	equal(t, f.Compatibility(ctx, subject)[0].Level, sr.CompatNone)
	equal(t, try(f.CheckCompatibility(ctx, subject, -2, text))(t).Is, true)
	must(t, f.ResetCompatibility(ctx, subject)[0].Err)
	equal(t, f.Compatibility(sr.WithParams(ctx, sr.DefaultToGlobal), subject)[0].Level, sr.CompatBackward)

	equal(t, try(f.DeleteSubject(ctx, subject, sr.SoftDelete))(t), []int{3, 4})
	equal(t, try(f.DeleteSubject(ctx, subject, sr.HardDelete))(t), []int{3, 4})
	_, err := f.SchemaByID(ctx, first.ID)
	equal(t, refusal(t, err).ErrorCode, 40403)

	// Version 1.9.0 of the JavaScript client cannot serialize unless an unknown route returns a JSON error.
	unknown := refusal(t, f.Do(ctx, http.MethodGet, "/no/such/route", nil, nil))
	equal(t, []int{unknown.StatusCode, unknown.ErrorCode}, []int{404, 404})
}
