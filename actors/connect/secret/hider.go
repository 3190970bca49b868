package secret

import (
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Hider makes references of the values of one configuration again. The zero value knows none.
type Hider struct{ exact, quoted *strings.Replacer }

// filledIn is what connectors replace in a value, as ${offset} in a URL: errors have only what is around it.
var filledIn = regexp.MustCompile(`\$\{\w+\}`)

// newHider takes references by their values.
func newHider(references map[string]string) Hider {
	forms := map[string]string{}
	for value, reference := range references {
		for _, value := range filledIn.Split(strings.TrimSpace(value), -1) { // files end in a newline
			quoted := strconv.Quote(value)
			for _, form := range []string{value, quoted[1 : len(quoted)-1], url.QueryEscape(value), url.PathEscape(value)} {
				if len(value) >= hiddenMin {
					forms[form] = reference
				}
			}
		}
	}
	maps.Copy(forms, references)
	return Hider{replacer(references), replacer(forms)}
}

func replacer(references map[string]string) *strings.Replacer {
	var pairs []string
	for _, value := range slices.SortedFunc(maps.Keys(references), func(a, b string) int { return len(b) - len(a) }) { // one may begin as another does
		pairs = append(pairs, value, references[value])
	}
	return strings.NewReplacer(pairs...)
}

// Replace is for what people read: it knows values also as errors have them, in quotes or in a URL.
func (h Hider) Replace(text string) string { return replace(h.quoted, text) }

// Refer is for what is resolved again, and must be the same then.
func (h Hider) Refer(text string) string { return replace(h.exact, text) }

func replace(r *strings.Replacer, text string) string {
	if r == nil {
		return text
	}
	return r.Replace(text)
}
