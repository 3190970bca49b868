package columns

import (
	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/jsondoc"
	"github.com/troupe-broker/troupe/actors/connect/internal/parquet"
)

// OriginalKey is the member of an overflow that has the whole document as a string. It is there if the document has a
// lone surrogate, one of which would make DuckDB fail every query of the column, or has that key itself.
const OriginalKey = ReservedPrefix + "original"

const (
	// cellsPerByte bounds the memory of a row, in which {} takes a cell for each field of its struct.
	// Further objects go to the overflow.
	cellsPerByte = 8
	// restKept bounds the bytes that a tree keeps for the next document.
	restKept = 16 << 10
)

// Reading is a document, divided between the columns and the overflow.
type Reading struct {
	Shape  *Shape // of the tree at that time
	Fields *connect.Struct
	// Overflow is the document without what Fields has exactly, or empty. Everything in it has its path in the
	// document, so arrays have null for the elements that Fields has.
	Overflow string
	// Unknown says that a value other than null has no column.
	Unknown bool
	// Misfit is the key of a column that is null because it cannot hold its value, or empty.
	Misfit string
}

// reader is the state of one Read.
type reader struct {
	*Tree
	Reading
	cells int    // left
	key   string // the last one that had a column
}

// Read divides a document. One that is no object is the column "value", and is also its own overflow.
func (t *Tree) Read(v jsondoc.Value) Reading {
	r := t.newReader(v)
	if v.Kind() == jsondoc.Object {
		r.Fields = r.object(t.root, v)
	} else {
		r.whole(valueColumn, v)
		r.rest = append(r.rest[:0], v.Raw()...)
	}
	if original := v.Original(); original != "" {
		r.keepOriginal(original)
	} else if len(r.rest) > 0 && v.Get(OriginalKey).Kind() != jsondoc.Missing {
		r.keepOriginal(v.Raw())
	}
	r.Overflow = string(r.rest)
	return r.Reading
}

// ReadKey is Read for a tree from NewKeyTree. A key needs no overflow, since its bytes are kept.
func (t *Tree) ReadKey(v jsondoc.Value) Reading {
	r := t.newReader(v)
	r.whole(DecodedKey, v)
	return r.Reading
}

func (t *Tree) newReader(v jsondoc.Value) reader {
	t.rest = t.rest[:0]
	if cap(t.rest) > restKept {
		t.rest = nil
	}
	return reader{Tree: t, Reading: Reading{Shape: t.Shape()}, cells: t.count + cellsPerByte*len(v.Raw())}
}

// whole reads a document into one column.
func (r *reader) whole(key string, v jsondoc.Value) {
	r.Fields, r.key = &connect.Struct{Values: make([]any, len(r.root.parts))}, key
	if at, ok := r.root.index[key]; ok {
		r.Fields.Values[at] = r.value(r.root.parts[at], v)
	} else {
		r.Unknown = v.Kind() != jsondoc.Null
	}
}

func (r *reader) keepOriginal(text string) {
	if len(r.rest) > len("{}") && r.rest[0] == '{' {
		r.rest[len(r.rest)-1] = ','
	} else {
		r.rest = append(r.rest[:0], '{')
	}
	r.rest = append(r.rest, `"`+OriginalKey+`":`...)
	r.rest = append(jsondoc.AppendString(r.rest, text), '}')
}

// value returns the cell for a value, and appends to rest what the cell lacks.
func (r *reader) value(n *node, v jsondoc.Value) (cell any) {
	exact := false
	switch kind := v.Kind(); {
	case kind == jsondoc.Null:
		return nil
	case kind == jsondoc.Object && n.Kind == format.Struct && r.cells >= len(n.parts):
		return r.object(n, v)
	case kind == jsondoc.Object && n.Kind == format.Map && n.parts[0].Kind == format.String:
		return r.entries(n, v)
	case kind == jsondoc.Array && n.Kind == format.List:
		return r.array(n, v)
	case kind == jsondoc.String:
		cell, exact = textCell(n.Kind, v.Text())
	case kind == jsondoc.Number:
		cell, exact = numberCell(n.Type, v.Raw())
	case kind == jsondoc.Boolean && n.Kind == format.Boolean:
		return v.Raw() == "true"
	}
	if !exact {
		r.rest = append(r.rest, v.Raw()...)
	}
	if cell == nil {
		r.Misfit = r.key
	}
	return cell
}

// member is value for a member of an object. n is nil if it has no column. It begins what it appends with a comma.
func (r *reader) member(n *node, key, v jsondoc.Value) (cell any) {
	before := len(r.rest)
	r.rest = append(append(append(r.rest, ','), key.Raw()...), ':')
	if n == nil {
		r.Unknown = r.Unknown || v.Kind() != jsondoc.Null
		r.rest = append(r.rest, v.Raw()...)
		return nil
	}
	empty := len(r.rest)
	cell = r.value(n, v)
	if len(r.rest) == empty {
		r.rest = r.rest[:before]
	}
	return cell
}

// enclose makes an object or array of the parts that were appended from start on, if there are any.
func (r *reader) enclose(start int, opening, closing byte) {
	if len(r.rest) > start {
		r.rest[start] = opening
		r.rest = append(r.rest, closing)
	}
}

// object gives a column the last value of a key that is repeated. The overflow then has the whole object.
func (r *reader) object(n *node, v jsondoc.Value) *connect.Struct {
	r.objects++
	r.cells -= len(n.parts)
	row := &connect.Struct{Values: make([]any, len(n.parts))}
	id, start, repeats, next := r.objects, len(r.rest), false, 0
	for key, member := range v.Members() {
		name, at := key.Text(), next
		known := at < len(n.parts) && n.parts[at].key == name // most documents have their keys in one order
		if !known {
			at, known = n.index[name]
		}
		if !known {
			r.member(nil, key, member)
			continue
		}
		part := n.parts[at]
		repeats = repeats || part.object == id
		part.object, r.key, next = id, part.key, at+1
		if part.Kind == format.String && member.Kind() == jsondoc.String { // the commonest case needs no overflow
			row.Values[at] = member.Text()
		} else {
			row.Values[at] = r.member(part, key, member)
		}
	}
	r.enclose(start, '{', '}')
	if repeats {
		r.rest = append(r.rest[:start], v.Raw()...)
	}
	return row
}

func (r *reader) entries(n *node, v jsondoc.Value) any {
	size, start := v.Len(), len(r.rest)
	e := parquet.Entries{Keys: make([]any, 0, size), Values: make([]any, 0, size)}
	for key, member := range v.Members() {
		e.Keys = append(e.Keys, key.Text())
		e.Values = append(e.Values, r.member(n.parts[1], key, member))
	}
	if hasDuplicates(e.Keys) {
		r.rest, r.Misfit = append(r.rest[:start], v.Raw()...), r.key
		return nil
	}
	r.enclose(start, '{', '}')
	return e
}

func (r *reader) array(n *node, v jsondoc.Value) any {
	cells, start, overflows := make([]any, 0, v.Len()), len(r.rest), false
	for element := range v.Elements() {
		r.rest = append(r.rest, ',')
		empty := len(r.rest)
		cells = append(cells, r.value(n.parts[0], element))
		if len(r.rest) == empty {
			r.rest = append(r.rest, "null"...)
		} else {
			overflows = true
		}
	}
	if !overflows {
		r.rest = r.rest[:start]
	}
	r.enclose(start, '[', ']')
	return cells
}
