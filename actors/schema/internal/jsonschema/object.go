package jsonschema

import (
	"cmp"
	"maps"
	"slices"
)

var anyString = &node{Types: &typeString}

// object checks the keywords of r that concern properties.
func (c *comparison) object(r *node, v variant) (found problems) {
	read, written := c.shapeOf(r, true), c.shapes(v)
	names, required := slices.Collect(maps.Keys(read.named)), map[string]bool{}
	keys := []*node{anyString}
	for i, w := range v.all {
		names = slices.AppendSeq(append(names, w.Required...), maps.Keys(written[i].named))
		keys = append(keys, present(w.PropertyNames)...)
		for _, name := range w.Required {
			required[name] = true
		}
	}
	c.spend(len(names) + len(r.Required))
	for _, name := range r.Required {
		hasDefault := r.Properties[name] != nil && r.Properties[name].Default != nil
		if !required[name] && (!c.lenient || !hasDefault) {
			found.add(problemf(`it is "required" in the reader but not in the writer: make it optional`), name)
		}
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		writers := c.properties(written, name)
		undeclared := !required[name] && !slices.ContainsFunc(writers, constrains) &&
			!slices.ContainsFunc(written, func(s shape) bool { return s.named[name] != nil })
		for _, sub := range c.property(read, name) {
			if c.lenient && sub == read.rest && typesOf(sub) == 0 {
				continue // a closed reader has lost the property
			}
			if !undeclared {
				found.add(c.includes(sub, writers...), name)
			} else if !c.lenient && c.includes(sub) != nil {
				found.add(problemf(`the reader declares it, but the writer is open and allows any value there: `+
					`set "additionalProperties": false in the writer, `+
					`or PUT /config/SUBJECT {"compatibilityPolicy": "LENIENT"}`), name)
			}
		}
	}
	found.add(c.unnamed(read, written))
	if c.includes(r.PropertyNames, keys...) != nil {
		found.add(stricter("propertyNames"))
	}
	for _, d := range dependencies(r) {
		if len(c.variants(c.properties(written, d.property))) > 0 && !c.dependency(d, v) {
			found.add(stricter(d.keyword), d.property)
		}
	}
	return found
}

func constrains(s *node) bool { return s != nil && (s.Bool == nil || !*s.Bool) }

func (c *comparison) dependency(d dependency, v variant) bool {
	known := []*node{{Required: []string{d.property}}}
	for _, w := range v.all {
		for _, own := range dependencies(w) {
			if c.spend(1) && own.property == d.property {
				known = append(known, own.then)
			}
		}
	}
	return c.covers(d.then, v.and(known)...) == nil
}

// unnamed checks the properties that neither side names. Patterns are compared by text: different ones may overlap.
func (c *comparison) unnamed(read shape, written []shape) (found problems) {
	written = slices.DeleteFunc(slices.Clone(written), func(w shape) bool {
		return len(w.patterns) == 0 && !constrains(w.rest)
	})
	if len(written) == 0 {
		written = []shape{{}}
	}
	handled := map[string]bool{}
	for _, re := range sortedPatterns(read.patterns) {
		handled[re.String()] = true
		implies := func(w shape) bool {
			for own, sub := range w.patterns {
				if own.String() == re.String() {
					return c.includes(read.patterns[re], sub) == nil
				}
			}
			return c.includesUnnamed(read.patterns[re], w, nil)
		}
		if !slices.ContainsFunc(written, func(w shape) bool { return !c.spend(1+len(w.patterns)) || implies(w) }) {
			found.add(stricter("patternProperties"), re.String())
		}
	}
	if c.lenient && read.rest != nil && typesOf(read.rest) == 0 {
		return found
	}
	if !slices.ContainsFunc(written, func(w shape) bool { return c.includesUnnamed(read.rest, w, handled) }) {
		found.add(problemf(`the writer allows undeclared properties that the reader's "additionalProperties" or ` +
			`"unevaluatedProperties" refuses: relax or remove it in the reader`))
	}
	return found
}

// includesUnnamed proves r for the properties that w does not name, except those that match a handled pattern.
func (c *comparison) includesUnnamed(r *node, w shape, handled map[string]bool) bool {
	c.spend(len(w.patterns))
	for _, re := range sortedPatterns(w.patterns) {
		if !handled[re.String()] && c.includes(r, w.patterns[re]) != nil {
			return false
		}
	}
	return c.lenient && !constrains(w.rest) || c.includes(r, w.rest) == nil
}

func (c *comparison) shapes(v variant) (shapes []shape) {
	for _, w := range v.all {
		shapes = append(shapes, c.shapeOf(w, false))
	}
	return shapes
}

func (c *comparison) properties(shapes []shape, name string) (subs []*node) {
	if c.spend(1 + len(shapes)) {
		for _, s := range shapes {
			subs = append(subs, c.property(s, name)...)
		}
	}
	return subs
}

// shapeOf approximates unevaluatedProperties, whose scope depends on the value. A narrow shape accepts no more than s:
// it exempts the properties that are always evaluated. Otherwise it accepts no less, and exempts all that may be.
func (c *comparison) shapeOf(s *node, narrow bool) shape {
	own := shape{s.Properties, s.PatternProperties, additional(s.AdditionalProperties, nil)}
	if own.rest != nil || s.UnevaluatedProperties == nil {
		return own
	}
	closed, below := shape{map[string]*node{}, own.patterns, s.UnevaluatedProperties}, inPlace
	if narrow {
		below = conjuncts
	}
	for queue := []*node{s}; len(queue) > 0; queue = queue[1:] {
		sub, next := queue[0], below(queue[0])
		open := sub.PatternProperties != nil || sub.AdditionalProperties != nil || sub.UnevaluatedProperties != nil
		if !c.spend(1+len(sub.Properties)+len(next)) || open && sub != s && !narrow {
			return own
		}
		for name := range sub.Properties {
			closed.named[name] = cmp.Or(s.Properties[name], anything)
		}
		queue = append(queue, next...)
	}
	return closed
}
