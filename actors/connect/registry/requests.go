package registry

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/actors/connect"
)

// retries says how often a request to the registry is repeated after a transient error.
type retries struct {
	max  int64
	wait time.Duration
}

func retriesOf(config connect.Config) retries {
	return retries{config.Int("max.retries"), config.Millis("retries.wait.ms")}
}

// retried calls request until it has no transient error, with doubling pauses, and starts no attempt after answerTime.
func retried[T any](r retries, request func() (T, error)) (T, error) {
	for deadline := time.Now().Add(answerTime); ; r.max, r.wait = r.max-1, 2*r.wait {
		result, err := request()
		if r.max <= 0 || !errors.Is(err, connect.ErrRetriable) || time.Until(deadline) < r.wait {
			return result, err
		}
		time.Sleep(r.wait)
	}
}

// referenced returns the texts of the schemas that one refers to, also indirectly, by the names of the references.
func referenced(ctx context.Context, registry *sr.Client, schema sr.Schema) (map[string]string, error) {
	texts := map[string]string{}
	for wanted := slices.Clone(schema.References); len(wanted) > 0; wanted = wanted[1:] {
		r := wanted[0]
		if _, ok := texts[r.Name]; ok {
			continue
		}
		if len(texts) >= referencesMax {
			return nil, fmt.Errorf("it refers to more than %d others", referencesMax)
		}
		found, err := registry.SchemaByVersion(ctx, r.Subject, r.Version)
		if err != nil {
			return nil, unanswered(fmt.Errorf("%s: %w", r.Name, err))
		}
		texts[r.Name], wanted = found.Schema.Schema, append(wanted, found.References...)
	}
	return texts, nil
}
