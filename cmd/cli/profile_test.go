package cli

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

// home is a shell with variables of its own.
type home map[string]string

func (h home) run(line string) (stdout, stderr string, code int) {
	var out, errs bytes.Buffer
	code = run(context.Background(), shell.Terminal{In: strings.NewReader(""), Out: &out, Err: &errs, Getenv: func(k string) string { return h[k] }}, splitWords(line))
	return out.String(), errs.String(), code
}

func (h home) must(t *testing.T, line string) string {
	t.Helper()
	out, errs, code := h.run(line)
	if code != 0 {
		t.Fatalf("%s: exit %d: %s%s", line, code, out, errs)
	}
	return out
}

func (h home) refuses(t *testing.T, line, why string) {
	t.Helper()
	if out, errs, code := h.run(line); code == 0 || !strings.Contains(errs, why) {
		t.Errorf("%s: exit %d, want %q in\n%s%s", line, code, why, out, errs)
	}
}

// reaches says which cluster a command line reaches, by the topic that only it has.
func (h home) reaches(t *testing.T, line, topic string) {
	t.Helper()
	if out := h.must(t, line+" -o jsonl"); strings.Count(out, "\n") != 2 || !strings.Contains(out, `"topic":"`+topic+`"`) {
		t.Errorf("%s: want cluster %q, got %s", line, topic, out)
	}
}

func TestAProfileSpeaksAsItsFlagsDo(t *testing.T) {
	h := home{"TROUPE_PROFILES": filepath.Join(t.TempDir(), "profiles.yaml")}
	for _, flags := range []string{"--user a -X ssl.truststore.location=ca.pem", "--tls-ca ca.pem -X sasl.username=a", "--user a -X security.protocol=sasl_ssl"} {
		h.must(t, "profile create p --force -b localhost:1 "+flags)
		if out := h.must(t, "profile list"); !strings.Contains(out, "SASL_SSL") {
			t.Errorf("%s:\n%s", flags, out)
		}
	}
}

func TestAProfileMakesNoPathOfAnEmptyLocation(t *testing.T) {
	h := home{"TROUPE_PROFILES": filepath.Join(t.TempDir(), "profiles.yaml")}
	h.must(t, "profile create p -b localhost:1 -X ssl.truststore.location= -X sasl.password.file=")
	here, _ := os.Getwd()
	if out := h.must(t, "profile show p"); strings.Contains(out, here) {
		t.Error(out)
	}
}

func TestWhatNamesTheBrokersHasOneOrder(t *testing.T) {
	t.Parallel()
	at := map[string]string{}
	for _, name := range []string{"flag", "override", "file", "named", "env", "used"} {
		at[name] = testkit.Address(t)
		clitest.FakeCluster(t, at[name], name, kfake.SeedTopics(1, name))
	}
	dir := t.TempDir()
	h := home{"XDG_CONFIG_HOME": dir}
	h.must(t, "profile create used --use -b "+at["used"])
	h.must(t, "profile create named -b "+at["named"])
	file := filepath.Join(dir, "client.properties")
	clitest.Write(t, dir, "client.properties", []byte("bootstrap.servers = "+at["file"]+"\n"))
	list := "topic list"
	h.reaches(t, list, "used")
	h["TROUPE_BROKERS"] = at["env"]
	h.reaches(t, list, "env")
	h["TROUPE_PROFILE"] = "named"
	h.reaches(t, list, "named")
	delete(h, "TROUPE_PROFILE")
	list += " --profile named"
	h.reaches(t, list, "named")
	list += " --config " + file
	h.reaches(t, list, "file")
	h.reaches(t, strings.Replace(list, "--config", "--command-config", 1), "file")
	list += " -X bootstrap.servers=" + at["override"]
	h.reaches(t, list, "override")
	h.reaches(t, list+" -b "+at["flag"], "flag")
}

// TestTheProfileInUseIsNotSentElsewhere guards that a login of one cluster is not tried at another.
func TestTheProfileInUseIsNotSentElsewhere(t *testing.T) {
	addr, closed := testkit.Address(t), testkit.Address(t)
	clitest.FakeCluster(t, addr, "plain", kfake.SeedTopics(1, "here"))
	h := home{"HOME": t.TempDir(), "TROUPE_PASSWORD": "x"}
	h.must(t, "profile create prod --use -b "+closed+" --user alice")
	h.refuses(t, "topic list", closed)
	h.reaches(t, "topic list -b "+addr, "here")
	h.refuses(t, "topic list -b "+addr+" --profile prod", "authentication of")
	h.refuses(t, "topic list --profile prid", `did you mean "prod"?`)
}

func TestProfilesAreSavedShownAndForgotten(t *testing.T) {
	dir := t.TempDir()
	h := home{"XDG_CONFIG_HOME": dir}
	h.refuses(t, "profile show", "no profile is in use")
	h.refuses(t, "profile create p", "no brokers given")
	h.refuses(t, "profile create p -b h --user a --password secret", "saved in cleartext")
	h.refuses(t, "profile create p -b h -X bootstrap.server=x", "did you mean bootstrap.servers?")
	h.must(t, "profile create p -b h1,h2:9093 --tls-ca ca.pem --user alice --sasl-mechanism PLAIN --password secret --store-secrets --timeout 3s")
	h.must(t, "profile create q -b h3 -X sasl.mechanisms=PLAIN")
	h.refuses(t, "profile create q -b h3", "--force")
	h.must(t, "profile use p")
	ca, _ := filepath.Abs("ca.pem")
	show := h.must(t, "profile show")
	for _, want := range []string{"bootstrap.servers        h1,h2:9093", "security.protocol        SASL_SSL", "sasl.password            (secret)", "request.timeout.ms       3000", ca} {
		if !strings.Contains(show, want) {
			t.Errorf("no %q in\n%s", want, show)
		}
	}
	if out := h.must(t, "profile list"); !strings.Contains(out, "*  p     h1,h2:9093  SASL_SSL   alice") || strings.Contains(out, "secret") {
		t.Error(out)
	}
	info, err := os.Stat(filepath.Join(dir, "troupe", "profiles.yaml"))
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v %v", info.Mode(), err)
	}
	h.must(t, "profile delete p")
	h.refuses(t, "profile show", "no profile is in use")
	h.refuses(t, "profile use p", `no profile "p"`)
	if out := h.must(t, "profile list -o jsonl"); strings.Count(out, "\n") != 1 {
		t.Error(out)
	}
}

// A file of a client has what others read, too.
func TestProfilesKnowEverySecretOfAFile(t *testing.T) {
	h, file := home{"XDG_CONFIG_HOME": t.TempDir()}, filepath.Join(t.TempDir(), "client.properties")
	for _, name := range []string{"ssl.truststore.password", "ssl.key.pem", "basic.auth.user.info", "schema.registry.ssl.keystore.password"} {
		if err := os.WriteFile(file, []byte(name+"=sesame"), 0o600); err != nil {
			t.Fatal(err)
		}
		h.must(t, "profile create p -b h --force --config "+file)
		saved, err := os.ReadFile(filepath.Join(h["XDG_CONFIG_HOME"], "troupe", "profiles.yaml"))
		if err != nil || strings.Contains(string(saved), "sesame") || !strings.Contains(string(saved), file) {
			t.Errorf("%s: %v", saved, err)
		}
		h.must(t, "profile create p -b h --force --store-secrets --config "+file)
		if out := h.must(t, "profile show p"); strings.Contains(out, "sesame") {
			t.Error(out)
		}
	}
}

func TestPropertiesThatCannotBeHonoured(t *testing.T) {
	addr := testkit.Address(t)
	clitest.FakeCluster(t, addr, "properties", kfake.SeedTopics(1, "here"))
	h := home{}
	list := "topic list -b " + addr + " "
	for property, why := range map[string]string{
		"ssl.engine.factory.class=com.example.X":    "ssl.engine.factory.class (-X) is not supported",
		"sasl.oauthbearer.token.endpoint.url=http:": "is not supported",
		"security.protocol=SASL_SSL":                "SASL_SSL needs a user",
		"security.protocol=TLS":                     "not PLAINTEXT, SSL",
		"security.protocoll=SSL":                    "did you mean security.protocol?",
		"nonsense=1":                                "client property nonsense (-X) is unknown",
		"request.timeout.ms=soon":                   "not a number of milliseconds",
		"linger":                                    "is not KEY=VALUE",
		"sasl.jaas.config=x.LdapLoginModule a;":     "LdapLoginModule is not supported",
	} {
		h.refuses(t, list+"-X '"+property+"'", why)
	}
	dir := t.TempDir()
	clitest.Write(t, dir, "f", []byte("retries=5\nvalue.deserializer=x\nschema.registry.url=http://r\nclient.id=me\n"))
	out, errs, code := h.run(list + "--config " + filepath.Join(dir, "f"))
	if code != 0 || !strings.Contains(out, "here") || strings.TrimSpace(errs) != "ignored properties: retries, value.deserializer, schema.registry.url" {
		t.Errorf("exit %d: %s%s", code, out, errs)
	}
	clitest.Write(t, dir, "f", []byte("security.protocol=SSL\nssl.truststore.location="+filepath.Join(dir, "none")+"\n"))
	h.refuses(t, list+"--config "+filepath.Join(dir, "f"), "--tls-ca: cannot read the file")
}

func TestPropertiesOfAJavaClientLogIn(t *testing.T) {
	t.Parallel()
	addr := testkit.Address(t)
	clitest.FakeCluster(t, addr, "sasl", kfake.SeedTopics(1, "here"), kfake.EnableSASL(),
		kfake.Superuser("PLAIN", "alice", `se"cret`), kfake.Superuser("SCRAM-SHA-512", "bob", "b"))
	h, dir := home{}, t.TempDir()
	for text, well := range map[string]bool{
		"sasl.mechanism=PLAIN\nsasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \\\n  username=\"alice\" password=\"se\\\\\"cret\";\n": true,
		"sasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=o.ScramLoginModule required username=bob password='b';":                                                         true,
		"sasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=o.ScramLoginModule required username=bob password=b;":                                                           true,
		"sasl.mechanisms=PLAIN\nsasl.username=alice\nsasl.password=wrong":                                                                                               false,
	} {
		clitest.Write(t, dir, "f", []byte("bootstrap.servers="+addr+"\nsecurity.protocol=SASL_PLAINTEXT\n"+text))
		if out, errs, code := h.run("topic list --config " + filepath.Join(dir, "f")); (code == 0) != well {
			t.Errorf("%s\nexit %d: %s%s", text, code, out, errs)
		}
	}
	h.refuses(t, "topic list -b "+addr+" --user bob", `no password for user "bob"`)
}

// TestPropertiesReachTheRequests looks at what a broker is asked.
func TestPropertiesReachTheRequests(t *testing.T) {
	addr := testkit.Address(t)
	c := clitest.FakeCluster(t, addr, "requests", kfake.SeedTopics(1, "t"))
	seen := make(chan [2]int16, 100) // acks of produce, isolation of fetch
	c.ControlKey(int16(kmsg.Produce), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		seen <- [2]int16{req.(*kmsg.ProduceRequest).Acks, -9}
		return nil, nil, false
	})
	c.ControlKey(int16(kmsg.Fetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		seen <- [2]int16{-9, int16(req.(*kmsg.FetchRequest).IsolationLevel)}
		return nil, nil, false
	})
	at := " -b " + addr + " "
	for _, one := range []struct {
		line string
		want [2]int16
	}{
		{"produce t -X acks=1", [2]int16{1, -9}},
		{"produce t -X acks=1 --acks all", [2]int16{-1, -9}},
		{"consume t -e -X isolation.level=read_committed", [2]int16{-9, 1}},
		{"consume t -e -X isolation.level=read_uncommitted -X auto.offset.reset=earliest", [2]int16{-9, 0}},
	} {
		var out, errs bytes.Buffer
		code := run(context.Background(), shell.Terminal{In: strings.NewReader("x\n"), Out: &out, Err: &errs, Getenv: home{}.get}, splitWords(one.line+at))
		if got := <-seen; code != 0 || got != one.want {
			t.Errorf("%s: exit %d, asked %v, want %v: %s", one.line, code, got, one.want, errs.String())
		}
		for len(seen) > 0 {
			<-seen
		}
	}
}

func (h home) get(key string) string { return h[key] }
