package config

import (
	"strings"
	"testing"
	"unicode/utf8"
)

func TestExcerptsAreWholeWords(t *testing.T) {
	d := settingDoc{Doc: "Über " + strings.Repeat("lorem ipsum ", 9) + "the needle " + strings.Repeat("dolor sit ", 9), found: []string{"Needle"}}
	if got := d.excerpt(); !utf8.ValidString(got) || !strings.Contains(got, "the needle dolor") || !strings.HasPrefix(got, "…ipsum ") && !strings.HasPrefix(got, "…lorem ") || !strings.HasSuffix(got, "…") {
		t.Errorf("%q", got)
	}
	if got := (settingDoc{Doc: "short", found: []string{"short"}}).excerpt(); got != "short" {
		t.Errorf("%q", got)
	}
}
