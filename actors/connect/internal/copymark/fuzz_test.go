package copymark

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
)

func FuzzParse(f *testing.F) {
	f.Add(Mark{Source: SourceOf("t"), Phase: Steady}.String())
	f.Add(Mark{SourceOf("t"), 9, 7, Ended, true, true, true, true, true}.String())
	fuzztest.Run(f, func(t *testing.T, text string) {
		m := Parse(text)
		if m == (Mark{}) {
			return
		}
		if m.String() != text || m.Generation < 0 || m.Generation > m.Epoch || m.Epoch+1 < 0 {
			t.Errorf("%q is read as %+v", text, m)
		}
	})
}
