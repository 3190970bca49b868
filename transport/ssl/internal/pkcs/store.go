package pkcs

import (
	"crypto/hmac"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf16"
)

// Object identifiers.
const (
	pkcs12        = rsadsi + "1.12."
	plainData     = rsadsi + "1.7.1"
	encryptedData = rsadsi + "1.7.6"
	friendlyName  = rsadsi + "1.9.20"
	localKeyID    = rsadsi + "1.9.21"
	x509Type      = rsadsi + "1.9.22.1"
	javaTrusted   = "2.16.840.1.113894.746875.1.1"
)

// Store is the content of a PKCS #12 file, in its order. Secrets and revocation lists are left out.
type Store struct {
	Keys, Certificates []Bag
}

// Bag is a key or a certificate.
type Bag struct {
	DER       []byte
	Alias, ID string // friendlyName and localKeyId, which a key shares with its certificate; may be empty
	Encrypted bool   // DER is for DecryptKey
	Trusted   bool   // keytool lists it as a trustedCertEntry
}

// ReadStore decrypts the certificates of a store, but not its keys. As in Java, a store's integrity is checked only if
// it has a MAC and there is a password.
func (r *Reader) ReadStore(der []byte, password string) (*Store, error) {
	file, err := parseSequence(der)
	if err != nil {
		return nil, err
	}
	if file.at(0).count() != 3 || file.at(1, 0).oid() != plainData {
		return nil, errors.New("it has another format")
	}
	content := file.at(1, 1, 0).octets()
	if mac := file.at(2); mac.tag != 0 && password != "" {
		if err := r.verify(mac, content, password); err != nil {
			return nil, err
		}
	}
	parts, err := parseSequence(content)
	if err != nil {
		return nil, err
	}
	s := &Store{}
	for _, part := range parts.children {
		var bags element
		switch part.at(0).oid() {
		case plainData:
			bags, err = parseSequence(part.at(1, 0).octets())
		case encryptedData:
			bags, err = r.decrypt(part.at(1, 0, 1, 1), part.at(1, 0, 1, 2).octets(), password)
		default:
			err = fmt.Errorf("encryption with a public key is %w", ErrUnsupported)
		}
		if err != nil {
			return nil, err
		}
		for _, bag := range bags.children {
			s.add(bag)
		}
	}
	return s, nil
}

func (r *Reader) verify(mac element, content []byte, password string) (err error) {
	algorithm, salt, rounds := mac.at(0, 0), mac.at(1).octets(), max(mac.at(2).count(), 1)
	digest := digests[algorithm.at(0).oid()]
	var key []byte
	switch {
	case digest != nil:
		if err = r.spend(salt, rounds); err == nil {
			key = pkcs12KDF(digest, forMAC, bmpForms(password)[0], salt, rounds, digest().Size())
		}
	case algorithm.at(0).oid() == pkcs5+"14": // PBMAC1
		if digest = hmacs[algorithm.at(1, 1, 0).oid()]; digest == nil {
			return unsupported(algorithm.at(1, 1))
		}
		key, err = r.derive(algorithm.at(1, 0), password, digest().Size())
		if err == nil && len(key) < 20 { // a short key could be guessed: RFC 9579, 9
			err = ErrCorrupt
		}
	default:
		err = unsupported(algorithm)
	}
	if err != nil {
		return err
	}
	h := hmac.New(digest, key)
	h.Write(content)
	if !hmac.Equal(h.Sum(nil), mac.at(0, 1).octets()) {
		return ErrPassword
	}
	return nil
}

func (s *Store) add(e element) {
	var bag Bag
	for _, attribute := range e.at(2).children {
		value := attribute.at(1, 0).octets()
		switch attribute.at(0).oid() {
		case friendlyName:
			units := make([]uint16, len(value)/2)
			for i := range units {
				units[i] = binary.BigEndian.Uint16(value[2*i:])
			}
			bag.Alias = string(utf16.Decode(units))
		case localKeyID:
			bag.ID = string(value)
		case javaTrusted:
			bag.Trusted = true
		}
	}
	switch kind, value := e.at(0).oid(), e.at(1, 0); {
	case kind == pkcs12+"10.1.1", kind == pkcs12+"10.1.2":
		bag.DER, bag.Encrypted = value.raw, kind == pkcs12+"10.1.2"
		s.Keys = append(s.Keys, bag)
	case kind == pkcs12+"10.1.3" && value.at(0).oid() == x509Type:
		bag.DER = value.at(1, 0).octets()
		s.Certificates = append(s.Certificates, bag)
	}
}

// CertificateOf returns the index of the certificate that the attributes assign to a key, or -1. Without attributes,
// the first certificate belongs to the only key.
func (s *Store) CertificateOf(key Bag) int {
	sameID := func(c Bag) bool { return key.ID != "" && c.ID == key.ID }
	sameAlias := func(c Bag) bool { return key.Alias != "" && strings.EqualFold(c.Alias, key.Alias) }
	for _, fits := range []func(Bag) bool{func(c Bag) bool { return sameID(c) && sameAlias(c) }, sameID, sameAlias} {
		if i := slices.IndexFunc(s.Certificates, fits); i >= 0 {
			return i
		}
	}
	if len(s.Keys) == 1 && key.ID == "" && len(s.Certificates) > 0 && s.Certificates[0].ID == "" {
		return 0
	}
	return -1
}
