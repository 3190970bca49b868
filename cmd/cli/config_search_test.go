package cli

import (
	"bytes"
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

func TestSettingsAreFoundByWords(t *testing.T) {
	h := home{}
	var out string
	for line, wants := range map[string][]string{
		"retention":                   {"retention.ms", "log.retention.bytes", "offsets.retention.minutes"},
		"RETENTION bytes":             {"retention.bytes"},
		"tombstone":                   {"delete.retention.ms"},
		"retention.ms":                {"setting of a topic", "falls back to"},
		"consumer.session.timeout.ms": {"setting of a group"},
	} {
		out = h.must(t, "config docs "+line)
		for _, want := range wants {
			if !strings.Contains(out, want) {
				t.Errorf("%s: no %q in\n%s", line, want, out)
			}
		}
	}
	if strings.Contains(h.must(t, "config docs retention bytes"), "retention.ms  ") {
		t.Error("a setting without one of the words was found")
	}
	h.refuses(t, "config docs retenton.ms", "did you mean retention.ms?")
	h.refuses(t, "config docs zzzz", `no setting "zzzz"`)
	if strings.Contains(h.must(t, "config docs retention"), "\x1b") {
		t.Error("colours without a terminal")
	}
}

func TestWhatWasFoundIsMarkedOnATerminal(t *testing.T) {
	env := home{}
	screen := func() string {
		var out bytes.Buffer
		run(t.Context(), shell.Terminal{In: strings.NewReader(""), Out: &out, Err: &out, OutTTY: true, Getenv: env.get}, []string{"config", "docs", "retention"})
		return out.String()
	}
	coloured := screen()
	env["NO_COLOR"] = "1"
	plain := screen()
	if !strings.Contains(coloured, shell.HighlightOn+"retention"+shell.HighlightOff) || strings.NewReplacer(shell.HighlightOn, "", shell.HighlightOff, "").Replace(coloured) != plain {
		t.Errorf("%q", coloured)
	}
}

func TestValuesAreCompleted(t *testing.T) {
	addr := testkit.Address(t)
	clitest.FakeCluster(t, addr, "completion", kfake.SeedTopics(1, "orders", "payments"))
	dir := t.TempDir()
	h := home{"TROUPE_BROKERS": addr, "XDG_CONFIG_HOME": dir}
	h.must(t, "profile create prod -b "+addr)
	h.must(t, "group seek billing --to 0 --topic orders")
	for line, want := range map[string]string{
		"topic describe ''":                          "orders payments t",
		"topic trim ''":                              "orders payments t",
		"produce o":                                  "orders payments t", // the shell chooses
		"group seek ''":                              "billing",
		"group seek x --like ''":                     "billing",
		"topic alter t --set cleanup.p":              "cleanup.policy=",
		"topic alter t --set cleanup.policy=":        "cleanup.policy=compact cleanup.policy=delete",
		"topic create t -c message.timestamp.type=L": "message.timestamp.type=LogAppendTime",
		"topic alter t --set preallocate=t":          "preallocate=true",
		"topic list -o j":                            "json jsonl",
		"produce t --acks ''":                        "all leader none",
		"produce t -z s":                             "snappy",
		"topic offsets t --at m":                     "max-timestamp",
		"topic list --profile p":                     "prod",
		"topic list -X ssl.key": "ssl.keystore.location= ssl.key.location= ssl.keystore.certificate.chain= ssl.keystore.key= ssl.key.pem= ssl.keystore.type= ssl.keystore.password= ssl.key.password=" +
			" ssl.keymanager.algorithm=",
		"topic list --sasl-mechanism P": "PLAIN",
		"profile use ''":                "prod",
		"cluster logdirs --by t":        "topic",
	} {
		// Completion offers nothing if the broker responds late.
		testkit.Eventually(t, func() error {
			out, errs, code := h.run("__complete " + line)
			words, _, _ := strings.Cut(out, ":")
			got := strings.Join(strings.Fields(words), " ")
			return testkit.Expect(code == 0 && got == want, "%s: exit %d: got %q, want %q\n%s", line, code, got, want,
				errs)
		})
	}
}

// TestCompletionIsSilentAndShort guards that the tab key never waits for a broker that is not there, or says nothing.
func TestCompletionIsSilentAndShort(t *testing.T) {
	t.Parallel()
	muteAddr := testkit.Address(t)
	mute, err := net.Listen("tcp", muteAddr)
	if err != nil {
		t.Fatal(err)
	}
	defer mute.Close()
	dir := t.TempDir()
	for _, env := range []home{
		{"TROUPE_BROKERS": muteAddr}, {"TROUPE_BROKERS": testkit.Address(t)}, {"TROUPE_BROKERS": "bad://x"},
		{"TROUPE_PROFILE": "nosuch", "HOME": dir},
	} {
		for _, line := range []string{"topic describe ''", "group describe ''", "txn describe ''", "config describe ''", "consume -g ''", "topic describe --user alice ''"} {
			out, errs, code := env.run("__complete" + noTimeout + " " + line)
			if code != 0 || !strings.HasPrefix(out, ":") && out != "cluster\n:4\n" ||
				strings.Contains(errs, "troupe:") {
				t.Errorf("%v %s: exit %d: %q %q", env, line, code, out, errs)
			}
		}
	}
}
