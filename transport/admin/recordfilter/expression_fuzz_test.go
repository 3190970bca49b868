//go:build !noconnect

package recordfilter

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// FuzzExpression also checks that the comparisons which run before the interpreter reject no record that it matches.
func FuzzExpression(f *testing.F) {
	for _, seed := range []string{
		`value.a > 5 && value.b.a != "x"`, `value.items.exists(i, i != null && i.sku < 2) || has(key.b)`,
		`headers["h"].matches("a+") && topic + "x" == "tx"`, `value.?c.orValue(1) in [1, 2] && size(value) > offset`,
		`timestamp < timestamp("2026-05-01T00:00:00Z") && string(value.a).contains("7")`,
	} {
		f.Add(seed, []byte(fuzzedDocument))
	}
	fuzztest.Usual.Plus(32<<20).Run(f, func(t *testing.T, text string, data []byte) { // loops may cost loopCostMax
		e, err := Compile(t.Context(), text)
		if err != nil {
			return
		}
		interpreted := *e
		interpreted.required = nil
		got, want := e.Match(recordWith(data)), interpreted.Match(recordWith(data))
		if got != want && len(e.required) > 0 {
			t.Errorf("%s on %q: got %v, want %v", text, data, got, want)
		}
	})
}
