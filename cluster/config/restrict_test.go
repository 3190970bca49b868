package config

import (
	"errors"
	"regexp"
	"strings"
	"testing"
)

// What somebody counts on and would not get stops the start, and is refused over the wire: as it is, and for one listener.
func TestWhatRestrictsAndCannotBeHonouredIsRefused(t *testing.T) {
	for _, c := range []struct {
		key, value string
		refused    bool
	}{
		{"authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer", false},
		{"authorizer.class.name", "com.example.Authorizer", true},
		{"authorizer.class.name", "", false},
		{"super.users", "admin", true},
		{"super.users", "", false},
		{"allow.everyone.if.no.acl.found", "false", false},
		{"allow.everyone.if.no.acl.found", "true", false},
		{"ssl.client.auth", "required", false},
		{"ssl.engine.factory.class", "com.example.Factory", true},
		{"listener.name.external.max.connections", "10", true},
		{"listener.name.external.max.connection.creation.rate", "10", true},
		{"principal.builder.class", "com.example.Builder", true},
		{"listener.name.external.principal.builder.class", "com.example.Builder", true},
		{"sasl.server.callback.handler.class", "com.example.Handler", true},
		{"listener.name.external.scram-sha-256.sasl.server.callback.handler.class", "com.example.Handler", true},
		{"listener.name.external.oauthbearer.sasl.server.callback.handler.class",
			"org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler", false},
		{"sasl.oauthbearer.jwt.validator.class", "com.example.Validator", true},
		{"listener.name.external.oauthbearer.sasl.oauthbearer.jwt.validator.class", "com.example.Validator", true},
		{"listener.name.external.sasl.oauthbearer.jwt.validator.class",
			"org.apache.kafka.common.security.oauthbearer.ClientJwtValidator", true},
		{"sasl.oauthbearer.jwt.validator.class", "org.apache.kafka.common.security.oauthbearer.BrokerJwtValidator",
			false},
		{"principal.builder.class", "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder",
			false},
		{"security.providers", "com.example.ProviderCreator", true},
		{"client.quota.callback.class", "com.example.Quotas", true},
		{"create.topic.policy.class.name", "com.example.Policy", true},
		{"alter.config.policy.class.name", "com.example.Policy", true},
		{"cordoned.log.dirs", "/data", true},
		{"cordoned.log.dirs", "*", false},
		{"group.coordinator.rebalance.protocols", "classic", true},
		{"group.coordinator.rebalance.protocols", "classic,consumer,share", false},
		{"process.roles", "controller", true},
		{"process.roles", "broker", true},
		{"process.roles", "broker,controller", false},
		{"controller.quorum.voters", "1@localhost:9093", false},
		{"controller.quorum.bootstrap.servers", "a:9093,b:9093", true},
		{"controller.quorum.bootstrap.servers", "localhost:9093", false},
		{"max.connections.per.ip.overrides", "gateway.example:7", false},
		{"max.connections.per.ip.overrides", "192.0.2.300:7", true},
		{"max.connections.per.ip.overrides", "gateway.example:-1", true},
		{"max.connections.per.ip.overrides", "gateway.example", true},
		{"max.connections.per.ip.overrides", "192.0.2.1:7,[2001:db8::1]:8", false},
		{"zookeeper.connect", "zk1:2181,zk2:2181/kafka", true},
		{"zookeeper.connect", "localhost:2181/kafka", false},
		{"zookeeper.connect", "[::1]:2181", false},
		{"zookeeper.session.timeout.ms", "6000", true}, // gone, and passed over by whoever reads files
		{"host.name", "127.0.0.1", true},
		{"host.name", "0.0.0.0", false},
		{"quota.producer.default", "1000", true},
		{"quota.consumer.default", "9223372036854775807", false},
		{"config.providers", "file", false},
		{"listener.name.EXTERNAL.sasl.enabled.mechanisms", "SCRAM-SHA-256", true},
		{"listener.name.external.SCRAM-SHA-256.connections.max.reauth.ms", "5", true},
		{"listener.name.external.scram-sha-25.connections.max.reauth.ms", "5", true},
		{"listener.name.external.scram-sha-256.connections.max.reauth.ms", "5", false},
		{"num.io.threads", "16", false},
		{"ssl.keystore.password", "secret", false},
	} {
		err := ValidateBroker(c.key, c.value)
		if (err != nil) != c.refused {
			t.Errorf("%s=%s: %v", c.key, c.value, err)
		}
		if k, ok := BrokerKey(c.key); ok && k.Update == ClusterWide {
			if err := ValidateDynamicBroker(c.key, c.value, true); (err != nil) != c.refused {
				t.Errorf("%s=%s over the wire: %v", c.key, c.value, err)
			}
		}
		var invalid *Invalid
		if err != nil && (!errors.As(err, &invalid) || !strings.Contains(err.Error(), c.key) && !strings.Contains(err.Error(), invalid.Key)) {
			t.Errorf("%s=%s: %v does not name the key", c.key, c.value, err)
		}
	}
}

// A new key has to say what it does: whoever adds one that has no effect and sounds like a restriction must say why it is none.
func TestKeysThatSoundLikeARestrictionHaveAnEffect(t *testing.T) {
	harmless := map[string]string{
		"metrics.recording.level": "", "ssl.key.password": "opens a key that nobody uses",
		"security.inter.broker.protocol": "refused where other brokers are reached in plaintext", "security.providers": "classes of Java", "unstable.api.versions.enable": "opens more",
	}
	for _, k := range BrokerKeys() {
		if k.Effect() != NoEffect {
			continue
		}
		if _, ok := harmless[k.Name]; ok {
			continue
		}
		for _, word := range []string{"acl", "auth", "policy", "users", "cordon", "max.connections", "max.size"} {
			if strings.Contains(k.Name, word) && !strings.HasPrefix(k.Name, "sasl.oauthbearer.") {
				t.Errorf("%s has no effect, and sounds like %q", k.Name, word)
			}
		}
	}
}

func broker(t *testing.T, pairs ...string) *Broker {
	t.Helper()
	b, err := NewBroker(Values{Static: entries(pairs...)})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// Every file of Kafka's names a listener for controllers, often without any security.
func TestListenersOfControllersAreNotForClients(t *testing.T) {
	b := broker(t, "process.roles", "broker,controller", "node.id", "1", "controller.quorum.voters", "1@localhost:9093", "controller.listener.names", "controller",
		"listeners", "CLIENT://broker.example:9092,CONTROLLER://:9093", "inter.broker.listener.name", "CLIENT",
		"advertised.listeners", "CLIENT://broker.example:9092,CONTROLLER://broker.example:9093", "listener.security.protocol.map", "CLIENT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
		"sasl.enabled.mechanisms", "SCRAM-SHA-256")
	if len(b.Listeners) != 1 || b.Listeners[0].Name != "CLIENT" || len(b.NotServed) != 1 || len(b.Advertised) != 1 || b.Advertised[0].Name != "CLIENT" {
		t.Errorf("served %v, not %v, advertised %v", b.Listeners, b.NotServed, b.Advertised)
	}
	if w := b.Warnings(); len(w) == 0 || !strings.Contains(w[0].Text, "CONTROLLER://:9093 is not opened") {
		t.Errorf("%v", w)
	}
	if _, err := NewBroker(Values{Static: entries("listeners", "CONTROLLER://:9093", "controller.listener.names", "CONTROLLER", "listener.security.protocol.map", "CONTROLLER:PLAINTEXT")}); err == nil {
		t.Error("a broker without listeners for clients starts")
	}
	b = broker(t, "listeners", "A://:1,B://:2", "control.plane.listener.name", "B", "listener.security.protocol.map", "A:PLAINTEXT,B:PLAINTEXT")
	if len(b.Listeners) != 1 || b.Listeners[0].Name != "A" {
		t.Errorf("served %v", b.Listeners)
	}
}

func TestAListenerWithAHostAdvertisesIt(t *testing.T) {
	for _, c := range []struct{ listeners, advertised, want string }{
		{"PLAINTEXT://broker.example:9092", "", "PLAINTEXT://broker.example:9092"},
		{"PLAINTEXT://[2001:db8::1]:9092", "", "PLAINTEXT://[2001:db8::1]:9092"},
		{"PLAINTEXT://:9092", "", ""},
		{"PLAINTEXT://0.0.0.0:9092", "", ""},
		{"PLAINTEXT://[::]:9092", "", ""},
		{"PLAINTEXT://[::ffff:0.0.0.0]:9092", "", ""},
		{"PLAINTEXT://broker.example:0", "", "PLAINTEXT://broker.example:0"},
		{"A://a.example:1,B://:2", "", "A://a.example:1"},
		{"PLAINTEXT://10.0.0.1:9092", "PLAINTEXT://public.example:9999", "PLAINTEXT://public.example:9999"},
	} {
		b := broker(t, "listeners", c.listeners, "advertised.listeners", c.advertised, "listener.security.protocol.map", "A:PLAINTEXT,B:PLAINTEXT")
		got := ""
		for _, l := range b.Advertised {
			got += l.String()
		}
		if got != c.want {
			t.Errorf("%s, %q: %s is advertised", c.listeners, c.advertised, got)
		}
	}
}

func TestForeignKeysAreToldFromMisspeltOnes(t *testing.T) {
	for name, foreign := range map[string]bool{
		"confluent.support.metrics.enable": true, "confluent.license.topic.replication.factor": true, "kafka.rest.enable": true, "my.plugin.url": true,
		"log.retention.houres": false, "lisetners": false, "num_partitions": false, "listeners.": false, "authorizer.class": false, "nmu.io.threads": false,
		"ssl.client.authentication": false, "listener.name.a.oauth.valid.issuer.uri": false, "durability": false, "retention.ms": false,
	} {
		if got := Foreign(name); got != foreign {
			t.Errorf("%s: foreign is %v", name, got)
		}
	}
}

func TestOneNodeIsSaidAtStart(t *testing.T) {
	var all string
	for _, w := range broker(t, "default.replication.factor", "3", "min.insync.replicas", "2", "listener.name.a.socket.request.max.bytes", "5").Warnings() {
		all += w.Text + "\n"
	}
	for _, want := range []string{"default.replication.factor=3", "min.insync.replicas=2", "listener.name.a.socket.request.max.bytes"} {
		if !strings.Contains(all, want) {
			t.Errorf("%s is not said:\n%s", want, all)
		}
	}
}

// What is refused together, not key by key.
func TestANodeThatWouldBeAnotherDoesNotStart(t *testing.T) {
	for _, c := range []struct {
		what  string
		pairs []string
		want  string // part of the error, empty for none
	}{
		{"the only voter is another node", []string{"node.id", "2", "controller.quorum.voters", "1@a:9093"}, "does not list this node"},
		{"voters without peer settings", []string{"controller.quorum.voters", "1@a:1,2@b:1"}, "separate clusters"},
		{"the only voter is this node", []string{"node.id", "2", "controller.quorum.voters", "2@a:9093"}, ""},
		{"by its older name", []string{"broker.id", "3", "controller.quorum.voters", "3@a:9093"}, ""},
		{"certificates without TLS", []string{"listeners", "PLAINTEXT://:1", "ssl.client.auth", "required"}, "no client certificate is requested"},
		{"certificates beside a login", []string{"listeners", "SASL_SSL://:1", "ssl.client.auth", "requested"}, "listener.name.<listener>.ssl.client.auth"},
		{"certificates of clients", []string{"listeners", "SSL://:1,SASL_SSL://:2", "ssl.client.auth", "required"}, ""},
		{"certificates of controllers", []string{"listeners", "PLAINTEXT://:1,SSL://:2", "controller.listener.names", "SSL", "ssl.client.auth", "required"}, "no client certificate is requested"},
		{"certificates of nodes", []string{"peer.listeners", "a:1", "peer.security.protocol", "SSL", "ssl.client.auth", "required"}, ""},
		{"nodes in plaintext that are believed to speak TLS", []string{"peer.listeners", "a:1", "security.inter.broker.protocol", "SSL"}, "set peer.security.protocol=SSL"},
		{"no other nodes", []string{"security.inter.broker.protocol", "SASL_SSL"}, ""},
		{"a certificate for nodes in plaintext", []string{"peer.listeners", "a:1", "listener.name.peer.ssl.keystore.location", "x"}, "only when http.security.protocol or peer.security.protocol is SSL"},
		{"two listeners of one name", []string{"peer.listeners", "a:1", "peer.security.protocol", "SSL", "listeners", "PEER://:1", "listener.security.protocol.map", "PEER:SSL"}, "The name PEER is used"},
		{"a certificate for a listener that there is not", []string{"listeners", "CLIENT://:1", "listener.security.protocol.map", "CLIENT:SSL", "listener.name.cleint.ssl.keystore.location", "x"}, "no listener CLEINT"},
		{"Kerberos for an unknown listener", []string{"listener.name.gone.sasl.kerberos.service.name", "kafka"},
			"no listener GONE"},
		{"a listener that there is not", []string{"listeners", "CLIENT://:1", "listener.security.protocol.map", "CLIENT:SASL_PLAINTEXT", "listener.name.cleint.sasl.enabled.mechanisms", "SCRAM-SHA-512"}, "no listener CLEINT"},
		{"one of other nodes", []string{"listeners", "CLIENT://:1", "listener.security.protocol.map", "CLIENT:SASL_PLAINTEXT,X:PLAINTEXT", "listener.name.x.connections.max.reauth.ms", "5"}, ""},
	} {
		_, err := NewBroker(Values{Static: entries(c.pairs...)})
		if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %v", c.what, err)
		}
	}
}

func TestATokenIsAsLongAsItsListenerAllows(t *testing.T) {
	b := broker(t, "listeners", "A://:1,B://:2", "listener.security.protocol.map", "A:SASL_PLAINTEXT,B:SASL_PLAINTEXT", "listener.name.a.sasl.server.max.receive.size", "2000")
	if a, b := b.TokenMax("A"), b.TokenMax("B"); a != 2000 || b != 524288 {
		t.Errorf("%d and %d", a, b)
	}
}

// What an earlier version stored does not keep a node from starting, and is said.
func TestStoredSettingsThatAreRefusedNowAreSaid(t *testing.T) {
	stored := entries("listener.name.external.max.connections", "10", "num.io.threads", "4", "max.connections.per.ip", "5", "ssl.key.password", "geheim")
	if _, err := NewBroker(Values{Default: stored}); err != nil {
		t.Error(err)
	}
	if got := Unhonoured(stored); len(got) != 2 || got[0].Key != "listener.name.external.max.connections" || !strings.Contains(got[0].Text, "has no effect") || got[1].Key != "ssl.key.password" || strings.Contains(got[1].Text, "geheim") {
		t.Errorf("%+v", got)
	}
}

// The metadata log keeps what is set while running as it stands, and everybody who reads the directory or a copy of it reads it.
func TestNoSecretIsSetWhileRunning(t *testing.T) {
	n := 0
	for _, k := range BrokerKeys() {
		for _, name := range []string{k.Name, "listener.name.external." + k.Name, "listener.name.external.scram-sha-256." + k.Name} {
			if !k.Sensitive() {
				continue
			}
			n++
			if err := ValidateDynamicBroker(name, "geheim", false); err == nil || strings.Contains(err.Error(), "geheim") {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
	for _, table := range [][]Key{TopicKeys(), GroupKeys()} {
		for _, k := range table {
			if k.Sensitive() {
				t.Errorf("%s is a secret, and always set while running", k.Name)
			}
		}
	}
	if n == 0 {
		t.Error("no secrets")
	}
}

// Every key says what it does, and says it where it is described.
func TestEveryKeyHasAnEffect(t *testing.T) {
	said := map[Effect]string{NoEffect: "without effect in troupe", Refused: "Unsupported values are rejected: "}
	for _, table := range [][]Key{TopicKeys(), BrokerKeys(), GroupKeys()} {
		for _, k := range table {
			if k.Enforced && k.Restricts != "" {
				t.Errorf("%s is enforced and refused", k.Name)
			}
			if k.Harmless.ok != nil && k.Restricts == "" {
				t.Errorf("%s has harmless values, and others that nobody refuses", k.Name)
			}
			for effect, words := range said {
				if got := strings.Contains(k.Documentation(), words); got != (k.Effect() == effect) {
					t.Errorf("%s, %s: %s", k.Name, k.Effect(), k.Documentation())
				}
			}
			if k.Restricts == "" {
				continue
			}
			if err := k.restricts(k.Name, k.Default); err != nil && !k.Null && k.Name != "allow.everyone.if.no.acl.found" {
				t.Errorf("its default restricts: %v", err)
			}
		}
	}
}

// CVE-2025-27817, -27818, -27819: who may change settings had a broker open what he named.
func TestNothingSetWhileRunningIsOpened(t *testing.T) {
	opens, n := regexp.MustCompile(`\.(url|location|endpoint|file|path|dirs?|class|class\.name|classes|jaas\.config|providers|reporters)$`), 0
	for _, k := range BrokerKeys() {
		if !opens.MatchString(k.Name) {
			continue
		}
		n++
		for _, name := range []string{k.Name, "listener.name.external." + k.Name, "listener.name.external.oauthbearer." + k.Name} {
			for _, value := range []string{"file:///etc/passwd", "/etc/passwd", "https://169.254.169.254/", "com.sun.security.auth.module.JndiLoginModule"} {
				if k.Enforced && (ValidateDynamicBroker(name, value, false) == nil || ValidateDynamicBroker(name, value, true) == nil) {
					t.Errorf("%s=%s is used", name, value)
				}
			}
		}
	}
	for _, k := range append(TopicKeys(), GroupKeys()...) {
		if opens.MatchString(k.Name) {
			t.Errorf("%s is always set while running", k.Name)
		}
	}
	if n < 10 {
		t.Errorf("only %d settings name something to open", n)
	}
}

// CVE-2026-110985: without keys no signature was checked. CVE-2026-82266: a port without a login was open to everybody by default.
func TestWhatWouldLetEverybodyInDoesNotStart(t *testing.T) {
	const (
		tokens = "listeners=SASL_PLAINTEXT://127.0.0.1:9092 sasl.secrets.without.tls=true sasl.enabled.mechanisms=OAUTHBEARER"
		keys   = " sasl.oauthbearer.jwks.endpoint.url=https://id.example/keys"
		aud    = " sasl.oauthbearer.expected.audience=kafka"
		iss    = " sasl.oauthbearer.expected.issuer=https://id.example"
	)
	for settings, names := range map[string]string{
		tokens + keys + aud + iss: "",
		tokens + aud + iss:        "sasl.oauthbearer.jwks.endpoint.url",
		tokens + keys + iss:       "sasl.oauthbearer.expected.audience",
		tokens + keys + aud:       "sasl.oauthbearer.expected.issuer",
		tokens + aud + iss + " sasl.oauthbearer.jwks.endpoint.url=http://id.example/keys": "sasl.oauthbearer.jwks.endpoint.url",

		"peer.listeners=127.0.0.1:9095":                      "",
		"peer.listeners=192.0.2.1:9095":                      "peer.secret",
		"peer.listeners=192.0.2.1:9095 peer.secret=s":        "",
		"peer.listeners=192.0.2.1:9095 protected.mode=false": "",
	} {
		b, err := NewBroker(Values{Static: entries(strings.Fields(strings.ReplaceAll(settings, "=", " "))...)})
		if err == nil {
			err = b.ProtectPeers()
		}
		if (err == nil) != (names == "") || err != nil && !strings.Contains(err.Error(), names) {
			t.Errorf("%s: %v", settings, err)
		}
		if err == nil && elsewhere(b.HTTPListener) {
			t.Errorf("by default others reach %s", b.HTTPListener)
		}
	}
}

// Ports are opened as the file says: who took a listener away while running, or gave it a login, was told that it was done.
func TestListenersAreNotSetWhileRunning(t *testing.T) {
	stored := entries("listener.security.protocol.map", "PLAINTEXT:SASL_SSL", "listeners", "SASL_SSL://:9094")
	for _, e := range stored {
		var invalid *Invalid
		if err := ValidateDynamicBroker(e.Key, e.Value, false); !errors.As(err, &invalid) || !invalid.Unhonoured {
			t.Errorf("%s=%s: %v", e.Key, e.Value, err)
		}
	}
	if got := Unhonoured(stored); len(got) != len(stored) {
		t.Errorf("of those that were stored is said: %v", got)
	}
}

func TestTheLastProtocolOfAListenerCounts(t *testing.T) {
	b := broker(t, "listeners", "A://:1", "listener.security.protocol.map", "A:PLAINTEXT,B:PLAINTEXT,A:SASL_SSL")
	if got := b.Listeners[0].Protocol; got != "SASL_SSL" {
		t.Errorf("it speaks %s", got)
	}
}

// A user who is commented out does not get in, and a password has no quotes around it.
func TestUsersOfPlainAreThoseThatJavaReads(t *testing.T) {
	for _, options := range []string{
		`user_a="x/*y"`, `user_a='x/*y'`, `user_a="x/*y" /*user_b="1" user_c="2" user_d="3"*/`, `/* user_b="1" */ user_a="x/*y"`, "//user_b='1' user_c=\"2\"\n user_a=\"x/*y\"",
	} {
		b := Broker{values: Values{Static: entries("listener.name.l.plain.sasl.jaas.config", "org.apache.kafka.common.security.plain.PlainLoginModule required "+options+";")}}
		if got, err := b.PlainPasswords("L"); err != nil || len(got) != 1 || string(got["a"]) != "x/*y" {
			t.Errorf("%s: %d users, %q, %v", options, len(got), string(got["a"]), err)
		}
	}
}
