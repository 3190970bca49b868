//go:build !noconnect

package recordfilter

import (
	"cmp"
	"slices"
	"strings"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"github.com/tidwall/gjson"
)

// comparison is a condition of the form value.a.b > constant that every match must meet. A search rejects most records
// by such conditions, which are several times faster to check without the interpreter.
type comparison struct {
	parents  []string
	name     string
	constant ref.Val
	holds    [3]bool // if the field is less, equal or greater
}

var comparisonResults = map[string][3]bool{
	operators.Less: {true, false, false}, operators.LessEquals: {true, true, false},
	operators.Greater: {false, false, true}, operators.GreaterEquals: {false, true, true},
	equals: {false, true, false}, notEquals: {true, false, true},
}

// requiredComparisons returns those that e consists of or joins with &&.
func requiredComparisons(e ast.Expr) (all []comparison) {
	call := e.AsCall()
	if call.FunctionName() == operators.LogicalAnd {
		for _, term := range call.Args() {
			all = append(all, requiredComparisons(term)...)
		}
		return all
	}
	holds, ok := comparisonResults[call.FunctionName()]
	if !ok || call.Args()[1].Kind() != ast.LiteralKind {
		return nil
	}
	var path []string
	field := call.Args()[0]
	for ; field.Kind() == ast.SelectKind && !field.AsSelect().IsTestOnly(); field = field.AsSelect().Operand() {
		path = slices.Insert(path, 0, field.AsSelect().FieldName())
	}
	last := len(path) - 1
	if field.AsIdent() != "value" || last < 0 || !isWord(path[last]) {
		return nil
	}
	return []comparison{{path[:last], path[last], call.Args()[1].AsLiteral(), holds}}
}

// fails reports whether the condition is false for a JSON object. It leaves every failure and doubt to the interpreter.
func (c *comparison) fails(doc string) bool {
	for _, name := range c.parents {
		if doc = member(doc, name).Raw; !strings.HasPrefix(doc, "{") {
			return false
		}
	}
	text := flatMember(doc, c.name)
	if text == "" {
		text = member(doc, c.name).Raw
	}
	switch constant := c.constant.(type) {
	case types.String:
		field := gjson.Parse(text)
		return field.Type == gjson.String && !c.holds[1+strings.Compare(field.Str, string(constant))]
	case types.Int:
		field, ok := smallNumber(text) // rounding a larger constant does not change the order
		return ok && !c.holds[1+cmp.Compare(field, float64(constant))]
	case types.Double:
		field, ok := smallNumber(text)
		return ok && !c.holds[1+cmp.Compare(field, float64(constant))]
	}
	return false
}

// flatMember returns an object's text from the value of a field on. It returns "" if the field is missing, or if it
// would take a parser to tell.
func flatMember(doc, name string) string {
	at := strings.Index(doc, name)
	if at < 2 || doc[at-1] != '"' || !strings.HasPrefix(doc[at+len(name):], `":`) {
		return ""
	}
	if before := doc[1:at]; strings.IndexByte(before, '{') >= 0 || strings.IndexByte(before, '\\') >= 0 {
		return ""
	}
	return doc[at+len(name)+2:]
}

// smallNumber returns the JSON number that text starts with, unless a double would round its integer part.
func smallNumber(text string) (float64, bool) {
	var whole int64
	for i := 0; i < min(len(text), 15); i++ {
		if c := text[i]; '0' <= c && c <= '9' {
			whole = whole*10 + int64(c-'0')
		} else if i > 0 && (c == ',' || c == '}' || c == ' ') {
			return float64(whole), true
		} else {
			break
		}
	}
	v := gjson.Parse(text)
	return v.Num, v.Type == gjson.Number && -1e15 < v.Num && v.Num < 1e15
}
