package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// Encoding is a Unicode encoding form with its byte order.
type Encoding int

// The encodings, in the order of detection: the BOM of UTF-32LE starts with that of UTF-16LE.
const (
	UTF8 Encoding = iota
	UTF32LE
	UTF32BE
	UTF16LE
	UTF16BE
)

const bom = "\ufeff"

var forms = [...]struct {
	name, bom string
	width     int // bytes in a code unit
}{
	{"UTF-8", bom, 1}, {"UTF-32LE", "\xff\xfe\x00\x00", 4}, {"UTF-32BE", "\x00\x00\xfe\xff", 4},
	{"UTF-16LE", "\xff\xfe", 2}, {"UTF-16BE", "\xfe\xff", 2},
}

var (
	// ErrEncoding marks all errors about encodings. Its text is their remedy.
	ErrEncoding = errors.New("save the file as UTF-8")
	// ErrNotUTF8 means that a line is binary or in a legacy character set.
	ErrNotUTF8 = fmt.Errorf("not UTF-8 (Latin-1, Windows-1252 or binary data?); %w", ErrEncoding)
	// ErrSurrogate is an escape that stands for no character.
	ErrSurrogate = errors.New(`a \uXXXX escape is half of a surrogate pair`)

	errNUL = fmt.Errorf("NUL byte (UTF-16 without a byte order mark, or binary data?); %w", ErrEncoding)
)

func (e Encoding) String() string { return forms[e].name }

// Width is the size of a code unit in bytes.
func (e Encoding) Width() int { return forms[e].width }

// Detect returns the encoding whose BOM starts head, or UTF8. The result is final unless more bytes could change it.
func Detect(head []byte) (e Encoding, final bool) {
	start, final := string(head[:min(len(head), 4)]), true
	for e := UTF32LE; e <= UTF16BE; e++ {
		if strings.HasPrefix(start, forms[e].bom) {
			return e, final
		}
		final = final && !strings.HasPrefix(forms[e].bom, start)
	}
	return UTF8, final
}

// guess also recognizes UTF-16 and UTF-32 without a BOM, if their first characters are Latin-1.
func guess(data []byte) Encoding {
	if e, _ := Detect(data); e != UTF8 {
		return e
	}
	for e := UTF32LE; e <= UTF16BE; e++ {
		units := min(len(data)/e.Width(), 4)
		latin := units > 0
		for i := 0; latin && i < units; i++ {
			r := e.unit(data[i*e.Width():])
			latin = r >= '\t' && r <= 0xff
		}
		if latin {
			return e
		}
	}
	return UTF8
}

// unit returns the first code unit of b, or -1 if it is incomplete.
func (e Encoding) unit(b []byte) (r rune) {
	if len(b) < e.Width() {
		return -1
	}
	for i, c := range b[:e.Width()] {
		if e == UTF16BE || e == UTF32BE {
			i = e.Width() - 1 - i
		}
		r |= rune(c) << (8 * i)
	}
	return r
}

// Line converts one line to UTF-8 and drops leading BOMs. The result may alias raw. With [ErrNotUTF8] it holds the
// undecoded bytes.
func (e Encoding) Line(raw []byte) (line []byte, err error) {
	line = raw
	if e != UTF8 {
		line, err = e.transcode(raw)
	} else if bytes.IndexByte(raw, 0) >= 0 && guess(raw) != UTF8 {
		return nil, fmt.Errorf("UTF-16 or UTF-32 in a file that starts without their byte order mark; %w", ErrEncoding)
	} else if !utf8.Valid(raw) {
		err = ErrNotUTF8
	}
	for bytes.HasPrefix(line, []byte(bom)) {
		line = line[len(bom):]
	}
	return line, err
}

// transcode does not use the decoders of x/text, which replace invalid input without an error.
func (e Encoding) transcode(raw []byte) ([]byte, error) {
	// Lines that a shell appended to a UTF-16 file would decode as Chinese characters.
	if len(raw) > 2 && raw[len(raw)-1] == '\n' && bytes.IndexByte(raw, 0) < 0 && utf8.Valid(raw) {
		return nil, fmt.Errorf("UTF-8 appended to %s; %w", e, ErrEncoding)
	}
	out := make([]byte, 0, len(raw)/e.Width())
	for ; len(raw) > 0; raw = raw[e.Width():] {
		r := e.unit(raw)
		if e.Width() == 2 && utf16.IsSurrogate(r) {
			if pair := utf16.DecodeRune(r, e.unit(raw[2:])); pair != utf8.RuneError {
				r, raw = pair, raw[2:]
			}
		}
		if !utf8.ValidRune(r) || r == 0xfffe {
			return nil, fmt.Errorf("invalid or truncated %s; %w", e, ErrEncoding)
		}
		out = utf8.AppendRune(out, r)
	}
	return out, nil
}
