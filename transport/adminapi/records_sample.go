package adminapi

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/actors/schema/codec"
	"github.com/troupe-broker/troupe/transport/admin/decoders"
	"github.com/troupe-broker/troupe/transport/admin/schemas"
)

type recordSample struct {
	Schema   string   `json:"schema,omitempty" doc:"SUBJECT@VERSION; absent if none was found."`
	Type     string   `json:"type,omitempty"`
	Messages []string `json:"messages,omitempty" doc:"Of a Protobuf schema."`
	Sample   string   `json:"sample,omitempty" doc:"JSON for that schema."`
}

type sampleInput struct {
	Name    string `path:"name"`
	Part    string `query:"part" enum:"key,value" default:"value"`
	Schema  string `query:"schema" doc:"SUBJECT or SUBJECT@VERSION; default the latest TOPIC-key or TOPIC-value."`
	ID      string `query:"id" pattern:"^[0-9a-f-]*$" doc:"Instead, the schema with this ID or GUID."`
	Message string `query:"message" doc:"The Protobuf message; default the first."`
}

func sampleRecord(ctx context.Context, c *caller, in *sampleInput) (recordSample, error) {
	return inRegistry(func(ctx context.Context, registry *sr.Client, in *sampleInput) (out recordSample, _ error) {
		found, err := findSchema(ctx, registry, in)
		if response, ok := errors.AsType[*sr.ResponseError](err); ok && in.Schema == "" &&
			response.ErrorCode == sr.ErrSubjectNotFound.Code {
			return out, nil
		} else if err != nil {
			return out, err
		}
		s, err := codec.New(registry).Parse(ctx, found.Subject, found.Schema)
		if err != nil {
			return out, err
		}
		sample, err := s.Sample(in.Message)
		if err != nil {
			return out, refuse(http.StatusBadRequest, err.Error(), "")
		}
		version := found.Subject + "@" + strconv.Itoa(found.Version)
		return recordSample{version, string(s.Type()), s.MessageNames(), string(sample)}, nil
	})(ctx, c, in)
}

// findSchema prefers the topic's own subject among those that have an ID.
func findSchema(ctx context.Context, registry *sr.Client, in *sampleInput) (none sr.SubjectSchema, err error) {
	at := sr.SubjectVersion{Subject: in.Name + "-" + in.Part, Version: -1}
	if in.Schema != "" {
		if at, err = schemas.ParseSubject(in.Schema); err != nil {
			return none, err
		}
	} else if id, err := strconv.Atoi(in.ID); err == nil {
		var versions []sr.SubjectVersion
		if versions, err = registry.SchemaVersionsByID(ctx, id); err != nil {
			return none, err
		}
		own := slices.IndexFunc(versions, func(v sr.SubjectVersion) bool { return v.Subject == at.Subject })
		at = cmp.Or(append(versions[max(own, 0):], at)...)
	} else if in.ID != "" {
		found, err := registry.SchemaByGUID(ctx, in.ID)
		if err != nil {
			return none, err
		}
		return registry.LookupSchema(ctx, cmp.Or(found.Subject, at.Subject), found.Schema)
	}
	return registry.SchemaByVersion(ctx, at.Subject, at.Version)
}

func listMessages(_ context.Context, _ *caller, in *struct{ Body ProtoFiles }) ([]string, error) {
	names, err := decoders.Messages(in.Body.Files)
	if err != nil {
		return nil, refuse(http.StatusBadRequest, err.Error(), "")
	}
	return append([]string{}, names...), nil
}

type messageInput struct {
	ProtoFiles
	Decoder string `json:"decoder" doc:"protobuf:MESSAGE"`
	JSON    string `json:"json"`
}

type encodedMessage struct {
	Base64 []byte `json:"base64"`
}

func encodeMessage(_ context.Context, _ *caller, in *struct{ Body messageInput }) (encodedMessage, error) {
	data, err := decoders.Encode(in.Body.Decoder, in.Body.Files, []byte(in.Body.JSON))
	if err != nil {
		return encodedMessage{}, refuse(http.StatusBadRequest, err.Error(), "")
	}
	return encodedMessage{append([]byte{}, data...)}, nil
}
