// Package ssl builds crypto/tls configurations from Kafka's ssl.* settings, for listeners, connections between nodes,
// and clients.
//
// It decides what a key store and a trust store hold, whether they can be used, and which versions and cipher suites are spoken. It does not
// decide which listener speaks TLS: package config does.
//
//	Open     reads the stores that the settings name, and refuses what could not work: a file that is not there, a wrong password, a key that
//	         does not belong to its certificate, a certificate that expired. An *Invalid names the setting, what is wrong, and what to do.
//	Renew    reads them again when their files have changed. What cannot be used changes nothing: connections that are open go on in any case,
//	         and new ones get the certificate from before. A new trust store counts whatever is wrong with the key store.
//	Server   is the configuration of a listener, Client that of a connection to be made; both are as the files were read last.
//
// # Stores
//
// PEM is text with a key and its certificates, the key's own first. PKCS12 and JKS are keytool's formats, and are told
// apart by content, as in Java (keystore.type.compat). JCEKS is rejected with the command that converts it.
//
// # Non-obvious
//
//   - Go speaks TLS 1.3 with all of its three suites or not at all, so ssl.cipher.suites must name all
//     of them; otherwise TLS 1.2 is used.
//   - Clients resume no sessions: one that is no longer trusted since the trust store was replaced would be let in by what it showed before.
//   - ssl.client.auth without a trust store is refused. Java would take every certificate of any public authority.
//   - Of a key store that serves as a trust store, a key's own certificate is trusted, but not the CAs in its chain.
//   - What Java takes and this package leaves out (old versions, weak suites, unusable entries) is in Warnings.
//   - simulations/compat/security compares the package with Kafka's SslFactory.
//
// Source: DefaultSslEngineFactory, SslFactory; KIP-651 (PEM), KIP-684 (client certificates on SASL_SSL listeners).
package ssl
