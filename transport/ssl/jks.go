package ssl

import (
	"bytes"
	"crypto/sha1"
	"fmt"
	"slices"
	"strings"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"golang.org/x/text/encoding/charmap"
)

// jksKeys returns the key entries of a JKS store, by alias.
func (s store) jksKeys(content []byte) (out []keyEntry, err error) {
	entries, err := s.loadJKS(content)
	if err != nil {
		return nil, err
	}
	for _, alias := range entries.Aliases() {
		chain, err := entries.GetPrivateKeyEntryCertificateChain(alias)
		if err != nil {
			continue // a trusted certificate
		}
		entry := keyEntry{alias: alias}
		for _, link := range chain {
			entry.chain = append(entry.chain, link.Content)
		}
		entry.key, entry.err = s.decryptJKS(entries, alias)
		out = append(out, entry)
	}
	return out, nil
}

func (s store) decryptJKS(entries keystore.KeyStore, alias string) (key any, err error) {
	password, err := s.jksPassword(s.keyPassword())
	if err != nil {
		return nil, err
	}
	entry, err := entries.GetPrivateKeyEntry(alias, password)
	if isWrongDigest(err) {
		return nil, s.invalid(s.keyPassword(),
			fmt.Sprintf("the password does not decrypt key %q in %s", alias, s.location()),
			"set ssl.key.password to the key's password")
	} else if err != nil {
		return nil, s.unreadableJKS(fmt.Errorf("entry %q: %w", alias, err))
	}
	return s.parseKey(s.name("location"), entry.PrivateKey)
}

// jksTrusted returns what Java trusts in a JKS store: the trusted entries, and of each key's chain only the first
// certificate. Source: sun.security.validator.TrustStoreUtil.
func (s store) jksTrusted(content []byte) (trusted [][]byte, err error) {
	entries, err := s.loadJKS(content)
	if err != nil {
		return nil, err
	}
	marked, chained := false, false
	for _, alias := range entries.Aliases() {
		if entry, err := entries.GetTrustedCertificateEntry(alias); err == nil {
			trusted, marked = append(trusted, entry.Certificate.Content), true
		} else if chain, _ := entries.GetPrivateKeyEntryCertificateChain(alias); len(chain) > 0 {
			trusted, chained = append(trusted, chain[0].Content), chained || len(chain) > 1
		}
	}
	if chained && !marked {
		s.warnOfChainCAs()
	}
	return trusted, nil
}

// loadJKS parses a store. As in Java, its integrity is checked only if a password is configured.
func (s store) loadJKS(content []byte) (keystore.KeyStore, error) {
	entries := keystore.New(keystore.WithOrderedAliases(), keystore.WithCaseExactAliases())
	password, err := s.jksPassword(s.name("password"))
	if err != nil {
		return entries, err
	}
	reader := bytes.NewReader(content)
	err = entries.Load(reader, password)
	if isWrongDigest(err) && len(password) == 0 {
		digestAt := len(content) - reader.Len() - sha1.Size
		err = entries.Load(bytes.NewReader(withEmptyPasswordDigest(content[:digestAt])), password)
	}
	switch {
	case isWrongDigest(err):
		return entries, s.invalid(s.name("password"), "wrong password for "+s.location()+", or the file is corrupt",
			"keytool -list -keystore "+s.location()+" checks the password")
	case err != nil:
		return entries, s.unreadableJKS(err)
	}
	return entries, nil
}

// withEmptyPasswordDigest completes a store's entries with the digest of an empty password, since the library cannot
// skip its check.
func withEmptyPasswordDigest(entries []byte) []byte {
	const salt = "Mighty Aphrodite" // part of the format
	digest := sha1.Sum(slices.Concat([]byte(salt), entries))
	return slices.Concat(entries, digest[:])
}

// jksPassword encodes a password for the library, which widens each byte to one UTF-16 code unit.
func (s store) jksPassword(setting string) ([]byte, error) {
	password, err := charmap.ISO8859_1.NewEncoder().Bytes([]byte(s.value(setting)))
	if err != nil {
		return nil, s.invalid(setting, "JKS passwords with characters outside Latin-1 are not supported",
			"change it with keytool -storepasswd or -keypasswd")
	}
	return password, nil
}

// isWrongDigest recognizes the library's last check, for which it has no error value.
func isWrongDigest(err error) bool {
	return err != nil && strings.HasSuffix(err.Error(), "got invalid digest")
}

func (s store) unreadableJKS(err error) error {
	return s.invalid(s.name("location"), s.location()+" cannot be read as JKS: "+err.Error(),
		"keytool -list -keystore "+s.location()+" lists its contents")
}
