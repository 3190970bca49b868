package iceberg

import (
	"bytes"
	"context"
	"errors"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/columns"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/jsondoc"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/table"
	"github.com/troupe-broker/troupe/actors/schema/frame"
)

// keyColumnsMax bounds the fields that are inferred for keys.
const keyColumnsMax = 32

// keys fills the column with the decoded key. A key that does not fit it leaves it null: its bytes are in the row.
type keys struct {
	format   string // never auto
	document jsondoc.Document
	tree     treeCache
	rows     map[*columns.Shape]*columns.Shape // KeyRow of each shape that has its columns
	// The projections are to this layout, in which the column has this index.
	layout      *table.Layout
	column      int
	projections map[*columns.Shape]columns.Projection
	// unknown has the schema IDs that could not be resolved since a time. Binary keys may merely seem to have one.
	unknown      map[frame.ID]bool
	unknownSince int64
	misfit       bool // a key was not decoded
}

func newKeys(c connect.Config) keys {
	return keys{
		format: keyFormatOf(c), rows: map[*columns.Shape]*columns.Shape{}, unknown: map[frame.ID]bool{},
		projections: map[*columns.Shape]columns.Projection{},
	}
}

func keyFormatOf(c connect.Config) string {
	if wanted := c.Text(keyFormatSetting); wanted != auto {
		return wanted
	} else if c.Text(formatSetting) == asJSON {
		return asJSON
	}
	return asBytes
}

// setKey gives a record its decoded key, and the table the columns for it.
func (w *writer) setKey(ctx context.Context, source *connect.Record, r *columns.Row) error {
	k := &w.values.keys
	if k.format == asBytes || r.Key == nil {
		return nil
	}
	key, err := w.keyOf(ctx, source, r)
	if err == nil && key.shape != nil && k.rows[key.shape] == nil {
		row := columns.KeyRow(key.shape)
		if err = w.extend(ctx, row); err == nil {
			remember(k.rows, key.shape, row)
		}
	}
	if isUnfit(err) {
		k.misfit = true
	} else if err != nil {
		return err
	} else {
		r.KeyShape, r.DecodedKey = key.shape, key.data
	}
	if k.misfit {
		return w.setProperty(ctx, misfitKeysKey, "true")
	}
	return nil
}

func (w *writer) keyOf(ctx context.Context, source *connect.Record, r *columns.Row) (value, error) {
	k, header := &w.values.keys, lastHeader(r, frame.KeyHeader)
	if k.format != asJSON {
		return textKey(r.Key)
	} else if isConverted(source.Key) {
		key, err := w.values.converted(source.Key)
		return key, unfit(err)
	} else if id, framed := frameOf(r.Key, header); framed {
		return w.values.registeredKey(ctx, id, r.Key, header)
	}
	if text := bytes.TrimSpace(r.Key); len(text) == 0 || text[0] != '{' && text[0] != '"' {
		return textKey(r.Key)
	}
	doc, err := k.document.Parse(r.Key)
	if err != nil {
		return textKey(r.Key)
	} else if doc.Kind() == jsondoc.String {
		return value{keyText, doc.Text()}, nil
	} else if isConnectEnvelope(doc) {
		if key, err := w.values.parse(ctx, w.topic+"-key", r.Key, nil); err == nil {
			return key, nil
		}
	}
	return w.objectKey(ctx, doc)
}

var (
	keyText      = &columns.Shape{Kind: format.String, Inferred: true}
	errBinaryKey = unfit(errors.New("the key cannot be decoded"))
)

func textKey(key []byte) (value, error) {
	if !utf8.Valid(key) || bytes.IndexByte(key, 0) >= 0 {
		return value{}, errBinaryKey
	}
	return value{keyText, string(key)}, nil
}

func (v *values) registeredKey(ctx context.Context, id frame.ID, key, header []byte) (value, error) {
	k, subject := &v.keys, v.topic+"-key"
	if now()-k.unknownSince > 60_000 {
		k.unknownSince = now()
		clear(k.unknown)
	}
	if v.decoders[reference{subject, id}] == nil {
		if v.lake.schemas == nil || id == (frame.ID{}) || k.unknown[id] || len(k.unknown) >= probesMax {
			return value{}, errBinaryKey
		}
		s, err := v.resolveSchema(ctx, subject, id)
		if errors.Is(err, connect.ErrRetriable) {
			return value{}, err
		}
		const longSize = 8 // of a key from LongSerializer, whose first bytes are often 0 and a small number
		if err != nil || header == nil && len(key) == longSize && s.Subject != subject {
			k.unknown[id] = true
			return value{}, errBinaryKey
		}
	}
	decoded, err := v.parse(ctx, subject, key, header)
	if decoded.shape != nil { // possibly a part of it
		return decoded, nil
	}
	return value{}, unfit(err)
}

// objectKey infers the fields of a key. If the column is a string, it gets the JSON.
func (w *writer) objectKey(ctx context.Context, doc jsondoc.Value) (value, error) {
	k := &w.values.keys
	tree := k.tree.of(w.table, columns.NewKeyTree)
	if column := tree.Shape().Member(columns.DecodedKey); column != nil && column.Shape.Kind == format.String {
		return value{keyText, doc.Raw()}, nil
	}
	reading := tree.ReadKey(doc)
	if reading.Unknown && tree.InferKey(doc, columns.Growth{ColumnsMax: keyColumnsMax, Integers: true}).Added {
		k.tree = treeCache{}
		if err := w.extend(ctx, tree.Shape()); err != nil {
			return value{}, err
		}
		tree = k.tree.of(w.table, columns.NewKeyTree)
		reading = tree.ReadKey(doc)
	}
	if len(reading.Fields.Values) == 0 {
		return value{}, errBinaryKey
	}
	k.misfit = k.misfit || reading.Unknown || reading.Misfit != ""
	return value{tree.Shape().Members[0].Shape, reading.Fields.Values[0]}, nil
}

// addKey sets the decoded key in a projected row.
func (w *writer) addKey(row *connect.Struct, r *columns.Row) {
	k, layout := &w.values.keys, w.binding.layout
	if k.layout != layout {
		k.layout, k.column = layout, columns.Index(layout.Fields, columns.DecodedKey)
		clear(k.projections)
	}
	if k.column < 0 { // another engine has dropped it
		clear(k.rows)
		return
	}
	project := k.projections[r.KeyShape]
	if project == nil {
		project = columns.ProjectColumn(k.rows[r.KeyShape], layout.Fields, layout.Row, k.column)
		remember(k.projections, r.KeyShape, project)
	}
	key, err := project(r.DecodedKey)
	if err != nil {
		k.misfit = true
		return
	}
	row.Values[k.column] = key.Values[0]
}
