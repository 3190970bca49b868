// Package codec resolves schema ids and references for the command line, the console, Connect and Streams, and converts
// keys and values between a schema registry's wire format and JSON. It works with any registry that has Confluent's
// API. Schemas are cached; records with a cached schema cause no request.
package codec

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/actors/schema"
	"github.com/troupe-broker/troupe/actors/schema/frame"
)

var (
	// ErrRegistry marks a failed or refused request. It says nothing about the record, which must not be skipped.
	ErrRegistry = errors.New("schema registry request failed")
	// ErrUnknownID means that the registry responded, and has no schema with a record's id.
	ErrUnknownID = errors.New("the registry has no such schema")
)

// Codec is safe for concurrent use. Callers with different permissions must not share one, because of its cache.
type Codec struct {
	client *sr.Client
	retry  Retry
	cache  cache

	countsMapEntries bool
}

// New returns a codec that fetches schemas with client.
func New(client *sr.Client) *Codec { return &Codec{client: client} }

// NewRetrying is New for applications that should outlast a short outage of the registry.
func NewRetrying(client *sr.Client, retry Retry) *Codec { return &Codec{client: client, retry: retry} }

// CountingMapEntries returns a codec whose schemas are those of [schema.Schema.CountingMapEntries].
func (c *Codec) CountingMapEntries() *Codec {
	return &Codec{client: c.client, retry: c.retry, countsMapEntries: true}
}

// Schema is a parsed schema with the texts that it was parsed from. Do not modify it.
type Schema struct {
	*schema.Schema
	Text       string
	References []schema.Reference
	Subject    string // from Resolve: one with the ID, preferably the requested one; may be empty
}

// Document is a decoded key or value.
type Document struct {
	ID      frame.ID
	Schema  *Schema
	Payload []byte // the data without the ID
	JSON    []byte
}

// Read decodes a key or value to JSON. header is as for [frame.Split], and subject as for [Codec.Resolve]. The caller
// reports a [schema.Ambiguity].
func (c *Codec) Read(ctx context.Context, subject string, data, header []byte) (d Document, err error) {
	d.ID, d.Payload, err = frame.Split(data, header)
	if err != nil {
		return d, err
	}
	d.Schema, err = c.Resolve(ctx, subject, d.ID)
	if err != nil {
		return d, err
	}
	d.JSON, err = d.Schema.ToJSON(d.Payload)
	if err != nil {
		return d, fmt.Errorf("schema id %s: %w", d.ID, err)
	}
	return d, nil
}

// Encoder returns a function that converts JSON to a key or value with the id before it. Version -1 is the latest at
// the time of this call. message names a Protobuf message; "" is the first.
func (c *Codec) Encoder(ctx context.Context, subject string, version int, message string,
) (func(doc []byte) ([]byte, error), error) {
	s, id, err := c.Version(ctx, subject, version)
	if err != nil {
		return nil, err
	}
	if message != "" && s.Type() != schema.Protobuf {
		return nil, fmt.Errorf("subject %q is %s: only Protobuf takes a message name", subject, s.Type())
	}
	return func(doc []byte) ([]byte, error) {
		payload, err := s.FromJSON(doc, message)
		if err != nil {
			return nil, err
		}
		return append(frame.Append(nil, id), payload...), nil
	}, nil
}

// Resolve returns the schema with an id or GUID. subject selects the context; the schema need not be registered under
// it. An error is ErrRegistry, ErrUnknownID, or says why the schema cannot be parsed.
func (c *Codec) Resolve(ctx context.Context, subject string, id frame.ID) (*Schema, error) {
	key := cacheKey{subject, id}
	if e, ok := c.cache.get(key); ok {
		return e.schema, e.err
	}
	var e entry
	e.err = c.retry.Do(ctx, func(ctx context.Context) (err error) {
		e.schema, err = c.fetch(ctx, subject, id)
		return err
	})
	if e.err != nil {
		e.err, e.expires = fmt.Errorf("schema id %s: %w", id, e.err), time.Now().Add(failureLifetime)
	}
	if !errors.Is(e.err, ErrRegistry) {
		c.cache.put(key, e)
	}
	return e.schema, e.err
}

func (c *Codec) fetch(ctx context.Context, subject string, id frame.ID) (*Schema, error) {
	found, err := c.lookup(ctx, subject, id)
	if scope := Qualify(subject, ""); isUnknown(err) && scope != subject && !id.IsGUID {
		found, err = c.lookup(ctx, scope, id) // some registries search only the subject that they are given
	}
	switch {
	case isUnknown(err):
		return nil, ErrUnknownID
	case err != nil:
		return nil, failed(err)
	case found.Schema.Schema == "":
		return nil, fmt.Errorf("%w: the response has no schema", ErrRegistry)
	}
	s, err := c.Parse(ctx, cmp.Or(found.Subject, subject), found.Schema)
	if err == nil {
		s.Subject = found.Subject
	}
	return s, err
}

func (c *Codec) lookup(ctx context.Context, subject string, id frame.ID) (found sr.SubjectSchema, err error) {
	if !id.IsGUID {
		ctx = sr.WithParams(ctx, sr.Subject(subject))
		err = c.client.Do(ctx, http.MethodGet, "/schemas/ids/"+id.String(), nil, &found)
		return found, err
	}
	found, err = c.client.SchemaByGUID(ctx, id.String())
	if err != nil || found.Subject != "" || len(found.References) == 0 {
		return found, err
	}
	ids, err := c.client.SchemaIDsByGUID(ctx, id.String()) // references are relative to a context
	if len(ids) > 0 {
		found.Subject = ":" + ids[0].Context + ":"
	}
	return found, err
}

// isUnknown checks the registry's own code, because a proxy or a wrong URL also gives HTTP status 404.
func isUnknown(err error) bool {
	response, ok := errors.AsType[*sr.ResponseError](err)
	return ok && response.ErrorCode == sr.ErrSchemaNotFound.Code
}

// Parse parses a schema of subject, which need not be registered, and fetches its references.
func (c *Codec) Parse(ctx context.Context, subject string, s sr.Schema) (*Schema, error) {
	parsed, err := Parse(subject, s, func(ref sr.SubjectVersion) (sr.Schema, error) {
		found, err := c.client.SchemaByVersion(sr.WithParams(ctx, sr.ShowDeleted), ref.Subject, ref.Version)
		return found.Schema, failed(err)
	})
	if err == nil && c.countsMapEntries {
		parsed.Schema = parsed.CountingMapEntries()
	}
	return parsed, err
}
