package main

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"software.sslmate.com/src/go-pkcs12"

	"github.com/troupe-broker/troupe/simulations/process"
	"github.com/troupe-broker/troupe/transport/ssl/authority"
)

// secureUser is who the tests are with -secure: no super user, so that the authorizer decides about every request by a rule.
const secureUser, securePassword = "tester", "tester-secret"

// secured are brokers whose clients come by TLS and say who they are. The plaintext listener stays for what prepares the tests, and for tools that take no settings.
type secured struct {
	login, certified, unencrypted []string // addresses of the listeners SASL_SSL, SSL and SASL_PLAINTEXT, one of each broker
	dir                           string   // of certificates and settings
}

func (o *options) secured(dir string) *secured {
	return &secured{login: o.further(0), certified: o.further(1), unencrypted: o.further(2), dir: dir}
}

func (s *secured) file(name string) string { return filepath.Join(s.dir, name) }

// close makes the certificates, and gives the brokers the settings.
func (s *secured) close(brokers []process.Subject) error {
	ca, err := authority.New("suite", time.Now())
	if err != nil {
		return err
	}
	err = errors.Join(os.MkdirAll(s.dir, 0o700), os.WriteFile(s.file("ca.pem"), ca.Chain(), 0o600))
	for name, hosts := range map[string][]string{"broker": {"127.0.0.1"}, secureUser: nil} {
		issued, failed := ca.Issue(name, hosts, time.Now())
		if failed != nil {
			return failed
		}
		key, failed := issued.Private()
		err = errors.Join(err, failed, os.WriteFile(s.file(name+".pem"), append(key, issued.Chain()...), 0o600))
		if name == secureUser {
			err = errors.Join(err, s.encodeOtherwise(issued, ca))
		}
	}
	const login = "security.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-256\n"
	java := fmt.Sprintf(login+"ssl.truststore.type=PEM\nssl.truststore.location=%s\nsasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=%q password=%q;\n",
		s.file("ca.pem"), secureUser, securePassword)
	rd := fmt.Sprintf(login+"ssl.ca.location=%s\nsasl.username=%s\nsasl.password=%s\n", s.file("ca.pem"), secureUser, securePassword)
	rd += fmt.Sprintf("ssl.key.location=%s\nssl.certificate.location=%[1]s\nssl.key.password=%s\n", s.file(secureUser+".pem"), securePassword)
	for i, broker := range brokers {
		brokers[i] = broker.With(map[string]string{
			"listeners": "PLAINTEXT://" + broker.Addr + ",SASL_SSL://" + s.login[i] + ",SSL://" + s.certified[i] + ",SASL_PLAINTEXT://" + s.unencrypted[i], "sasl.enabled.mechanisms": "SCRAM-SHA-256,SCRAM-SHA-512",
			"ssl.keystore.type": "PEM", "ssl.keystore.location": s.file("broker.pem"), "ssl.truststore.type": "PEM", "ssl.truststore.location": s.file("ca.pem"),
			"ssl.client.auth": "required", "ssl.principal.mapping.rules": "RULE:^CN=(.*)$/$1/",
			"connections.max.reauth.ms": "10000", // so every test that takes longer has its clients log in again while they work
			"authorizer.class.name":     "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS",
		})
	}
	return errors.Join(err, os.WriteFile(s.file("java.properties"), []byte(java), 0o600), os.WriteFile(s.file("librdkafka.conf"), []byte(rd), 0o600))
}

// encodeOtherwise writes the certificates of a client as DER and PKCS#12, too.
func (s *secured) encodeOtherwise(client, ca *authority.Issued) error {
	store, err := pkcs12.Modern.Encode(client.Key, client.Leaf, []*x509.Certificate{ca.Leaf}, securePassword)
	return errors.Join(err, os.WriteFile(s.file(secureUser+".p12"), store, 0o600),
		os.WriteFile(s.file(secureUser+".der"), client.Leaf.Raw, 0o600), os.WriteFile(s.file("ca.der"), ca.Leaf.Raw, 0o600))
}

// rdEnvironment tells librdkafka's test 0097 where the certificates are, in each encoding that it tries.
func (s *secured) rdEnvironment() []string {
	client := s.file(secureUser)
	return []string{
		"SSL_password=" + securePassword, "SSL_pkcs=" + client + ".p12", "SSL_pub_der=" + client + ".der", "SSL_pub_pem=" + client + ".pem", "SSL_priv_pem=" + client + ".pem",
		"SSL_ca_der=" + s.file("ca.der"), "SSL_all_cas_pem=" + s.file("ca.pem"),
	}
}

// rdCertified are librdkafka's settings for the listener where a certificate says who a client is.
func (s *secured) rdCertified() []byte {
	return fmt.Appendf(nil, "bootstrap.servers=%s\nsecurity.protocol=SSL\nssl.ca.location=%s\nssl.key.location=%s\nssl.certificate.location=%[3]s\n",
		strings.Join(s.certified, ","), s.file("ca.pem"), s.file(secureUser+".pem"))
}

// everyoneMay is set by a suite whose tests make rules, and count them.
const everyoneMay = "allow.everyone.if.no.acl.found"

// admit makes the user and has the tests go to the listener with the login. Unless they make their own rules it gets one for every kind of resource.
func (s *secured) admit(ctx context.Context, t *target, ownRules bool) error {
	err := (door{}).admit(ctx, t, secureUser, securePassword)
	t.addr, t.secure = strings.Join(s.login, ","), s
	if err != nil || ownRules {
		return err
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(t.plain...))
	if err != nil {
		return err
	}
	defer cl.Close()
	made, err := kadm.NewClient(cl).CreateACLs(ctx, kadm.NewACLs().Allow("User:"+secureUser, "User:"+kgoUser).AllowHosts("*").
		Topics("*").Groups("*").TransactionalIDs("*").Clusters().ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpAll))
	for _, rule := range made {
		err = errors.Join(err, rule.Err)
	}
	return err
}

// with is a flag and the file of settings that a client needs; nothing if the broker is not secured.
func (t *target) with(flag, name string) []string {
	if t.secure == nil {
		return nil
	}
	return []string{flag, t.secure.file(name)}
}
