package ssl

import (
	"encoding/asn1"
	"errors"
	"fmt"
)

const (
	// roundsMax bounds how often a password is hashed for one key. Source: PKCS12KeyStore.MAX_ITERATION_COUNT in the JDK.
	roundsMax = 5_000_000
	// scryptRounds is what a unit of scrypt's N * r * p counts as. It takes 128 bytes of memory, too; so 40 MB are allowed, where OpenSSL allows 32 MiB.
	scryptRounds = 16
	// nestingMax is deeper than anything lies in PKCS #12.
	nestingMax = 32
)

// errDamaged is a store or a key that no password would open.
var errDamaged = errors.New("the data is corrupt")

// guarded calls open, which gives der to a library for PKCS #8 or #12. These hash the password as often as der says, for hours if it is damaged there, and
// panic at lengths that do not fit the cipher. A file that is read again must neither end a broker nor keep it from reading the next one.
func guarded(der []byte, open func() error) (err error) {
	if n := rounds(der, nestingMax); n > roundsMax {
		return fmt.Errorf("%w, or too expensive to decrypt: it requires %.0f password hash iterations, and the limit is %d", errDamaged, n, roundsMax)
	}
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: %v", errDamaged, p)
		}
	}()
	return open()
}

// rounds is the highest cost of a key in the values of der. Wherever a key is derived, its salt is followed by its cost: one number, or with PBKDF2 that and a
// length (RFC 8018, 7292), or the three factors of scrypt (RFC 7914). What is encrypted itself is not seen, and is guarded by the password.
func rounds(der []byte, levels int) (most float64) {
	var numbers []float64 // since a salt; nil: there was none
	for levels > 0 {
		var v asn1.RawValue
		var err error
		if der, err = asn1.Unmarshal(der, &v); err != nil {
			break
		}
		switch {
		case v.IsCompound:
			most, numbers = max(most, rounds(v.Bytes, levels-1)), nil
		case v.Tag == asn1.TagOctetString:
			if numbers = []float64{}; isSequence(v.Bytes) {
				most = max(most, rounds(v.Bytes, levels-1))
			}
		case v.Tag == asn1.TagInteger && numbers != nil:
			n := 0.0
			for _, digit := range v.Bytes[:min(len(v.Bytes), 16)] {
				n = n*256 + float64(digit)
			}
			if numbers = append(numbers, n); len(numbers) == 3 {
				most = max(most, scryptRounds*numbers[0]*numbers[1]*numbers[2])
			}
			most = max(most, numbers[0])
		}
	}
	return most
}

// isSequence reports whether b is one sequence and no more, which is how PKCS #12 wraps its parts. Other bytes are not looked into: of those that are encrypted,
// one key in some thousands would seem to have a salt and a cost.
func isSequence(b []byte) bool {
	var v asn1.RawValue
	rest, err := asn1.Unmarshal(b, &v)
	return err == nil && len(rest) == 0 && v.Tag == asn1.TagSequence
}
