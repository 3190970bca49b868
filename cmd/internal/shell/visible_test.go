package shell

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/transport/admin/display"
)

func TestWhatTerminalsObeyIsShownAndNotDone(t *testing.T) {
	for _, c := range []struct{ text, want string }{
		{"orders", "orders"}, {"Bestellungen für 日本 😀", "Bestellungen für 日本 😀"}, {`a\b`, `a\b`}, {"", ""},
		{"evil\x1b]0;PWNED\x07", `evil\x1b]0;PWNED\a`}, {"a\r\nb\tc", `a\r\nb\tc`}, {"a\u009b2J", `a\u009b2J`}, {"a\u202eb", `a\u202eb`}, {"a\xffb", `a\xffb`}, {"\x00\x7f", `\x00\x7f`},
	} {
		if got := display.Visible(c.text); got != c.want {
			t.Errorf("%q: %q", c.text, got)
		}
		var b bytes.Buffer
		if err := WriteTable(&b, textTable{{"NAME", "NEXT"}, {c.text, "x"}}); err != nil || !strings.Contains(b.String(), c.want) || strings.Count(b.String(), "\n") != 2 {
			t.Errorf("%q in a table: %q, %v", c.text, b.String(), err)
		}
		raw, err := display.JSON(c.text)
		var back string
		if err != nil || json.Unmarshal(raw, &back) != nil || back != strings.ToValidUTF8(c.text, "\ufffd") || display.Visible(string(raw)) != string(raw) {
			t.Errorf("%q in JSON: %q, %q, %v", c.text, raw, back, err)
		}
	}
}

type textTable [][]string

func (t textTable) Table() [][]string { return t }
