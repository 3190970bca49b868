package jsonschema

import (
	"fmt"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/schema"
)

// Schema returns the schema of all values that the reader returns.
func (r *Reader) Schema() *connect.Schema { return r.root.schema }

// Split is Read for a document with parts that Read refuses. Those are null in the value, also if they are
// required. rest is the document with only those parts, and with null for the other elements of their arrays.
func (r *Reader) Split(document []byte) (_ connect.Data, rest any, err error) {
	value, err := schema.DecodeJSON(document)
	if err != nil {
		return connect.Data{}, nil, fmt.Errorf("invalid JSON: %w", err)
	}
	state := reading{r.options, len(document), cellsMin + cellsPerByte*len(document)}
	value, rest = state.split(r.root, value)
	if state.cells < 0 {
		return connect.Data{}, nil, errTooLarge
	}
	return connect.Data{Schema: r.root.schema, Value: value}, rest, nil
}

func (r *reading) split(s *shape, v any) (value, rest any) {
	if r.cells < 0 {
		return nil, nil
	}
	members, isObject := v.(object)
	items, isArray := v.([]any)
	switch t := s.schema.Type; {
	case s.isUnion && v != nil:
		return r.splitUnion(s, v)
	case isObject && t == connect.TypeStruct:
		return r.splitStruct(s, members)
	case isObject && t == connect.TypeMap && s.schema.Key.Type == connect.TypeString:
		return r.splitMap(s, members)
	case isArray && t == connect.TypeArray:
		return r.splitArray(s, items)
	}
	value, err := r.value(s, v)
	if err != nil {
		return nil, v
	}
	return value, nil
}

func (r *reading) splitUnion(s *shape, v any) (value, rest any) {
	if value, err := r.value(s, v); err == nil {
		return value, nil
	}
	for i, branch := range s.children {
		if branch.model != nil && !branch.model.Accepts(v, r.size) {
			continue
		}
		if value, rest := r.split(branch, v); value != nil {
			chosen := connect.NewStruct(s.schema)
			chosen.Values[i] = value
			return chosen, rest
		}
	}
	return nil, v
}

func (r *reading) splitStruct(s *shape, members object) (value, rest any) {
	r.cells -= 1 + len(s.children)
	out, others := connect.NewStruct(s.schema), object{}
	for name, member := range members {
		if !s.declared[name] {
			others[name] = member
		}
	}
	for i, field := range s.schema.Fields {
		member, present := members[field.Name]
		if !present {
			out.Values[i] = field.Schema.Default
			continue
		}
		out.Values[i], rest = r.split(s.children[i], member)
		if rest != nil {
			others[field.Name] = rest
		}
	}
	return out, unlessEmpty(others)
}

func (r *reading) splitMap(s *shape, members object) (value, rest any) {
	all, others := make(object, len(members)), object{}
	for key, member := range members {
		all[key], rest = r.split(s.children[1], member)
		if rest != nil {
			others[key] = rest
		}
	}
	return all, unlessEmpty(others)
}

func (r *reading) splitArray(s *shape, items []any) (value, rest any) {
	all, others := make([]any, len(items)), make([]any, len(items))
	for i, item := range items {
		all[i], others[i] = r.split(s.children[0], item)
		if others[i] != nil {
			rest = others
		}
	}
	return all, rest
}

func unlessEmpty(members object) any {
	if len(members) == 0 {
		return nil
	}
	return members
}
