package plan

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/manifest"
	"github.com/troupe-broker/troupe/transport/admin/schemas"
)

func (p *planner) schemas() {
	for _, s := range p.want.Schemas {
		now := p.have.Subjects[s.Subject]
		op := Register{Schema: s, History: now.Latest == 0 && len(s.Versions) > 1, Level: now.Compatibility}
		c := Change{Step: stepSchemas, Action: Update, ID: s.ID(), At: s.At}
		previous := &now.Text
		if now.Latest == 0 {
			c.Action, previous = Create, nil
		}
		for i, v := range s.Versions {
			op.History = op.History && v.Label != 0
			if i < len(now.Found) && now.Found[i] != 0 {
				continue
			}
			op.Versions = append(op.Versions, i)
			f := Field{Field: "schema", Old: previous, New: new(schemaText(v))}
			c.Fields, previous = append(c.Fields, f), f.New
		}
		last := len(s.Versions) - 1
		if len(op.Versions) > 0 && !slices.Contains(op.Versions, last) {
			c.Risks = []string{"an older schema is registered again, and becomes the subject's latest version"}
		}
		c.Op = op
		if len(op.Versions) > 0 {
			p.add(c)
		} else if last >= 0 && now.Found[last] != now.Latest {
			p.warn(s.At, "the schema of %s is its version %d, but the latest is %d; "+
				"'troupe schema delete %[1]s@%[3]d' removes that", s.Subject, now.Found[last], now.Latest)
		}
		p.compatibility(s, now, op.History)
	}
	if p.Prunes(p.want, manifest.KindSchema) {
		p.pruneSubjects()
	}
}

func schemaText(v manifest.Version) string {
	var references []sr.SchemaReference
	for _, r := range v.References {
		references = append(references, sr.SchemaReference{Name: r.Name, Subject: r.Subject, Version: r.Version})
	}
	return SchemaText(v.Text, references)
}

// SchemaText lays a schema out for a diff.
func SchemaText(text string, references []sr.SchemaReference) (out string) {
	for _, r := range references {
		version := "latest"
		if r.Version > 0 {
			version = strconv.Itoa(r.Version)
		}
		out += fmt.Sprintf("// reference %s=%s@%s\n", r.Name, r.Subject, version)
	}
	return out + schemas.Indented(text)
}

func (p *planner) compatibility(s manifest.Schema, now Subject, history bool) {
	if s.Compatibility == "" || s.Compatibility == now.Compatibility {
		return
	}
	c := Change{Step: stepCompatibility, Action: Update, ID: s.ID(), At: s.At, Op: SetCompatibility{s.Compatibility}}
	if history {
		c.Step = stepHistoryCompatibility
	}
	c.Fields = []Field{{Field: "compatibility", New: &s.Compatibility}}
	if now.Compatibility != "" {
		c.Fields[0].Old = &now.Compatibility
	}
	if s.Compatibility == "NONE" {
		c.Risks = []string{"schemas that break consumers are accepted"}
	}
	p.add(c)
}

// ProtectedSubject reports whether a subject is that of a protected topic.
func (s *State) ProtectedSubject(subject string) bool {
	for _, suffix := range []string{"-key", "-value"} {
		if topic, ok := strings.CutSuffix(subject, suffix); ok && s.Protected(topic) {
			return true
		}
	}
	return false
}

// pruneSubjects deletes subjects before those that they refer to, and keeps what a remaining one uses.
func (p *planner) pruneSubjects() {
	users := map[string]int{}
	for name, s := range p.have.Subjects {
		for _, used := range s.Uses {
			if used != name {
				users[used]++
			}
		}
	}
	for _, s := range p.want.Schemas {
		for _, used := range s.Uses() {
			users[used]++
		}
	}
	var left []string
	for _, name := range sortedKeys(p.have.Subjects) {
		id := manifest.ID{Kind: manifest.KindSchema, Name: name}
		if p.have.Subjects[name].Latest > 0 && p.orphan(id, true, name) && !p.have.ProtectedSubject(name) {
			left = append(left, name)
		}
	}
	for before := 0; before != len(left); {
		before = len(left)
		left = slices.DeleteFunc(left, func(name string) bool {
			if users[name] > 0 {
				return false
			}
			for _, used := range p.have.Subjects[name].Uses {
				users[used]--
			}
			id := manifest.ID{Kind: manifest.KindSchema, Name: name}
			p.pruned[id] = true
			p.add(Change{Step: stepDeleteSubjects, Action: Delete, ID: id, Op: DeleteSubject{}})
			return true
		})
	}
	if len(left) > 0 {
		p.warn(manifest.Pos{}, "subjects that other schemas refer to are not pruned: %s", Some(left))
	}
}
