package jsonschema

import (
	"slices"

	library "github.com/santhosh-tekuri/jsonschema/v6"
)

// discriminatorDepthMax is how deep rejects looks for a property that tells two objects apart.
const discriminatorDepthMax = 3

// variant is a part of the writer's values: those of one type, from one branch of each union.
type variant struct {
	all, none []*node // every value satisfies all of the first and none of the second
	typ       library.Types
	value     *any // set if this is the only value
}

func (v variant) has(test func(*node) bool) bool { return slices.ContainsFunc(v.all, test) }

// and returns the schemas that hold for the values of v that also satisfy more.
func (v variant) and(more []*node) []*node {
	return slices.Concat(v.all, more, []*node{{Types: &v.typ}})
}

// variants returns variants that together contain every value that satisfies all writers.
func (c *comparison) variants(writers []*node) (out []variant) {
	open := []variant{{typ: ^0}}
	for _, w := range writers {
		open = c.restrict(open, w, 0)
	}
	for _, v := range open {
		values, finite := []any{nil, false, true}, false
		for _, w := range v.all {
			if w.Const != nil {
				values, finite = []any{*w.Const}, true
			} else if w.Enum != nil && !finite {
				values, finite = w.Enum.Values, true
			}
		}
		for _, typ := range eachType {
			if !finite && v.typ&typ&^(typeNull|typeBoolean) != 0 {
				out = append(out, variant{v.all, v.none, typ, nil})
			}
		}
		for _, value := range values {
			typ := v.typ & typesOfValue(value)
			if c.spend(1) && typ != 0 && !v.has(func(w *node) bool { return c.validate(w, value) != nil }) {
				out = append(out, variant{v.all, v.none, typ, &value})
			}
		}
	}
	return out
}

// restrict intersects variants, which may still have several types, with w.
func (c *comparison) restrict(in []variant, w *node, chain int) (out []variant) {
	switch {
	case w == nil || len(in) == 0 || !c.spend(len(in)):
		return in
	case chain > nestingMax:
		c.fail(errCycle)
		return nil
	case isAlias(w):
		return c.restrict(in, w.Ref, chain+1)
	}
	var done []variant
	for _, v := range in {
		v.typ &= typesOf(w)
		if v.typ == 0 || !c.spend(4+len(v.all)+len(v.none)) {
			continue
		}
		if slices.Contains(v.all, w) {
			done = append(done, v)
			continue
		}
		v.all, v.none = append(slices.Clip(v.all), w), append(slices.Clip(v.none), present(w.Not)...)
		out = append(out, v)
	}
	for _, sub := range conjuncts(w) {
		out = c.restrict(out, sub, chain+1)
	}
	out = c.split(out, w.AnyOf, false, chain)
	return append(done, c.split(out, w.OneOf, true, chain)...)
}

func (c *comparison) split(in []variant, branches []*node, exclusive bool, chain int) (out []variant) {
	if len(branches) == 0 {
		return in
	}
	for i, branch := range branches {
		for _, v := range c.restrict(in, branch, chain+1) {
			if exclusive {
				v.none = slices.Concat(v.none, branches[:i], branches[i+1:])
			}
			if !c.spend(1 + len(v.none)) {
				return nil
			}
			out = append(out, v)
		}
	}
	return out
}

// rejects proves that r accepts no value of v.
func (c *comparison) rejects(r *node, v variant, depth int) bool {
	if v.value != nil {
		return c.validate(r, *v.value) != nil
	}
	overlaps := func(u variant) bool { return u.typ&v.typ != 0 && !c.disjoint(u, v, depth) }
	return !slices.ContainsFunc(c.variants([]*node{r}), overlaps) || c.among(r, v.none)
}

func (c *comparison) disjoint(u, v variant, depth int) bool {
	if u.value != nil {
		return v.has(func(w *node) bool { return c.validate(w, *u.value) != nil })
	}
	if v.typ != typeObject || depth == discriminatorDepthMax {
		return false
	}
	// Look for a property that one side requires, and for which no value satisfies both.
	ours, theirs := c.shapes(u), c.shapes(v)
	for _, s := range slices.Concat(u.all, v.all) {
		for _, name := range s.Required {
			subs := c.properties(ours, name)
			possible := func(w variant) bool {
				return !slices.ContainsFunc(subs, func(sub *node) bool { return c.rejects(sub, w, depth+1) })
			}
			if !slices.ContainsFunc(c.variants(c.properties(theirs, name)), possible) || c.err != nil {
				return true
			}
		}
	}
	return false
}
