package pattern

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
)

func TestNamesMatchAsAWhole(t *testing.T) {
	for _, c := range []struct {
		expressions []string
		yes, no     string
	}{
		{[]string{`a|ab`}, "ab", "abc"},
		{[]string{`a\Q.)`}, "a.)", "ab)"},
		{[]string{`\Qa`, `b`}, "b", "a)|(?:b"},
		{[]string{`(?i)a`, `b`}, "A", "B"},
		{[]string{`(?m)a$`}, "a", "a\nb"},
		{nil, "", "a"},
	} {
		re, err := Whole(c.expressions...)
		if err != nil || !re.MatchString(c.yes) || re.MatchString(c.no) {
			t.Errorf("%q should match %q and not %q: %v, %v", c.expressions, c.yes, c.no, re, err)
		}
	}
	if re, err := Whole(`a)|(b`); err == nil {
		t.Errorf("an expression got out of its brackets: %v", re)
	}
}

func TestWhatCostsTooMuchIsRefused(t *testing.T) {
	for _, e := range []string{
		strings.Repeat(`[a-z]{1000}`, 2900), strings.Repeat(`.?`, 16_000), strings.Repeat(`\pL`, 10_000), `\pL{900}`,
		`(` + strings.Repeat("F", 3000) + `){22}`, `((` + strings.Repeat("F", 3000) + `)x?){22,}`,
		`(?i)` + strings.Repeat(`[B-\x{1E942}]`, 2000), `(?i)` + strings.Repeat("[B-\U0001E942]", 2000),
	} {
		var wrong *syntax.Error
		if _, err := Whole(e); !errors.As(err, &wrong) || wrong.Code != syntax.ErrLarge {
			t.Errorf("%.30s: %.60v", e, err)
		}
	}
	var names []string
	for i := range 1000 {
		names = append(names, fmt.Sprintf(`%x\.orders\.eu-west\.v%d`, i*7919, i))
	}
	if err := CheckAll(slices.Repeat(names, 10)...); err != nil {
		t.Error(err)
	}
	if CheckAll(slices.Repeat([]string{`.{999}`}, 20)...) == nil || CheckAll(slices.Repeat([]string{`[a-ä]`}, 40)...) == nil {
		t.Error("what is too much for one expression is taken of many")
	}
	for _, e := range []string{strings.Join(names, "|"), `[\w.-]{1,249}`, `\pL+-\p{Greek}{2,8}`, `CN=([\pL\pN ._-]{1,64}),.*`} {
		if _, err := Whole(e); err != nil {
			t.Errorf("%.30s: %v", e, err)
		}
	}
}

// FuzzWhole: a name is matched if and only if the longest match of the expression alone is all of it.
func FuzzWhole(f *testing.F) {
	f.Add(`orders\.(eu|us)-\d{1,3}`, "orders.eu-1")
	f.Add(`(?i)\pL{2}\Qb`, "äÖb")
	f.Add(`\pL{1,118}`, "ä")
	fuzztest.Usual.Plus(16<<20).Run(f, func(t *testing.T, expression, name string) { // what weightMax allows
		whole, err := Whole(expression)
		if err != nil {
			return
		}
		alone := regexp.MustCompile(expression)
		alone.Longest()
		at := alone.FindStringIndex(name)
		if want := at != nil && at[0] == 0 && at[1] == len(name); whole.MatchString(name) != want {
			t.Errorf("%q matches all of %q: %v, but not so as %q", expression, name, want, whole)
		}
	})
}
