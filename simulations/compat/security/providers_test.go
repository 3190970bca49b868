package security

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect/secret"
)

// providerFiles creates a directory like a Secret that Kubernetes has mounted, and others around it.
func providerFiles(t *testing.T) (root string) {
	root = t.TempDir()
	for name, text := range map[string]string{
		"in/..data/p":  "k=in-value\nempty=\nref=${e:PROVIDED_A}\nlong = a\\\n  b\\u00e9 é  \nk\\:2=colon",
		"in/whole":     "whole-value\n",
		"in/bad":       "k=\\u12",
		"in/latin":     "k=\xe9",
		"in/sub/p":     "k=sub-value",
		"inner/p":      "k=inner-value",
		"out/p":        "k=out-value",
		"out/deep/any": "",
	} {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for link, target := range map[string]string{"in/p": "..data/p", "in/away": "../out/deep", "in/leak": "../out/p",
		"alias": "in"} {
		if err := os.Symlink(target, filepath.Join(root, link)); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func generateProviderSettings(r *rand.Rand, root string) map[string]string {
	pick := func(usual string, others ...string) string {
		if r.IntN(3) > 0 {
			return usual
		}
		return others[r.IntN(len(others))]
	}
	const kafka = "org.apache.kafka.common.config.provider."
	settings := map[string]string{
		"config.providers":         pick("f,d,e", "f,d,e", "e,d,f", "f", "", "f,d,e,"),
		"config.providers.f.class": pick(kafka+"FileConfigProvider", kafka+"FileConfigProvider", "my.Provider"),
		"config.providers.d.class": kafka + "DirectoryConfigProvider",
		"config.providers.e.class": kafka + "EnvVarConfigProvider",
	}
	if r.IntN(2) == 0 {
		paths := pick("~/in", "~/in/", "~/alias", "~/in,~/out", "~/in, ~/out", "~/in,", ",", "", "in", "~/none",
			"~/in/p", "~/out/../in")
		settings["config.providers.f.param.allowed.paths"] = paths
		settings["config.providers.d.param.allowed.paths"] = paths
	}
	if r.IntN(2) == 0 {
		settings["config.providers.e.param.allowlist.pattern"] = pick("PROVIDED_.*", "PROVIDED", "", "(", ".*B|.*A")
	}
	for range 1 + r.IntN(2) {
		dir := pick("~/in", "~/out", "~/inner", "~/alias", "~/in/sub", "~/in/../out", "~/in/away/..",
			"~/in/none/..", "")
		settings["v"] += pick("", "x", "$", "}", "${x}", " ") + []string{
			"${f:" + dir + "/" + pick("p", "bad", "latin", "leak", "none") + ":" +
				pick("k", "empty", "ref", "long", "k:2", "none", "") + "}",
			"${d:" + dir + ":" + pick("p", "whole", "latin", "leak", "sub", "sub/p", "../out/p", "none", "") + "}",
			"${" + pick("e:", "e::", "e:path:", "E:", "vault:") + pick("PROVIDED_A", "PROVIDED_B", "NONE", "") + "}",
		}[r.IntN(3)]
	}
	for key, value := range settings {
		settings[key] = strings.ReplaceAll(value, "~", root)
	}
	return settings
}

// Where Kafka cannot resolve a reference, it uses the reference as the value. troupe must refuse that.
func TestConfigProvidersResolveLikeKafkas(t *testing.T) {
	t.Setenv("PROVIDED_A", "a-value $1 \\")
	t.Setenv("PROVIDED_B", "")
	oracle, root := startJavaOracle(t, "Settings.java"), providerFiles(t)
	r := rand.New(rand.NewPCG(1, 1))
	outcomes := map[string]int{}
	for range 3000 {
		settings := generateProviderSettings(r, root)
		var kafka kafkaSettings
		oracle.call(t, map[string]any{"settings": settings}, &kafka)
		ours, _, err := secret.ResolveSettings(settings)
		theirs := strings.NewReplacer("${x}", "", "${e:PROVIDED_A}", "").Replace(kafka.Settings["v"])
		switch {
		case err != nil && strings.Contains(err.Error(), "-value"):
			t.Errorf("%q: the error has a value: %v", settings, err)
		case kafka.Error != "" && err != nil:
			outcomes["both refuse"]++
		case kafka.Error == "" && err == nil && ours["v"] == kafka.Settings["v"] &&
			(settings["config.providers"] == "" || !strings.Contains(theirs, "${")):
			outcomes["same"]++
		case kafka.Error == "" && err != nil && refusedOnPurpose(settings, kafka.Settings["v"]):
			outcomes["refused with the reason"]++
		default:
			t.Errorf("%q: got %q, %v; Kafka has %q, %s", settings, ours["v"], err, kafka.Settings["v"], kafka.Error)
		}
	}
	t.Log(outcomes)
	if min(outcomes["same"], outcomes["both refuse"], outcomes["refused with the reason"]) < 300 {
		t.Errorf("the inputs do not cover every outcome: %v", outcomes)
	}
}

// refusedOnPurpose reports whether Kafka left a reference, or has a list that its broker or nobody can use.
func refusedOnPurpose(settings map[string]string, value string) bool {
	return strings.Contains(strings.ReplaceAll(value, "${x}", ""), "${") ||
		strings.HasSuffix(settings["config.providers"], ",") ||
		settings["config.providers.f.param.allowed.paths"] == ","
}
