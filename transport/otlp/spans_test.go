package otlp

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// The header is a producer's to choose. What is taken of it is what it says, and has the lengths that a collector wants.
func FuzzParent(f *testing.F) {
	f.Add("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01")
	f.Add("00-00000000000000000000000000000000-b7ad6b7169203331-01")
	fuzztest.Run(f, func(t *testing.T, header string) {
		trace, span, ok := parseParent(header)
		if ok && (len(trace) != traceIDLen || len(span) != spanIDLen || !strings.HasPrefix(strings.ToLower(header), fmt.Sprintf("00-%x-%x-", trace, span))) {
			t.Errorf("%q is read as %x, %x", header, trace, span)
		}
	})
}
