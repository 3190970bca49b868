// Package kerberos implements SASL GSSAPI (RFC 4752) with Kerberos 5 (RFC 4121), for brokers and for clients.
//
//	client   AP-REQ: a service ticket, and an authenticator encrypted with its session key
//	broker   AP-REP                          only if the client requests mutual authentication
//	client   empty                           likewise
//	broker   signed offer: no security layer
//	client   signed choice of that offer
//
// Like Kafka, it authenticates only: records are protected by TLS or not at all. The broker never contacts the KDC.
//
// The library gokrb5 provides the cryptography, the message formats and the exchanges with the KDC. The checks of an
// AP-REQ, the replay cache and the reading of krb5.conf are here, because the library's cache is not atomic and its
// parser ignores include directives. The library panics on some short inputs, so every call into it recovers.
//
// # Invariants
//
//   - The user's name comes from the ticket, which the KDC encrypted, never from the authenticator or the client's
//     authorization ID.
//   - An authenticator is accepted at most once while the process runs. A full replay cache refuses new ones.
//   - The keytab and the ticket cache are read at every use, so replacing them needs no restart.
//   - No error contains key material.
//
// Source: RFC 4120 section 3.2.3; SaslServerAuthenticator, KerberosShortNamer, Krb5LoginModule.
package kerberos
