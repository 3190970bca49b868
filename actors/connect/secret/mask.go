package secret

import (
	"regexp"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
)

// within find passwords inside of other values: of who logs in by a URL, and in its parameters.
// A login ends at the last @: its name and its password may have others.
var within = []*regexp.Regexp{regexp.MustCompile(`://[^/?#:\s]*:([^/?#\s]+)@`), regexp.MustCompile(`(?i)[?&;]\w*password=([^&;\s]+)`)}

// Masked is a text without the passwords that are in URLs: errors quote them. References say nothing, and stay where they are all of a password.
func Masked(text string) string {
	for _, places := range within {
		var out strings.Builder
		done := 0
		for _, at := range places.FindAllStringSubmatchIndex(reference.ReplaceAllStringFunc(text, blanked), -1) {
			if !OnlyRefers(text[at[2]:at[3]]) {
				out.WriteString(text[done:at[2]] + connect.Hidden)
				done = at[3]
			}
		}
		text = out.String() + text[done:]
	}
	return text
}

// blanked is as long as a reference, and has none of its colons and slashes, which are not those of the URL around it. What could have a password within is left.
func blanked(reference string) string {
	if strings.ContainsAny(reference, "@=") {
		return reference
	}
	return strings.Repeat("_", len(reference))
}
