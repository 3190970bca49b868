package acl

import (
	"slices"
	"sort"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// pageMax bounds the rules of a page.
const pageMax = 256

// pages are rules in order; no page is empty. Images share them, so they never change: a rule that comes or goes costs a copy of its page and of the list.
// In one slice it would cost a copy of all, and all rules of a cluster may be about one name.
type pages [][]protocol.ACL

// find is where a rule is, or belongs.
func (p pages) find(a protocol.ACL) (page, i int, found bool) {
	if len(p) == 0 {
		return 0, 0, false
	}
	page = sort.Search(len(p)-1, func(n int) bool { return compare(a, p[n+1][0]) < 0 })
	i, found = slices.BinarySearchFunc(p[page], a, compare)
	return page, i, found
}

// with are the same with a rule where it belongs.
func (p pages) with(page, i int, a protocol.ACL) pages {
	if len(p) == 0 {
		return pages{{a}}
	}
	rules := slices.Concat(p[page][:i], []protocol.ACL{a}, p[page][i:])
	if len(rules) > pageMax {
		return slices.Concat(p[:page], pages{slices.Clone(rules[:pageMax/2]), slices.Clone(rules[pageMax/2:])}, p[page+1:])
	}
	return slices.Concat(p[:page], pages{rules}, p[page+1:])
}

// without are the same but for the rule at a place.
func (p pages) without(page, i int) pages {
	if len(p[page]) == 1 {
		return slices.Concat(p[:page], p[page+1:])
	}
	return slices.Concat(p[:page], pages{slices.Concat(p[page][:i], p[page][i+1:])}, p[page+1:])
}

// each calls f for every rule until it returns false, and reports whether it never did.
func (p pages) each(f func(protocol.ACL) bool) bool {
	for _, page := range p {
		for _, a := range page {
			if !f(a) {
				return false
			}
		}
	}
	return true
}

func (p pages) count() (n int) {
	for _, page := range p {
		n += len(page)
	}
	return n
}
