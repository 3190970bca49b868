package postgres

import (
	"testing"
)

func FuzzChange(f *testing.F) {
	f.Add([]byte("\x00\x00\x00\x01K\x00\x02t\x00\x00\x00\x011nN\x00\x02t\x00\x00\x00\x012u"))
	f.Fuzz(func(t *testing.T, message []byte) {
		var r changeReader
		if c, _ := r.read("u", message); len(c.Before)+len(c.After) > len(message) {
			t.Errorf("%d cells of %d bytes", len(c.Before)+len(c.After), len(message))
		}
	})
}
