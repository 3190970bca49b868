package web

import (
	"context"
	"fmt"
	"time"

	"github.com/itchyny/gojq"
)

// queryTime bounds what an expression does with one answer.
const queryTime = 10 * time.Second

// query is an expression of jq that may ask for $offset.
type query struct{ code *gojq.Code }

func validJQ(text string) error {
	_, err := newQuery(text)
	return err
}

// newQuery is nil for an empty text.
func newQuery(text string) (*query, error) {
	if text == "" {
		return nil, nil
	}
	parsed, err := gojq.Parse(text)
	if err != nil {
		return nil, fmt.Errorf("invalid jq expression: %w", err)
	}
	code, err := gojq.Compile(parsed, gojq.WithVariables([]string{"$offset"}))
	if err != nil {
		return nil, fmt.Errorf("invalid jq expression: %w", err)
	}
	return &query{code}, nil
}

// all has all results; without an expression that is the input, as in jq.
func (q *query) all(ctx context.Context, input, offset any) (results []any, err error) {
	if q == nil {
		return []any{input}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, queryTime)
	defer cancel()
	for found := q.code.RunWithContext(ctx, input, offset); ; {
		v, ok := found.Next()
		if !ok {
			return results, nil
		}
		if err, failed := v.(error); failed {
			return nil, err
		}
		results = append(results, v)
	}
}

// one is the first result, nil if there is none.
func (q *query) one(ctx context.Context, input, offset any) (any, error) {
	results, err := q.all(ctx, input, offset)
	if err != nil || len(results) == 0 {
		return nil, err
	}
	return results[0], nil
}

// textOf has a result as it stands in a URL.
func textOf(v any) string {
	if text, ok := v.(string); ok {
		return text
	}
	b, _ := gojq.Marshal(v) // fails for what is no result
	return string(b)
}
