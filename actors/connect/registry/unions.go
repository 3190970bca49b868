package registry

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/avro"

	"github.com/troupe-broker/troupe/actors/connect"
)

const (
	// unionName is Confluent's name for the struct that has a field for each branch of a union.
	unionName = namespace + ".Union"
	// oneOfName is the same for JSON Schema. Its fields are named after it.
	oneOfName = "io.confluent.connect.json.OneOf"
	// branchNamespace has the records of tagUnions.
	branchNamespace = unionName + ".branch"
)

// tagUnions wraps each branch of a union of several types in a record with one field. That does not change the
// encoding, and the decoded value then names its branch. It returns false if the schema has no such union.
func tagUnions(root *avro.SchemaNode) bool {
	var unions []*avro.SchemaNode
	eachNode(root, func(n *avro.SchemaNode) {
		if len(slices.DeleteFunc(slices.Clone(n.Branches), isNull)) > 1 {
			unions = append(unions, n)
		}
	})
	eachNode(root, func(n *avro.SchemaNode) {
		for i := range n.Fields {
			if f := &n.Fields[i]; f.Default != nil && holdsAny(&f.Type, unions) {
				f.Default, f.HasDefault = nil, false
			}
		}
	})
	for u, union := range slices.Backward(unions) { // inner ones first, since wrapping copies a branch
		names := branchNames(union.Branches)
		for i, branch := range union.Branches {
			if !isNull(branch) {
				union.Branches[i] = avro.SchemaNode{
					Type: "record", Namespace: branchNamespace, Name: fmt.Sprintf("B%d_%d", u, i),
					Fields: []avro.SchemaField{{Name: names[i], Type: branch}},
				}
			}
		}
	}
	return unions != nil
}

func isNull(n avro.SchemaNode) bool { return n.Type == "null" }

// holdsAny reports whether a value of n may contain one of the unions, whose form tagUnions changes.
func holdsAny(n *avro.SchemaNode, unions []*avro.SchemaNode) (found bool) {
	eachNode(n, func(inner *avro.SchemaNode) {
		found = found || slices.Contains(unions, inner) || len(unions) > 0 && isReference(inner)
	})
	return found
}

var typeNames = strings.Fields("null boolean int long float double bytes string array map union record enum fixed")

func isReference(n *avro.SchemaNode) bool { return !slices.Contains(typeNames, n.Type) }

// branchNames returns the types' names, with their namespaces only where they would repeat. So a type that a later
// version adds does not take the name of another.
func branchNames(branches []avro.SchemaNode) (names []string) {
	full := func(n avro.SchemaNode) string {
		if n.Name == "" {
			return n.Type
		}
		return fullName(&n)
	}
	uses := map[string]int{}
	for _, branch := range branches {
		uses[simpleName(full(branch))]++
	}
	for i, branch := range branches {
		name := simpleName(full(branch))
		if uses[name] > 1 {
			name = strings.ReplaceAll(full(branch), ".", "_")
		}
		for slices.Contains(names, name) {
			name += "_" + strconv.Itoa(i)
		}
		names = append(names, name)
	}
	return names
}

// tagged is the struct for a union that tagUnions has rewritten.
func (r reading) tagged(union *avro.SchemaNode) (*connect.Schema, error) {
	s := &connect.Schema{Type: connect.TypeStruct, Name: unionName}
	for _, branch := range union.Branches {
		if isNull(branch) {
			s.Optional = true
			continue
		}
		field, err := r.schema(&branch.Fields[0].Type)
		if err != nil {
			return nil, err
		}
		s.Fields = append(s.Fields, connect.Field{Name: branch.Fields[0].Name, Schema: field.OrNull()})
	}
	return s, nil
}

func isTagged(branch avro.SchemaNode) bool {
	return branch.Namespace == branchNamespace && len(branch.Fields) == 1
}

// avroFieldName replaces the dots in the names that JsonSchemaConverter gives to branches.
func avroFieldName(name string) string {
	if strings.HasPrefix(name, oneOfName) {
		return strings.ReplaceAll(name, ".", "_")
	}
	return name
}
