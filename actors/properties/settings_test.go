package properties

import (
	"fmt"
	"strings"
	"testing"
)

func TestSettings(t *testing.T) {
	for text, want := range map[string]string{
		"\xff\xfea\x00=\x001\x00\r\x00\n\x00":                "[{a 1}]",
		"\u00a0\u200ba\u00a0=\u00a01 \t\n\xa0# c\n\ufeffb=2": "[{a 1} {b 2}]",
		"# gr\xfcn\nb=grün":                                  "[{b grün}]",
		"b=grün\na=gr\xfcn":                                  "line 2: not UTF-8",
		"a=1\\  \nb=2\\u0020":                                "[{a 1 } {b 2 }]",
		"log.dirs=/\xfc\npeer.secret=\xfc":                   "[{log.dirs /\xfc} {peer.secret \xfc}]",
		"\na\u200bb=1":                                       "line 2: the key has the invisible character U+200B",
		"a=1\ufeffb=2":                                       "line 1: byte order mark",
		"a=1,\\ \n  2":                                       "line 1: white space after the backslash",
		`a=\uD83D\u0041`:                                     "half of a surrogate pair",
	} {
		if got := fmt.Sprint(Settings(text)); !strings.Contains(got, want) {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}
