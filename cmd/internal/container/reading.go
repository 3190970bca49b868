package container

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
)

const chooseFormat = "set TROUPE_CONFIG_ENVIRONMENT_FORMAT to " + config.FormatLiteral + " or " +
	config.FormatProperties + ", or move the value to a TROUPE_ variable, which is always literal"

// Reading is the meaning of a value that release 3284c55b took literally, and 5ccac8cc as properties text.
type Reading struct {
	Source string // a variable or a file
	Key    string // empty if the variable names no setting
	Value  string
	More   []protocol.ConfigEntry // as in Text
	Other  string                 // the value in the other format; empty if it has none, or the same

	literal bool
	guessed bool // the formats disagree, and the operator has chosen none
	wide    bool // the text is not ASCII
}

// Swapped returns the reading in the other format.
func (r Reading) Swapped() Reading {
	r.Value, r.Other, r.literal = r.Other, r.Value, !r.literal
	return r
}

// Read returns the meaning of a setting's text in h.Format, or else in the format that is plausible. If both are, that
// is properties text, unless the setting decides access: then it fails. The error is an *Error that quotes no secret.
func (h Host) Read(source, key, text string) (Reading, error) {
	literal := Reading{Source: source, Key: key, Value: text, literal: true}
	if h.Format == config.FormatLiteral {
		return literal, nil
	}
	parsed, err := ReadText(source, text)
	if parsed.Stray && key != "" {
		err = textError(source, "has several lines, of which Kafka reads only the first",
			`end each line but the last with a backslash, and write \n for a line break`)
	}
	escaped := Reading{Source: source, Key: key, Value: parsed.Value, More: parsed.More}
	escaped.wide = key != "" && utf8.RuneCountInString(text) < len(text)
	switch {
	case h.Format == config.FormatProperties:
		return escaped, err
	case key == "":
		return h.readForeign(escaped)
	case err != nil && DecidesAccess(key) && syntaxOf(key).favors(text) == asProperties:
		return literal, &Error{source + " decides access, and has the escapes of properties text without being valid " +
			"as such: check its line ends", chooseFormat}
	case err != nil:
		literal.guessed = true
		return literal, nil
	case sameMeaning(key, text, parsed.Value):
		return escaped, nil
	}
	literal.guessed, escaped.guessed = true, true
	if len(parsed.More) == 0 {
		literal.Other, escaped.Other = parsed.Value, text
	}
	switch format := h.plausible(key, text, parsed); {
	case format == asLiteral:
		return literal, nil
	case format == asEither && DecidesAccess(key):
		return escaped, &Error{source + " decides access and has two meanings" + escaped.meanings(), chooseFormat}
	}
	return escaped, nil
}

// readForeign is for a variable that names no setting, but may have settings on further lines.
func (h Host) readForeign(r Reading) (Reading, error) {
	r.guessed = len(r.More) > 0
	if !h.allParse(r.More) {
		r.More, r.literal = nil, true
	}
	for _, e := range r.More {
		if DecidesAccess(e.Key) {
			return r, &Error{r.Source + " decides access and has two meanings" + r.meanings(), chooseFormat}
		}
	}
	return r, nil
}

func (h Host) allParse(entries []protocol.ConfigEntry) bool {
	return !slices.ContainsFunc(entries, func(e protocol.ConfigEntry) bool { return !h.Parses(e.Key, e.Value) })
}

func sameMeaning(key, a, b string) bool {
	if strings.TrimSpace(a) == strings.TrimSpace(b) {
		return true
	}
	if syntaxOf(key) != jaasSyntax {
		return false
	}
	first, errFirst := config.ParseJaas(a)
	second, errSecond := config.ParseJaas(b)
	return errFirst == nil && errSecond == nil && first.Module == second.Module &&
		maps.Equal(first.Options, second.Options)
}

// plausible prefers facts to spelling: first what parses, then which files exist.
func (h Host) plausible(key, text string, parsed Text) format {
	literalParses := h.Parses(key, text)
	escapedParses := h.Parses(key, parsed.Value) && h.allParse(parsed.More)
	syntax := syntaxOf(key)
	switch {
	case literalParses && !escapedParses:
		return asLiteral
	case !literalParses && escapedParses && syntax == patternSyntax && spelled(text, syntax.literal):
		return asEither // properties text, in which a character class would become a letter
	case escapedParses && !literalParses, len(parsed.More) > 0, !strings.Contains(text, `\`):
		return asProperties
	case syntax == pathSyntax && h.hasOwnFile(parsed.Value, text):
		return asProperties
	case syntax == pathSyntax && h.hasOwnFile(text, parsed.Value):
		return asLiteral
	}
	return syntax.favors(text)
}

// hasOwnFile reports whether a path exists that is in one list and not in the other.
func (h Host) hasOwnFile(list, other string) bool {
	return slices.ContainsFunc(config.SplitList(list), func(path string) bool {
		return !slices.Contains(config.SplitList(other), path) && h.Files.Exists(strings.TrimPrefix(path, "file://"))
	})
}

// mayHoldSecret matches a URL with a user or a query, and a line that is commented out.
var mayHoldSecret = regexp.MustCompile(`(?s)//.*[@?]|[\r\n]\s*[#!]`)

// meanings describes both readings, as the end of a sentence.
func (r Reading) meanings() string {
	if len(r.More) > 0 {
		var keys []string
		for _, e := range r.More {
			keys = append(keys, e.Key)
		}
		return ": as properties text its further lines set " + strings.Join(keys, ", ") + ", and literally they do not"
	}
	if r.Other == "" {
		return ": as properties text it would be invalid or incomplete"
	}
	if !r.literal {
		r = r.Swapped()
	}
	k, known := config.BrokerKey(r.Key)
	if !known || k.Sensitive() || strings.HasPrefix(r.Key, config.WorkerPrefix) || mayHoldSecret.MatchString(r.Value) {
		return ": literally the hidden value is unchanged, and as properties text its escapes and line breaks apply"
	}
	return fmt.Sprintf(": literally it is '%s', and as properties text '%s'", r.Value, r.Other)
}

// Warnings describe the readings that differ in an earlier release or in Kafka's image.
func Warnings(readings []Reading) (out []config.Warning) {
	for _, r := range readings {
		how := " is read as properties text, as in Kafka's image"
		if r.literal {
			how = " is read literally, unlike in Kafka's image"
		}
		if r.guessed {
			text := r.Source + how + r.meanings() + "; to choose, " + chooseFormat
			out = append(out, config.Warning{Key: r.Source, Text: text})
		}
		if r.wide {
			out = append(out, config.Warning{Key: r.Source, Text: r.Source + ": non-ASCII characters are read as " +
				`UTF-8, but as Latin-1 by Kafka's image; \uXXXX is the same in both`})
		}
	}
	return out
}
