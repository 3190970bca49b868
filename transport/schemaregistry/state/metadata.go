package state

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/schema"
)

// Metadata properties with a meaning.
const (
	versionProperty  = "confluent:version"  // where Confluent's clients expect the version number
	reservedProperty = "confluent:reserved" // names that no top-level field may have, separated by commas
	encodedProperty  = "__enc__"            // set if another registry encrypted the sensitive properties
)

func (m *Metadata) property(name string) (value string, set bool) {
	if m != nil {
		value, set = m.Properties[name]
	}
	return value, set
}

// overlay returns m with the tags and properties of top, which replace those of the same name.
func (m *Metadata) overlay(top *Metadata) *Metadata {
	if m == nil || top == nil {
		return cmp.Or(m, top)
	}
	merged := &Metadata{Tags: map[string][]string{}, Properties: map[string]string{}}
	merged.Sensitive = sortedSet(slices.Concat(m.Sensitive, top.Sensitive))
	for _, layer := range []*Metadata{m, top} {
		maps.Copy(merged.Tags, layer.Tags)
		maps.Copy(merged.Properties, layer.Properties)
	}
	return merged
}

func (m *Metadata) withVersion(version int32) *Metadata {
	return m.overlay(&Metadata{Properties: map[string]string{versionProperty: strconv.Itoa(int(version))}})
}

// withoutVersion never returns nil.
func (m *Metadata) withoutVersion() *Metadata {
	plain := *cmp.Or(m, &Metadata{})
	plain.Properties = maps.Clone(plain.Properties)
	delete(plain.Properties, versionProperty)
	return &plain
}

// matches reports whether a lookup with this metadata finds the version. nil finds every version.
func (m *Metadata) matches(v *Version) bool {
	if m == nil {
		return true
	}
	stated, _ := m.property(versionProperty)
	if number, _ := strconv.Atoi(stated); number > 0 {
		if stored, _ := v.Metadata.property(versionProperty); stated != cmp.Or(stored, strconv.Itoa(int(v.Version))) {
			return false
		}
	}
	return m.withoutVersion().equal(v.Metadata.withoutVersion())
}

// complete gives content the metadata and rules that a new version of the subject would get: its own or else those of
// the latest version, over the configured defaults and under the overrides.
//
// Source: AbstractSchemaRegistry.maybeSetMetadataRuleSet.
func (s *State) complete(subject string, c Content) Content {
	if latest := first(s.newestFirst(subject, false)); latest != nil {
		if _, numbered := latest.Metadata.property(versionProperty); c.Metadata == nil && numbered {
			c.Metadata = latest.Metadata.withVersion(0) // to be filled in
		}
		c.Metadata = cmp.Or(c.Metadata, latest.Metadata)
		if c.RuleSet == nil {
			c.RuleSet = latest.RuleSet
		}
	}
	config := s.config(subject)
	c.Metadata = config.DefaultMetadata.overlay(c.Metadata).overlay(config.OverrideMetadata)
	c.RuleSet = overlayRules(overlayRules(rulesAt(config.DefaultRuleSet), c.RuleSet), rulesAt(config.OverrideRuleSet))
	return c
}

// completes reports whether the configuration adds metadata or rules to new versions.
func (c Config) completes() bool {
	return cmp.Or(c.DefaultMetadata, c.OverrideMetadata) != nil || cmp.Or(c.DefaultRuleSet, c.OverrideRuleSet) != nil
}

// sameGroup returns the earlier versions that share the value of the compatibility group's property with v.
func sameGroup(v *Version, earlier []*Version, property string) []*Version {
	if property == "" {
		return earlier
	}
	value, set := v.Metadata.property(property)
	return slices.DeleteFunc(slices.Clone(earlier), func(old *Version) bool {
		oldValue, oldSet := old.Metadata.property(property)
		return oldValue != value || oldSet != set
	})
}

func (m *Metadata) reservedFields() (names []string) {
	list, _ := m.property(reservedProperty)
	for name := range strings.SplitSeq(list, ",") {
		if name = strings.TrimSpace(name); name != "" {
			names = append(names, name)
		}
	}
	return sortedSet(names)
}

// reservedConflicts applies validateFields: a reserved name stays reserved, and no top-level field has it.
func reservedConflicts(v *Version, parsed *schema.Schema, earlier []*Version) (messages []string) {
	reserved := v.Metadata.reservedFields()
	kept := map[string]bool{}
	for _, name := range reserved {
		kept[name] = true
		if len(messages) < messagesMax && parsed.HasField(name) {
			messages = append(messages, fmt.Sprintf("field %.100q is reserved by the metadata property %s",
				name, reservedProperty))
		}
	}
	if len(earlier) == 0 {
		return messages
	}
	for _, name := range earlier[0].Metadata.reservedFields() {
		if !kept[name] {
			messages = append(messages, fmt.Sprintf("version %d reserves field %.100q: keep it in the metadata "+
				"property %s", earlier[0].Version, name, reservedProperty))
		}
	}
	return messages
}
