package security

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

type kerberosResult struct{ Result, Error string }

func (s *kerberosSite) startTroupe(rules string) *process.Broker {
	s.write("jaas.conf", "KafkaServer {\n"+s.loginModule("broker.keytab", "kafka/localhost@TEST")+"\n};\n")
	subject := process.Troupe(s.troupe, kerberosAdmin, "")
	command := subject.Command
	subject.Command = func(dir string, settings map[string]string) (*exec.Cmd, error) {
		cmd, err := command(dir, settings)
		cmd.Env = append(os.Environ(), "KAFKA_OPTS=-Djava.security.auth.login.config="+s.path("jaas.conf"))
		return cmd, err
	}
	return s.start(subject, "troupe", map[string]string{ // GSSAPI is Kafka's default mechanism
		"listeners": "SASL_PLAINTEXT://" + kerberosBroker + ",PLAINTEXT://" + kerberosAdmin,

		"sasl.kerberos.service.name":             "kafka",
		"sasl.kerberos.principal.to.local.rules": rules,
		"connections.max.reauth.ms":              "2000",
		"authorizer.class.name":                  "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users":                            "User:alice",
		"audit.dir":                              s.path("audit"),

		"connection.failed.authentication.delay.ms": "1",
	})
}

func (s *kerberosSite) kcat(env ...string) (string, error) {
	return s.run(env, "kcat", "-L", "-m", "3", "-b", kerberosBroker, "-X", "security.protocol=SASL_PLAINTEXT",
		"-X", "sasl.kerberos.min.time.before.relogin=0")
}

// cli runs a command against the broker, and checks its outcome and a part of its output.
func (s *kerberosSite) cli(succeeds bool, want, line string, env ...string) {
	s.Helper()
	args := append(strings.Fields(line), "--sasl-mechanism", "GSSAPI")
	out, err := s.run(append(env, "TROUPE_BROKERS="+kerberosBroker), s.troupe, args...)
	if (err == nil) != succeeds || !strings.Contains(out, want) {
		s.Errorf("%s: %v, want %q in:\n%s", line, err, want, out)
	}
}

const (
	asAlice = " -X sasl.kerberos.keytab=alice.keytab -X sasl.kerberos.principal=alice"
	asBob   = " -X sasl.kerberos.keytab=bob.keytab -X sasl.kerberos.principal=Bob@PARTNER"
)

func TestKerberosWithMITKerberos(t *testing.T) {
	site := startKerberosSite(t)
	site.startTroupe(`RULE:[1:$1@$0](.*@PARTNER)s/@.*//L,RULE:[1:$1@$0](.*@FAR)s/@/-/,DEFAULT`)
	site.cli(true, "orders", "topic create orders"+asAlice)
	for _, step := range []struct {
		name string
		run  func(*kerberosSite)
	}{
		{"CLI", (*kerberosSite).commands}, {"Java", (*kerberosSite).java}, {"librdkafka", (*kerberosSite).librdkafka},
		{"Connect", (*kerberosSite).connect}, {"mirror from Kafka", (*kerberosSite).mirror},
		{"hung KDC", (*kerberosSite).hungKDC}, {"key types", (*kerberosSite).keyTypes},
		{"trust paths", (*kerberosSite).trustPaths}, {"RC4", (*kerberosSite).onlyRC4},
		{"clocks", (*kerberosSite).clocks}, {"key rotation", (*kerberosSite).rotation},
	} {
		t.Run(step.name, func(t *testing.T) { step.run(&kerberosSite{t, site.dir, site.troupe}) })
	}
}

func (s *kerberosSite) commands() {
	s.cli(false, "run kinit", "topic list")
	s.mustRun(nil, "kinit", "-kt", "alice.keytab", "alice")
	s.cli(true, "orders", "topic list")
	s.cli(true, "GSSAPI", "doctor")
	s.cli(false, "belongs to", "topic list -X sasl.kerberos.principal=carol")
	s.cli(false, "does not know this service", "topic list -X sasl.kerberos.service.name=other")
	s.cli(false, "has no key for carol@TEST", "topic list"+asAlice+" -X sasl.kerberos.principal=carol")

	s.cli(false, "authoriz", "produce orders"+asBob)
	s.write("client.conf", "KafkaClient {\n"+s.loginModule("bob.keytab", "Bob@PARTNER")+"\n};\n")
	s.cli(false, "authoriz", "produce orders", "KAFKA_OPTS=-Djava.security.auth.login.config=client.conf")
	s.cli(true, "User:bob", "role add writers bob")
	s.cli(true, "Role:writers", "acl allow Role:writers write topic:orders")
	s.cli(true, "", "produce orders"+asBob)
	s.cli(true, "record", "consume orders -o start -e")
	s.audited(`"user":"bob","mechanism":"GSSAPI","address":"127.0.0.1","listener":"SASL_PLAINTEXT","allowed":true,` +
		`"subject":"Bob@PARTNER"`)
}

func (s *kerberosSite) trustPaths() {
	s.addPrincipal("FAR", "dan", "dan.keytab")
	s.cli(true, "", "topic list -X sasl.kerberos.keytab=dan.keytab -X sasl.kerberos.principal=dan@FAR")
	s.audited(`"subject":"dan@FAR"`)
	s.write("no-path.conf", strings.Replace(krb5Conf(kdcPort), "localhost = TEST", "localhost = FAR", 1))
	s.cli(false, "no trust path from realm TEST to FAR", "topic list"+asAlice, "KRB5_CONFIG=no-path.conf")
}

func (s *kerberosSite) onlyRC4() {
	s.admin("TEST", "addprinc -randkey old/localhost")
	s.admin("TEST", "setstr old/localhost session_enctypes rc4-hmac")
	s.cli(false, "msDS-SupportedEncryptionTypes", "topic list -X sasl.kerberos.service.name=old"+asAlice)
}

// clientProperties are those of a Java client, with Kafka's default mechanism.
func (s *kerberosSite) clientProperties(brokers string) map[string]string {
	return map[string]string{
		"bootstrap.servers": brokers, "security.protocol": "SASL_PLAINTEXT", "sasl.kerberos.service.name": "kafka",
		"sasl.jaas.config": s.loginModule("alice.keytab", "alice@TEST"),
	}
}

func (s *kerberosSite) java() {
	var got kerberosResult
	startJavaOracle(s.T, "KerberosOracle.java", "-Djava.security.krb5.conf="+s.path("krb5.conf")).
		call(s.T, s.clientProperties(kerberosBroker), &got)
	if got.Result != "java0 java1 java2" {
		s.Errorf("%+v", got)
	}
}

// librdkafka requests mutual authentication, which Java does not.
func (s *kerberosSite) librdkafka() {
	for _, kind := range []string{"aes128-cts", "aes256-sha2", "aes128-sha2", "aes256-cts"} {
		s.admin("TEST", "setstr kafka/localhost session_enctypes "+kind)
		s.mustRun(nil, "kinit", "-kt", "alice.keytab", "alice")
		if out, err := s.kcat(); err != nil || !strings.Contains(out, `topic "orders"`) {
			s.Errorf("%s: %v\n%s", kind, err, out)
		}
		s.cli(true, "orders", "topic list")
	}
}

func (s *kerberosSite) connect() {
	settings := s.clientProperties(kerberosBroker)
	settings["group.id"] = "workers"
	s.start(process.TroupeConnect(s.troupe, kerberosConnect), "connect", settings)
	s.await("RUNNING", func() string {
		out, _ := s.run(nil, s.troupe, "connect", "create", "dice", "--worker", "http://"+kerberosConnect,
			"connector.class=generator", "topic=dice", "rate=10", "value={}")
		return out
	})
	s.cli(true, "", "topic create dice --if-not-exists")
	s.cli(true, "{", "consume dice -o start -n 1")
}

func (s *kerberosSite) mirror() {
	at := func(i int) string { return fmt.Sprint("127.0.0.1:", kerberosKafka+i) }
	secured := fmt.Sprint("localhost:", kerberosKafka+2)
	s.start(process.Kafka(need.KafkaJars(s.T), at(0), at(1), "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC",
		"-Djava.security.krb5.conf="+s.path("krb5.conf")), "kafka", map[string]string{
		"listeners":                      "PLAINTEXT://" + at(0) + ",CONTROLLER://" + at(1) + ",KERBEROS://" + at(2),
		"advertised.listeners":           "PLAINTEXT://" + at(0) + ",KERBEROS://" + secured,
		"listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,KERBEROS:SASL_PLAINTEXT",
		"sasl.kerberos.service.name":     "kafka",

		"listener.name.kerberos.gssapi.sasl.jaas.config": s.loginModule("broker.keytab", "kafka/localhost@TEST"),
	})
	s.cli(true, "bills", "topic create bills --timeout 1m -b "+secured+asAlice)
	s.cli(true, "", "produce bills -b "+secured+asAlice)
	s.write("client.properties", strings.Join(process.Properties(s.clientProperties(secured))[1:], "\n"))
	mirror := exec.CommandContext(s.Context(), s.troupe, "mirror", "--from", secured, "--to", kerberosBroker,
		"--topics", "bills", "--config", s.path("client.properties"))
	if err := mirror.Start(); err != nil {
		s.Fatal(err)
	}
	s.Cleanup(func() { _ = mirror.Wait() })
	s.await("record", func() string {
		out, _ := s.run(nil, s.troupe, strings.Fields("consume bills -o start -e -b "+kerberosBroker+asAlice)...)
		return out
	})
}

func (s *kerberosSite) hungKDC() {
	address := fmt.Sprint("127.0.0.1:", otherClockPort)
	udp, tcp := must(net.ListenPacket("udp", address)), must(net.Listen("tcp", address))
	defer func() { _, _ = udp.Close(), tcp.Close() }()
	s.write("hung.conf", strings.Replace(krb5Conf(kdcPort), "kdc = 127", "kdc = "+address+"\nkdc = 127", 1))
	for range 3 { // the order of KDCs is random
		s.cli(true, "orders", "topic list"+asAlice, "KRB5_CONFIG="+s.path("hung.conf"))
	}
}

// keyTypes uses keytabs with one key, of a type that the KDC does not choose for sessions.
func (s *kerberosSite) keyTypes() {
	s.write("weak.conf", strings.Replace(krb5Conf(kdcPort), "rdns", "allow_weak_crypto = true\nrdns", 1))
	for _, kind := range []string{"aes256-sha2", "arcfour-hmac"} {
		s.admin("TEST", "addprinc -randkey +requires_preauth "+kind)
		s.admin("TEST", fmt.Sprintf("ktadd -k %[1]s.keytab -e %[1]s:normal %[1]s", kind))
		line := fmt.Sprintf("topic list -X sasl.kerberos.keytab=%[1]s.keytab -X sasl.kerberos.principal=%[1]s", kind)
		s.cli(kind != "arcfour-hmac", "", line)
		s.cli(true, "", line, "KRB5_CONFIG="+s.path("weak.conf"))
	}
}

// clocks moves the clock of a KDC away from the broker's. MIT's clients follow the KDC's clock.
func (s *kerberosSite) clocks() {
	for shift, reason := range map[string]string{"+3m": "", "+10m": "clock skew too great",
		"-2h": "ticket has expired"} {
		env := []string{"KRB5_CONFIG=" + s.path("other-clock.conf")}
		kdc := s.startKDC("other-clock", "TEST", s.shiftedClock(shift)...)
		s.mustRun(env, "kinit", "-kt", "alice.keytab", "alice")
		if out, err := s.kcat(env...); (err == nil) != (reason == "") || !strings.Contains(out, reason) {
			s.Errorf("%s: %v\n%s", shift, err, out)
		}
		s.audited(reason)
		if shift == "-2h" {
			s.cli(false, "has expired: run kinit", "topic list")
			s.cli(false, "synchronize the clocks", "topic list"+asAlice, env...)
		}
		kdc.Kill()
	}
}

func (s *kerberosSite) rotation() {
	s.mustRun(nil, "kinit", "-kt", "alice.keytab", "alice")
	check := func(when string, accepted bool) {
		if out, err := s.kcat(); (err == nil) != accepted {
			s.Errorf("%s: %v\n%s", when, err, out)
		}
	}
	check("before", true)
	s.admin("TEST", "ktadd -k broker.keytab kafka/localhost")
	check("an old ticket, with both keys", true)
	s.cli(true, "orders", "topic list") // gets a new ticket
	s.admin("TEST", "ktremove -k broker.keytab kafka/localhost old")
	check("an old ticket, without its key", false)
	s.cli(true, "orders", "topic list")

	s.cli(true, "", "acl allow ANONYMOUS all cluster")
	keytab := must(os.ReadFile(s.path("broker.keytab")))
	s.write("broker.keytab", "")
	if out, err := s.run(nil, s.troupe, "cluster", "health", "-b", kerberosAdmin); err == nil ||
		!strings.Contains(out, "refuses every Kerberos ticket") {
		s.Errorf("health with an empty keytab: %v\n%s", err, out)
	}
	s.write("broker.keytab", string(keytab))

	s.admin("TEST", "ktadd -k alice.keytab alice")
	s.cli(true, "orders", "topic list"+asAlice)
	s.admin("TEST", "cpw -randkey alice")
	s.cli(false, "export the current key", "topic list"+asAlice)
}

// TestKerberosRulesBesideKafka compares the user that a broker audits with the name that Kafka's rules give.
func TestKerberosRulesBesideKafka(t *testing.T) {
	s, kafka := startKerberosSite(t), startJavaOracle(t, "KerberosOracle.java")
	s.addPrincipal("TEST", "nn/Node-1.example", "nn.keytab")
	keytabs := [][2]string{{"alice@TEST", "alice"}, {"Bob@PARTNER", "bob"}, {"nn/Node-1.example@TEST", "nn"}}
	r, mapped := rand.New(rand.NewPCG(1, 0)), 0
	for range 16 {
		rules := strings.Join([]string{generateRule(r, 1), generateRule(r, 2), "DEFAULT"}[:2+r.IntN(2)], ",")
		t.Run("", func(t *testing.T) {
			s := &kerberosSite{t, s.dir, s.troupe}
			_ = os.RemoveAll(s.path("audit"))
			s.startTroupe(rules)
			for _, client := range keytabs {
				var want kerberosResult
				kafka.call(t, map[string]string{"rules": rules, "name": client[0]}, &want)
				t.Logf("%s of %s: %+v", rules, client[0], want)
				s.cli(want.Result != "", "", "topic list -X sasl.kerberos.principal="+client[0]+
					" -X sasl.kerberos.keytab="+client[1]+".keytab")
				if want.Result != "" {
					s.audited(fmt.Sprintf(`"user":%q,"mechanism":"GSSAPI","address":"127.0.0.1",`+
						`"listener":"SASL_PLAINTEXT","allowed":true,"subject":%q`, want.Result, client[0]))
					mapped++
				}
			}
		})
	}
	if mapped < 16 {
		t.Errorf("only %d principals got a name", mapped)
	}
}

func generateRule(r *rand.Rand, components int) string {
	pick := func(from ...string) string { return from[r.IntN(len(from))] }
	last := fmt.Sprint("$", components)
	return fmt.Sprintf("RULE:[%d:%s]", components, pick("$1", "$1@$0", last+"_$1", "x$0", last+"@$0")) +
		pick("", "", "(.*@TEST)", "(.*@PARTNER)", `(\w+)`, "(a|.*e)", "(^[A-Z].*$)") +
		pick("", "s/@.*//", "s/@.*//g", "s/.*/hdfs/", `s/[@.]/_/g`, `s/(.)(.*)@.*/$2$1/`, `s/^(\w*).*/$1\-$10/`,
			`s/(.*?)(@.*)?$/$1/g`, "s/[a-z]/$0$0/g", "s/(x)?e/$1/") +
		pick("", "", "/L", "L", "/U")
}
