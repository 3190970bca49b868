package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/simulations/process"
	"github.com/troupe-broker/troupe/transport/ssl/authority"
)

// secureUser is who the tests are with -secure: no super user, so that the authorizer decides about every request by a rule.
const secureUser, securePassword = "tester", "tester-secret"

// secured is a broker whose clients come by TLS and say who they are. The plaintext listener stays for what prepares the tests, and for tools that take no settings.
type secured struct {
	login, certified, unencrypted string // addresses of the listeners SASL_SSL, SSL and SASL_PLAINTEXT
	dir                           string // of certificates and settings
}

func (s *secured) file(name string) string { return filepath.Join(s.dir, name) }

// close makes the certificates, and gives a broker the settings.
func (s *secured) close(broker process.Subject) (process.Subject, error) {
	ca, err := authority.New("suite", time.Now())
	if err != nil {
		return broker, err
	}
	err = errors.Join(os.MkdirAll(s.dir, 0o700), os.WriteFile(s.file("ca.pem"), ca.Chain(), 0o600))
	for name, hosts := range map[string][]string{"broker": {"127.0.0.1"}, secureUser: nil} {
		issued, failed := ca.Issue(name, hosts, time.Now())
		if failed != nil {
			return broker, failed
		}
		key, failed := issued.Private()
		err = errors.Join(err, failed, os.WriteFile(s.file(name+".pem"), append(key, issued.Chain()...), 0o600))
	}
	const login = "security.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-256\n"
	java := fmt.Sprintf(login+"ssl.truststore.type=PEM\nssl.truststore.location=%s\nsasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=%q password=%q;\n",
		s.file("ca.pem"), secureUser, securePassword)
	rd := fmt.Sprintf(login+"ssl.ca.location=%s\nsasl.username=%s\nsasl.password=%s\n", s.file("ca.pem"), secureUser, securePassword)
	return broker.With(map[string]string{
		"listeners": "PLAINTEXT://" + broker.Addr + ",SASL_SSL://" + s.login + ",SSL://" + s.certified + ",SASL_PLAINTEXT://" + s.unencrypted, "sasl.enabled.mechanisms": "SCRAM-SHA-256,SCRAM-SHA-512",
		"ssl.keystore.type": "PEM", "ssl.keystore.location": s.file("broker.pem"), "ssl.truststore.type": "PEM", "ssl.truststore.location": s.file("ca.pem"),
		"ssl.client.auth": "required", "ssl.principal.mapping.rules": "RULE:^CN=(.*)$/$1/",
		"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS",
	}), errors.Join(err, os.WriteFile(s.file("java.properties"), []byte(java), 0o600), os.WriteFile(s.file("librdkafka.conf"), []byte(rd), 0o600))
}

// everyoneMay is set by a suite whose tests make rules, and count them.
const everyoneMay = "allow.everyone.if.no.acl.found"

// admit makes the user and has the tests go to the listener with the login. Unless they make their own rules it gets one for every kind of resource.
func (s *secured) admit(ctx context.Context, t *target, ownRules bool) error {
	err := (door{}).admit(ctx, t, secureUser, securePassword)
	t.addr, t.secure = s.login, s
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

// securely is the list of a suite with what NAME-secure.txt says otherwise.
func securely(name string, list []expectation) ([]expectation, error) {
	otherwise, err := readExpected(name + "-secure")
	for _, e := range otherwise {
		list = append(slices.DeleteFunc(list, func(plain expectation) bool { return plain.test == e.test }), e)
	}
	return list, err
}

// with is a flag and the file of settings that a client needs; nothing if the broker is not secured.
func (t *target) with(flag, name string) []string {
	if t.secure == nil {
		return nil
	}
	return []string{flag, t.secure.file(name)}
}
