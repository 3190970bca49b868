package mirror

import (
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
)

// namesMax is how many items with the same reason a table names.
const namesMax = 20

// itemLines lists what is not simply copied, at the end of a table.
func itemLines(items link.Items) (out [][]string) {
	if len(items) == 0 {
		return nil
	}
	out = [][]string{nil, {"KIND", "NAME", "STATE", "REASON"}}
	counts, omitted := map[string]int{}, 0
	for _, i := range items {
		counts[i.Reason]++
		if counts[i.Reason] > namesMax {
			omitted++
			continue
		}
		state := strings.ReplaceAll(string(i.State), "_", " ")
		out = append(out, []string{string(i.Kind), i.Name, state, oneLine(i.Reason)})
	}
	if omitted > 0 {
		out = append(out, []string{fmt.Sprintf("and %d more with these reasons; -o json lists all", omitted)})
	}
	return out
}

// oneLine joins the lines of an error, which a table would show with escapes.
func oneLine(text string) string {
	return strings.Join(strings.FieldsFunc(text, func(r rune) bool { return r == '\n' || r == '\t' }), "; ")
}
