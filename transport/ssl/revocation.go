package ssl

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
)

// revoked has the certificates that the revocation lists in a trust store name, with the key ID of each list's issuer.
// A list is as trusted as the rest of the store, so its signature and its date of expiry do not matter.
type revoked map[issued][]byte

// issued identifies a certificate.
type issued struct{ issuer, serial string }

// revocations reads the lists in a PEM text.
func (r *reader) revocations(name string, text []byte) (revoked, error) {
	lists, err := r.blocks(name, text, "CRL")
	if err != nil {
		return nil, err
	}
	all := revoked{}
	for _, b := range lists {
		list, err := x509.ParseRevocationList(b.der)
		if err != nil {
			return nil, r.invalid(name, "cannot read a certificate revocation list: "+err.Error(),
				"use an intact CRL of version 2")
		}
		for _, entry := range list.RevokedCertificateEntries {
			all[issued{string(list.RawIssuer), entry.SerialNumber.String()}] = list.AuthorityKeyId
		}
	}
	return all, nil
}

// check refuses a peer whose certificate, or that of one of its CAs, is revoked.
func (all revoked) check(state tls.ConnectionState) error {
	for _, c := range slices.Concat(state.PeerCertificates, slices.Concat(state.VerifiedChains...)) {
		key, listed := all[issued{string(c.RawIssuer), c.SerialNumber.String()}]
		if listed && (key == nil || c.AuthorityKeyId == nil || bytes.Equal(key, c.AuthorityKeyId)) {
			err := fmt.Errorf("the certificate of %s is revoked", Name(c))
			return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
		}
	}
	return nil
}

// enforce adds the check to a configuration.
func (all revoked) enforce(c *tls.Config) {
	if len(all) == 0 {
		return
	}
	verify := c.VerifyConnection
	c.VerifyConnection = func(state tls.ConnectionState) error {
		if err := all.check(state); err != nil || verify == nil {
			return err
		}
		return verify(state)
	}
}

// CheckRevoked returns an error if the trust store now revokes the certificate of an open connection.
func (s *Stores) CheckRevoked(state tls.ConnectionState) error {
	return s.current.Load().revoked.check(state)
}
