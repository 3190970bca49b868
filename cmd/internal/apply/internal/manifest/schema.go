package manifest

import (
	"cmp"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/schema/codec"
	"github.com/troupe-broker/troupe/actors/textfile"
)

var versionFields = []string{"type", "schema", "file", "references"}

func (p *parser) compatibility(n *node) string {
	return p.word(n, "compatibility", "NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE",
		"FULL", "FULL_TRANSITIVE")
}

func (p *parser) registry(n *node) {
	p.top(n, KindRegistry, "compatibility")
	level := p.compatibility(p.required(n, "compatibility", "a RegistryConfig"))
	first := p.declare(ID{Kind: KindRegistry}, n.at, level)
	if first {
		p.out.Schemas = append(p.out.Schemas, Schema{At: n.at, Compatibility: level})
	}
}

func (p *parser) schema(n *node) {
	p.top(n, KindSchema, slices.Concat(versionFields, []string{"subject", "compatibility", "versions"})...)
	s := Schema{At: n.at, Subject: p.requiredName(n, "subject", "a Schema")}
	s.Subject = strings.TrimPrefix(s.Subject, ":.:") // the default context
	s.Compatibility = p.compatibility(n.get("compatibility"))
	if n.get("subject").str() != "" && slices.Contains([]string{"", ".", ".."}, s.Subject) {
		p.fail(n.at, "invalid subject %q", s.Subject)
	}
	single := slices.ContainsFunc(versionFields, func(field string) bool { return n.get(field) != nil })
	switch versions := list(n.get("versions")); {
	case single && len(versions) > 0:
		p.fail(n.at, "with versions, the fields %s belong in each version", strings.Join(versionFields, ", "))
	case single || len(versions) == 0 && s.Compatibility == "":
		s.Versions = []Version{p.version(n)}
	default:
		last := 0
		for _, item := range versions {
			p.fields(item, "a version", append([]string{"version"}, versionFields...)...)
			v := p.version(item)
			if v.Label != 0 && v.Label <= last {
				p.fail(item.at, "version %d follows version %d; list the oldest first", v.Label, last)
			}
			s.Versions, last = append(s.Versions, v), max(last, v.Label)
		}
	}
	first := p.declare(ID{KindSchema, s.Subject}, n.at, s.content())
	if first {
		p.out.Schemas = append(p.out.Schemas, s)
	}
}

func (p *parser) version(n *node) Version {
	v := Version{At: n.at, Label: p.count(n.get("version"), "version", 1, math.MaxInt32)}
	v.Type = p.word(n.get("type"), "type", "AVRO", "PROTOBUF", "JSON")
	switch inline, file := n.get("schema"), n.get("file"); {
	case (inline == nil) == (file == nil):
		p.fail(n.at, "a schema needs either the field schema or the field file")
	case inline != nil:
		v.Text = inline.text
		if v.Text == "" {
			p.fail(inline.at, "schema must be text; start it with | and indent it on the next lines")
		}
	default:
		path := p.path(p.name(file, "file"))
		data, err := p.ReadFile(path)
		if err == nil {
			v.Text, err = textfile.Decode(path, data)
		}
		if err != nil {
			p.fail(file.at, "%v", err)
		}
		v.Type = cmp.Or(v.Type, map[string]string{".proto": "PROTOBUF", ".avsc": "AVRO"}[filepath.Ext(path)])
		if v.Type == "" {
			p.fail(file.at, "add type: AVRO, PROTOBUF or JSON; only .avsc and .proto imply one")
		}
	}
	v.Type = cmp.Or(v.Type, "AVRO")
	for _, item := range list(n.get("references")) {
		p.fields(item, "a reference", "name", "subject", "version")
		r := Reference{At: item.at, Name: p.requiredName(item, "name", "a reference"), Index: -1}
		r.Subject = p.requiredName(item, "subject", "a reference")
		if item.get("version").str() != "latest" {
			r.Version = p.count(item.get("version"), "version", 1, math.MaxInt32)
		}
		v.References = append(v.References, r)
	}
	return v
}

// linkSchemas points references at declared versions, and sorts the subjects so that those come first.
func (p *parser) linkSchemas() {
	all := p.out.Schemas
	slices.SortStableFunc(all, func(a, b Schema) int { return cmp.Compare(a.Subject, b.Subject) })
	index := map[string]int{}
	for i, s := range all {
		index[s.Subject] = i
	}
	const visiting, visited = 1, 2
	state := make([]int, len(all))
	var sorted []Schema
	var visit func(i int)
	visit = func(i int) {
		state[i] = visiting
		for own, v := range all[i].Versions {
			for k := range v.References {
				r := &v.References[k]
				target, declared := index[codec.Qualify(all[i].Subject, r.Subject)]
				if !declared {
					continue
				}
				versions := all[target].Versions
				r.Index = len(versions) - 1
				if r.Version != 0 {
					r.Index = slices.IndexFunc(versions, func(v Version) bool { return v.Label == r.Version })
				}
				switch {
				case state[target] == 0:
					visit(target)
				case state[target] == visiting && r.Index >= 0 && (target != i || r.Index >= own):
					p.fail(r.At, "the reference to %s makes a cycle of subjects", r.Subject)
				}
			}
		}
		state[i], sorted = visited, append(sorted, all[i])
	}
	for i := range all {
		if state[i] == 0 {
			visit(i)
		}
	}
	p.out.Schemas = sorted
}

// Uses returns the subjects that the versions refer to.
func (s Schema) Uses() (subjects []string) {
	for _, v := range s.Versions {
		for _, r := range v.References {
			subjects = append(subjects, codec.Qualify(s.Subject, r.Subject))
		}
	}
	return subjects
}
