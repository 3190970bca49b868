package jsonschema

import (
	"errors"
	"regexp"
	"regexp/syntax"
	"strings"

	library "github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/troupe-broker/troupe/actors/pattern"
)

// patternWeightMax limits the compiled size of all patterns of a schema; see pattern.Weight.
const patternWeightMax = 500_000

// expression is a pattern. One that RE2 cannot run (lookaround, backreferences, huge repetitions) has no matcher:
// it can be registered and compared by its text, and the budget refuses to match anything against it.
type expression struct {
	text    string
	matcher *regexp.Regexp
	weight  int
}

func (e *expression) String() string            { return e.text }
func (e *expression) MatchString(s string) bool { return e.matcher != nil && e.matcher.MatchString(s) }

type patternCompiler struct {
	compiled map[string]*expression
	weight   int
}

// finish makes compile a stateless syntax check, which validation calls concurrently for "format": "regex".
func (p *patternCompiler) finish() { p.compiled = nil }

var escape = regexp.MustCompile(`\\u[[:xdigit:]]{4}|\\.`)

func (p *patternCompiler) compile(text string) (library.Regexp, error) {
	if e := p.compiled[text]; e != nil {
		return e, nil
	}
	source := escape.ReplaceAllStringFunc(text, func(s string) string {
		if digits, ok := strings.CutPrefix(s, `\u`); ok {
			return `\x{` + digits + `}`
		}
		return s
	})
	e, err := &expression{text: text}, pattern.Check(source)
	if bad, ok := errors.AsType[*syntax.Error](err); ok {
		switch bad.Code {
		case syntax.ErrInvalidPerlOp, syntax.ErrInvalidNamedCapture, syntax.ErrInvalidEscape,
			syntax.ErrInvalidRepeatSize, syntax.ErrInvalidRepeatOp, syntax.ErrInvalidCharRange, syntax.ErrLarge:
			return e, nil // may be valid in ECMAScript or Java
		}
	}
	if err != nil || p.compiled == nil {
		return e, err
	}
	e.weight = pattern.Weight(source)
	p.weight += e.weight
	if p.weight > patternWeightMax {
		return nil, errors.New("the schema's patterns are too large in total")
	}
	p.compiled[text] = e
	e.matcher, err = regexp.Compile(source)
	return e, err
}
