//go:build !noconnect

package recordfilter

import (
	"math/rand/v2"
	"strings"
	"testing"
)

func TestRequiredComparisonsAgreeWithTheInterpreter(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(words string) string {
		all := strings.Fields(words)
		return all[random.IntN(len(all))]
	}
	const scalars = `0 7 -7 7.0 7.5 70 7e1 999999999999999 9007199254740993 9007199254740992 "7" "a" "" "é" null true `
	var object func(depth int) string
	object = func(depth int) string {
		var members []string
		for range random.IntN(4) {
			value := pick(scalars + `"\"a\":7" "\u0061" "{" ["a"] [{"a":0}] 1e400`)
			if depth > 0 && random.IntN(4) == 0 {
				value = object(depth - 1)
			}
			colon := []string{":", ":", ": ", " :"}[random.IntN(4)]
			members = append(members, pick(`"a" "a" "b" "ab" "ba" "\u0061" "\"a"`)+colon+value)
		}
		return "{" + strings.Join(members, ",") + "}"
	}
	term := func() string {
		return pick("value.a value.a value.b value.b.a has(value.a)") + pick("< <= > >= == !=") + pick(scalars)
	}
	rejected := 0
	for range 400 {
		text := term()
		if random.IntN(2) == 0 {
			text += pick("&& && ||") + term()
		}
		e, err := Compile(t.Context(), text)
		if err != nil {
			continue // such as an order with null
		}
		interpreted := *e
		interpreted.required = nil
		for range 100 {
			doc := object(2)
			r := &Record{Value: Data{Bytes: []byte(doc)}}
			if got, want := e.Match(r), interpreted.Match(r); got != want || e.Failed != interpreted.Failed {
				t.Fatalf("%s on %s: %v with %d failures, want %v with %d", text, doc, got, e.Failed, want,
					interpreted.Failed)
			}
			if len(e.required) > 0 && e.required[0].fails(doc) {
				rejected++
			}
		}
	}
	if rejected < 500 {
		t.Errorf("only %d records were rejected without the interpreter", rejected)
	}
}
