package partitioning

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
)

func (t Term) text() string {
	name, width, sized := strings.Cut(strings.TrimSuffix(t.Transform, "]"), "[")
	switch {
	case name == "identity":
		return "`" + t.Column + "`"
	case sized:
		return fmt.Sprintf("%s(%s, `%s`)", name, width, t.Column)
	}
	return fmt.Sprintf("%s(`%s`)", name, t.Column)
}

func FuzzParse(f *testing.F) {
	for _, seed := range []string{Default, "none", "day(created), bucket(16, id), region", "TRUNCATE(2,`a, b`)"} {
		f.Add(seed)
	}
	fuzztest.Run(f, func(t *testing.T, text string) {
		terms, err := Parse(text)
		if err != nil || terms == nil {
			return
		}
		var texts []string
		for _, term := range terms {
			texts = append(texts, term.text())
		}
		again, err := Parse(strings.Join(texts, ","))
		if !slices.Equal(again, terms) {
			t.Errorf("%q is read again as %q, %v", terms, again, err)
		}
	})
}
