package manifest

import (
	"reflect"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// declaration is the first one of a resource. Its content has no positions, so that it can be compared.
type declaration struct {
	at      Pos
	content any
}

// claim reports whether a declaration is the first of its resource. A later one must have the same content.
func (p *parser) claim(id ID, at Pos, content any) bool {
	first, repeated := p.claimed[id]
	if !repeated || id.Name == "" && id.Kind != KindCluster && id.Kind != KindRegistry {
		p.claimed[id] = declaration{at, content}
		return true
	}
	if !reflect.DeepEqual(first.content, content) {
		p.fail(at, "%v is declared twice with different content, first at %v", id, first.at)
	}
	return false
}

// declare is claim for a resource that is to exist.
func (p *parser) declare(id ID, at Pos, content any) bool {
	first := p.claim(id, at, content)
	if first {
		p.out.Declared[id] = at
	}
	return first
}

func (c Config) content() Config {
	out := Config{}
	for key, value := range c {
		value.At = Pos{}
		out[key] = value
	}
	return out
}

func (t Topic) content() Topic {
	t.At, t.Config = Pos{}, t.Config.content()
	return t
}

func (c Connector) content() Connector {
	c.At, c.Config = Pos{}, c.Config.content()
	return c
}

func (u User) content() User {
	u.At, u.Password.At = Pos{}, Pos{}
	return u
}

func (s Schema) content() Schema {
	s.At, s.Versions = Pos{}, slices.Clone(s.Versions)
	for i := range s.Versions {
		v := &s.Versions[i]
		v.At, v.References = Pos{}, slices.Clone(v.References)
		for j := range v.References {
			v.References[j].At = Pos{}
		}
	}
	return s
}

func bindingSet(bindings []ACL) map[protocol.ACL]bool {
	set := map[protocol.ACL]bool{}
	for _, a := range bindings {
		set[a.ACL] = true
	}
	return set
}
