package worker

import (
	"context"
	"log/slog"

	"github.com/troupe-broker/troupe/actors/connect/secret"
)

// discreet logs what a connector says with references in the place of its secrets: errors quote addresses, and those may have one.
type discreet struct {
	slog.Handler
	hide secret.Hider
}

// text is one that anybody may read. A password that was written into a URL has no reference, and is left out.
func (d discreet) text(s string) string { return secret.Masked(d.hide.Replace(s)) }

// Handle implements slog.Handler.
func (d discreet) Handle(ctx context.Context, r slog.Record) error {
	out := slog.NewRecord(r.Time, r.Level, d.text(r.Message), r.PC)
	r.Attrs(func(a slog.Attr) bool {
		text := a.Value.Resolve()
		if err, ok := text.Any().(error); ok {
			text = slog.StringValue(err.Error())
		}
		if text.Kind() == slog.KindString {
			a.Value = slog.StringValue(d.text(text.String()))
		}
		out.AddAttrs(a)
		return true
	})
	return d.Handler.Handle(ctx, out)
}

// WithAttrs implements slog.Handler.
func (d discreet) WithAttrs(attrs []slog.Attr) slog.Handler {
	return discreet{d.Handler.WithAttrs(attrs), d.hide}
}

// WithGroup implements slog.Handler.
func (d discreet) WithGroup(name string) slog.Handler {
	return discreet{d.Handler.WithGroup(name), d.hide}
}
