package columns

import (
	"slices"
	"strings"
	"unicode"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/jsondoc"
)

const (
	// jsonDepthMax is the deepest level of the columns for JSON.
	jsonDepthMax = 16
	// keySizeMax is the length of the longest key that names a column.
	keySizeMax = 128
	// numberedMax bounds the fields of a nested struct whose keys differ only in digits, such as user1 and user2.
	numberedMax = 16
	// longDigits is the length from which an integer is taken for an ID or a time, such as milliseconds since 1970.
	longDigits = 13
)

// Growth says how a tree may grow.
type Growth struct {
	// ColumnsMax bounds the fields of the tree, at any depth.
	ColumnsMax int
	// Integers says that the producer writes a point in each number of a type that has fractions.
	Integers bool
	// Partitions has the transforms of the table's partition fields, by the paths of their columns.
	Partitions map[string]string
	// Taken has the names of partition fields. Iceberg's Java library refuses another column of such a name.
	Taken []string
}

// Grown is the result of Infer and Declare.
type Grown struct {
	Added bool // the tree has new columns
	Full  bool // a column was left out because of ColumnsMax
}

// grower is the state of one Infer or Declare.
type grower struct {
	*Tree
	Growth
	Grown
}

// place is where a value is in a document.
type place struct {
	key   string // the nearest one
	path  string // set only if there are partition fields
	depth int
}

func (g *grower) below(p place, key string) place {
	if len(g.Partitions) > 0 {
		p.path = strings.TrimPrefix(p.path+"."+strings.ReplaceAll(key, ".", "_"), ".")
	}
	return place{key, p.path, p.depth + 1}
}

func (p place) element() place { return place{p.key, p.path + "[]", p.depth + 1} }

// Infer adds columns for the values of a document that have none. Null, {} and [] have no type, and get no column.
// Further documents refine the types of new columns.
func (t *Tree) Infer(v jsondoc.Value, how Growth) Grown {
	g := grower{Tree: t, Growth: how}
	if v.Kind() == jsondoc.Object {
		g.inferMembers(t.root, v, place{})
	} else {
		g.inferMember(t.root, valueColumn, v, place{})
	}
	return g.Grown
}

// InferKey is Infer for a tree from NewKeyTree.
func (t *Tree) InferKey(v jsondoc.Value, how Growth) Grown {
	g := grower{Tree: t, Growth: how}
	g.inferMember(t.root, DecodedKey, v, place{})
	return g.Grown
}

func (g *grower) inferMembers(n *node, v jsondoc.Value, p place) {
	for key, member := range v.Members() {
		name := key.Text()
		if n.part(name) != nil || g.canName(n, name) && !isData(name) && (n == g.root || !hasNumbered(n, name)) {
			g.inferMember(n, name, member, p)
		}
	}
}

func (g *grower) inferMember(n *node, key string, v jsondoc.Value, p place) {
	if part := n.part(key); part != nil {
		g.refine(part, v, g.below(p, key))
	} else if part := g.infer(v, g.below(p, key)); part != nil {
		g.attach(n, key, part)
	}
}

// canName reports whether a key can be a new field of a struct.
func (g *grower) canName(n *node, key string) bool {
	if n == g.root && (isReserved(key) || key == besideValue || slices.Contains(g.Taken, key)) {
		return false
	}
	return key != "" && len(key) <= keySizeMax && !strings.ContainsFunc(key, unicode.IsControl)
}

func (g *grower) attach(n *node, key string, part *node) {
	part.key = strings.Clone(key) // or it would keep its document in memory
	part.name = part.key
	if n == g.root && key == valueColumn && g.rawValue {
		part.name = besideValue
	}
	n.add(part)
	g.Added, g.shape = true, nil
}

// newNode returns a node of a kind that fill has given its parts. It returns nil if it has none, or is beyond a limit.
func (g *grower) newNode(kind format.Kind, p place, fill func(*node)) *node {
	cost := 1
	if kind == format.Map {
		cost++
	}
	if p.depth > jsonDepthMax {
		return nil
	} else if g.count+cost > g.ColumnsMax {
		g.Full = true
		return nil
	}
	n := &node{Type: format.Type{Kind: kind}, fresh: true}
	g.count += cost
	if !kind.IsNested() {
		return n
	}
	fill(n)
	if len(n.parts) == 0 {
		g.count -= cost
		return nil
	}
	return n
}

// setElement gives a list its element, or a map its key and value. element may be nil.
func (n *node) setElement(element *node) {
	if element == nil {
		return
	}
	element.name = "element"
	if n.Kind == format.Map {
		element.name = "value"
		n.add(&node{Type: format.Type{Kind: format.String}, name: "key"})
	}
	n.add(element)
}

// infer returns the new node for a value, or nil.
func (g *grower) infer(v jsondoc.Value, p place) *node {
	kind := g.kindOf(v, p)
	if kind == "" {
		return nil
	}
	return g.newNode(kind, p, func(n *node) { g.refine(n, v, p) })
}

// refine extends a node for a further value.
func (g *grower) refine(n *node, v jsondoc.Value, p place) {
	element := func(v jsondoc.Value) {
		if len(n.parts) == 0 {
			n.setElement(g.infer(v, p.element()))
		} else {
			g.refine(n.parts[len(n.parts)-1], v, p.element())
		}
	}
	switch {
	case n.Kind == format.Struct:
		g.inferMembers(n, v, p)
	case n.Kind == format.List:
		for part := range v.Elements() {
			element(part)
		}
	case n.Kind == format.Map:
		for _, part := range v.Members() {
			element(part)
		}
	case !n.fresh || g.Partitions[p.path] != "":
	case n.Kind == format.Long && v.Kind() == jsondoc.Number && !isInteger(v.Raw()):
		n.Kind = format.Double
	case n.Kind == format.Double && g.kindOf(v, p) == format.Long:
		if cell, _ := doubleCell(v.Raw()); cell == nil {
			n.Kind = format.Long
		}
	case isTime(n.Kind) && v.Text() != "" && g.kindOf(v, p) != n.Kind:
		n.Kind = format.String
	}
}

func isTime(k format.Kind) bool {
	return k == format.Date || k == format.Timestamp || k == format.TimestampTZ
}

// kindOf returns the kind of a new column for a value, or nothing.
//
// Iceberg cannot change a long to a double, and many producers write the price 1.0 as 1. So an integer gets a double,
// which holds it exactly, unless something says that no fraction will follow.
func (g *grower) kindOf(v jsondoc.Value, p place) format.Kind {
	transform := g.Partitions[p.path]
	switch v.Kind() {
	case jsondoc.Boolean:
		return format.Boolean
	case jsondoc.String:
		if strings.HasPrefix(transform, "truncate") {
			return format.String
		}
		kind, _, _ := parseTime(v.Text())
		return kind
	case jsondoc.Number:
		whole := g.Integers || transform != "" || isID(p.key) || len(strings.TrimPrefix(v.Raw(), "-")) >= longDigits
		if whole && isInteger(v.Raw()) {
			return format.Long
		}
		return format.Double
	case jsondoc.Array:
		return format.List
	case jsondoc.Object:
		for key := range v.Members() {
			if !isData(key.Text()) {
				return format.Struct
			}
		}
		return format.Map
	}
	return ""
}

// isID reports whether the last word of a key is "id" or "ids".
func isID(key string) bool {
	key = strings.TrimSuffix(key, "s")
	if len(key) < 2 || !strings.EqualFold(key[len(key)-2:], "id") {
		return false
	} else if len(key) == 2 {
		return true
	}
	before, first := rune(key[len(key)-3]), rune(key[len(key)-2])
	return !unicode.IsLetter(before) || unicode.IsLower(before) && unicode.IsUpper(first)
}

// isData reports whether a key is itself a value, such as a number, a date, a UUID, an address or a path.
func isData(key string) bool {
	const digitsMin = 5 // more than in names such as iso3166
	digits := len(key) - len(withoutDigits(key))
	return digits >= digitsMin || digits > 0 && !strings.ContainsFunc(key, unicode.IsLetter) ||
		strings.Index(key, "@") > 0 || strings.HasPrefix(key, "/") || strings.Contains(key, "://")
}

func withoutDigits(key string) string {
	return strings.Map(func(r rune) rune {
		if r >= '0' && r <= '9' {
			return -1
		}
		return r
	}, key)
}

// hasNumbered reports whether a struct has numberedMax fields that differ from a key only in digits.
func hasNumbered(n *node, key string) bool {
	stem, count := withoutDigits(key), 0
	for i := 0; i < len(n.parts) && count < numberedMax && stem != key; i++ {
		if withoutDigits(n.parts[i].key) == stem {
			count++
		}
	}
	return count == numberedMax
}
