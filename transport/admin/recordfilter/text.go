package recordfilter

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"regexp"
	"regexp/syntax"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

const (
	escapeLevelsMax = 3   // JSON in a string of JSON is escaped again
	regexSizeMax    = 500 // instructions, each of which may run for every byte
)

// ErrRegexSize marks a regular expression that would take too long for each byte.
var ErrRegexSize = errors.New("the regular expression is too large")

// Unescaping returns a test that also holds if test holds after JSON escapes, such as \u00e9 and \/, are replaced. The
// result is for one goroutine.
func Unescaping(test func([]byte) bool) func([]byte) bool {
	var buffers [escapeLevelsMax][]byte
	return func(data []byte) bool {
		for level := 0; !test(data); level++ {
			if level == escapeLevelsMax || bytes.IndexByte(data, '\\') < 0 {
				return false
			}
			buffers[level] = appendUnescaped(buffers[level][:0], data)
			data = buffers[level]
		}
		return true
	}
}

// appendUnescaped keeps what is not a valid escape.
func appendUnescaped(out, data []byte) []byte {
	for {
		at := bytes.IndexByte(data, '\\')
		if at < 0 || at == len(data)-1 {
			return append(out, data...)
		}
		out, data = append(out, data[:at]...), data[at:]
		r, size := codeUnit(data), 6
		if pair := utf16.DecodeRune(r, codeUnit(data[min(size, len(data)):])); pair != utf8.RuneError {
			r, size = pair, 12
		} else if i := strings.IndexByte(`"\/bfnrt`, data[1]); i >= 0 {
			r, size = rune("\"\\/\b\f\n\r\t"[i]), 2
		} else if r < 0 {
			r, size = '\\', 1
		}
		out, data = utf8.AppendRune(out, r), data[size:]
	}
}

// codeUnit returns the value of \uXXXX at the start of data, or -1.
func codeUnit(data []byte) rune {
	if len(data) >= 6 && data[0] == '\\' && data[1] == 'u' {
		if n, err := strconv.ParseUint(string(data[2:6]), 16, 16); err == nil {
			return rune(n)
		}
	}
	return -1
}

// Regex returns the test of a regular expression of bounded size. The test is false once ctx has ended, also within a
// large value, which could otherwise take minutes.
func Regex(ctx context.Context, pattern string) (func([]byte) bool, error) {
	parsed, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return nil, err
	}
	if program, err := syntax.Compile(parsed.Simplify()); err != nil || len(program.Inst) > regexSizeMax {
		return nil, ErrRegexSize
	}
	re := regexp.MustCompile(pattern)
	prefix, _ := re.LiteralPrefix()
	return func(b []byte) bool {
		if len(b) <= 1<<20 {
			return ctx.Err() == nil && re.Match(b)
		}
		return bytes.Contains(b, []byte(prefix)) && re.MatchReader(runes{ctx, bytes.NewReader(b)})
	}, nil
}

type runes struct {
	ctx context.Context
	in  *bytes.Reader
}

func (r runes) ReadRune() (rune, int, error) {
	c, size, err := r.in.ReadRune()
	return c, size, cmp.Or(r.ctx.Err(), err)
}
