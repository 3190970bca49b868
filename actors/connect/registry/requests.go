package registry

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/schema/codec"
	"github.com/troupe-broker/troupe/actors/schema/frame"
)

// reference is a schema ID in a topic. Topics whose subjects are in different contexts reuse IDs.
type reference struct {
	topic string
	id    frame.ID
}

func noHeaders(string) []byte { return nil }

// resolved returns what derive makes of a record's schema, and keeps it in known. Any failed request is retriable: it
// says nothing about the record, which errors.tolerance must therefore not skip.
func resolved[T any](c *client, known map[reference]T, r reference, derive func(*codec.Schema) (T, error)) (T, error) {
	result, ok := known[r]
	if ok {
		return result, nil
	}
	s, err := c.codec.Resolve(context.Background(), r.topic+c.suffix, r.id)
	if errors.Is(err, codec.ErrRegistry) {
		return result, connect.Retriable(err)
	} else if err != nil {
		return result, err
	}
	if result, err = derive(s); err != nil {
		return result, fmt.Errorf("schema id %s: %w", r.id, err)
	}
	remember(known, r, result)
	return result, nil
}

// latest returns the latest schema of a subject, and its ID.
func (c *client) latest(subject string, log *slog.Logger) (*codec.Schema, int32, error) {
	s, id, err := c.codec.LatestWithoutChecks(context.Background(), subject, func(rule string) {
		connect.Warn(log, "rule %q of subject %s is not executed, so records may violate it", rule, subject)
	})
	if err != nil {
		err = unanswered(fmt.Errorf("schema of %s, which must be registered first: %w", subject, err))
	}
	return s, id, err
}

// idOf registers a schema, or with auto.register.schemas=false looks it up.
func (c *client) idOf(subject string, s sr.Schema) (_ int32, err error) {
	key := [2]string{subject, s.Schema}
	if id, ok := c.ids[key]; ok {
		return id, nil
	}
	var found sr.SubjectSchema
	if c.register {
		found.ID, err = c.codec.Register(context.Background(), subject, s)
	} else {
		found, err = c.codec.Lookup(context.Background(), subject, s)
	}
	if err != nil {
		return 0, unanswered(fmt.Errorf("the schema of %s: %w", subject, err))
	}
	remember(c.ids, key, int32(found.ID))
	return int32(found.ID), nil
}

// unanswered marks the failures that every record would get, so that errors.tolerance does not drop one for them.
func unanswered(err error) error {
	if codec.IsTransient(err) {
		return connect.Retriable(err)
	}
	return err
}
