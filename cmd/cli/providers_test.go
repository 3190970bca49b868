package cli

import (
	"archive/zip"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
)

func TestProvidedValuesWorkAndAreNeverShown(t *testing.T) {
	open, guarded, web := testkit.Address(t), testkit.Address(t), testkit.Address(t)
	const plain = "org.apache.kafka.common.security.plain.PlainLoginModule required "
	dir := t.TempDir()
	write := func(name, text string) { clitest.AsFile(t, filepath.Join(dir, name), []byte(text)) }
	write("password", "planted-password")
	write("more.properties", "dirs="+dir+"/planted-dir\npartitions=7")
	write("server.properties", "config.providers=file,directory,env\nlog.dirs=${file:"+dir+"/more.properties:dirs}\n"+
		"sasl.enabled.mechanisms=PLAIN\nsasl.secrets.without.tls=true\n"+
		"sasl.jaas.config="+plain+`user_app="${directory:`+dir+`:password}";`)
	write("client.properties", "config.providers=d\nbootstrap.servers="+guarded+"\n"+
		"config.providers.d.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider\n"+
		"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"+
		"sasl.jaas.config="+plain+`username="app" password="${d:`+dir+`:password}";`)
	t.Setenv("KAFKA_NUM_PARTITIONS", "${file:"+dir+"/more.properties:partitions}")
	t.Setenv("PROVIDED", "planted-variable")
	s, _ := startServer(t, "start", "--config", dir+"/server.properties", "--set", "http.listener="+web,
		"--set", "listeners=PLAINTEXT://"+open+",SASL_PLAINTEXT://"+guarded,
		"--set", "ssl.key.password=${env:PROVIDED}")
	s.waitFor(t, "${file:"+dir+"/more.properties:dirs}")
	s.waitFor(t, `"ready"`)

	h := home{"XDG_CONFIG_HOME": dir}
	h.must(t, "profile create p --store-secrets --config "+dir+"/client.properties")
	h.must(t, "topic create t --profile p")
	h.must(t, "profile create referring --config "+dir+"/client.properties")
	h.must(t, "topic describe t --profile referring")
	if out := h.must(t, "topic list -o jsonl --config "+dir+"/client.properties"); !strings.Contains(out, ":7,") {
		t.Errorf("num.partitions is not in force: %s", out)
	}
	h.refuses(t, "config alter cluster -b "+open+" --set 'metric.reporters=${env:PROVIDED}'", "only in static settings")
	h.refuses(t, "config alter broker/1 -b "+open+" --set config.providers=file", "Cannot update")
	profiles, err := os.ReadFile(dir + "/troupe/profiles.yaml")
	if err != nil {
		t.Fatal(err)
	}
	shown := map[string]string{"profiles": string(profiles),
		"describe": h.must(t, "config describe broker/1 --all -o json -b "+open)}
	h.must(t, "debug bundle "+dir+"/b.zip --seconds 1 -b "+open+" --http "+web)
	bundle, err := zip.OpenReader(dir + "/b.zip")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = bundle.Close() }()
	for _, name := range []string{"settings.json", "log.jsonl"} {
		text, err := fs.ReadFile(bundle, name)
		if err != nil {
			t.Fatal(err)
		}
		shown[name] = string(text)
	}
	for where, text := range shown {
		if strings.Contains(text, "planted-") {
			t.Errorf("%s has a provided value: %s", where, text)
		}
	}
}

func TestBadProvidedValuesAreNamedByTheirReference(t *testing.T) {
	t.Setenv("SHORT", "Zq")
	t.Setenv("LONG", "/dev/null/Zq-long")
	for set, want := range map[string]string{
		"num.partitions=${env:SHORT}":                 "from ${env:SHORT} for configuration num.partitions",
		"create.topic.policy.class.name=${env:SHORT}": "name=${env:SHORT} is not supported",
		"listeners=${env:LONG}":                       "from ${env:LONG} for configuration listeners",
		"log.dirs=${env:LONG}":                        "${env:LONG}",
		"ssl.key.password=${env:MISSING}":             "ssl.key.password: ${env:MISSING}",
	} {
		_, errs, code := home{}.run("start --set config.providers=env --set '" + set + "'")
		if code == 0 || !strings.Contains(errs, want) || strings.Contains(errs, "Zq") {
			t.Errorf("%s: exit %d: %s", set, code, errs)
		}
	}
}
