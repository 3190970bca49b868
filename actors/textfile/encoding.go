package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
)

// Encoding is a Unicode encoding form with its byte order.
type Encoding int

// The encodings. UTF-16 needs a BOM.
const (
	UTF8 Encoding = iota
	UTF16LE
	UTF16BE
)

const bom = "\ufeff"

var forms = [...]struct {
	name, bom string
	width     int // bytes in a code unit
	codec     encoding.Encoding
}{
	UTF8:    {"UTF-8", bom, 1, nil},
	UTF16LE: {"UTF-16LE", "\xff\xfe", 2, unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)},
	UTF16BE: {"UTF-16BE", "\xfe\xff", 2, unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)},
}

var (
	// ErrEncoding marks all errors about encodings. Its text is their remedy.
	ErrEncoding = errors.New("save the file as UTF-8")
	// ErrNotUTF8 means that a line is binary or in a legacy character set.
	ErrNotUTF8 = fmt.Errorf("not UTF-8 (Latin-1, Windows-1252 or binary data?); %w", ErrEncoding)
	// ErrSurrogate is an escape that stands for no character.
	ErrSurrogate = errors.New(`a \uXXXX escape is half of a surrogate pair`)

	errNUL = fmt.Errorf("NUL byte (UTF-16 without a byte order mark, UTF-32, or binary data?); %w", ErrEncoding)
)

func (e Encoding) String() string { return forms[e].name }

// Width is the size of a code unit in bytes.
func (e Encoding) Width() int { return forms[e].width }

// Detect returns the encoding whose BOM starts head, or UTF8. The result is final unless more bytes could change it.
func Detect(head []byte) (e Encoding, final bool) {
	start, final := string(head[:min(len(head), 2)]), true
	for e := UTF16LE; e <= UTF16BE; e++ {
		if start == forms[e].bom {
			return e, true
		}
		final = final && !strings.HasPrefix(forms[e].bom, start)
	}
	return UTF8, final
}

// unit returns the first code unit of b, or -1 if it is incomplete.
func (e Encoding) unit(b []byte) rune {
	switch {
	case len(b) < e.Width():
		return -1
	case e == UTF16LE:
		return rune(b[1])<<8 | rune(b[0])
	case e == UTF16BE:
		return rune(b[0])<<8 | rune(b[1])
	}
	return rune(b[0])
}

// Line converts one line to UTF-8 and drops leading BOMs. The result may alias raw. With [ErrNotUTF8] it holds the
// undecoded bytes. NULs may only start a line, as they do in a log file that was truncated under its writer.
func (e Encoding) Line(raw []byte) (line []byte, err error) {
	line = raw
	if e != UTF8 {
		line, err = e.transcode(raw)
	} else if !utf8.Valid(raw) {
		err = ErrNotUTF8
	}
	if bytes.IndexByte(bytes.TrimLeft(line, "\x00"), 0) >= 0 {
		return nil, errNUL
	}
	for bytes.HasPrefix(line, []byte(bom)) {
		line = line[len(bom):]
	}
	return line, err
}

// transcode decodes UTF-16. The decoder replaces invalid input without an error, so the result must encode to raw.
func (e Encoding) transcode(raw []byte) ([]byte, error) {
	// Lines that a shell appended to a UTF-16 file would decode as Chinese characters.
	if len(raw) > 2 && raw[len(raw)-1] == '\n' && bytes.IndexByte(raw, 0) < 0 && utf8.Valid(raw) {
		return nil, fmt.Errorf("UTF-8 appended to %s; %w", e, ErrEncoding)
	}
	const swappedBOM = 0xfffe
	line, err := forms[e].codec.NewDecoder().Bytes(raw)
	again, errAgain := forms[e].codec.NewEncoder().Bytes(line)
	if err != nil || errAgain != nil || !bytes.Equal(again, raw) || bytes.ContainsRune(line, swappedBOM) {
		return nil, fmt.Errorf("invalid or truncated %s; %w", e, ErrEncoding)
	}
	return line, nil
}
