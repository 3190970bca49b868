package s3

import (
	"fmt"
	"strings"
	"testing"
)

func TestOnlyJSONObjectsAreDecoded(t *testing.T) {
	const object = "\ufeff\"a\"\r\n \n\"\xfc\"\n"
	for extension, want := range map[string]string{".bin": object + "EOF", ".json": "a\nline 3: not UTF-8"} {
		r, got := &reader{}, ""
		if err := r.lines(strings.NewReader(object), extension, lineMax); err != nil {
			t.Fatal(err)
		}
		d, err := r.read()
		for ; err == nil; d, err = r.read() {
			if !r.blank {
				got += fmt.Sprintf("%s\n", d.Value)
			}
		}
		got += err.Error()
		if !strings.HasPrefix(got, want) {
			t.Errorf("%s: %q", extension, got)
		}
	}
}
