package iceberg

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/columns"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/internal/parquet"
	"github.com/troupe-broker/troupe/actors/fuzztest"
)

func decodeJSON(text string) (v any, err error) {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	err = d.Decode(&v)
	return v, err
}

// rebuilder makes documents of rows, by the rules of docs/iceberg.md.
type rebuilder struct{ sources columns.Sources }

func (r rebuilder) key(f format.Field) string {
	for _, source := range r.sources[f.ID] {
		if key, ok := strings.CutPrefix(source, "field:"); ok {
			return key
		}
	}
	return f.Name
}

// merge returns a cell with its part of the overflow.
func (r rebuilder) merge(t format.Type, cell, rest any) any {
	others, _ := rest.(map[string]any)
	members := map[string]any{}
	maps.Copy(members, others)
	switch cell := cell.(type) {
	case nil:
		return rest
	case *connect.Struct:
		for i, f := range t.Fields {
			if key := r.key(f); cell.Values[i] != nil {
				members[key] = r.merge(f.Type, cell.Values[i], others[key])
			}
		}
		return members
	case parquet.Entries:
		for i, key := range cell.Keys {
			members[key.(string)] = r.merge(t.Fields[1].Type, cell.Values[i], others[key.(string)])
		}
		return members
	case []any:
		elements := make([]any, len(cell))
		rests, _ := rest.([]any)
		copy(elements, rests)
		for i := range cell {
			elements[i] = r.merge(t.Fields[0].Type, cell[i], elements[i])
		}
		return elements
	}
	if rest != nil {
		return rest
	}
	switch t.Kind {
	case format.Date:
		return time.Unix(int64(cell.(int32))*86400, 0).UTC().Format(time.DateOnly)
	case format.Timestamp:
		return time.UnixMicro(cell.(int64)).UTC().Format(localLayout)
	case format.TimestampTZ:
		return time.UnixMicro(cell.(int64)).UTC().Format(time.RFC3339Nano)
	case format.Long, format.Double:
		return json.Number(fmt.Sprint(cell))
	}
	return cell
}

const localLayout = "2006-01-02T15:04:05.999999999"

// documents returns the rebuilt document of each row, by offset.
func (w *world) documents() map[int64]any {
	t, all := w.table(), map[int64]any{}
	layout, err := t.Layout()
	w.check(err)
	var r rebuilder
	w.check(json.Unmarshal([]byte(cmp.Or(t.Properties[columns.SourcesKey], "{}")), &r.sources))
	for _, f := range t.Data {
		in, err := t.NewInput(w.ctx, f.Path, layout)
		w.check(err)
		for position := range f.Records {
			row, err := in.Read(position)
			w.check(err)
			offset, overflow := row.Get(columns.Offset).(int64), row.Get(columns.Overflow)
			for i, f := range layout.Fields {
				if strings.HasPrefix(f.Name, columns.ReservedPrefix) {
					row.Values[i] = nil
				}
			}
			text, _ := overflow.(string)
			rest, err := decodeJSON(cmp.Or(text, "{}"))
			w.check(err)
			members, isObject := rest.(map[string]any)
			if original, ok := members[columns.OriginalKey].(string); ok {
				rest, err = decodeJSON(original)
				w.check(err)
			} else if isObject {
				rest = r.merge(format.Type{Fields: layout.Fields}, row, rest)
			}
			all[offset] = rest
		}
	}
	return all
}

// normal is equal for documents that differ only in members that are null, and in how numbers and times are written.
func normal(v any) string {
	var parts []string
	switch v := v.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			if v[key] != nil {
				parts = append(parts, strconv.Quote(key)+":"+normal(v[key]))
			}
		}
		return "{" + strings.Join(parts, ",") + "}"
	case []any:
		for _, element := range v {
			parts = append(parts, normal(element))
		}
		return "[" + strings.Join(parts, ",") + "]"
	case json.Number:
		if _, exponent, _ := strings.Cut(strings.ToLower(string(v)), "e"); len(exponent) <= 4 {
			n, _ := new(big.Rat).SetString(string(v))
			return n.RatString()
		} else if strings.Trim(strings.ToLower(string(v[:len(v)-len(exponent)])), "-0.e") == "" {
			return "0"
		}
	case string:
		for _, zone := range []string{"Z07:00", "Z0700", "Z07", ""} {
			layout := localLayout + zone
			if t, err := time.Parse(layout, strings.ToUpper(strings.Replace(v, " ", "T", 1))); err == nil {
				return t.Format(time.RFC3339Nano) + strconv.FormatBool(zone == "")
			}
		}
		return strconv.Quote(v)
	}
	return fmt.Sprint(v)
}

// expectDocuments checks that each offset has a row that gives back its document.
func (w *world) expectDocuments(texts []string) {
	w.t.Helper()
	w.expectDead()
	got := w.documents()
	for offset, text := range texts {
		want, err := decodeJSON(text)
		w.check(err)
		if doc, ok := got[int64(offset)]; !ok || normal(doc) != normal(want) {
			w.t.Fatalf("offset %d is %.2000s, want %.2000s", offset, normal(doc), normal(want))
		}
	}
}

var (
	hardKeys = []string{
		"a", "a", "A", "b", "id", "a.b", "a_b", "value", "", "_kafka_key", "_kafka_original", "123456", "schema",
		"payload", `\u0061`, `\udc00`, `q\"`,
	}
	hardScalars = []string{
		"null", "true", "0", "-0", "1", "1.5", "1.50", "2e3", "0.1", "0.10000000000000001", "9007199254740993",
		"-9223372036854775808", "9223372036854775808", "1e400", "1e-400", "5e-324", "0.1234567890123456789012",
		`""`, `"x"`, `"1"`, `"é\n\u0000"`, `"\ud83d\ude00"`, `"\ud83d"`, `"2024-02-29"`, `"0000-01-01"`,
		`"1969-12-31T23:59:59.999999Z"`, `"2024-01-01T00:00:00.123456789Z"`, `"2024-01-01T00:00:00-05:00"`,
		`"2024-01-01T00:00:00"`, `"2016-12-31T23:59:60Z"`,
	}
)

func drawJSON(t *rapid.T, kind, depth int) string {
	if kind >= 2 || depth == 0 {
		return rapid.SampledFrom(hardScalars).Draw(t, "scalar")
	}
	parts := make([]string, rapid.IntRange(0, 4).Draw(t, "size"))
	for i := range parts {
		parts[i] = drawJSON(t, rapid.IntRange(0, 4).Draw(t, "kind"), depth-1)
		if kind == 0 {
			parts[i] = `"` + rapid.SampledFrom(hardKeys).Draw(t, "key") + `": ` + parts[i]
		}
	}
	return "{["[kind:kind+1] + strings.Join(parts, ",") + "}]"[kind:kind+1]
}

func TestARowAndItsOverflowRebuildTheDocument(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		limit := rapid.SampledFrom([]string{"500", "4"}).Draw(t, "limit")
		w := newWorld(t, 1, jsonFormat, columnsMaxSetting+"="+limit)
		var texts []string
		for range 2 { // with a restart
			for range 10 {
				texts = append(texts, drawJSON(t, max(0, rapid.IntRange(-12, 2).Draw(t, "root")), 3))
				w.plain(texts[len(texts)-1])
			}
			d, err := w.start()
			w.check(err)
			w.check(d.read())
			w.check(d.writers[topic].flush(w.ctx)) // without maintenance, which takes most of the time
		}
		w.expectDocuments(texts)
	})
}

// FuzzJSON gives a table its columns with one value, and reads another by them.
func FuzzJSON(f *testing.F) {
	f.Add(`{"a":1,"b":[{"c":"2024-01-01T00:00:00Z"}],"m":{"1":true}}`, `{"a":1.5e3,"b":[{"c":"x"},2],"m":{"2":null}}`)
	f.Add(`[1]`, `{"value":["\ud800"],"value":{}}`)
	fuzztest.Usual.Plus(256<<20).Run(f, func(t *testing.T, first, second string) {
		w := newWorld(t, 1, jsonFormat)
		texts := []string{first, second}
		for _, text := range texts {
			w.plain(text)
			w.sync()
		}
		isPlain := func(text string) bool {
			return json.Valid([]byte(text)) && utf8.ValidString(text) && !strings.Contains(text, "payload")
		}
		if isPlain(first) && isPlain(second) {
			w.expectDocuments(texts)
		} else if rows, dead := w.scan("kafka"), w.scan("kafka_dlq"); len(rows)+len(dead) != len(texts) {
			t.Errorf("rows %q, dead letters %q", rows, dead)
		}
	})
}
