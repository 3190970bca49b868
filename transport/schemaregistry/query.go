package schemaregistry

import (
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/transport/schemaregistry/state"
)

// Clients send one set of parameters with a series of requests, so every route accepts all that are implemented.
var (
	flags = []string{
		"deleted", "deletedOnly", "deletedAsNegative", "latestOnly", "normalize", "permanent", "force", "verbose",
		"defaultToGlobal", "fetchMaxId", "includeSubjects", "aliases", "recursive",
		"deleted_only", // how the Python client spells deletedOnly
	}
	textParameters = []string{
		"subject", "subjectPrefix", "contextPrefix", "key", "value", "ruleType", "referenceFormat",
	}
)

// query holds validated query parameters. The first value of a repeated one counts.
type query struct{ url.Values }

// parseQuery warns of what it does not know, which Confluent's registry ignores.
func (r *request) parseQuery() *state.Error {
	var err error
	r.query.Values, err = url.ParseQuery(strings.ReplaceAll(r.http.URL.RawQuery, ";", "%3B"))
	if err != nil {
		return fail(http.StatusBadRequest, "Invalid query: %v", err)
	}
	for _, name := range slices.Sorted(maps.Keys(r.query.Values)) {
		value := r.query.Get(name)
		lower := strings.ToLower(value)
		switch _, isFormat := formats[lower]; {
		case value == "":
		case slices.Contains(textParameters, name):
			if !utf8.ValidString(value) {
				return fail(http.StatusBadRequest, "The query parameter %s is not valid UTF-8", name)
			}
		case name == "offset", name == "limit":
			if n, err := strconv.Atoi(value); err != nil || n < 0 && name == "offset" {
				return fail(http.StatusBadRequest, "The query parameter %s=%.50q is not a whole number", name, value)
			}
		case name == "format" && isFormat, lower == "false":
		case lower != "true" || !slices.Contains(flags, name):
			r.warn("ignored the query parameter %.50s=%.50s", name, value)
		}
	}
	return nil
}

func (q query) is(flag string) bool { return strings.EqualFold(q.Get(flag), "true") }

func (q query) format() string { return strings.ToLower(q.Get("format")) }

// selects applies "deleted" and "deletedOnly".
func (q query) selects(deleted bool) bool {
	if q.is("deletedOnly") || q.is("deleted_only") {
		return deleted
	}
	return !deleted || q.is("deleted")
}

// page applies "offset" and "limit". A limit below 1 means none.
func page[T any](q query, items []T) []T {
	offset, _ := strconv.Atoi(q.Get("offset"))
	items = items[min(offset, len(items)):]
	if limit, _ := strconv.Atoi(q.Get("limit")); limit > 0 && limit < len(items) {
		return items[:limit]
	}
	return items
}
