package textfile

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/tailscale/hujson"
)

// Value is a top-level value of a JSON file.
type Value struct {
	Line int
	Raw  json.RawMessage
}

const jsonFiller = `(?:[\s\pZ\p{Cf}]|(?://|#).*\n|/\*(?s:.*?)\*/)*`

var jsonStart = regexp.MustCompile(`^` + jsonFiller + `(?:\{|\[` + jsonFiller + `[{\]])`)

// IsJSON reports whether decoded text starts like a JSON object or an array of objects.
func IsJSON(text string) bool { return jsonStart.MatchString(text) }

// JSON returns the only value of a file; see [JSONValues].
func JSON(name string, data []byte) (json.RawMessage, error) {
	values, err := JSONValues(name, data)
	switch {
	case err != nil:
		return nil, err
	case len(values) == 0:
		return nil, Errorf(name, 1, "the file has no JSON value")
	case len(values) > 1:
		return nil, Errorf(name, values[1].Line, "unexpected data after the first JSON value")
	}
	return values[0].Raw, nil
}

// JSONValues returns the values of a file as standard JSON. A file with one value may have comments and trailing
// commas. Duplicate keys and lone surrogates are errors.
func JSONValues(name string, data []byte) ([]Value, error) {
	text, err := Decode(name, data)
	if err != nil {
		return nil, err
	}
	values, err := standardValues(name, []byte(text))
	items := strings.Count(text, "[") + strings.Count(text, "{") + strings.Count(text, ",")
	if err == nil || items > extendedItemsMax {
		return values, err
	}
	standard, errExtended := hujson.Standardize([]byte(text + "\n")) // a comment needs its line ending
	switch {
	case errExtended == nil:
		return standardValues(name, standard)
	case len(values) > 0: // several values, which must be standard
		return nil, err
	}
	var line int
	_, _ = fmt.Sscanf(errExtended.Error(), "hujson: line %d", &line) // the library has no error type
	cause, _, _ := strings.Cut(fmt.Sprint(errors.Unwrap(errExtended)), "literal: ")
	if strings.HasSuffix(cause, "invalid ") { // what follows may be a secret
		cause += "string, number or word"
	}
	return nil, Errorf(name, min(line, 1+strings.Count(text, "\n")), "invalid JSON: %s", cause)
}

// extendedItemsMax bounds the memory and the recursion of hujson, which has no limits.
const extendedItemsMax = 100_000

// standardValues also returns the values before an error.
func standardValues(name string, data []byte) (values []Value, err error) {
	line, counted := 1, int64(0)
	lineAt := func(offset int64) int { // offsets only grow
		line += bytes.Count(data[counted:offset], []byte{'\n'})
		counted = offset
		return line
	}
	for in := jsontext.NewDecoder(bytes.NewBuffer(data)); ; {
		raw, err := in.ReadValue()
		if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
			return values, &Error{name, lineAt(syntax.ByteOffset), explainSyntax(syntax)}
		}
		if err == io.EOF {
			return values, nil
		}
		if err != nil {
			return values, err
		}
		values = append(values, Value{lineAt(in.InputOffset() - int64(len(raw))), bytes.Clone(raw)})
	}
}

func explainSyntax(syntax *jsontext.SyntacticError) error {
	if errors.Is(syntax, jsontext.ErrDuplicateName) {
		return fmt.Errorf("duplicate key %q; keep one", syntax.JSONPointer.LastToken())
	}
	if strings.Contains(syntax.Err.Error(), "surrogate pair") { // the library has no error value for it
		return ErrSurrogate
	}
	return fmt.Errorf("invalid JSON: %w", syntax.Err)
}

// JSONLine trims a decoded line of JSON Lines and checks its escapes.
func JSONLine(line []byte) ([]byte, error) {
	line = bytes.TrimFunc(line, Invisible)
	_, err := CheckEscapes(line)
	return line, err
}

// CheckEscapes finds a \uXXXX escape in a JSON value that is half of a surrogate pair, and returns its offset. It
// leaves other syntax errors to the caller's parser.
func CheckEscapes(text []byte) (offset int, err error) {
	if !bytes.Contains(text, []byte(`\u`)) {
		return 0, nil
	}
	_, err = jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true)).ReadValue()
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok && explainSyntax(syntax) == ErrSurrogate {
		return int(syntax.ByteOffset), ErrSurrogate
	}
	return 0, nil
}
