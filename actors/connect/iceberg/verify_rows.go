package iceberg

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/columns"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/table"
	"github.com/troupe-broker/troupe/actors/connect/internal/compare"
	"github.com/troupe-broker/troupe/actors/connect/internal/copymark"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// pairing gives the events of a database table and the rows of its copy one layout, as the writer would. A column
// that the copy lacks is null in its rows.
type pairing struct {
	layout  *table.Layout
	shape   *columns.Shape // of the rows in events
	project columns.Projection
	// compared and key are indexes in the layout. Each column is followed by its NAME_text.
	compared, key []int
	keyNames      []string
	softDelete    int      // the index of softDeleteColumn, or -1
	documents     []int    // indexes of JSON columns, which MySQL's log and its queries print differently
	mismatched    []string // fields whose column has another type
	buffer        []byte
}

func newPairing(t *table.Table, form connect.RowForm) (*pairing, error) {
	if form.Key == nil {
		return nil, errors.New("the table has no primary key")
	}
	shape, err := columns.FromConnect(form.Row)
	if err != nil {
		return nil, err
	}
	names := map[string]bool{}
	for _, m := range shape.Members {
		names[m.Name] = true
	}
	for _, name := range form.Omitted {
		names[name] = true
	}
	texted, e := columns.WithTexts(shape, names), evolutionOf(t)
	e.Exact = true
	if err := e.Evolve(texted); err != nil {
		return nil, err
	}
	p := &pairing{shape: shape, softDelete: -1}
	values, texts := texted.Members[:len(shape.Members)], texted.Members[len(shape.Members):]
	for _, m := range values {
		if !matchColumn(t, m) {
			p.mismatched = append(p.mismatched, m.Name)
		}
	}
	fields := slices.DeleteFunc(e.Fields, func(f format.Field) bool {
		used := slices.ContainsFunc(texted.Members, func(m *columns.Member) bool { return m.ID == f.ID })
		return !used && f.Name != softDeleteColumn
	})
	p.layout = &table.Layout{Fields: fields, Row: columns.FileSchema(fields), Columns: len(fields)}
	p.project = columns.Project(texted, fields, p.layout.Row)
	if shape.Member(softDeleteColumn) == nil {
		p.softDelete = columns.Index(fields, softDeleteColumn)
	}
	indexOf := func(m *columns.Member) int {
		return slices.IndexFunc(fields, func(f format.Field) bool { return f.ID == m.ID })
	}
	byField := map[string][]int{}
	for _, m := range values {
		byField[m.Name] = []int{indexOf(m)}
		if at := form.Row.Field(m.Name); at >= 0 && form.Row.Fields[at].Schema.Name == debezium.JSONName {
			p.documents = append(p.documents, indexOf(m))
		}
	}
	for i, name := range slices.Sorted(maps.Keys(names)) {
		byField[name] = append(byField[name], indexOf(texts[i]))
		if !slices.Contains(p.mismatched, name) {
			p.compared = append(p.compared, byField[name]...)
		}
	}
	for _, f := range form.Key.Fields {
		at := byField[f.Name]
		absent := len(at) < 2 || fields[at[0]].ID > t.LastColumnID && len(t.Data) > 0
		if absent || slices.Contains(p.mismatched, f.Name) {
			return nil, fmt.Errorf("the target lacks the key column %s, or has it with another type", f.Name)
		}
		p.key, p.keyNames = append(p.key, at...), append(p.keyNames, f.Name)
	}
	return p, nil
}

// matchColumn takes a member that has evolved the table, and reports whether its values can be compared. They cannot if
// its column has another type, apart from plain numbers in a double, as JSON without a schema gives them.
func matchColumn(t *table.Table, m *columns.Member) bool {
	column, _ := t.Schema().ByName(strings.ReplaceAll(m.Name, ".", "_"))
	switch kind := m.Shape.Kind; {
	case column == nil || column.ID == m.ID:
		return true
	case m.ID <= t.LastColumnID: // it is right unless readers find the name at a column that has replaced it
		own, _ := t.Schema().ByID(m.ID)
		return !strings.HasPrefix(own.Name, column.Name+"_previous")
	case column.Type.Kind == format.Double && m.Shape.Unit == "" && (kind == format.Int || kind == format.Long):
		m.ID = column.ID
		return true
	}
	return false
}

// ofEvent projects the row of an event. A value that does not fit its column goes to NAME_text.
func (p *pairing) ofEvent(event connect.Record) (compare.Row, error) {
	after, err := p.shape.Convert(event.Value.Value.(*connect.Struct).Get("after"))
	if err != nil {
		return compare.Row{}, err
	}
	v := &columns.Texted{Fields: after, Texts: map[string]string{}}
	for _, h := range event.Headers {
		if name, ok := strings.CutPrefix(h.Key, copymark.TextPrefix); ok {
			v.Texts[name] = valueText(columns.Text(), h.Value.Value)
		}
	}
	for {
		row, err := p.project(v)
		if err == nil {
			return p.ofRow(row), nil
		}
		failed, ok := errors.AsType[*columns.ColumnError](err)
		if !ok || p.shape.Member(failed.Field) == nil || slices.Contains(v.Unfit, failed.Field) {
			return compare.Row{}, err
		}
		m := p.shape.Member(failed.Field)
		if _, ok := v.Texts[m.Name]; !ok {
			v.Texts[m.Name] = valueText(m.Shape, m.Get(after))
		}
		v.Unfit = append(v.Unfit, m.Name)
	}
}

func (p *pairing) isDeleted(row *connect.Struct) bool {
	return p.softDelete >= 0 && row.Values[p.softDelete] == "true"
}

func (p *pairing) ofRow(row *connect.Struct) compare.Row {
	p.buffer = p.buffer[:0]
	for _, i := range p.compared {
		v := row.Values[i]
		if text, ok := v.(string); ok && slices.Contains(p.documents, i) {
			v = compare.CanonicalJSON(text)
		}
		p.buffer = columns.AppendCanonical(p.buffer, v)
	}
	parts := make([]string, len(p.keyNames))
	for n, name := range p.keyNames {
		at := p.key[2*n]
		text, exact := row.Values[p.key[2*n+1]].(string)
		if !exact {
			text = keyPart(p.layout.Fields[at].Type.Kind, row.Values[at])
		}
		if len(parts) > 1 && strings.ContainsAny(text, `="`) {
			text = strconv.Quote(text)
		}
		parts[n] = name + "=" + text
	}
	sum := sha256.Sum256(p.buffer)
	return compare.Row{ID: strings.Join(parts, " "), Digest: compare.Digest(sum[:])}
}

// keyPart shows a part of a key. Different values have different texts.
func keyPart(kind format.Kind, v any) string {
	switch v := v.(type) {
	case nil:
		return "NULL"
	case []byte:
		return fmt.Sprintf("%x", v)
	case int32:
		if kind == format.Date {
			return time.Unix(int64(v)*86400, 0).UTC().Format(time.DateOnly)
		}
	case int64:
		if kind == format.Timestamp || kind == format.TimestampTZ {
			return time.UnixMicro(v).UTC().Format("2006-01-02 15:04:05.999999")
		}
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64)
	}
	if kind.IsNested() {
		return fmt.Sprintf("%x", columns.AppendCanonical(nil, v))
	}
	return connect.TextOf(v)
}
