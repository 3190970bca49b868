package iceberg

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/columns"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/internal/copymark"
)

// texts gives a copy the column NAME_text for values that NAME cannot hold, such as a time of 25 hours, or that events
// cannot, such as NaN in a decimal.
type texts struct {
	names  map[string]bool // of the fields that have needed one
	shapes map[*columns.Shape]*columns.Shape
}

// with returns a row with texts.
func (t *texts) with(v value, all map[string]string, unfit []string) (value, error) {
	if t.names == nil {
		t.names, t.shapes = map[string]bool{}, map[*columns.Shape]*columns.Shape{}
	}
	for name := range all {
		if !t.names[name] {
			remember(t.names, name, true)
			clear(t.shapes)
		}
	}
	if t.shapes[v.shape] == nil {
		remember(t.shapes, v.shape, columns.WithTexts(v.shape, t.names))
	}
	fields, err := v.shape.Convert(v.data)
	return value{t.shapes[v.shape], &columns.Texted{Fields: fields, Texts: all, Unfit: unfit}}, err
}

// projectCopy is project for a row of a database table. decode returns the row again, since projections may change it.
func (u *upserts) projectCopy(ctx context.Context, v value, r *columns.Row, decode func() (value, error),
) (*connect.Struct, error) {
	if !u.declared {
		return u.project(ctx, v, r)
	}
	all := headerTexts(r)
	var unfitFields []string
	for {
		row, err := u.projectTexts(ctx, v, r, all, unfitFields)
		cause, _ := errors.AsType[unfitError](err)
		failed, ok := errors.AsType[*columns.ColumnError](cause.error)
		if !ok || v.shape.Member(failed.Field) == nil || slices.Contains(unfitFields, failed.Field) {
			return row, err
		}
		if v, err = decode(); err != nil {
			return nil, err
		}
		if !u.copy.Exact { // the column may have an earlier type
			u.beExact()
			continue
		}
		fields, err := v.shape.Convert(v.data)
		if err != nil {
			return nil, unfit(err)
		}
		if all == nil {
			all = map[string]string{}
		}
		m := v.shape.Member(failed.Field)
		if _, ok := all[m.Name]; !ok {
			all[m.Name] = valueText(m.Shape, m.Get(fields))
		}
		unfitFields = append(unfitFields, m.Name)
	}
}

func (u *upserts) projectTexts(ctx context.Context, v value, r *columns.Row, all map[string]string,
	unfitFields []string,
) (_ *connect.Struct, err error) {
	if all != nil {
		if v, err = u.texts.with(v, all, unfitFields); err != nil {
			return nil, unfit(err)
		}
	}
	return u.project(ctx, v, r)
}

// headerTexts returns nil if the record has none.
func headerTexts(r *columns.Row) (all map[string]string) {
	for _, h := range r.Headers {
		if name, ok := strings.CutPrefix(h.Key, copymark.TextPrefix); ok {
			if all == nil {
				all = map[string]string{}
			}
			all[name] = valueText(columns.Text(), headerText(h.Value))
		}
	}
	return all
}

// valueText shows a value as it was decoded. A time is shown as a duration, and invalid UTF-8 is escaped.
func valueText(s *columns.Shape, v any) string {
	if list, ok := v.([]any); ok && s.Kind == format.List {
		var parts []string
		for _, element := range list {
			parts = append(parts, valueText(s.Members[0].Shape, element))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	}
	text := connect.TextOf(v)
	if t, ok := v.(time.Time); ok && s.Kind == format.Time {
		text = strconv.FormatInt(t.UnixMilli(), 10)
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && s.Kind == format.Time {
		if strings.HasSuffix(s.Unit, " ms") {
			n *= 1000
		}
		sign := strings.Repeat("-", strings.Count(text, "-"))
		micros := max(n, -n)
		seconds := micros / 1e6
		return fmt.Sprintf("%s%02d:%02d:%02d.%06d", sign, seconds/3600, seconds/60%60, seconds%60, micros%1e6)
	}
	if !utf8.ValidString(text) {
		return strconv.Quote(text)
	}
	return text
}
