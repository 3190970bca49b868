package serde

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/actors/schema"
	"github.com/troupe-broker/troupe/actors/schema/codec"
	"github.com/troupe-broker/troupe/actors/schema/frame"
	"github.com/troupe-broker/troupe/actors/streams"
)

// Registry configures a serde that attaches a schema id to each key or value, as Confluent's serializers do.
//
// It reads the id from the header __key_schema_id or __value_schema_id if the record has one, and removes that header.
// Otherwise the id precedes the payload. Global tables do not keep headers, so their values need the prefix.
//
// The first write, and the first read of each id, wait for the registry, up to the timeout of Client. After three
// retries the error is [streams.ErrUnavailable]: the task fails and no record is skipped.
type Registry struct {
	Client  *sr.Client
	Subject string // usually TOPIC-value or TOPIC-key
	// AutoRegister registers the schema at the first write. Without it the subject must already have the schema.
	// Writes to state stores and repartition topics count too.
	AutoRegister bool
	// IDInHeader writes the schema's GUID to the record header, as Confluent's HeaderSchemaIdSerializer does, and no
	// prefix. Stores and repartition topics always have the prefix. Set it also for the keys of an input topic that is
	// written this way: the bytes of a key decide its partition.
	IDInHeader bool
}

func (r Registry) check() error {
	if r.Client == nil || r.Subject == "" {
		return errors.New("serde.Registry needs a Client and a Subject")
	}
	return nil
}

func (r Registry) codec() *codec.Codec {
	return codec.NewRetrying(r.Client, codec.Retry{Max: 3, Backoff: 100 * time.Millisecond, Timeout: 30 * time.Second})
}

func (r Registry) parse(ctx context.Context, s sr.Schema) (*codec.Schema, error) {
	if err := r.check(); err != nil {
		return nil, err
	}
	return r.codec().Parse(ctx, r.Subject, s)
}

// lookup returns the id and version of s under subject.
func (r Registry) lookup(subject string, s sr.Schema) (found sr.SubjectSchema, err error) {
	if r.AutoRegister {
		if _, err := r.codec().Register(context.Background(), subject, s); err != nil {
			return found, fmt.Errorf("registering the schema under subject %q: %w", subject, err)
		}
	}
	if found, err = r.codec().Lookup(context.Background(), subject, s); err != nil {
		err = fmt.Errorf("looking up the schema under subject %q (AutoRegister is %t): %w",
			subject, r.AutoRegister, err)
	}
	return found, err
}

// parser reads the payloads of one writer's schema.
type parser[T any] func(payload []byte) (T, error)

// parsersMax bounds the parsers of a serde. At the bound they are all dropped.
const parsersMax = 256

// framed adds the schema id to the payloads of one format. Tasks use it concurrently.
type framed[T any] struct {
	format    schema.Type
	own       func() (sr.SubjectSchema, error) // finds the schema to write with
	write     func(b []byte, v T) ([]byte, error)
	parserFor func(writer *codec.Schema) (parser[T], error)
	indexes   []byte // of a Protobuf message; they follow the id
	loses     func() error

	subject  string
	inHeader bool
	codec    *codec.Codec
	found    atomic.Pointer[framing]
	parsers  atomic.Pointer[map[frame.ID]parser[T]] // copied on write
}

// framing identifies the schema that a serde writes with.
type framing struct {
	prefix []byte
	header []byte // nil without Registry.IDInHeader
}

func (f *framed[T]) serde(r Registry) streams.Serde[T] {
	f.subject, f.inHeader, f.codec = r.Subject, r.IDInHeader, r.codec()
	f.parsers.Store(&map[frame.ID]parser[T]{})
	return streams.Serde[T]{
		Append: f.append, Parse: f.parse, AppendRecord: f.appendRecord, ParseRecord: f.parseRecord, Loses: f.loses,
	}
}

func (f *framed[T]) framing() (*framing, error) {
	if own := f.found.Load(); own != nil {
		return own, nil
	}
	found, err := f.own()
	own := &framing{prefix: append(frame.Append(nil, int32(found.ID)), f.indexes...)}
	if err == nil && f.inHeader {
		own.header, err = guidHeader(found, f.indexes)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", streams.ErrUnavailable, err)
	}
	f.found.CompareAndSwap(nil, own)
	return f.found.Load(), nil
}

func (f *framed[T]) append(b []byte, v T) ([]byte, error) {
	own, err := f.framing()
	if err != nil {
		return b, err
	}
	return f.write(append(b, own.prefix...), v)
}

func (f *framed[T]) parse(b []byte) (T, error) { return f.parseWith(b, nil) }

// parseWith takes the schema id from header, unless that is nil.
func (f *framed[T]) parseWith(b, header []byte) (v T, err error) {
	id, payload, err := frame.Split(b, header)
	if err != nil {
		return v, err
	}
	parse, ok := (*f.parsers.Load())[id]
	if !ok {
		if parse, err = f.addParser(id); err != nil {
			return v, err
		}
	}
	return parse(payload)
}

func (f *framed[T]) addParser(id frame.ID) (parser[T], error) {
	writer, err := f.codec.Resolve(context.Background(), f.subject, id)
	switch {
	case errors.Is(err, codec.ErrUnknownID):
		return nil, err
	case err != nil:
		return nil, fmt.Errorf("%w: %w", streams.ErrUnavailable, err)
	case writer.Type() != f.format:
		return nil, fmt.Errorf("schema id %s is %s, not %s", id, writer.Type(), f.format)
	}
	parse, err := f.parserFor(writer)
	if err != nil {
		return nil, fmt.Errorf("schema id %s: %w", id, err)
	}
	parsers := map[frame.ID]parser[T]{id: parse}
	if old := *f.parsers.Load(); len(old) < parsersMax {
		maps.Copy(parsers, old)
	}
	f.parsers.Store(&parsers)
	return parse, nil
}
