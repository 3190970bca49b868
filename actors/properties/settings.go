package properties

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/actors/textfile"
)

// Settings is [Parse] for files of settings rather than secrets. As in Kafka, values are trimmed (an escaped space
// stays). A setting that is not UTF-8 is an error, as are invisible characters that would hide a setting.
func Settings(text string) ([]Entry, error) { return parse(text, true) }

// SettingsMap returns the result of [Settings] by key.
func SettingsMap(text string) (map[string]string, error) { return byKey(Settings(text)) }

// verbatim matches the keys whose bytes must not be reinterpreted: a broker would lose its data or its peers.
var verbatim = regexp.MustCompile(`^((metadata\.)?log\.dirs?|peer\.secret(\.accepted)?)$`)

// splitSetting splits and cleans a logical line. The text that follows it is rest.
func splitSetting(line, rest string) (key, value string, err error) {
	key, value = splitProperty(line)
	if after := unindent(value); after != value && strings.IndexAny(after, "=:") == 0 {
		return "", "", errors.New("invisible character before the separator; remove it")
	}
	key = trim(key)
	if strings.Contains(trim(value), "\ufeff") {
		return "", "", errors.New("byte order mark inside the line; were two files joined without a newline?")
	}
	for _, r := range key {
		if unicodeBlank(r) {
			return "", "", fmt.Errorf("the key has the invisible character %U; remove it", r)
		}
	}
	indented := trimBlank(rest) != rest
	if continues(strings.TrimRightFunc(value, textfile.Invisible)) && indented {
		return "", "", errors.New(`white space after the backslash that continues the line; remove it, or write \u0020`)
	}
	if verbatim.MatchString(key) {
		return key, value, nil
	}
	if !utf8.ValidString(line) {
		return "", "", textfile.ErrNotUTF8
	}
	return key, trim(value), nil
}

// trim removes unescaped invisible characters from both ends of s.
func trim(s string) string {
	s = strings.TrimLeftFunc(s, textfile.Invisible)
	end := len(textfile.Trim(s))
	if continues(s[:end]) {
		_, size := utf8.DecodeRuneInString(s[end:])
		end += size
	}
	return s[:end]
}

// unicodeBlank reports whether r is invisible and outside ASCII, as in text pasted from a web page.
func unicodeBlank(r rune) bool { return r >= utf8.RuneSelf && textfile.Invisible(r) }

// unindent also removes the no-break space of Latin-1, a byte that starts no UTF-8 character.
func unindent(line string) string {
	for more := true; more; {
		line, more = strings.CutPrefix(strings.TrimLeftFunc(line, textfile.Invisible), "\xa0")
	}
	return line
}
