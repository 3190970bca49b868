package avro

import (
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
)

// generator writes a valid schema. Each choice depends on the seed and on its place in the schema, so two generators
// with one seed write the same schema except where noise overrides a choice.
type generator struct {
	seed    uint64
	noise   *rand.Rand
	defined []generated
}

// generated is a type: its JSON, its name within a union, and a valid default or "".
type generated struct{ text, name, example string }

var primitives = []generated{
	{`"null"`, "null", `null`},
	{`"boolean"`, "boolean", `true`},
	{`"int"`, "int", `-1`},
	{`{"type":"int"}`, "int", `0`},
	{`{"logicalType":"date","type":"int"}`, "int", `1`},
	{`"long"`, "long", `9007199254740993`},
	{`{"type":"long","logicalType":"timestamp-millis"}`, "long", `1`},
	{`{"type":"long","logicalType":"timestamp-micros"}`, "long", `1`},
	{`"float"`, "float", `1.50`},
	{`"double"`, "double", `1e7`},
	{`{"type":"double","doc":"dropped"}`, "double", `2`},
	{`"string"`, "string", `"\u00e9\/"`},
	{`{"type":"string","logicalType":"uuid"}`, "string", `""`},
	{`"bytes"`, "bytes", `"\u00ff"`},
	{`{"type":"bytes","scale":2,"precision":9,"logicalType":"decimal"}`, "bytes", `"\u0000"`},
	{`{"type":"bytes","logicalType":"decimal","precision":4}`, "bytes", `"\u0001"`},
}

func (g *generator) pick(at string, n int) int {
	rarity := 8 << (g.seed % 4)
	if slices.Contains([]string{"union", "kind", "name", "namespace", "reuse", "absent"}, path.Base(at)) {
		rarity *= 8 // these replace a whole type, which is seldom compatible
	}
	if g.noise.IntN(rarity) == 0 {
		return g.noise.IntN(n)
	}
	return rand.New(rand.NewPCG(g.seed, uint64(crc32.ChecksumIEEE([]byte(at))))).IntN(n)
}

func (g *generator) oneOf(at string, options ...string) string {
	return options[g.pick(at, len(options))]
}

func (g *generator) annotations(at string) string {
	return g.oneOf(at+"/annotations", "", "", "", `"doc":"",`, `"doc":"<é😀\u2028\u001f\n\"\\",`,
		`"z":{"b":[1.0,0.00012,-12345678.9,-0,9007199254740993],"a":null}, "k":"v",`)
}

func (g *generator) anyType(at, namespace string, depth int) generated {
	if g.pick(at+"/union", 3) > 0 {
		return g.branch(at+"0", namespace, depth)
	}
	var texts, names []string
	var example string
	for i := range 1 + g.pick(at+"/branches", 4) {
		before := len(g.defined)
		b := g.branch(fmt.Sprint(at, i), namespace, depth)
		if slices.Contains(names, b.name) {
			g.defined = g.defined[:before]
			continue
		}
		texts, names = append(texts, b.text), append(names, b.name)
		if i == 0 {
			example = b.example
		}
	}
	return generated{text: "[" + strings.Join(texts, ", ") + "]", example: example}
}

func (g *generator) branch(at, namespace string, depth int) generated {
	switch k := g.pick(at+"/kind", 8+4*depth); {
	case k < 4:
		return primitives[g.pick(at+"/primitive", len(primitives))]
	case k < 6:
		return g.reuse(g.pick(at+"/reuse", len(g.defined)), namespace)
	case k < 8:
		return g.named(at, []string{"enum", "fixed"}[k-6], namespace, 0)
	case k == 8:
		items := g.anyType(at+"i", namespace, depth-1).text
		return generated{`{` + g.annotations(at) + `"items":` + items + `,"type":"array"}`, "array", `[]`}
	case k == 9:
		return generated{`{"type":"map","values":` + g.anyType(at+"i", namespace, depth-1).text + `}`, "map", `{}`}
	}
	return g.named(at, "record", namespace, depth-1)
}

// reuse refers to a type by name. From inside a namespace, Java cannot always find a type that has none.
func (g *generator) reuse(i int, namespace string) generated {
	if namespace != "" && !strings.Contains(g.defined[i].name, ".") {
		return primitives[0]
	}
	return g.defined[i]
}

func (g *generator) named(at, kind, namespace string, depth int) generated {
	own := g.oneOf(at+"/namespace", namespace, namespace, "x", "y.z", "")
	name := g.oneOf(at+"/name", "A", "B", "C", "D")
	fullName := strings.TrimPrefix(own+"."+name, ".")
	if i := slices.IndexFunc(g.defined, func(d generated) bool { return d.name == fullName }); i >= 0 {
		return g.reuse(i, namespace)
	}
	g.defined = append(g.defined, generated{text: `"` + fullName + `"`, name: fullName})
	naming := fmt.Sprintf(`"namespace":%q,"name":%q,`, own, name)
	if own != "" {
		naming = g.oneOf(at+"/naming", naming, fmt.Sprintf(`"name":%q,`, fullName))
	}
	aliases := g.oneOf(at+"/aliases", ``, ``, `"B","A"`, `"x.A","y.z.B","x.C","C"`, `".A","B","D"`)
	var body, example string
	switch kind {
	case "enum":
		body, example = g.oneOf(at+"/default", ``, ``, `"default":"P",`)+`"symbols":`+
			g.oneOf(at+"/symbols", `["P"]`, `["P","Q"]`, `["R","Q","P"]`, `["P","S"]`), `"P"`
	case "fixed":
		body = g.oneOf(at+"/size", `"size":4`, `"size":8`, `"logicalType":"decimal","precision":5,"size":4`)
	default:
		body = `"fields":[` + g.fields(at, own, depth) + `]`
	}
	text := fmt.Sprintf(`{"aliases":[%s],%s%s%s,"type":%q}`, aliases, g.annotations(at), naming, body, kind)
	return generated{text, fullName, example}
}

func (g *generator) fields(record, namespace string, depth int) string {
	var fields []string
	for _, letter := range []string{"a", "b", "c"} {
		at := record + letter
		if g.pick(at+"/absent", 4) == 0 {
			continue
		}
		t, extra := g.anyType(at, namespace, depth), g.annotations(at)
		name, alias := letter, letter+"2"
		if g.pick(at+"/renamed", 4) == 0 {
			name, alias = alias, name
		}
		if g.pick(at+"/clash", 80) == 0 {
			alias = "a"
		}
		extra += g.oneOf(at+"/alias", ``, `"aliases":["`+alias+`"],`)
		extra += g.oneOf(at+"/order", ``, ``, `"order":"ascending",`, `"order":"ignore",`)
		if t.example != "" {
			extra += g.oneOf(at+"/default", ``, `"default":`+t.example+`,`)
		}
		fields = append(fields, fmt.Sprintf(`{%s"type":%s,"name":%q}`, extra, t.text, name))
	}
	return strings.Join(fields, ",")
}
