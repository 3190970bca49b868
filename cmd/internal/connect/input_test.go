package connect

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
)

// Taken for text, the mark became a part of the name of a group or of a password, where nobody sees it.
func TestWhatWindowsSavesIsReadAlike(t *testing.T) {
	saved := func(text string) *shell.App {
		return &shell.App{Terminal: shell.Terminal{In: strings.NewReader("\ufeff" + text + "\r\n")}}
	}
	raw, _ := saved("g,t,0,1").FileOrInput("-")
	if rows, err := admin.ParseExported(raw, ""); err != nil || rows[0].Group != "g" {
		t.Errorf("offsets: %#v, %v", rows, err)
	}
	if config, _, err := definitionFile(saved(`{"name": "n"}`), "-"); err != nil || config["name"] != "n" {
		t.Errorf("a connector: %q, %v", config, err)
	}
	if password, err := shell.FirstLine(saved("secret").In, "-"); err != nil || password != "secret" {
		t.Errorf("a password: %q, %v", password, err)
	}
}
