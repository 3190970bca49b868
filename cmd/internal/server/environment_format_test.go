package server

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/container"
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

func TestKafkaVariablesArePropertiesText(t *testing.T) {
	const rules, users = "SSL_PRINCIPAL_MAPPING_RULES", "SUPER_USERS"
	const plain = "PlainLoginModule required "
	for _, c := range []struct{ name, text, want string }{
		{rules, `RULE:CN=(\\w+)/$1/`, `RULE:CN=(\w+)/$1/`},
		{rules, "RULE:a/b/,\\\n DEFAULT", "RULE:a/b/,DEFAULT"},
		{rules, `RULE:^CN=(.*)\$/\$1/`, `RULE:^CN=(.*)$/$1/`},
		{rules, `RULE\:CN\=(.*)/$1/`, `RULE:CN=(.*)/$1/`},
		{users, `User:CN=Doe\\, John,O=x`, `User:CN=Doe\, John,O=x`},
		{users, `User:CORP\\tom`, `User:CORP\tom`},
		{users, `User:\u00e9;\nUser:b`, "User:é;\nUser:b"},
		{"SASL_JAAS_CONFIG", plain + "\\\n " + `user_a=\"x\\\\y\";`, plain + `user_a="x\\y";`},
		{"SSL_KEYSTORE_KEY", `-----BEGIN\nx\n`, "-----BEGIN\nx\n"},
		{"BROKER_RACK", `a\b`, "ab"},
		{"BROKER_RACK", "a\nnum.io.threads=5", "a"},
	} {
		b, said := readVariables("KAFKA_"+c.name+"="+c.text, "KAFKA_AUTHORIZER_CLASS_NAME="+config.StandardAuthorizer)
		if b == nil {
			t.Errorf("%q: %s", c, said)
			continue
		}
		if got, _ := config.Find(b.Values().Static, environmentKey(c.name)); got != c.want {
			t.Errorf("%q: got %q", c, got)
		}
	}
}

func TestALostBackslashStopsTheStartIfItChangesAccessOrDirectories(t *testing.T) {
	for name, texts := range map[string][]string{
		"SSL_PRINCIPAL_MAPPING_RULES": {`RULE:^CN=(\w+),.*$/$1/`, `RULE:CN=(.*)\.x/$1/`, `RULE:CN=a\/b/a/`,
			`RULE:CN=(\\w+)\d/$1/`, `RULE:CN=a\\\.b/a/`, `RULE:CN=a\$b/a/`},
		"SUPER_USERS": {`User:CN=Doe\, John,O=x`, `User:CORP\alice`, `User:CORP\tom`, `User:CN=a\,O\=b`, `User:a\$1`},
		"LOG_DIRS":    {`/data\a`},

		"LISTENER_NAME_PLAINTEXT_SASL_KERBEROS_PRINCIPAL_TO_LOCAL_RULES": {`RULE:[1:$1](\w+)s/\d//`},
		"CONFIG_PROVIDERS_ENV_PARAM_ALLOWLIST_PATTERN":                   {`A\.*`},
	} {
		for _, text := range texts {
			b, said := readVariables("KAFKA_" + name + "=" + text)
			if b != nil || !strings.Contains(said, "KAFKA_"+name+" has a single backslash") {
				t.Errorf("%s=%s: %s", name, text, said)
			}
		}
	}
}

func TestRetiredSettingsInVariablesStopTheStart(t *testing.T) {
	for _, variable := range []string{"TROUPE_CONFIG_ENVIRONMENT_FORMAT=literal",
		"KAFKA_CONFIG_ENVIRONMENT_FORMAT=auto",
		"KAFKA_LISTENER_NAME_PLAINTEXT_SSL_CLIENT_CERTIFICATE_STRICT=false"} {
		b, said := readVariables(variable)
		if b != nil || strings.Count(said, "then delete this setting") != 1 {
			t.Errorf("%s: %s", variable, said)
		}
	}
}

func TestDoubtfulVariablesStartWithAWarning(t *testing.T) {
	for variables, want := range map[string]string{
		"KAFKA_BROKER_RACK=é":                     "Latin-1",
		"KAFKA_BROKER_RACK=a|KAFKA_broker_rack=b": "both set broker.rack",
		"KAFKA_SSL_KEY_PASSWORD=x${a:b}y":         "used literally",

		"KAFKA_LISTENERS=A_B://:0|" + protocolMap + "A_B:SSL|KAFKA_LISTENER_NAME_A_B_SSL_CLIENT_AUTH=none": "A__B",
	} {
		b, said := readVariables(strings.Split(variables, "|")...)
		if b == nil || !strings.Contains(said, want) {
			t.Errorf("%q: %s", variables, said)
		}
	}
}
