package shell

import (
	"context"
	"log/slog"
)

// withErrorKey repeats the field err as error, so that one query finds every cause. Released log lines have both
// names, and neither can go.
type withErrorKey struct{ slog.Handler }

func (h withErrorKey) Handle(ctx context.Context, r slog.Record) error {
	var cause slog.Attr
	for a := range r.Attrs {
		switch a.Key {
		case "error":
			return h.Handler.Handle(ctx, r)
		case "err":
			cause = slog.Attr{Key: "error", Value: a.Value}
		}
	}
	if cause.Key != "" {
		r = r.Clone()
		r.AddAttrs(cause)
	}
	return h.Handler.Handle(ctx, r)
}

func (h withErrorKey) WithAttrs(attrs []slog.Attr) slog.Handler {
	return withErrorKey{h.Handler.WithAttrs(attrs)}
}

func (h withErrorKey) WithGroup(name string) slog.Handler {
	return withErrorKey{h.Handler.WithGroup(name)}
}
