package ssl

import (
	"bytes"
	"crypto/tls"
	"encoding/asn1"
	"encoding/base64"
	"errors"
	"regexp"
	"strings"

	"github.com/troupe-broker/troupe/actors/textfile"
	"github.com/troupe-broker/troupe/transport/ssl/internal/pkcs"
)

// pemBlock finds a block whatever its white space, as Kafka does: in properties it may be one line (KIP-651), and in
// YAML indented. The groups are the type, the headers and the base64 text.
var pemBlock = regexp.MustCompile(`-+BEGIN\s*([A-Z0-9 ]+)-+\s*((?:[\w-]+:[^\n]*\n\s*)*)([\w/+=\s]*)-+END[A-Z0-9 ]*-+`)

type block struct {
	kind, headers string
	der           []byte
}

// blocks returns the parts of a PEM text whose type ends in a word. The name is that of its setting.
func (r *reader) blocks(name string, text []byte, kind string) (out []block, err error) {
	text = textfile.PEM(text)
	found := pemBlock.FindAllSubmatch(text, -1)
	if bytes.Count(text, []byte("-BEGIN")) > len(found) {
		r.partial = true
		r.warn(name, "ignoring an incomplete or corrupt PEM block", "check what writes the file")
	}
	for _, part := range found {
		b := block{kind: strings.TrimSpace(string(part[1])), headers: string(part[2])}
		if !strings.HasSuffix(b.kind, kind) {
			continue
		}
		encoded := strings.TrimRight(strings.Join(strings.Fields(string(part[3])), ""), "=")
		if b.der, err = base64.RawStdEncoding.DecodeString(encoded); err != nil {
			return nil, r.invalid(name, "a PEM block of type "+b.kind+" is not base64", "use an intact copy")
		}
		out = append(out, b)
	}
	return out, nil
}

// certificates returns those in a PEM text; there is at least one.
func (r *reader) certificates(name string, text []byte) (out [][]byte, err error) {
	found, err := r.blocks(name, text, "CERTIFICATE")
	if err != nil {
		return nil, err
	}
	for _, b := range found {
		var first asn1.RawValue // in a TRUSTED CERTIFICATE, OpenSSL's trust settings follow
		if _, err := asn1.Unmarshal(b.der, &first); err != nil {
			return nil, r.unparsed(name, err)
		}
		out = append(out, first.FullBytes)
	}
	if len(out) == 0 {
		return nil, r.invalid(name, "no certificate found", "provide PEM with -----BEGIN CERTIFICATE-----")
	}
	return out, nil
}

// pair reads a certificate with those of its CAs, and its key. The names are of the settings that gave the two texts.
func (r *reader) pair(chainName, keyName string, chain, key []byte) (_ []tls.Certificate, err error) {
	var entry keyEntry
	if entry.chain, err = r.certificates(chainName, chain); err != nil {
		return nil, err
	}
	if _, err := newReader(r.Settings).pool(chainName, entry.chain); err != nil {
		return nil, err
	}
	entry.key, entry.err = r.key(keyName, key)
	c, err := r.assemble(keyName, entry)
	if err != nil {
		return nil, err
	}
	return []tls.Certificate{c}, nil
}

// key reads the private key in a PEM text.
func (r *reader) key(name string, text []byte) (any, error) {
	const password = "ssl.key.password"
	found, err := r.blocks(name, text, "PRIVATE KEY")
	if err != nil {
		return nil, err
	} else if len(found) != 1 {
		return nil, r.invalid(name, "expected one private key, found "+[]string{"none", "", "several"}[min(len(found), 2)],
			"provide PEM with one -----BEGIN PRIVATE KEY-----")
	}
	b := found[0]
	switch {
	case strings.Contains(b.headers, "DEK-Info"):
		return nil, r.invalid(name, "the key uses insecure legacy encryption",
			"convert it: openssl pkcs8 -topk8 -in KEY -out NEW")
	case b.kind != "ENCRYPTED PRIVATE KEY":
		return r.parseKey(name, b.der)
	case r.value(password) == "":
		return nil, r.invalid(name, "the key is encrypted", "set its password in "+password)
	}
	der, err := r.pkcs.DecryptKey(b.der, r.value(password))
	if errors.Is(err, pkcs.ErrPassword) {
		return nil, r.invalid(password, "the password does not decrypt the key",
			"check the password with openssl pkey -in FILE -noout")
	} else if err != nil {
		return nil, r.undecrypted(name, err)
	}
	return r.parseKey(name, der)
}
