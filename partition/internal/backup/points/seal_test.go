package points

import (
	"bytes"
	"encoding/hex"
	"errors"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// sealed is "password" under the key "old". It was computed from docs/backup-format.md with another implementation.
const sealed = "5452450132fe216b5a1958173952bb1aba1432c085fc2c564df2c87c02a22a3359cbf4fa9b5a1f131310e2436dcf13e0"

func TestStoredCiphertextOpensWithAnyListedKey(t *testing.T) {
	data, _ := hex.DecodeString(sealed)
	if got := NewKeys([]string{"old", "new"}).Seal([]byte("password")); !bytes.Equal(got, data) {
		t.Errorf("sealed as %x", got)
	}
	if got, err := NewKeys([]string{"new", "old"}).Open(data); err != nil || string(got) != "password" {
		t.Errorf("%q, %v", got, err)
	}
	if _, err := NewKeys([]string{"new"}).Open(data); !errors.Is(err, ErrKey) {
		t.Errorf("with another key: %v", err)
	}
}

func TestChangedCiphertextNeverOpens(t *testing.T) {
	data, _ := hex.DecodeString(sealed)
	keys := NewKeys([]string{"old"})
	for i := range data {
		changed, want := slices.Clone(data), tiering.ErrCorrupt
		changed[i] ^= 2
		if i == len(sealMagic)-1 {
			want = tiering.ErrLaterFormat
		} else if len(sealMagic) <= i && i < nonceAt {
			want = ErrKey
		}
		if _, err := keys.Open(changed); !errors.Is(err, want) {
			t.Errorf("byte %d changed: %v", i, err)
		}
		if _, err := keys.Open(data[:i]); !errors.Is(err, tiering.ErrCorrupt) {
			t.Errorf("%d bytes: %v", i, err)
		}
	}
}
