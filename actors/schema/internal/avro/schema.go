// Package avro is the Avro format of package schema.
//
// github.com/twmb/avro checks the structure and the names. This package keeps its own graph of the types, because the
// registry must reproduce the text and the compatibility verdicts of Java Avro, and the library's model keeps neither
// the order of properties nor Java's rules.
//
// The JSON form of a payload is Avro's JSON encoding (bytes are strings of U+0000 to U+00FF), except that decimals are
// numbers and a union is wrapped as {"branch": value} only if the plain value is ambiguous. Input may also wrap any
// union, omit fields that have defaults, and give decimals, dates and timestamps as strings.
package avro

import (
	"errors"
	"fmt"
	"regexp"
	"slices"

	library "github.com/twmb/avro"
)

// Schema is an immutable parsed schema.
type Schema struct {
	root       *node
	references []*node // the named top-level types of the references
	records    []*node // defined by the schema itself
}

// Parse parses a schema and its references, dependencies first. It tolerates the invalid names and defaults that
// existing registries hold; see CheckStrict.
func Parse(text string, refs []struct{ Name, Text string }) (*Schema, error) {
	s, b, seen := &Schema{}, builder{named: map[string]*node{}}, map[*node]bool{}
	for _, ref := range refs {
		n, err := b.document(ref.Text)
		if err != nil {
			return nil, fmt.Errorf("reference %q: %w", ref.Name, err)
		}
		if n.isNamed() && !seen[n] {
			seen[n] = true
			s.references = append(s.references, n)
		}
	}
	var err error
	s.root, err = b.document(text)
	if err != nil {
		return nil, err
	}
	if err = s.check(padded, library.WithLaxNames(nil)); err != nil {
		return nil, err
	}
	s.records = b.records
	return s, nil
}

// CheckStrict checks names and defaults as Java does by default.
func (s *Schema) CheckStrict() error {
	return errors.Join(s.check(structural), checkDefaults(s.records))
}

// enclosingTypes matches what the library puts before an error for each enclosing type, including those of check.
var enclosingTypes = regexp.MustCompile(`^(invalid (union|array|map|record field): )+`)

// check has the library parse one document that defines the references and then the schema. That takes linear time;
// its SchemaCache would parse every reference again for each schema that depends on it.
func (s *Schema) check(f form, options ...library.SchemaOpt) error {
	all := s.root
	if len(s.references) > 0 {
		all = &node{kind: kindUnion, branches: slices.Concat(s.references, []*node{{kind: kindArray, items: s.root}})}
	}
	if _, err := library.Parse(render(all, f, nil), options...); err != nil {
		return errors.New(enclosingTypes.ReplaceAllString(err.Error(), ""))
	}
	return nil
}

// Canonical returns the text of Java's Schema.toString, with referenced types by name.
func (s *Schema) Canonical() string { return render(s.root, canonical, s.references) }

// Resolved is Canonical with the referenced types inline.
func (s *Schema) Resolved() string { return render(s.root, canonical, nil) }

// HasField reports whether the schema is a record with a field of the name.
func (s *Schema) HasField(name string) bool {
	_, found := s.root.index[name]
	return found && s.root.kind == kindRecord
}

// Normalized is Canonical with properties, aliases and the keys of defaults sorted.
func (s *Schema) Normalized() string { return render(s.root, normalized, s.references) }

// Identity is equal for two spellings of one schema.
func (s *Schema) Identity() string { return s.Normalized() }

// RecordName returns the full name of the top-level record, or of the payload's branch of a top-level union.
func (s *Schema) RecordName(payload []byte) (string, error) {
	n := s.root
	if n.kind == kindUnion {
		if i, next := readLong(payload, 0); next >= 0 && uint64(i) < uint64(len(n.branches)) {
			n = n.branches[i]
		}
	}
	if n.kind != kindRecord {
		return "", fmt.Errorf("a record name strategy needs an Avro record, not %s", n)
	}
	return n.fullName, nil
}
