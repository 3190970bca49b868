package adminapi

import (
	"context"
	"io"
	"net/http"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/troupe-broker/troupe/actors/schema/codec"
	"github.com/troupe-broker/troupe/actors/schema/frame"
	"github.com/troupe-broker/troupe/transport/admin/recordjson"
	"github.com/troupe-broker/troupe/transport/admin/schemas"
	"github.com/troupe-broker/troupe/transport/internal/browse"
)

const produceBodyMax = 32 << 20

type produceInput struct {
	Destructive
	Name        string `path:"name"`
	Repartition bool   `query:"repartition" doc:"Ignore the records' partitions and choose by key."`
	Schema      string `query:"schema" doc:"Encode JSON values with SUBJECT or SUBJECT@VERSION."`
	Message     string `query:"message" doc:"The Protobuf message of values; default the first."`
	KeySchema   string `query:"key_schema" doc:"As schema, for keys."`
	KeyMessage  string `query:"key_message" doc:"As message, for keys."`
	Atomic      string `query:"atomic" enum:"true,false" doc:"Use a transaction; by default if one can begin."`

	request huma.Context
}

// Resolve keeps the request, so that its body takes memory only once the handler has a slot.
func (in *produceInput) Resolve(request huma.Context) []error {
	in.request = request
	return nil
}

func (in *produceInput) body() ([]byte, error) {
	_ = in.request.SetReadDeadline(time.Now().Add(routeTimeout))
	data, err := io.ReadAll(io.LimitReader(in.request.BodyReader(), produceBodyMax+1))
	if len(data) > produceBodyMax {
		return nil, refuse(http.StatusRequestEntityTooLarge, "the input exceeds 32 MiB", "troupe produce TOPIC -J")
	}
	return data, err
}

func (a recordsAPI) produce(ctx context.Context, c *caller, in *produceInput) (none browse.Written, _ error) {
	key, err := recordEncoder(ctx, c, in.Name+"-key", in.KeySchema, in.KeyMessage)
	if err != nil {
		return none, err
	}
	value, err := recordEncoder(ctx, c, in.Name+"-value", in.Schema, in.Message)
	if err != nil {
		return none, err
	}
	if err := a.writes.acquire(ctx); err != nil {
		return none, err
	}
	defer a.writes.release()
	data, err := in.body()
	if err != nil {
		return none, err
	}
	records, err := browse.Parse(data, key, value)
	if err != nil {
		return none, err
	}
	if in.Repartition {
		for _, r := range records {
			r.Partition = -1
		}
	}
	return browse.Write(ctx, c.Client, in.Name, records,
		browse.WriteOptions{DryRun: in.DryRun, Atomic: in.Atomic != "false", OrPlain: in.Atomic == ""})
}

// recordEncoder encodes with a subject, or else with the schemas that records name in the context of the topic's own.
func recordEncoder(ctx context.Context, c *caller, own, subject, message string) (recordjson.Encoder, error) {
	e := recordjson.Encoder{Subject: subject, Message: message}
	if subject == "" && message != "" {
		return e, refuse(http.StatusBadRequest, "a Protobuf message needs a schema", "")
	} else if subject == "" {
		if registry, err := recordCodec(c); err == nil {
			e.Resolve = func(id frame.ID) (*codec.Schema, error) { return registry.Resolve(ctx, own, id) }
		}
		return e, nil
	}
	at, err := schemas.ParseSubject(subject)
	if err != nil {
		return e, err
	}
	registry, err := recordCodec(c)
	if err != nil {
		return e, err
	}
	e.Encode, err = registry.Encoder(ctx, at.Subject, at.Version, message)
	return e, explainRegistry(err)
}
