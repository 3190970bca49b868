package columns

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
)

// This file has the evolution of a table that is a copy of a database table. Only its name identifies a column there,
// and a column whose type has changed is replaced by a new one, which takes over its name.

// replacedNote marks the sources of a column that has given its name to another.
const replacedNote = "replaced"

// exactMatchers replaces matchers if Evolution.Exact is set.
func (e *Evolution) exactMatchers() []matcher {
	same := func(m *Member, f *format.Field, sources []string) bool {
		return fieldName(f, sources) == m.Name && e.fits(f, m.Shape)
	}
	current := func(m *Member, f *format.Field, sources []string) bool {
		return !slices.Contains(sources, replacedNote) && same(m, f, sources)
	}
	return []matcher{current, same}
}

// fits reports whether a column can hold all values of a shape, if necessary after it was widened.
func (e *Evolution) fits(f *format.Field, s *Shape) bool {
	t := f.Type
	unit, _ := source(e.Sources[f.ID], unitPrefix)
	within := func(kinds ...format.Kind) bool {
		return slices.Contains(kinds, t.Kind) && slices.Contains(kinds, s.Kind)
	}
	switch {
	case within(format.Int, format.Long):
		return unit == s.Unit
	case s.Union, within(format.Float, format.Double):
		return true
	case t.Kind != s.Kind:
		return false
	case t.Kind == format.List || t.Kind == format.Map:
		return slices.EqualFunc(t.Fields, s.Members, func(part format.Field, m *Member) bool {
			return e.fits(&part, m.Shape)
		})
	}
	return t.Scale == s.Scale
}

// takeNames gives the columns of members their names, if columns that no member has are holding them.
func (e *Evolution) takeNames(fields []format.Field, members []*Member) {
	for _, m := range members {
		name := strings.ReplaceAll(m.Name, ".", "_")
		own := slices.IndexFunc(fields, func(f format.Field) bool { return f.ID == m.ID })
		holder := slices.IndexFunc(fields, func(f format.Field) bool { return strings.EqualFold(f.Name, name) })
		if holder < 0 || slices.ContainsFunc(members, func(m *Member) bool { return m.ID == fields[holder].ID }) {
			continue
		}
		if !e.Latest {
			e.note(m.ID, replacedNote)
			continue
		}
		old := &fields[holder]
		e.note(old.ID, fieldPrefix+fieldName(old, e.Sources[old.ID]))
		e.note(old.ID, replacedNote)
		free := old.Name + "_previous"
		for n := 2; nameTaken(fields, free, old.ID); n++ {
			free = fmt.Sprintf("%s_previous_%d", old.Name, n)
		}
		old.Name, fields[own].Name = free, name
		e.Sources[m.ID] = slices.DeleteFunc(e.Sources[m.ID], func(s string) bool { return s == replacedNote })
		e.SchemaChanged, e.Replaced = true, append(e.Replaced, old.ID)
	}
}

// DropFormer drops the columns that were replaced, except those that are needed. If current is not nil, it also drops
// those whose field is not in it.
func (e *Evolution) DropFormer(current []string, needed func(id int) bool) {
	e.Fields = slices.DeleteFunc(slices.Clone(e.Fields), func(f format.Field) bool {
		name := fieldName(&f, e.Sources[f.ID])
		gone := current != nil && !slices.Contains(current, name) && !strings.HasSuffix(name, TextSuffix)
		former := gone || slices.Contains(e.Sources[f.ID], replacedNote)
		if !former || strings.HasPrefix(name, ReservedPrefix) || needed(f.ID) {
			return false
		}
		delete(e.Sources, f.ID)
		e.SchemaChanged = true
		return true
	})
}

// Signature is equal for the shapes of database types that have the same values, apart from their range.
func (s *Shape) Signature() string {
	text := string(s.Kind)
	switch s.Kind {
	case format.Int, format.Long:
		text = "integer"
	case format.Decimal:
		return fmt.Sprint("decimal ", s.Scale)
	}
	for _, m := range s.Members {
		text += "<" + m.Shape.Signature() + ">"
	}
	return strings.TrimSpace(text + " " + s.Unit)
}

// TextSuffix ends the name of the column that has, as text, the values that a column cannot hold.
const TextSuffix = "_text"

// Texted is a value of a shape from WithTexts.
type Texted struct {
	Fields any               // what the members of the original shape take
	Texts  map[string]string // by field
	Unfit  []string          // fields whose own column stays null
}

// WithTexts returns a struct shape with a further member for the text of each named field.
func WithTexts(s *Shape, names map[string]bool) *Shape {
	var members []*Member
	for _, m := range s.Members {
		column := *m
		column.Get = func(v any) any {
			if t := v.(*Texted); !slices.Contains(t.Unfit, m.Name) {
				return m.Get(t.Fields)
			}
			return nil
		}
		members = append(members, &column)
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		column := name + TextSuffix
		for s.Member(column) != nil {
			column += TextSuffix
		}
		members = append(members, &Member{Name: column, Shape: Text(), Get: func(v any) any {
			if text, ok := v.(*Texted).Texts[name]; ok {
				return text
			}
			return nil
		}})
	}
	return &Shape{Kind: format.Struct, Members: members}
}
