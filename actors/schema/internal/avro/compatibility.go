package avro

import (
	"fmt"
	"slices"
)

// A comparison that exceeds comparisonWorkMax or comparisonDepthMax counts as incompatible.
const (
	comparisonWorkMax  = 16 << 20 // types, fields, aliases and symbols visited
	comparisonDepthMax = 10_000
	pairWork           = 16 // for remembering a pair of types
	messagesMax        = 50
)

type verdict uint8

const (
	compatible verdict = iota + 1 // or still being compared, which ends recursion
	incompatible
	reported
)

// comparison visits pairs of types in Java's order and remembers the same ones, since the verdict on recursive types
// can depend on both. Logical types play no part. Source: org.apache.avro.SchemaCompatibility.
type comparison struct {
	verdicts    map[[2]*node]verdict
	path        []string
	trying      int // positive while searching a reader's union, where a mismatch is not reported
	work, depth int
	messages    []string
}

// Incompatibilities returns the reasons why reader cannot read all that writer can write.
func Incompatibilities(reader, writer *Schema) []string {
	c := comparison{verdicts: map[[2]*node]verdict{}}
	c.reads(reader.root, writer.root)
	if c.work > comparisonWorkMax {
		return []string{"the reader and writer schemas are too complex to compare: use smaller unions or less nesting"}
	}
	return c.messages
}

// fail reports a mismatch at the current path and returns false.
func (c *comparison) fail(format string, args ...any) bool {
	if c.trying == 0 {
		c.report(format, args...)
	}
	return false
}

func (c *comparison) report(format string, args ...any) {
	if len(c.messages) == messagesMax {
		return
	}
	place := "top level"
	if len(c.path) > 0 {
		place = "field " + formatPath(c.path)
	}
	c.messages = append(c.messages, place+": "+fmt.Sprintf(format, args...))
}

func (c *comparison) reads(r, w *node) bool {
	c.work++
	if c.work > comparisonWorkMax || c.depth > comparisonDepthMax {
		c.work = comparisonWorkMax + 1
		return false
	}
	if r.kind <= kindString || w.kind <= kindString {
		return c.compare(r, w)
	}
	pair := [2]*node{r, w}
	c.depth++
	defer func() { c.depth-- }()
	switch known := c.verdicts[pair]; {
	case known == incompatible && c.trying == 0:
		c.verdicts[pair] = reported
		c.compare(r, w)
		return false
	case known != 0:
		return known == compatible
	}
	c.work += pairWork
	c.verdicts[pair] = compatible
	if c.compare(r, w) {
		return true
	}
	c.verdicts[pair] = incompatible
	if c.trying == 0 {
		c.verdicts[pair] = reported
	}
	return false
}

func (c *comparison) compare(r, w *node) bool {
	ok := true
	switch {
	case w.kind == kindUnion:
		for _, branch := range w.branches {
			ok = c.reads(r, branch) && ok
		}
	case r.kind == kindUnion:
		ok = c.anyBranchReads(r, w)
	case r.kind != w.kind:
		ok = promotes(w.kind, r.kind) ||
			c.fail("the reader's %s cannot read the writer's %s: keep the type, or give the reader a union", r, w)
	case r.items != nil:
		c.path = append(c.path, "[]")
		ok = c.reads(r.items, w.items)
		c.path = c.path[:len(c.path)-1]
	case r.isNamed():
		ok = c.namesMatch(r, w) ||
			c.fail("the reader's %s does not match the writer's %s: keep the name, or add the writer's full name to "+
				"the reader's aliases", r, w)
		ok = c.compareContent(r, w) && ok
	}
	return ok
}

func promotes(from, to kind) bool {
	return kindInt <= from && from < to && to <= kindDouble ||
		from == kindBytes && to == kindString || from == kindString && to == kindBytes
}

func (c *comparison) namesMatch(r, w *node) bool {
	c.work += len(r.aliases)
	return r.name == w.name || slices.Contains(r.aliases, w.fullName)
}

func (c *comparison) anyBranchReads(r, w *node) bool {
	c.trying++
	ok := slices.ContainsFunc(r.branches, func(branch *node) bool { return c.reads(branch, w) })
	c.trying--
	if ok || c.trying > 0 {
		return ok
	}
	for _, branch := range r.branches {
		if branch.kind == w.kind && c.namesMatch(branch, w) {
			return c.reads(branch, w) // fails again, and reports the field inside the branch
		}
	}
	return c.fail("the reader's %s has no branch for the writer's %s: add that branch to the reader", r, w)
}

func (c *comparison) compareContent(r, w *node) bool {
	ok := true
	switch r.kind {
	case kindFixed:
		ok = r.size == w.size ||
			c.fail("%s has size %d in the reader and %d in the writer: keep the size", r, r.size, w.size)
	case kindEnum:
		c.work += len(r.source.children) + len(w.symbols)
		hasDefault := r.source.get("default").is(jsonString)
		for _, symbol := range w.symbols {
			if _, found := r.index[symbol]; !found && !hasDefault {
				ok = c.fail("the reader's %s lacks the writer's symbol %.100s: add the symbol or an enum default to "+
					"the reader", r, symbol)
			}
		}
	default:
		for _, f := range r.fields {
			c.path = append(c.path, f.name)
			ok = c.readsField(f, w) && ok
			c.path = c.path[:len(c.path)-1]
		}
	}
	return ok
}

func (c *comparison) readsField(f field, w *node) bool {
	c.work += 1 + len(f.aliases)
	if c.work > comparisonWorkMax {
		return false
	}
	match, found := w.index[f.name]
	for _, alias := range f.aliases {
		i, ok := w.index[alias]
		if ok && found {
			// Java throws here, even while searching a union, and Confluent's registry refuses the schema.
			c.report("the reader's name and aliases match the writer's fields twice: remove the alias %.100q", alias)
			return false
		}
		if ok {
			match, found = i, true
		}
	}
	if found {
		return c.reads(f.typ, w.fields[match].typ)
	}
	return f.defaultValue != nil || c.fail("the writer lacks this field and the reader has no default for it: "+
		"give it a default in the reader, or an alias if it was renamed")
}
