package state

import (
	"crypto/md5"
	"encoding/binary"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"maps"
	"slices"
	"strings"
	"unicode/utf16"

	"github.com/troupe-broker/troupe/actors/schema"
)

// Latest stands for the highest version of a subject.
const Latest = -1

// Version is one version of a subject. Its JSON form is the value of a SCHEMA record.
type Version struct {
	Subject string `json:"subject"`
	Version int32  `json:"version"`
	ID      int32  `json:"id"`
	Content
	Deleted bool     `json:"deleted"`      // soft-deleted
	GUID    [16]byte `json:"md5,omitzero"` // in a record, only if it cannot be computed from the content

	context string
}

// Content is what a schema ID stands for.
type Content struct {
	Type       schema.Type    `json:"schemaType,omitempty"` // empty for Avro
	References []Reference    `json:"references,omitempty"`
	Metadata   *Metadata      `json:"metadata,omitzero"`
	RuleSet    jsontext.Value `json:"ruleSet,omitzero"` // served as it was written
	Text       string         `json:"schema"`
}

// Reference binds a name in a schema to a version of a subject.
type Reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int32  `json:"version"`
}

// Metadata annotates a schema.
type Metadata struct {
	Tags       map[string][]string `json:"tags,omitempty"`
	Properties map[string]string   `json:"properties,omitempty"`
	Sensitive  []string            `json:"sensitive,omitempty"`
}

type ruleSet struct {
	MigrationRules, DomainRules, EncodingRules []rule
	EnableAt                                   string
}

type rule struct {
	Name, Doc, Kind, Mode, Type, Expr, OnSuccess, OnFailure string
	Tags                                                    []string
	Params                                                  map[string]string
	Disabled                                                bool
}

// unify gives defaults a single spelling.
func (c *Content) unify() {
	if c.Type == schema.Avro {
		c.Type = ""
	}
	if c.RuleSet.Kind() == 'n' {
		c.RuleSet = nil
	}
}

// equal compares more than GUIDs, which omit the type and field boundaries, and MD5 has collisions.
func (c Content) equal(other Content) bool {
	return c.Type == other.Type && c.Text == other.Text && slices.Equal(c.References, other.References) &&
		c.Metadata.equal(other.Metadata) && c.guid() == other.guid()
}

func (m *Metadata) equal(other *Metadata) bool {
	if m == nil || other == nil {
		return m == other
	}
	sameSet := func(a, b []string) bool { return slices.Equal(sortedSet(a), sortedSet(b)) }
	return maps.Equal(m.Properties, other.Properties) && maps.EqualFunc(m.Tags, other.Tags, sameSet) &&
		sameSet(m.Sensitive, other.Sensitive)
}

// guid is Confluent's: the MD5 of text, references, metadata and rule set, concatenated without separators.
func (c Content) guid() [16]byte {
	data := []byte(c.Text)
	for _, ref := range c.References {
		data = binary.BigEndian.AppendUint32(append(data, ref.Name+ref.Subject...), uint32(ref.Version))
	}
	if m := c.Metadata; m != nil {
		data = append(data, 1)
		for _, path := range sortedSet(slices.Collect(maps.Keys(m.Tags))) {
			data = append(data, path+joinSet(m.Tags[path])...)
		}
		data = append(data, joinMap(m.Properties)+joinSet(m.Sensitive)...)
	}
	if c.RuleSet != nil {
		data = appendRules(append(data, 1), c.RuleSet)
	}
	return md5.Sum(data)
}

func appendRules(data []byte, raw jsontext.Value) []byte {
	var set ruleSet
	if json.Unmarshal(raw, &set, json.MatchCaseInsensitiveNames(true)) != nil {
		return append(data, raw...)
	}
	for _, r := range slices.Concat(set.MigrationRules, set.DomainRules, set.EncodingRules) {
		data = append(data, r.Name+r.Doc+r.Kind+r.Mode+r.Type+joinSet(r.Tags)+joinMap(r.Params)...)
		data = append(data, r.Expr+r.OnSuccess+r.OnFailure...)
		if r.Disabled {
			data = append(data, 1)
		}
	}
	return append(data, set.EnableAt...)
}

// sortedSet sorts as Java does, by UTF-16 code units, and drops duplicates.
func sortedSet(items []string) []string {
	return slices.Compact(slices.SortedFunc(slices.Values(items), func(a, b string) int {
		return slices.Compare(utf16.Encode([]rune(a)), utf16.Encode([]rune(b)))
	}))
}

func joinSet(items []string) string { return strings.Join(sortedSet(items), "") }

func joinMap(m map[string]string) string {
	var parts []string
	for _, name := range sortedSet(slices.Collect(maps.Keys(m))) {
		parts = append(parts, name, m[name])
	}
	return strings.Join(parts, "")
}
