package points

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// Encrypted data is:
//
//	 0  4  "TRE" and the format version
//	 4  8  the ID of the key
//	12 12  the nonce: an HMAC-SHA-256 of the plaintext, so that it repeats only with the plaintext
//	24     the AES-256-GCM ciphertext and tag, which also covers the bytes before it
const (
	sealMagic           = "TRE\x01"
	nonceAt, sealHeader = 12, 24
)

// ErrKey marks data that was encrypted with a key which is not at hand.
var ErrKey = errors.New("wrong encryption key")

// Keys are those of backup.encryption.key. The first encrypts, and any decrypts.
type Keys []key

type key struct {
	id, mac []byte
	cipher  cipher.AEAD
}

// NewKeys derives keys from secrets, which must be random: nothing slows down guessing them.
func NewKeys(secrets []string) (keys Keys) {
	for _, secret := range secrets {
		derived, err := hkdf.Key(sha256.New, []byte(secret), nil, "troupe backup 1", 72)
		invariant.Check(err == nil, "deriving a key: %v", err)
		block, err := aes.NewCipher(derived[:32])
		invariant.Check(err == nil, "AES: %v", err)
		gcm, err := cipher.NewGCM(block)
		invariant.Check(err == nil, "GCM: %v", err)
		keys = append(keys, key{mac: derived[32:64], id: derived[64:], cipher: gcm})
	}
	return keys
}

// ID identifies the key that encrypts.
func (k Keys) ID() string { return hex.EncodeToString(k[0].id) }

// IDs identifies all of them, in order.
func (k Keys) IDs() (ids []string) {
	for i := range k {
		ids = append(ids, k[i:].ID())
	}
	return ids
}

// Using returns the key with an ID, or nothing.
func (k Keys) Using(id string) Keys {
	return slices.DeleteFunc(slices.Clone(k), func(one key) bool { return hex.EncodeToString(one.id) != id })
}

// Digest is the same for equal data, and tells nothing else about it.
func (k Keys) Digest(data []byte) []byte {
	mac := hmac.New(sha256.New, k[0].mac)
	mac.Write(data)
	return mac.Sum(nil)[:sealHeader-nonceAt]
}

// Seal encrypts data.
func (k Keys) Seal(data []byte) []byte {
	header := slices.Concat([]byte(sealMagic), k[0].id, k.Digest(data))
	return k[0].cipher.Seal(slices.Clone(header), header[nonceAt:], data, header)
}

// Open decrypts it. The error wraps ErrKey or tiering.ErrCorrupt, unless the format is a later one.
func (k Keys) Open(data []byte) ([]byte, error) {
	switch {
	case len(data) < sealHeader || string(data[:3]) != sealMagic[:3] || data[3] == 0:
		return nil, fmt.Errorf("%w: it is not encrypted data", tiering.ErrCorrupt)
	case data[3] > sealMagic[3]:
		return nil, fmt.Errorf("encryption format %d is %w", data[3], tiering.ErrLaterFormat)
	}
	id := data[len(sealMagic):nonceAt]
	i := slices.IndexFunc(k, func(one key) bool { return bytes.Equal(one.id, id) })
	if i < 0 {
		return nil, fmt.Errorf("%w: backup.encryption.key lacks the key with the ID %x", ErrKey, id)
	}
	plain, err := k[i].cipher.Open(nil, data[nonceAt:sealHeader], data[sealHeader:], data[:sealHeader])
	if err != nil {
		return nil, fmt.Errorf("%w: %w", tiering.ErrCorrupt, err)
	}
	return plain, nil
}
