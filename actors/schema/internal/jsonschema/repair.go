package jsonschema

import (
	"encoding/json"
	"maps"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Confluent's registry does not validate a schema against its metaschema, and reads only the keywords that it needs.
// This file rewrites a document that the library refuses into one with the meaning that it has there.

var (
	knownDraft   = regexp.MustCompile(`^https?://json-schema\.org/(draft-0[467]|draft/(2019-09|2020-12))/schema#?$`)
	undatedDraft = regexp.MustCompile(`^https?://json-schema\.org/schema#?$`)
	plainSegment = regexp.MustCompile(`/[\w.$-]+`)
	identifier   = regexp.MustCompile(`"(\$?id|\$anchor|\$dynamicAnchor)":"`)

	annotations = strings.Fields("description examples $comment deprecated readOnly writeOnly contentMediaType " +
		"contentEncoding")
	// keywordsOf lists the keywords without subschemas that apply to only one type.
	keywordsOf = map[string][]string{
		"object": strings.Fields("required minProperties maxProperties"),
		"array":  strings.Fields("minItems maxItems uniqueItems"),
		"string": strings.Fields("minLength maxLength pattern format"),
		"number": strings.Fields("minimum maximum exclusiveMinimum exclusiveMaximum multipleOf"),
	}
	schemaKeywords = strings.Fields("items prefixItems additionalItems unevaluatedItems contains allOf anyOf oneOf " +
		"not if then else additionalProperties unevaluatedProperties propertyNames")
	schemaMapKeywords = strings.Fields("definitions $defs properties patternProperties dependencies dependentSchemas")
)

// pathSegments returns the words that follow a slash in the texts, and so all the plain names that a $ref can use.
func pathSegments(text string, refs []struct{ Name, Text string }) map[string]bool {
	segments := map[string]bool{}
	for _, ref := range append(slices.Clip(refs), struct{ Name, Text string }{Text: text}) {
		for _, segment := range plainSegment.FindAllString(ref.Text, -1) {
			segments[segment[1:]] = true
		}
	}
	return segments
}

// repair changes a document in place. It drops unused definitions, and lets "#/$defs/X" find "#/definitions/X".
func repair(doc any, segments map[string]bool) {
	root, _ := doc.(map[string]any)
	definitions, ok := root["definitions"].(map[string]any)
	if !ok {
		delete(root, "definitions")
	}
	maps.DeleteFunc(definitions, func(name string, definition any) bool {
		text, _ := json.Marshal(definition)
		return !segments[name] && plainSegment.FindString("/"+name) == "/"+name && !identifier.Match(text)
	})
	repairSchema(doc, map[string]bool{})
	if ok && segments["$defs"] {
		shared := maps.Clone(definitions)
		own, _ := root["$defs"].(map[string]any)
		maps.Copy(shared, own)
		root["$defs"] = shared
	}
}

func repairSchema(value any, ids map[string]bool) {
	if list, ok := value.([]any); ok {
		for _, item := range list {
			repairSchema(item, ids)
		}
	}
	s, ok := value.(map[string]any)
	if !ok {
		return
	}
	repairIdentifiers(s, ids)
	dropWithoutEffect(s)
	repairLists(s)
	for _, keyword := range schemaKeywords {
		repairSchema(s[keyword], ids)
	}
	for _, keyword := range schemaMapKeywords {
		members, _ := s[keyword].(map[string]any)
		for _, name := range slices.Sorted(maps.Keys(members)) {
			repairSchema(members[name], ids)
		}
	}
}

// repairIdentifiers drops an unknown dialect, and an ID that is repeated, malformed or a JSON pointer.
func repairIdentifiers(s map[string]any, ids map[string]bool) {
	if dialect, _ := s["$schema"].(string); undatedDraft.MatchString(dialect) {
		s["$schema"] = "http://json-schema.org/draft-04/schema"
	} else if !knownDraft.MatchString(dialect) {
		delete(s, "$schema")
	}
	for _, keyword := range []string{"$id", "id"} {
		id, _ := s[keyword].(string)
		if _, err := url.Parse(id); err != nil || id == "" || ids[keyword+id] || strings.Contains(id, "#/") {
			delete(s, keyword)
		}
		ids[keyword+id] = true
	}
	if id, _ := s["id"].(string); strings.HasPrefix(id, "#") && s["$id"] == nil { // draft 4's anchor, in any draft
		s["$id"] = id
	}
}

// dropWithoutEffect drops annotations, the keywords of other types, and the flag of a limit that is absent.
func dropWithoutEffect(s map[string]any) {
	for _, keyword := range annotations {
		delete(s, keyword)
	}
	if _, ok := s["title"].(string); !ok {
		delete(s, "title")
	}
	if declared, ok := s["type"].(string); ok {
		for typ, keywords := range keywordsOf {
			if typ != declared && (typ != "number" || declared != "integer") {
				maps.DeleteFunc(s, func(keyword string, _ any) bool { return slices.Contains(keywords, keyword) })
			}
		}
	}
	for flag, limit := range map[string]string{"exclusiveMinimum": "minimum", "exclusiveMaximum": "maximum"} {
		if _, isFlag := s[flag].(bool); isFlag && s[limit] == nil {
			delete(s, flag)
		}
	}
}

// repairLists drops repeated items, and replaces empty lists by what they mean.
func repairLists(s map[string]any) {
	dependencies, _ := s["dependencies"].(map[string]any)
	for name := range dependencies {
		dropRepeated(dependencies, name)
	}
	dropRepeated(s, "required")
	dropIfEmpty(s, "allOf")
	if dropRepeated(s, "type") || dropRepeated(s, "enum") || dropIfEmpty(s, "anyOf") || dropIfEmpty(s, "oneOf") {
		s["not"] = map[string]any{} // a choice among nothing
	}
	if dropIfEmpty(s, "items") && s["additionalItems"] != nil {
		s["items"] = s["additionalItems"]
		delete(s, "additionalItems")
	}
}

// dropRepeated drops the repeated items of a list, and then is dropIfEmpty.
func dropRepeated(s map[string]any, keyword string) bool {
	if list, ok := s[keyword].([]any); ok {
		seen := map[string]bool{}
		s[keyword] = slices.DeleteFunc(list, func(item any) bool {
			text, _ := json.Marshal(item)
			repeated := seen[string(text)]
			seen[string(text)] = true
			return repeated
		})
	}
	return dropIfEmpty(s, keyword)
}

// dropIfEmpty drops an empty list, and reports whether there was one.
func dropIfEmpty(s map[string]any, keyword string) bool {
	list, ok := s[keyword].([]any)
	if ok && len(list) == 0 {
		delete(s, keyword)
	}
	return ok && len(list) == 0
}

// unloadedTitle starts the title of a schema that stands for one at a URL. Confluent's registry fetches those.
const unloadedTitle = "\x00unloaded "

// standIn returns a document for a URL, with a schema for each of the $refs that lead into it. Such a schema equals
// only that of the same URL, and no value can be validated against it.
func standIn(location string, refs []*url.URL) any {
	doc := map[string]any{}
	for _, ref := range refs {
		if ref.Path == "" || !strings.HasSuffix(location, path.Base(ref.EscapedPath())) {
			continue
		}
		s := doc
		for _, name := range strings.Split(ref.Fragment, "/")[1:] {
			name = strings.NewReplacer("~1", "/", "~0", "~").Replace(name)
			inner, ok := s[name].(map[string]any)
			if !ok {
				inner = map[string]any{}
			}
			s[name], s = inner, inner
		}
		mark(s, location+"#"+ref.Fragment)
	}
	mark(doc, location)
	return doc
}

func mark(s map[string]any, location string) {
	s["title"], s["const"] = unloadedTitle+location, unloadedTitle+location
}
