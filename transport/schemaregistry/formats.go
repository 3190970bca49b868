package schemaregistry

import (
	"cmp"
	"slices"
	"uuid"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/schema"
	"github.com/troupe-broker/troupe/transport/schemaregistry/state"
)

// formats maps each value of the parameter "format" to the one type that has such a form.
var formats = map[string]schema.Type{
	"default": "", "resolved": schema.Avro, "serialized": schema.Protobuf, "ignore_extensions": schema.Protobuf,
}

// schemaBody is a schema in a response.
type schemaBody struct {
	Subject string `json:"subject"`
	Version int32  `json:"version"`
	ID      int32  `json:"id"`
	GUID    string `json:"guid"`
	state.Content
	Deleted bool  `json:"deleted,omitzero"`
	MaxID   int32 `json:"maxId,omitzero"`

	Subjects any      `json:"subjects,omitzero"` // includeSubjects, an extension of Karapace that its REST proxy needs
	Aliases  []string `json:"aliases,omitempty"`
}

// render returns a version in the requested format, or as it is stored if its type has no such form.
func (r *request) render(v *state.Version) (*schemaBody, *state.Error) {
	body := &schemaBody{
		Subject: v.Subject, Version: v.Version, ID: v.ID, GUID: uuid.UUID(v.GUID).String(), Content: v.Content,
		Deleted: v.Deleted,
	}
	body.Type = cmp.Or(v.Type, schema.Avro)
	if context, _ := state.SplitSubject(v.Subject); r.query.Get("referenceFormat") == "qualified" {
		body.References = slices.Clone(v.References)
		for i, ref := range body.References {
			body.References[i].Subject = state.Qualify(context, ref.Subject)
		}
	}
	if formats[r.query.format()] != body.Type {
		return body, nil
	}
	var err *state.Error
	body.Text, err = r.formatted(v)
	return body, err
}

func (r *request) formatted(v *state.Version) (string, *state.Error) {
	parsed, failure := r.state.Parse(v)
	if failure != nil {
		return "", failure
	}
	convert := parsed.Serialized
	switch r.query.format() {
	case "resolved":
		for _, subject := range r.state.ReferencedSubjects(v) {
			if !r.caller.Allowed(protocol.ACLRead, resource(subject)) {
				return "", r.deny(protocol.ACLRead, subject, "every subject that this schema references")
			}
		}
		return parsed.Resolved(), nil
	case "ignore_extensions":
		convert = parsed.WithoutExtensions
	}
	text, err := convert()
	if err != nil {
		return "", fail(codeInvalidSchema, "Cannot convert the schema to format %s: %v", r.query.format(), err)
	}
	return text, nil
}
