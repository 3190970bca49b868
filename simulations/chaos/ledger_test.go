package chaos

import (
	"slices"
	"testing"
)

func TestAChangedValueIsNotIdentified(t *testing.T) {
	l := newAcks(2, 1)
	sent := value(1, 7)
	if id, ok := l.identify(sent); !ok || id != l.id(1, 7) {
		t.Fatalf("an intact value has the ID %d, %v", id, ok)
	}
	changed := [][]byte{nil, sent[:23], sent[:len(sent)-1], value(2, 7)}
	for i := 16; i < len(sent); i++ { // the bytes after the producer and the number
		v := slices.Clone(sent)
		v[i] ^= 1
		changed = append(changed, v)
	}
	for _, v := range changed {
		if id, ok := l.identify(v); ok {
			t.Errorf("%x was taken for record %d", v, id)
		}
	}
}
