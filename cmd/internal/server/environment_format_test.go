package server

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"software.sslmate.com/src/go-pkcs12"

	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/container"
	"github.com/troupe-broker/troupe/transport/ssl"
	"github.com/troupe-broker/troupe/transport/ssl/ssltest"
)

// readVariables also returns the warnings, or the text of the error.
func readVariables(environ ...string) (b *config.Broker, said string) {
	var d container.Deployment
	b, err := readSettings(hostOf(environ), "", environ, nil, &d)
	if err != nil {
		return nil, err.Error()
	}
	return b, fmt.Sprint(d.Warnings, b.Warnings())
}

func TestEachVariableIsReadInItsPlausibleFormat(t *testing.T) {
	const plain = "PlainLoginModule required "
	for name, c := range map[string]struct{ literal, escaped, refused []string }{
		"SSL_PRINCIPAL_MAPPING_RULES": {
			literal: []string{`RULE:^CN=(\w+),.*$/$1/`, `RULE:CN=(.*)\.x/$1/`, `RULE:CN=a\/b/a/`,
				`RULE:CN=(\w+)\\, (\w+)/$1/`, "RULE:CN=(\\d+)/$1/,\r\nDEFAULT\r\n"},
			escaped: []string{`RULE:CN=(\\w+)/$1/`, `RULE:CN=(.*)\\.x/$1/`, `RULE:CN=(.*)\\\\, x/$1/`,
				"RULE:a/b/,\\\n DEFAULT", `RULE:^CN=(.*)\$/\$1/`, `RULE\:CN\=(.*)/$1/`},
			refused: []string{`RULE:CN=(.*)\\, x/$1/`, `RULE:CN=(\\w+)\d/$1/`, `RULE:CN=((\\.|[^,])+).*/$1/`,
				"RULE:CN=(\\\\w+)/$1/,\nDEFAULT", "RULE:CN=(\\w+)/$1/,\\\nDEFAULT"},
		},
		"LISTENER_NAME_PLAINTEXT_SASL_KERBEROS_PRINCIPAL_TO_LOCAL_RULES": {
			literal: []string{`RULE:[1:$1](\w+)s/\d//`}, escaped: []string{`RULE:[1:$1](\\w+)s/\\d//`},
		},
		"SUPER_USERS": {
			literal: []string{`User:CN=Doe\, John,O=x`, `User:CORP\alice`, `User:CORP\tom`, `User:CORP\ulf`,
				`User:CN=CORP\\alice`, `User:CN=a\,O\=b`, "User:a;\nUser:b\n"},
			escaped: []string{`User:CN=Doe\\, John,O=x`, `User:CORP\\alice`, `User\:a`, `User:CN\=a`, `User:\u00e9`,
				`User:CN=CORP\\\\alice`, "User:a;\\\n User:b", `User:a;\nUser:b`},
			refused: []string{`User:CN=a\,O=b`, `User:CN=a\, b;User:CN=c\\, d`},
		},
		"SASL_JAAS_CONFIG": {
			literal: []string{plain + "\r\n user_a=\"hunter2\";\r\n", plain + `user_a="hunter2\\x";`,
				plain + `user_a="hunter2\"";`, plain + `user_a="hunter2\\";`, plain + "\nssl.key.password=hunter2;"},
			escaped: []string{plain + "\\\n user_a=\"hunter2\";", plain + `user_a="hunter2\\\\x";`,
				plain + `user_a=\"hunter2\";`, plain + `user_a="hunter2\\"";`, plain + `user_a="hunter2\\\"";`},
		},
		"SSL_KEYSTORE_KEY": {literal: []string{"-----BEGIN\nhunter2\n"}, escaped: []string{`-----BEGIN\nhunter2\n`}},

		"SSL_KEY_PASSWORD": {literal: []string{`hunter2\`, `hunter2\user`, `hunter2\x`, "hunter2${a:b}"}},
		"LISTENERS":        {literal: []string{"PLAINTEXT://:0,\nSASL_SSL://:0\n"}},
		"BROKER_RACK":      {escaped: []string{`a\b`, `a\\b`, "a\nssl.key.password=hunter2"}},

		"DELEGATION_TOKEN_SECRET_KEY": {escaped: []string{`hunter2\x`}},
	} {
		expect := func(text, want, format string) {
			b, said := readVariables("KAFKA_"+name+"="+text, "TROUPE_CONFIG_ENVIRONMENT_FORMAT="+format,
				"KAFKA_AUTHORIZER_CLASS_NAME="+config.StandardAuthorizer)
			got := "refused"
			if b != nil {
				got, _ = config.Find(b.Values().Static, environmentKey(name))
			}
			if got != want || strings.Contains(said, "hunter2") ||
				b == nil && !strings.Contains(said, "decides access") {
				t.Errorf("%s=%s as %s: got %s, want %s: %s", name, text, format, got, want, said)
			}
		}
		for _, text := range c.literal {
			expect(text, text, "auto")
		}
		for _, text := range c.escaped {
			parsed, _ := container.ReadText(name, text)
			expect(text, parsed.Value, "auto")
		}
		for _, text := range c.refused {
			expect(text, "refused", "auto")
			expect(text, text, "literal")
		}
	}
}

func TestDoubtfulVariablesStartWithAWarning(t *testing.T) {
	for variables, want := range map[string]string{
		`KAFKA_BROKER_RACK=a\\b`:                  `literally it is 'a\\b', and as properties text 'a\b'`,
		"KAFKA_BROKER_RACK=a|KAFKA_broker_rack=b": "both set broker.rack",
		"KAFKA_SSL_KEY_PASSWORD=x${a:b}y":         "used literally",

		"KAFKA_SOME_TOOL=a\nnum.io.threads=5|KAFKA_HOME=C:\\users\\": "further lines set num.io.threads",
		"KAFKA_LISTENER_NAME_GONE_SASL_KERBEROS_SERVICE_NAME=kafka":  "no listener GONE",

		"KAFKA_LISTENERS=A_B://:0|" + protocolMap + "A_B:SSL|KAFKA_LISTENER_NAME_A_B_SSL_CLIENT_AUTH=none": "A__B",
	} {
		b, said := readVariables(strings.Split(variables, "|")...)
		if b == nil || !strings.Contains(said, want) {
			t.Errorf("%q: %s", variables, said)
		}
	}
}

func TestTheReadingThatOpensTheKeyStoreApplies(t *testing.T) {
	own := ssltest.SelfSigned(t, "broker")
	for _, c := range [][2]string{{`a\b`, `a\b`}, {`a\b`, `ab`}, {`a\\b`, `a\\b`}, {`a\\b`, `a\b`}} {
		written, actual := c[0], c[1] // both the password and the file's name
		store, err := pkcs12.Modern.Encode(own.TLS().PrivateKey, own.Leaf, nil, actual)
		dir := t.TempDir() + "/"
		if err == nil {
			err = os.WriteFile(dir+actual, store, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		b, said := readVariables("KAFKA_LISTENERS=SSL://:0", "KAFKA_SSL_KEYSTORE_LOCATION="+dir+written,
			"KAFKA_SSL_KEYSTORE_PASSWORD="+written, "KAFKA_LISTENER_NAME_SSL_SSL_KEY_PASSWORD="+written)
		if b == nil {
			t.Fatal(said)
		}
		_, err = ssl.Open(b.SSL(b.Listeners[0]), true)
		if err != nil || strings.Contains(said, "PASSWORD is read literally") != (written == actual) {
			t.Errorf("%s for %s: %v; %s", written, actual, err, said)
		}
	}
}
