package jsonschema

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
)

var pairs = flag.Int("pairs", 2000, "schema pairs in the property test")

const (
	propA    = `"properties":{"a":{"type":"integer"}}`
	propAB   = `"properties":{"a":{"type":"integer"},"b":{"type":"string","default":""}}`
	closed   = `,"additionalProperties":false}`
	extended = `{` + draft2020 + `"unevaluatedProperties":false,"allOf":[{`
	tagged   = `{"type":"object","required":["k"],"properties":{"k":{"const":`
	linked   = `{"type":"object","properties":{"next":{"oneOf":[{"type":"null"},{"$ref":"#"}]},"v":{"type":`
	openHint = `field b: the reader declares it, but the writer is open and allows any value there: set "additionalP`
)

var evolutions = []struct{ writer, reader, strict, lenient string }{
	{`{` + propA + closed, `{` + propAB + closed, "", ""},
	{`{` + propAB + `}`, `{` + propA + `}`, "", ""},
	{`{` + propA + `}`, `{` + propAB + `}`, openHint, ""},
	{`{"allOf":[{` + propA + `}]}`, `{"allOf":[{"$ref":"#/d"}],"d":{` + propAB + `}}`, openHint, ""},
	{`{` + propAB + closed, `{` + propA + closed, "field b", ""},
	{`{"type":"object","required":["b"],` + propAB + closed, `{"oneOf":[false,{` + propA + closed + `]}`, "oneOf", ""},
	{`{` + propAB + closed, `{` + propA + `,"additionalProperties":{"type":"null"}}`, "field b", "field b"},
	{`{` + propA + closed, `{"properties":{"a":false}` + closed, "field a", "field a"},
	{`{"additionalProperties":{"type":"null"}}`, `{"additionalProperties":false}`, "additionalProperties", ""},
	{`{"type":"string"}`, `{"type":"string","format":"date"}`, "format", ""},
	{`{` + propA + `}`, `{` + propA + closed, "additionalProperties", ""},
	{`{` + propA + `}`, `{"required":["a"],` + propA + `}`, "field a", "required"},
	{`{` + propA + closed, `{"required":["b"],` + propAB + closed, "required", ""},
	{extended + propA + `}]}`, extended + propAB + `}]}`, "", ""},
	{`{"enum":["a"]}`, `{"enum":["b","a"]}`, "", ""},
	{`{"enum":["b","a"]}`, `{"enum":["a"]}`, `allows "b"`, "enum"},
	{`{"type":"string"}`, `{"oneOf":[{"type":"null"},{"type":"string"}]}`, "", ""},
	{tagged + `1}}}`, `{"oneOf":[` + tagged + `2}}},` + tagged + `1}}}]}`, "", ""},
	{`{"type":"integer"}`, `{"oneOf":[{"type":"integer"},{"type":"number"}]}`, "oneOf", ""},
	{linked + `"integer"}}}`, linked + `"number"}}}`, "", ""},
	{linked + `"number"}}}`, linked + `"integer"}}}`, "field v", "type"},
	{`{"maxLength":2,"pattern":"(?!a)"}`, `{"maxLength":3,"pattern":"(?!a)"}`, "", ""},
	{`{"items":{"maximum":3}}`, `{"items":{"maximum":2}}`, "maximum", "items"},
	{`{"if":{"minimum":1},"then":{"maximum":3}}`, `{"if":{"minimum":1},"then":{"maximum":4}}`, "", ""},
	{`{}`, `{"$ref":"#"}`, "cycle", "cycle"},
}

func TestEvolutions(t *testing.T) {
	for _, c := range evolutions {
		r, w := parse(t, c.reader), parse(t, c.writer)
		expect(t, c.writer+" to "+c.reader, Incompatibilities(r, w, false), c.strict)
		expect(t, "lenient "+c.writer+" to "+c.reader, Incompatibilities(r, w, true), c.lenient)
	}
}

func TestComparisonIsBounded(t *testing.T) {
	for _, keyword := range []string{"allOf", "anyOf", "oneOf"} {
		r, w := parse(t, doubling(keyword, `{"minimum":2}`)), parse(t, doubling(keyword, `{"minimum":1}`))
		expect(t, keyword, Incompatibilities(r, w, false), "too many steps")
	}
}

// grammar holds the alternatives for each placeholder. The first two of each do not recurse.
var grammar = map[string][]string{
	"@S": strings.Fields(`{"type":@T} @B {@K} {@K} {@K,@K} {"type":@T,@K}`),
	"@M": strings.Fields(`@B {"$ref":"#"} @S @S @S @S`),
	"@B": strings.Fields(`true false`),
	"@N": strings.Fields(`1 2 0 3`),
	"@P": strings.Fields(`"a" "b" "ab"`),
	"@T": strings.Fields(`"integer" "string" "number" "object" "array" "boolean" ["null","object"]`),
	"@V": strings.Fields(`@N @P @B null 1.5 "" "1.1.1.1" [] {} [@V] [@V,@V] [@N,@V,@P] {@P:@V} {@P:@V} {"c":@V}
		{"a":@V,"b":@V} {@P:@V,"c":@V}`),
	"@K": strings.Fields(`"minimum":@N "required":[@P] "maximum":@N "exclusiveMinimum":@N "exclusiveMaximum":@N
		"multipleOf":@N "minLength":@N "maxLength":@N "pattern":@P "format":"ipv4" "const":@V "enum":[@V,@V]
		"minItems":@N "maxItems":@N "uniqueItems":@B "items":@M "items":[@M],"additionalItems":@M "prefixItems":[@M]
		"contains":@M "contains":@M,"minContains":@N,"maxContains":@N "unevaluatedItems":@M "minProperties":@N
		"maxProperties":@N "properties":{@P:@M} "properties":{"a":@M,"b":@M},"required":[@P] "propertyNames":@S
		"properties":{@P:@M},"additionalProperties":@M "patternProperties":{@P:@M} "additionalProperties":@M
		"unevaluatedProperties":@M "unevaluatedProperties":@M,"anyOf":[{"properties":{@P:@M}},@S]
		"dependencies":{@P:[@P]} "dependentRequired":{@P:[@P]} "dependentSchemas":{@P:@S} "allOf":[@S,@S]
		"anyOf":[@S,@S] "oneOf":[@S,@S] "oneOf":[@S,@S,@S] "not":@S "if":@S,"then":@S,"else":@S`),
}

var placeholder = regexp.MustCompile(`@.`)

// generate expands text by seed. With changes, some of the placeholders expand differently.
func generate(text string, seed uint64, depth int, changes *rand.Rand) string {
	random := rand.NewPCG(seed, 1)
	return placeholder.ReplaceAllStringFunc(text, func(symbol string) string {
		choices, next := grammar[symbol], random.Uint64()
		if changes != nil && changes.IntN(7) == 0 {
			next = changes.Uint64()
		}
		if depth <= 0 {
			choices = choices[:2]
		}
		return generate(choices[next%uint64(len(choices))], next, depth-1, changes)
	})
}

func TestCompatibleReaderAcceptsTheWritersDocuments(t *testing.T) {
	values := map[string]any{}
	for seed := uint64(0); len(values) < 250; seed++ {
		text := generate("@V", seed, 3, nil)
		values[text], _ = decode([]byte(text))
	}
	changes := rand.New(rand.NewPCG(1, 2))
	tried, compatible, documents := 0, 0, 0
	for seed := uint64(0); tried < testkit.Runs(*pairs); seed++ {
		start := fmt.Sprintf("{%s@K,@K}", []string{"", draft2020}[seed%2])
		w, errW := Parse(generate(start, seed, 5, nil), nil)
		r, errR := Parse(generate(start, seed, 5, changes), nil)
		if errW != nil || errR != nil || r.Identity() == w.Identity() {
			continue // the grammar can repeat a keyword, or use one of another draft
		}
		tried++
		if Incompatibilities(r, w, false) != nil {
			continue
		}
		compatible++
		expect(t, "lenient "+w.canonical+" to "+r.canonical, Incompatibilities(r, w, true), "")
		for text, value := range values {
			if w.root.Validate(value) != nil {
				continue
			}
			documents++
			if r.root.Validate(value) != nil {
				t.Fatalf("seed %d: writer %s\nreader %s\nrefuses %s", seed, w.canonical, r.canonical, text)
			}
		}
	}
	t.Logf("%d of %d pairs compatible, %d documents", compatible, tried, documents)
	if compatible < tried/5 || compatible > tried*4/5 || documents < 20*compatible {
		t.Error("the generator must produce a fair share of each verdict, and documents")
	}
}
