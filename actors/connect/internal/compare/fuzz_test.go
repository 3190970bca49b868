package compare

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
)

func TestANumberWithTooManyDigitsIsComparedAsWritten(t *testing.T) {
	number := "0." + strings.Repeat("0", 1_000_000) + "1"
	if CanonicalJSON(number) != number {
		t.Error("the number was changed")
	}
}

func FuzzCanonicalJSON(f *testing.F) {
	f.Add(`{"b": [1.50, -2e3, 1e99999], "a": {"c": "\u00e9", "d": null}}`)
	exponents := fuzztest.Budget{Fixed: 1 << 20, PerByte: 32 << 10} // 1e9999 is written out
	exponents.Run(f, func(t *testing.T, document string) {
		canonical := CanonicalJSON(document)
		var compact bytes.Buffer
		if json.Compact(&compact, []byte(document)) == nil && CanonicalJSON(compact.String()) != canonical {
			t.Errorf("%q differs from itself without white space", document)
		}
	})
}
