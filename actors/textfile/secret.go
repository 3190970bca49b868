package textfile

import (
	"slices"
	"strings"
)

// Secret returns the content of a password or token file, without a leading BOM. UTF-16 is decoded. All other bytes are
// kept, because a secret need not be text, but a NUL is an error: it reveals an encoding that is not supported.
func Secret(data []byte) (string, error) {
	if e, _ := Detect(data); e != UTF8 {
		return Decode("", data)
	}
	if slices.Contains(data, 0) {
		return "", errNUL
	}
	return strings.TrimPrefix(string(data), bom), nil
}

// PEM normalizes a file for encoding/pem, which silently skips a block that is indented, follows a BOM or starts on the
// last line of the previous block. Other content, such as a binary key store, is returned unchanged.
func PEM(data []byte) []byte {
	text, err := DecodeLegacy("", data)
	if err != nil || !strings.Contains(text, "-----BEGIN ") {
		return data
	}
	var out []byte
	for line := range strings.Lines(strings.NewReplacer(bom, "\n", "------BEGIN ", "-\n-----BEGIN ").Replace(text)) {
		out = append(append(out, Trim(line)...), '\n')
	}
	return out
}
