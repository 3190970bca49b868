package jsonschema

import (
	"errors"
	"fmt"
	"strings"

	library "github.com/santhosh-tekuri/jsonschema/v6"
)

// A step is about one subschema applied to one value.
const (
	validationSteps        = 500_000
	validationStepsPerByte = 8
	comparisonSteps        = 2_000_000
)

var (
	errTooComplex = errors.New("the check takes too many steps: simplify nested allOf, anyOf and oneOf")
	errCycle      = errors.New("$ref forms a cycle or too long a chain: refer back only from a property or an item")
)

// budget bounds the work of a validation or comparison. After the first error, all its methods return false.
type budget struct {
	steps int
	err   error
}

func (b *budget) fail(err error) bool {
	if b.err == nil {
		b.err = err
	}
	return false
}

func (b *budget) spend(steps int) bool {
	b.steps -= steps
	if b.steps < 0 {
		b.fail(errTooComplex)
	}
	return b.err == nil
}

// charge spends what validating value against s can cost. It runs before the library, which cannot be interrupted
// and takes exponential time on some schemas. chain counts the subschemas that led to s for the same value.
func (b *budget) charge(s *node, value any, chain int) bool {
	if chain > nestingMax {
		return b.fail(errCycle)
	}
	if s == nil || !b.spend(1) || typesOf(s)&typesOfValue(value) == 0 {
		return b.err == nil
	}
	if location, unloaded := strings.CutPrefix(s.Title, unloadedTitle); unloaded {
		return b.fail(fmt.Errorf("$ref to %.300q: %w", location, errNoReference))
	}
	if s.Enum != nil {
		b.spend(len(s.Enum.Values) / 32)
	}
	switch value := value.(type) {
	case string:
		if b.spend(len(value)/64) && s.Pattern != nil {
			b.chargePattern(s.Pattern, value)
		}
	case []any:
		b.spend(len(value))
		prefix, rest := items(s)
		for i, item := range value {
			b.charge(itemAt(prefix, rest, i), item, 0)
			b.charge(s.Contains, item, 0)
			b.charge(s.UnevaluatedItems, item, 0)
		}
	case map[string]any:
		b.spend((len(value) + len(s.Required) + len(s.Dependencies) + len(s.DependentRequired)) / 4)
		own := shape{s.Properties, s.PatternProperties, additional(s.AdditionalProperties, s.UnevaluatedProperties)}
		for name, member := range value {
			b.charge(s.PropertyNames, name, 0)
			for _, sub := range b.property(own, name) {
				b.charge(sub, member, 0)
			}
		}
	}
	for _, sub := range inPlace(s) {
		b.charge(sub, value, chain+1)
	}
	return b.err == nil
}

func (b *budget) chargePattern(re library.Regexp, text string) bool {
	e, ours := re.(*expression)
	if !ours { // of a metaschema
		return b.spend(1)
	}
	if e.matcher == nil {
		return b.fail(fmt.Errorf("pattern %.100q cannot be evaluated: use RE2 syntax, without lookaround, "+
			"backreferences or repetitions over 1,000", e.text))
	}
	return b.spend(1 + len(text)*e.weight/256)
}

// shape is what a schema says about the values of an object's properties.
type shape struct {
	named    map[string]*node
	patterns map[library.Regexp]*node
	rest     *node
}

// property returns the subschemas that apply to a property.
func (b *budget) property(s shape, name string) (subs []*node) {
	if b.err != nil {
		return nil
	}
	if sub := s.named[name]; sub != nil {
		subs = append(subs, sub)
	}
	for _, re := range sortedPatterns(s.patterns) {
		if b.chargePattern(re, name) && re.MatchString(name) {
			subs = append(subs, s.patterns[re])
		}
	}
	if subs == nil && s.rest != nil {
		subs = append(subs, s.rest)
	}
	return subs
}
