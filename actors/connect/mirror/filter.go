package mirror

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/troupe-broker/troupe/actors/pattern"
)

// filter takes names by two lists of expressions, each for a whole name. What is excluded is not taken, whatever the other list says.
// Source: DefaultTopicFilter, DefaultGroupFilter, DefaultConfigPropertyFilter.
type filter struct{ include, exclude *regexp.Regexp }

func (f filter) takes(name string) bool {
	return f.include.MatchString(name) && !f.exclude.MatchString(name)
}

func newFilter(include, exclude []string) (f filter, err error) {
	if f.include, err = anyOf(include); err == nil {
		f.exclude, err = anyOf(exclude)
	}
	return f, err
}

// anyOf matches the names that one of the expressions matches as a whole; none if there are none.
func anyOf(list []string) (*regexp.Regexp, error) {
	for _, e := range list {
		if err := pattern.Check(e); err != nil {
			return nil, fmt.Errorf("invalid or unsupported regular expression %q (%w): look-ahead is not supported; use topics.exclude and groups.exclude", e, err)
		}
	}
	return pattern.Whole(list...)
}

// apart reports whether surely no name is taken by both: each pair of expressions demands different beginnings, or one is a name that the other filter does not take.
func apart(a, b filter, ofA, ofB []string) bool {
	for _, x := range ofA {
		for _, y := range ofB {
			if !differ(x, y) && !b.spares(x) && !a.spares(y) {
				return false
			}
		}
	}
	return true
}

func differ(x, y string) bool {
	p, _ := regexp.MustCompile(x).LiteralPrefix()
	q, _ := regexp.MustCompile(y).LiteralPrefix()
	return !strings.HasPrefix(p, q) && !strings.HasPrefix(q, p)
}

// spares reports whether an expression stands for one name, which is not taken.
func (f filter) spares(expression string) bool {
	name, whole := regexp.MustCompile(expression).LiteralPrefix()
	return whole && !f.takes(name)
}
