package schema

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/transport/admin/schemas"
)

var (
	// inheritedFlags are the settings for which false differs from no value.
	inheritedFlags = []string{"normalize", "validateFields", "validateNewSchemas"}
	// configFields are the settings that import copies.
	configFields = append([]string{
		"compatibilityLevel", "compatibilityPolicy", "compatibilityGroup", "alias", "defaultMetadata",
		"overrideMetadata", "defaultRuleSet", "overrideRuleSet", "aliasForDeks", "validateRules",
	}, inheritedFlags...)
)

// importPlan is what makes a target contain a source. Planning does no I/O.
type importPlan struct {
	source, target *snapshot

	copies     []*version        // references first
	deletes    []*version        // references last
	early      map[*version]bool // deletes that must precede the copy of a live version that refers to them
	configs    map[string]config // requests by scope
	reserved   map[string]int    // IDs by context
	overwrites []string          // the steps that affect what the target already has
	warnings   []string
	conflicts  []string // if there is one, the plan must not be applied
}

type contextID struct {
	context string
	id      int
}

func planImport(source, target *snapshot) *importPlan {
	p := &importPlan{source: source, target: target, configs: map[string]config{}, early: map[*version]bool{}}
	owners := map[contextID]*version{}
	for _, v := range target.ordered() {
		owners[contextID{contextOf(v.Subject), v.ID}] = v
	}
	for _, v := range source.ordered() {
		id := contextID{contextOf(v.Subject), v.ID}
		owners[id] = cmp.Or(owners[id], v)
		p.addVersion(v, owners[id])
	}
	slices.Reverse(p.deletes)
	p.checkDeletes()
	p.checkAliases()
	p.planReservations()
	for _, scope := range slices.Sorted(maps.Keys(source.configs)) {
		p.addConfig(scope)
	}
	return p
}

func (p *importPlan) steps() int {
	return len(p.copies) + len(p.deletes) + len(p.configs) + len(p.reserved)
}

func (p *importPlan) conflict(format string, args ...any) {
	p.conflicts = append(p.conflicts, fmt.Sprintf(format, args...))
}

// addVersion plans for a version of the source. owner is the first user of its id.
func (p *importPlan) addVersion(v, owner *version) {
	name, existing := schemas.Label(v.at()), p.target.versions[v.at()]
	switch {
	case existing != nil && existing.ID != v.ID:
		p.conflict("%s has id %d at the source and id %d at the target", name, v.ID, existing.ID)
	case !sameContent(v, cmp.Or(existing, owner)):
		p.conflict("%s needs id %d, which %s uses for a different schema", name, v.ID, schemas.Label(owner.at()))
	case existing == nil:
		if _, err := p.source.parse(v); err != nil {
			p.conflict("%s: %v", name, err)
		}
		p.copies = append(p.copies, v)
		if v.deleted {
			p.deletes = append(p.deletes, v)
		}
	case existing.deleted && !v.deleted:
		p.conflict("%s is soft-deleted at the target; delete it permanently to import it again", name)
	case v.deleted && !existing.deleted:
		p.deletes, p.overwrites = append(p.deletes, v), append(p.overwrites, "soft-delete "+name)
	}
}

// sameContent compares text byte for byte, because the GUID is a hash of it.
func sameContent(x, y *version) bool {
	return x.Type == y.Type && x.Schema.Schema == y.Schema.Schema && slices.Equal(x.References, y.References) &&
		metadataText(x) == metadataText(y)
}

// metadataText is equal for absent and empty collections.
func metadataText(v *version) string {
	if m := v.SchemaMetadata; m != nil && len(m.Tags)+len(m.Properties)+len(m.Sensitive) > 0 {
		return fmt.Sprintf("%q", *m)
	}
	return ""
}

// checkDeletes finds the soft deletes that the target would refuse.
func (p *importPlan) checkDeletes() {
	after := &snapshot{versions: maps.Clone(p.target.versions)}
	maps.Copy(after.versions, p.source.versions)
	for _, v := range after.ordered() {
		for _, used := range after.referenced(v) {
			switch {
			case v.deleted || !used.deleted || !slices.Contains(p.deletes, used):
			case p.target.versions[v.at()] == nil:
				p.early[used] = true
			default:
				p.conflict("%s is soft-deleted at the source, but %s refers to it",
					schemas.Label(used.at()), schemas.Label(v.at()))
			}
		}
	}
}

func (p *importPlan) addConfig(scope string) {
	want, have := p.source.configs[scope], p.target.configs[scope]
	request, differs := config{}, false
	for _, name := range slices.Sorted(maps.Keys(want)) {
		if !slices.Contains(configFields, name) {
			p.warnings = append(p.warnings, fmt.Sprintf("the setting %q of %s is unknown and is not copied",
				name, scopeName(scope)))
			continue
		}
		logical := name == "compatibilityPolicy" && want[name] == "LOGICAL"
		if name == "aliasForDeks" || name == "validateRules" || logical {
			p.warnings = append(p.warnings, fmt.Sprintf("the setting %s=%v of %s has no effect in troupe's registry",
				name, want[name], scopeName(scope)))
		}
		field := strings.TrimSuffix(name, "Level") // the name of compatibilityLevel in requests
		request[field] = want[name]
		if sameSetting(want[name], have[name]) {
			continue
		}
		differs = true
		if have != nil && len(p.target.versions) > 0 {
			p.overwrites = append(p.overwrites, fmt.Sprintf("set %s of %s to %v", field, scopeName(scope), want[name]))
		}
	}
	if differs {
		p.configs[scope] = request
	}
}

// sameSetting ignores the empty members of an object, which registries may omit.
func sameSetting(x, y any) bool {
	a, isObject := x.(map[string]any)
	b, _ := y.(map[string]any)
	if !isObject {
		return reflect.DeepEqual(x, y)
	}
	names := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	return !slices.ContainsFunc(names, func(name string) bool {
		return !reflect.DeepEqual(a[name], b[name]) && (!isEmpty(a[name]) || !isEmpty(b[name]))
	})
}
