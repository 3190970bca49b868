package secret

import "regexp"

// Hidden stands for a secret, as in Kafka.
const Hidden = "[hidden]"

// within are passwords inside of other values, between what stands before and behind them: of who logs in by a URL, and in its parameters.
// A login ends at the last @: its name and its password may have others.
var within = []*regexp.Regexp{regexp.MustCompile(`(://[^/?#:\s]*:)([^/?#\s]+)(@)`), regexp.MustCompile(`(?i)([?&;]\w*password=)([^&;\s]+)()`)}

// Masked is a text without the passwords that are in URLs: errors quote them. References say nothing, and stay.
func Masked(text string) string {
	for _, places := range within {
		text = places.ReplaceAllStringFunc(text, func(part string) string {
			if Refers(part) {
				return part
			}
			return places.ReplaceAllString(part, "${1}"+Hidden+"${3}")
		})
	}
	return text
}
