package cli

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/transport/admin"
)

// Taken for text, the mark became a part of the name of a group or of a password, where nobody sees it.
func TestWhatWindowsSavesIsReadAlike(t *testing.T) {
	saved := func(text string) *app {
		return &app{terminal: terminal{in: strings.NewReader("\ufeff" + text + "\r\n")}}
	}
	raw, _ := saved("g,t,0,1").fileOrInput("-")
	if rows, err := admin.ParseExported(raw, ""); err != nil || rows[0].Group != "g" {
		t.Errorf("offsets: %#v, %v", rows, err)
	}
	if config, _, err := saved(`{"name": "n"}`).definitionFile("-"); err != nil || config["name"] != "n" {
		t.Errorf("a connector: %q, %v", config, err)
	}
	if password, err := firstLine(saved("secret").in, "-"); err != nil || password != "secret" {
		t.Errorf("a password: %q, %v", password, err)
	}
}
