// Package jsonschema parses JSON Schema (drafts 4 to 2020-12, by default 7), checks compatibility and validates
// payloads. $ref and $schema resolve only to the given references and the built-in metaschemas.
package jsonschema

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	library "github.com/santhosh-tekuri/jsonschema/v6"
)

// node is a compiled schema or subschema.
type node = library.Schema

// Schema is a compiled JSON Schema. It is immutable.
type Schema struct {
	root                         *node
	canonical, normalized, title string
	fields                       []string // of the top-level "properties", sorted
	unloaded                     string   // a URL that a $ref names and no reference has
	// dynamic is set if the target of a $dynamicRef or $recursiveRef may depend on the path that leads to it.
	// It is a digest of the schema and its references.
	dynamic [sha256.Size]byte
}

// Parse compiles a schema. A $ref finds a reference by its name.
func Parse(text string, refs []struct{ Name, Text string }) (*Schema, error) {
	doc, err := decode([]byte(text), jsontext.AllowDuplicateNames(true)) // the last one counts
	if err != nil {
		return nil, fmt.Errorf("invalid JSON Schema: %w", err)
	}
	var dense, sorted bytes.Buffer
	encoder := json.NewEncoder(&sorted)
	encoder.SetEscapeHTML(false)
	if err := errors.Join(json.Compact(&dense, []byte(text)), encoder.Encode(doc)); err != nil {
		return nil, err
	}
	root, found, err := compile(text, refs)
	if err != nil {
		return nil, fmt.Errorf("invalid JSON Schema: %s", explain(err))
	}
	s := &Schema{root: root, canonical: dense.String(), normalized: strings.TrimSpace(sorted.String())}
	s.unloaded = found.unloaded
	if !jsontext.Value(text).IsValid() { // other parsers may refuse the repeated keys
		s.canonical = s.normalized
	}
	if object, ok := doc.(map[string]any); ok {
		s.title, _ = object["title"].(string)
		properties, _ := object["properties"].(map[string]any)
		s.fields = slices.Sorted(maps.Keys(properties))
	}
	if found.dynamic {
		s.dynamic = sha256.Sum256(fmt.Appendf(nil, "%s%q", s.normalized, refs))
	}
	return s, nil
}

// CheckStrict reports a $ref to a URL for which there is no reference.
func (s *Schema) CheckStrict() error {
	if s.unloaded != "" {
		return fmt.Errorf("$ref to %.300q: %w", s.unloaded, errNoReference)
	}
	return nil
}

// CheckFields refuses the top-level names that Confluent reserves.
func (s *Schema) CheckFields() error {
	for _, name := range s.fields {
		if strings.HasPrefix(name, "$$") {
			return fmt.Errorf("field %.100q: names cannot start with $$", name)
		}
	}
	return nil
}

// HasField reports whether the top-level "properties" has the name.
func (s *Schema) HasField(name string) bool {
	_, found := slices.BinarySearch(s.fields, name)
	return found
}

// Canonical returns the text without white space.
func (s *Schema) Canonical() string { return s.canonical }

// Normalized also sorts the keys of objects.
func (s *Schema) Normalized() string { return s.normalized }

// Identity ignores white space, string escapes and the order of keys.
func (s *Schema) Identity() string { return s.normalized }

// RecordName returns the schema's title.
func (s *Schema) RecordName([]byte) (string, error) {
	if s.title == "" {
		return "", errors.New(`the JSON Schema has no "title" to use as its record name`)
	}
	return s.title, nil
}

// Validate checks that payload is one JSON document that the schema accepts.
func (s *Schema) Validate(payload []byte) error {
	invalid, undecided := s.validate(payload)
	return cmp.Or(invalid, undecided)
}

// validate returns why the payload is invalid, or else why that cannot be decided.
func (s *Schema) validate(payload []byte) (invalid, undecided error) {
	value, err := decode(payload)
	if err != nil {
		return fmt.Errorf("invalid JSON: %w", err), nil
	}
	if s.isDynamic() {
		return nil, errDynamic
	}
	b := budget{steps: validationSteps + validationStepsPerByte*len(payload)}
	if !b.charge(s.root, value, 0) {
		return nil, b.err
	}
	if err := s.root.Validate(value); err != nil {
		return errors.New(explain(err)), nil
	}
	return nil, nil
}

// ToJSON removes the white space of a payload, unless it is known to be invalid.
func (s *Schema) ToJSON(payload []byte) ([]byte, error) {
	if invalid, _ := s.validate(payload); invalid != nil {
		return nil, invalid
	}
	return compact(payload)
}

// FromJSON removes the white space of a document that is known to be valid.
func (s *Schema) FromJSON(doc []byte, _ string) ([]byte, error) {
	if err := s.Validate(doc); err != nil {
		return nil, err
	}
	return compact(doc)
}

func compact(doc []byte) ([]byte, error) {
	var out bytes.Buffer
	err := json.Compact(&out, doc)
	return out.Bytes(), err
}

var errDynamic = errors.New("a $dynamicAnchor or $recursiveAnchor that can be overridden is not supported: use $ref")

func (s *Schema) isDynamic() bool { return s.dynamic != [sha256.Size]byte{} }
