package textfile

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
)

func streamed(in io.Reader) (text string, err error) {
	for lines := NewLines("f", in, 64); ; {
		line, err := lines.Next()
		if err != nil {
			return text, err
		}
		text += string(line) + "\n"
	}
}

func TestVariantsGiveTheCleanText(t *testing.T) {
	const clean = "a=grün\n\n 上😀\ufffd\u0d0a\u00a0\nlast\n"
	for _, e := range []encoding.Encoding{
		unicode.UTF8, unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM),
		unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM),
	} {
		for _, ending := range []string{"\n", "\r\n", "\r", "\r\n" + bom} {
			text := strings.ReplaceAll(clean, "\n", ending)
			for _, text := range []string{text, bom + text} {
				data, _ := e.NewEncoder().Bytes([]byte(text))
				got, err := Decode("f", data)
				if e != unicode.UTF8 && !strings.HasPrefix(text, bom) {
					if !errors.Is(err, ErrEncoding) {
						t.Errorf("Decode(%q) = %q, %v", data, got, err)
					}
				} else if got != clean || err != nil {
					t.Errorf("Decode(%q) = %q, %v", data, got, err)
				}
			}
			for _, text := range []string{text, strings.TrimSuffix(text, ending)} {
				data, _ := e.NewEncoder().String(bom + text)
				for _, in := range []io.Reader{strings.NewReader(data), iotest.OneByteReader(strings.NewReader(data))} {
					if got, err := streamed(in); got != clean || err != io.EOF {
						t.Errorf("lines of %q = %q, %v", data, got, err)
					}
				}
			}
		}
	}
}

func TestErrorsNameFileLineAndCause(t *testing.T) {
	for data, want := range map[string]string{
		"a\r\ngr\xfcn":                  "f: line 2: not UTF-8",
		"a\n\xff\xfeb\x00\n\x00":        "f: line 2: NUL byte (UTF-16",
		"a\nb\x00c\x00\n\x00":           "f: line 2: NUL byte (UTF-16",
		"\xff\xfea\x00\n\x00b":          "f: line 2: invalid or truncated UTF-16LE",
		"\xff\xfe\x3d\xd8a\x00":         "f: line 1: invalid or truncated UTF-16LE",
		"\xff\xfea\x00\n\x00b=true\r\n": "f: line 2: UTF-8 appended",
		"\xff\xfe\x00\x00a\x00\x00\x00": "f: line 1: NUL byte",
		"\x00\x00\xfe\xff\x00\x00\x00a": "f: line 1: NUL byte",
	} {
		_, whole := Decode("f", []byte(data))
		_, stream := streamed(strings.NewReader(data))
		for _, err := range []error{whole, stream} {
			if !errors.Is(err, ErrEncoding) || !strings.HasPrefix(err.Error(), want) {
				t.Errorf("%q: %v, want %s", data, err, want)
			}
		}
	}
}

func TestLinesAreNeverTruncated(t *testing.T) {
	for _, rest := range []io.Reader{iotest.ErrReader(io.ErrClosedPipe), strings.NewReader(strings.Repeat("x", 64))} {
		if got, err := streamed(io.MultiReader(strings.NewReader("a\nb"), rest)); got != "a\n" || err == io.EOF {
			t.Errorf("%q, %v", got, err)
		}
	}
}
