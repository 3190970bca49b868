package columns

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
)

// SourcesKey is the table property that has Sources as JSON.
const SourcesKey = "troupe.column.sources"

// Sources lists, by field ID, what else than its name a column is known by in records: tags, and the entries with
// the prefixes below.
type Sources map[int][]string

const (
	namePrefix   = "name:"  // an earlier name
	fieldPrefix  = "field:" // the name in records, which the column could not have
	unitPrefix   = "unit:"  // Shape.Unit of a column of plain numbers
	branchPrefix = "type:"  // of the tag of a union's branch, whose name lacks the namespace
)

// ReservedPrefix begins the names of the columns that describe the record. New columns go before them.
const ReservedPrefix = "_kafka_"

// Evolution is a table's schema while it is being extended.
type Evolution struct {
	Fields  []format.Field
	Sources Sources
	LastID  int
	// SchemaChanged and SourcesChanged say what has to be committed.
	SchemaChanged, SourcesChanged bool
	Warnings                      []string

	// Exact selects the rules of exact.go. Latest says that the shape is the source's latest, and so gets the names.
	Exact, Latest bool
	Replaced      []int // the columns that have lost their names
}

// Evolve sets the IDs in a struct shape to the columns of e, after adding, renaming and widening columns as necessary.
// It never drops or narrows one: a field whose type does not fit keeps its column, and Project judges each value.
// It replaces e.Fields without modifying them, and may modify e.Sources.
func (e *Evolution) Evolve(row *Shape) error {
	e.Fields = e.structure(e.Fields, row.Members)
	if count, depth := measure(e.Fields); count > fieldsMax || depth > depthMax {
		return errTooLarge
	}
	return nil
}

func measure(fields []format.Field) (count, depth int) {
	for _, f := range fields {
		n, d := measure(f.Type.Fields)
		count, depth = count+1+n, max(depth, d+1)
	}
	return count, depth
}

type matcher func(m *Member, f *format.Field, sources []string) bool

// matchers find a member's column. Each runs for all members before the next. A name goes before a Protobuf field
// number, because Connect's converters renumber the fields when a database drops a column.
var matchers = []matcher{
	func(m *Member, _ *format.Field, sources []string) bool {
		return strings.HasPrefix(m.Tag, branchPrefix) && slices.Contains(sources, m.Tag)
	},
	func(m *Member, f *format.Field, sources []string) bool { return fieldName(f, sources) == m.Name },
	func(m *Member, _ *format.Field, sources []string) bool {
		return slices.Contains(sources, namePrefix+m.Name)
	},
	isRenamed,
}

func isRenamed(m *Member, f *format.Field, sources []string) bool {
	return slices.Contains(sources, m.Tag) || slices.ContainsFunc(m.Aliases, func(alias string) bool {
		return fieldName(f, sources) == alias || slices.Contains(sources, namePrefix+alias)
	})
}

func source(sources []string, prefix string) (string, bool) {
	for _, s := range sources {
		if value, ok := strings.CutPrefix(s, prefix); ok {
			return value, true
		}
	}
	return "", false
}

// fieldName returns the name of a column's field in the latest records.
func fieldName(f *format.Field, sources []string) string {
	if name, ok := source(sources, fieldPrefix); ok {
		return name
	}
	return f.Name
}

func (e *Evolution) structure(fields []format.Field, members []*Member) []format.Field {
	fields = slices.Clone(fields)
	columns, taken := map[*Member]int{}, make([]bool, len(fields))
	all := matchers
	if e.Exact {
		all = e.exactMatchers()
	}
	for _, matches := range all {
		for _, m := range members {
			_, found := columns[m]
			for i := 0; i < len(fields) && !found; i++ {
				if found = !taken[i] && matches(m, &fields[i], e.Sources[fields[i].ID]); found {
					columns[m], taken[i] = i, true
				}
			}
		}
	}
	for _, m := range members {
		if i, found := columns[m]; found {
			e.rename(fields, &fields[i], m)
			e.bind(&fields[i], m)
		}
	}
	for _, m := range members {
		if _, found := columns[m]; found {
			continue
		}
		for i := range fields {
			if !e.Exact && isRenamed(m, &fields[i], e.Sources[fields[i].ID]) {
				e.Warnings = append(e.Warnings, fmt.Sprintf("the field %.100s has the number or an alias of the "+
					"column %.100s, whose name another field still has: it gets a new column", m.Name, fields[i].Name))
			}
		}
		fields = e.add(fields, m)
	}
	if e.Exact {
		e.takeNames(fields, members)
	}
	return fields
}

// nameTaken ignores case, as most engines do.
func nameTaken(fields []format.Field, name string, except int) bool {
	return slices.ContainsFunc(fields, func(f format.Field) bool {
		return f.ID != except && strings.EqualFold(f.Name, name)
	})
}

// name returns a free name for a member's column, and notes the member's if that differs. A dot would be ambiguous.
func (e *Evolution) name(fields []format.Field, id int, m *Member) string {
	base := strings.ReplaceAll(m.Name, ".", "_")
	name := base
	for n := 2; name == "" || nameTaken(fields, name, id); n++ {
		name = fmt.Sprintf("%s_%d", base, n)
	}
	if name != m.Name {
		e.note(id, fieldPrefix+m.Name)
	}
	return name
}

// rename takes only a name that is new to the column, so records of an older schema do not rename it back.
func (e *Evolution) rename(fields []format.Field, f *format.Field, m *Member) {
	old := fieldName(f, e.Sources[f.ID])
	if old == m.Name || slices.Contains(e.Sources[f.ID], namePrefix+m.Name) {
		return
	}
	e.Sources[f.ID] = slices.DeleteFunc(e.Sources[f.ID], func(s string) bool { return s == fieldPrefix+old })
	e.note(f.ID, namePrefix+old)
	name := e.name(fields, f.ID, m)
	f.Name, e.SchemaChanged = name, e.SchemaChanged || name != f.Name
}

func (e *Evolution) note(id int, source string) {
	if source != "" && !slices.Contains(e.Sources[id], source) {
		e.Sources[id], e.SourcesChanged = append(e.Sources[id], source), true
	}
}

func (e *Evolution) add(fields []format.Field, m *Member) []format.Field {
	name := e.name(fields, e.LastID+1, m)
	f := e.field(name, m)
	at := slices.IndexFunc(fields, func(f format.Field) bool { return strings.HasPrefix(f.Name, ReservedPrefix) })
	if at < 0 || strings.HasPrefix(name, ReservedPrefix) {
		at = len(fields)
	}
	return slices.Insert(fields, at, f)
}

// field returns a new column. It is optional, because the next schema may lack it.
func (e *Evolution) field(name string, m *Member) format.Field {
	e.LastID, e.SchemaChanged = e.LastID+1, true
	s := m.Shape
	f := format.Field{ID: e.LastID, Name: name, Doc: m.Doc}
	f.Type = format.Type{Kind: s.Kind, Precision: s.Precision, Scale: s.Scale}
	if s.Kind == format.List || s.Kind == format.Map {
		for _, part := range s.Members {
			f.Type.Fields = append(f.Type.Fields, e.field(part.Name, part))
		}
		f.Type.Fields[0].Required = s.Kind == format.Map
	}
	e.bind(&f, m)
	return f
}

// bind gives a member its column, and extends the column's type.
func (e *Evolution) bind(f *format.Field, m *Member) {
	m.ID, m.unfit = f.ID, nil
	e.note(f.ID, m.Tag)
	e.extend(&f.Type, m.Shape)
	s := m.Shape
	plain := s.Kind == format.Long || s.Plain != nil && s.Kind != f.Type.Kind && holds(f.Type.Kind, s.Plain.Kind)
	if s.Unit == "" || !plain {
		return
	}
	// The column gets plain numbers, which must all count the same.
	if unit, ok := source(e.Sources[f.ID], unitPrefix); !ok {
		e.note(f.ID, unitPrefix+s.Unit)
	} else if unit != s.Unit {
		m.unfit = fmt.Errorf("the value is a %s, and the column has the numbers of a %s", s.Unit, unit)
	}
}

// holds reports whether a column of a kind takes plain values of another.
func holds(column, plain format.Kind) bool {
	return column == plain || slices.Contains(numbers, column) && slices.Contains(numbers, plain)
}

func (e *Evolution) extend(t *format.Type, s *Shape) {
	switch {
	case t.Kind == format.Struct && s.Kind == format.Struct:
		t.Fields = e.structure(t.Fields, s.Members)
	case s.Union: // a field that has become a union
		for _, branch := range s.Members {
			if branch.Shape.Kind == t.Kind {
				e.extend(t, branch.Shape)
			}
		}
	case t.Kind == s.Kind && t.Kind.IsNested():
		t.Fields = slices.Clone(t.Fields)
		for i, part := range s.Members {
			e.bind(&t.Fields[i], part)
		}
	case t.Kind == format.Int && s.Kind == format.Long, t.Kind == format.Float && s.Kind == format.Double,
		t.Kind == format.Decimal && s.Kind == format.Decimal && t.Scale == s.Scale && t.Precision < s.Precision:
		t.Kind, t.Precision, e.SchemaChanged = s.Kind, s.Precision, true
	}
}
