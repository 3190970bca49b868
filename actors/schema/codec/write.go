package codec

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/sr"
)

// Version returns the schema to write with and its id. Version -1 is the latest; the result is not cached. A version
// with rules is refused, because writing without them could leave fields unencrypted.
func (c *Codec) Version(ctx context.Context, subject string, version int) (s *Schema, id int32, err error) {
	err = c.retry.Do(ctx, func(ctx context.Context) error {
		found, err := c.client.SchemaByVersion(ctx, subject, version)
		if err != nil {
			return failed(err)
		}
		if rules := found.SchemaRuleSet; rules != nil && len(rules.DomainRules) > 0 {
			return fmt.Errorf("subject %q has rules, such as field encryption, which are not supported", subject)
		}
		id = int32(found.ID)
		s, err = c.Parse(ctx, subject, found.Schema)
		return err
	})
	return s, id, err
}

// Register adds s to subject unless it is there, and returns its id. An error is ErrRegistry.
func (c *Codec) Register(ctx context.Context, subject string, s sr.Schema) (id int, err error) {
	err = c.retry.Do(ctx, func(ctx context.Context) (err error) {
		id, err = c.client.RegisterSchema(ctx, subject, s, -1, -1)
		return failed(err)
	})
	return id, err
}

// Lookup finds s under subject. An error is ErrRegistry.
func (c *Codec) Lookup(ctx context.Context, subject string, s sr.Schema) (found sr.SubjectSchema, err error) {
	err = c.retry.Do(ctx, func(ctx context.Context) (err error) {
		found, err = c.client.LookupSchema(ctx, subject, s)
		return failed(err)
	})
	return found, err
}

func failed(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrRegistry, err)
}
