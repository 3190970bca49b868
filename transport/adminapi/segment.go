package adminapi

import (
	"regexp"
	"strings"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"
)

// dotEscape precedes the names "." and ".." in a path, because browsers remove such segments even if they are
// percent-encoded. It is a Unicode noncharacter. A name that consists of it and those dots gets one more.
const dotEscape = "\uFDD0"

var escapedDots = regexp.MustCompile(`^` + dotEscape + `+\.\.?$`)

// unescapeDots is the middleware that restores those names.
func unescapeDots(request huma.Context, next func(huma.Context)) {
	r, _ := humago.Unwrap(request)
	for _, parameter := range []string{"name", "id"} {
		if value := r.PathValue(parameter); escapedDots.MatchString(value) {
			r.SetPathValue(parameter, strings.TrimPrefix(value, dotEscape))
		}
	}
	next(request)
}
