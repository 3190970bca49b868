package jsonschema

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	library "github.com/santhosh-tekuri/jsonschema/v6"
)

const (
	problemsMax = 20   // further problems are not reported
	proofMax    = 2000 // depth of recursion, which passes through references
)

// Incompatibilities tries to prove that reader accepts every document that writer accepts, and returns the keywords
// where the proof fails. It splits the writer into variants and checks each keyword of the reader against each one.
// Ignoring a keyword of the writer is sound; ignoring one of the reader is not.
//
// The lenient policy makes these assumptions: an open writer writes only the properties that it names, a closed reader
// ignores those that it does not name, a required property with a default may be absent, "format" is an annotation,
// and the branches of a oneOf do not overlap.
func Incompatibilities(reader, writer *Schema, lenient bool) (messages []string) {
	c := comparison{
		budget: budget{steps: comparisonSteps}, lenient: lenient,
		results: map[string]problems{}, outlines: map[*node]outline{}, equal: map[[2]*node]bool{},
	}
	var found problems
	if !reader.isDynamic() && !writer.isDynamic() {
		found = c.includes(reader.root, writer.root)
	} else if reader.dynamic != writer.dynamic {
		c.fail(errDynamic)
	}
	if c.err != nil {
		return []string{"the reader cannot be compared with the writer: " + c.err.Error()}
	}
	for _, p := range found {
		messages = append(messages, place(p.path)+": "+p.text)
	}
	return messages
}

// comparison holds the state of one proof. Once its budget has an error, results mean nothing.
type comparison struct {
	budget
	lenient  bool
	depth    int
	results  map[string]problems // of includes; nil also while a proof is in progress
	assumed  []string            // keys of the nil results, oldest first
	outlines map[*node]outline
	equal    map[[2]*node]bool
}

type problem struct {
	path []string
	text string
}

type problems []problem

func problemf(format string, args ...any) problems {
	return problems{{text: fmt.Sprintf(format, args...)}}
}

func stricter(keyword string) problems {
	return problemf("the writer does not guarantee the reader's %q: relax or remove it in the reader", keyword)
}

// add appends the problems that are new, with path before their own.
func (ps *problems) add(more problems, path ...string) {
	for _, p := range more {
		p.path = slices.Concat(path, p.path[:min(len(p.path), nestingMax)])
		known := func(q problem) bool { return q.text == p.text && slices.Equal(q.path, p.path) }
		if len(*ps) < problemsMax && !slices.ContainsFunc(*ps, known) {
			*ps = append(*ps, p)
		}
	}
}

// includes is covers for a property or item. A recursive schema may assume the claim being proved, because it meets
// the claim again only for a smaller value. If the claim fails, what was proved under it is forgotten.
func (c *comparison) includes(r *node, writers ...*node) problems {
	if r == nil || !c.spend(4+len(writers)) {
		return nil
	}
	key := fmt.Appendf(nil, "%p", r)
	for _, w := range writers {
		key = fmt.Appendf(key, "%p", w)
	}
	found, known := c.results[string(key)]
	if known {
		c.spend(10 * len(found))
		return found
	}
	mark := len(c.assumed)
	c.results[string(key)], c.assumed = nil, append(c.assumed, string(key))
	if found = c.covers(r, writers...); found != nil {
		for _, dependent := range c.assumed[mark:] {
			delete(c.results, dependent)
		}
		c.results[string(key)], c.assumed = found, c.assumed[:mark]
	}
	return found
}

// covers proves that r accepts the values that satisfy all writers.
func (c *comparison) covers(r *node, writers ...*node) (found problems) {
	if r == nil || c.among(r, writers) {
		return nil
	}
	for _, v := range c.variants(writers) {
		found.add(c.accepts(r, v))
	}
	return found
}

func (c *comparison) accepts(r *node, v variant) (found problems) {
	c.depth++
	defer func() { c.depth-- }()
	if c.depth > proofMax {
		c.fail(errCycle)
	}
	switch {
	case r == nil || !c.spend(4) || c.among(r, v.all):
		return nil
	case typesOf(r) == 0:
		return problemf(`the writer allows it and the reader does not: declare it in the reader, ` +
			`or remove the "false" (as in "additionalProperties": false) that excludes it`)
	case typesOf(r)&v.typ == 0:
		return problemf(`the reader's "type" is %v and the writer allows %s: keep the type or add it to the reader`,
			r.Types.ToStrings(), v.typ.ToStrings()[0])
	case v.value != nil:
		return c.acceptsValue(r, *v.value)
	}
	for _, sub := range conjuncts(r) {
		found.add(c.accepts(sub, v))
	}
	for _, keyword := range unmetLimits(r, v) {
		if keyword != "format" || !c.lenient {
			found.add(stricter(keyword))
		}
	}
	switch v.typ {
	case typeObject:
		found.add(c.object(r, v))
	case typeArray:
		found.add(c.array(r, v))
	}
	found.add(c.union("anyOf", r.AnyOf, v))
	if !v.has(func(w *node) bool { return slices.EqualFunc(r.OneOf, w.OneOf, c.same) }) {
		found.add(c.union("oneOf", r.OneOf, v))
	}
	if r.Not != nil && !c.rejects(r.Not, v, 0) &&
		!v.has(func(w *node) bool { return w.Not != nil && c.covers(w.Not, r.Not) == nil }) {
		found.add(stricter("not"))
	}
	found.add(c.conditional(r, v))
	return found
}

func (c *comparison) acceptsValue(r *node, value any) problems {
	tree, refused := errors.AsType[*library.ValidationError](c.validate(r, value))
	if !refused {
		return nil
	}
	keyword := "not"
	if path := deepest(tree).ErrorKind.KeywordPath(); len(path) > 0 {
		keyword = path[0]
	}
	text, _ := json.Marshal(value)
	return problemf("the writer allows %.100s and the reader's %q does not: allow it in the reader", text, keyword)
}

func (c *comparison) validate(s *node, value any) error {
	if !c.charge(s, value, 0) {
		return c.err
	}
	return s.Validate(value)
}

func (c *comparison) union(keyword string, branches []*node, v variant) (found problems) {
	if len(branches) == 0 {
		return nil
	}
	var candidates []int
	for i, branch := range branches {
		// An object that requires a property is rejected by the closed branch that lost it.
		if !c.rejects(branch, v, 0) || c.lenient && v.typ == typeObject && c.accepts(branch, v) == nil {
			candidates = append(candidates, i)
		}
	}
	found = problemf("no branch of the reader's %q accepts every %s of the writer: add or widen a branch",
		keyword, v.typ.ToStrings()[0])
	for _, i := range candidates {
		refused := c.accepts(branches[i], v)
		switch {
		case len(candidates) == 1:
			return refused
		case refused != nil:
			found.add(refused)
		case keyword == "oneOf" && !c.lenient:
			return problemf(`a value of the writer may match branches %v of the reader's "oneOf": `+
				`use "anyOf", or tell them apart by a required "const" property`, candidates)
		default:
			return nil
		}
	}
	return found
}

func (c *comparison) conditional(r *node, v variant) (found problems) {
	if r.If == nil {
		return nil
	}
	then, otherwise := []*node{r.If}, []*node{}
	for _, w := range v.all {
		if c.same(r.If, w.If) {
			then, otherwise = append(then, w.Then), append(otherwise, w.Else)
		}
	}
	if !c.rejects(r.If, v, 0) && c.covers(r.Then, v.and(then)...) != nil {
		found.add(stricter("then"))
	}
	if c.covers(r.Else, v.and(otherwise)...) != nil && c.accepts(r.If, v) != nil {
		found.add(stricter("else"))
	}
	return found
}
