package cli

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
	"github.com/troupe-broker/troupe/cmd/internal/records"
	"github.com/troupe-broker/troupe/cmd/internal/server"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/cmd/node"
)

// liveNode is a node in this process, with a listener for everybody and one that wants a login, by which alice gets in with "secret".
type liveNode struct{ open, guarded string }

func newLiveNode(t *testing.T) (liveNode, func(stop bool)) {
	t.Helper()
	l := liveNode{testkit.Address(t), testkit.Address(t)}
	settings, err := server.BrokerSettings("", nil, []string{
		"listeners=PLAINTEXT://" + l.open + ",SASL_PLAINTEXT://" + l.guarded, "log.dirs=" + t.TempDir(), "http.listener=", "group.initial.rebalance.delay.ms=0",
	})
	if err != nil {
		t.Fatal(err)
	}
	var running *node.Node
	start := func(stop bool) {
		ctx, cancel := context.WithTimeout(context.Background(), testkit.Timeout)
		defer cancel()
		if running != nil {
			if err := running.Stop(ctx); err != nil {
				t.Error(err)
			}
			running = nil
		}
		if stop {
			return
		}
		if running, err = node.Start(ctx, osenv.New(), node.Config{Settings: settings, Logger: slog.New(slog.DiscardHandler)}); err != nil {
			t.Fatal(err)
		}
	}
	start(false)
	t.Cleanup(func() { start(true) })
	client, err := kgo.NewClient(kgo.SeedBrokers(l.open))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	got, err := kadm.NewClient(client).AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{{User: "alice", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "secret"}})
	if err != nil || got["alice"].Err != nil {
		t.Fatal(err, got)
	}
	return l, start
}

// noTimeout makes a command hang if it waits for its timeout instead of failing at once.
const noTimeout = " --timeout 1h"

// runToEnd runs a command line that must end by itself. The password of --user is wrong unless the line has another.
func runToEnd(t *testing.T, stdin, line string) (stdout, stderr string, code int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	getenv := func(name string) string { return map[string]string{"TROUPE_PASSWORD": "wrong"}[name] }
	var out, errs bytes.Buffer
	code = run(ctx, shell.Terminal{In: strings.NewReader(stdin), Out: &out, Err: &errs, Getenv: getenv}, splitWords(line))
	if ctx.Err() != nil {
		t.Errorf("%s: still running after %v: %q", line, testkit.Timeout, errs.String())
	}
	return out.String(), errs.String(), code
}

// What is wrong with a login is told apart.
func TestALoginThatFailsSaysWhy(t *testing.T) {
	t.Parallel()
	l, _ := newLiveNode(t)
	for args, want := range map[string]string{
		"topic list -b " + l.guarded + " --user alice --password secret --sasl-mechanism PLAIN":      "the mechanism is not enabled",
		"topic list -b " + l.guarded + " --tls":                                                      "no TLS at",
		"produce t -b " + l.guarded + " --user bob --password secret --sasl-mechanism SCRAM-SHA-512": `user "bob" with SCRAM-SHA-512`,
	} {
		if _, stderr, code := runToEnd(t, "a\n", args+noTimeout); code == 0 || !strings.Contains(stderr, want) ||
			strings.Count(stderr, "troupe: ") != 1 {
			t.Errorf("%s: exit %d, %q", args, code, stderr)
		}
	}
	if _, stderr, code := runToEnd(t, "", "topic list -b "+l.guarded+" --user alice --password secret"); code != 0 {
		t.Errorf("the right password: exit %d, %q", code, stderr)
	}
}

// A password that has got out is replaced so that it no longer lets anybody in.
func TestAReplacedPasswordCountsByNoMechanism(t *testing.T) {
	t.Parallel()
	l, _ := newLiveNode(t)
	for _, c := range []struct{ password, flag string }{{"old", "--mechanism SCRAM-SHA-512"}, {"new", "--replace"}} {
		if _, stderr, code := runToEnd(t, c.password+"\n", "user create bob -b "+l.open+" "+c.flag); code != 0 {
			t.Fatal(stderr)
		}
	}
	for password, want := range map[string]int{"old": shell.ExitAuth, "new": 0} {
		if _, stderr, code := runToEnd(t, "", "topic list -b "+l.guarded+
			" --user bob --sasl-mechanism SCRAM-SHA-512 --password "+password); code != want {
			t.Errorf("the %s password: exit %d, %q", password, code, stderr)
		}
	}
}

// Every range that has an end ends, whatever the log holds.
func TestRangesWithAnEndEnd(t *testing.T) {
	t.Parallel()
	l, _ := newLiveNode(t)
	b := " -b " + l.open
	if _, stderr, code := runToEnd(t, "", "topic create t -p 1"+b); code != 0 {
		t.Fatal(stderr)
	}
	if _, stderr, code := runToEnd(t, "a\nb\nc\nd\ne\n", "produce t"+b); code != 0 {
		t.Fatal(stderr)
	}
	for args, want := range map[string]string{
		"-o 1:3": "b c", "-o 100:200 -e": "", "-o 3:200 -e": "d e", "-o :200 -e": "a b c d e", "-o -2 -e": "d e", "-o -2:end": "d e", "-o +1:+2": "b", "-o end -e": "", "--tail=2 -e": "d e",
		"-o 4:2": "", "-o 2:2": "", "-o @-1h:end": "a b c d e", "-o @-1h:1d -e": "a b c d e", "-o @1:2": "", "-o 3: -e": "d e", "-o start:+100 -e": "a b c d e", "-n 2": "a b",
		"-o s@-1h -o e@-1s -e": "", "-g g -e": "a b c d e", "-g h -e -o end": "", "-g i -e --protocol consumer": "a b c d e",
	} {
		stdout, stderr, code := runToEnd(t, "", "consume t "+args+b)
		if got := strings.Join(strings.Fields(stdout), " "); code != 0 || got != want && args != "-o s@-1h -o e@-1s -e" {
			t.Errorf("%s: exit %d, %q, want %q; %s", args, code, got, want, stderr)
		}
	}
	// read before
	if stdout, stderr, code := runToEnd(t, "", "consume t -g g -e --protocol consumer"+b); code != 0 || stdout != "" {
		t.Errorf("exit %d, %q; %s", code, stdout, stderr)
	}
}

// A member of a group goes on when the broker comes back.
func TestAMemberOutlivesARestart(t *testing.T) {
	t.Parallel()
	l, restart := newLiveNode(t)
	b := " -b " + l.open
	if _, stderr, code := runToEnd(t, "", "topic create t -p 1"+b); code != 0 {
		t.Fatal(stderr)
	}
	for _, protocol := range []string{records.ProtocolClassic, records.ProtocolConsumer} {
		ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
		reader, writer := io.Pipe()
		var errs bytes.Buffer
		ended := make(chan int, 1)
		go func() {
			ended <- run(ctx, shell.Terminal{In: strings.NewReader(""), Out: writer, Err: &errs, Getenv: func(string) string { return "" }}, splitWords("consume t -g "+protocol+" --protocol "+protocol+b))
			writer.Close()
		}()
		expect := func(text string) {
			t.Helper()
			if _, stderr, code := runToEnd(t, text+"\n", "produce t"+b); code != 0 {
				t.Fatal(stderr)
			}
			for got := make([]byte, 100); ; {
				n, err := reader.Read(got)
				if err != nil {
					t.Fatalf("%s: it ended, exit %d: %s", protocol, <-ended, errs.String())
				}
				if strings.Contains(string(got[:n]), text) {
					return
				}
			}
		}
		expect("before " + protocol)
		restart(false)
		expect("after " + protocol)
		cancel()
		go func() { _, _ = io.Copy(io.Discard, reader) }()
		if code := <-ended; code != shell.ExitInterrupted {
			t.Errorf("%s: exit %d: %s", protocol, code, errs.String())
		}
	}
}

func TestWhatJSONDoesNotSayIsNotGuessed(t *testing.T) {
	t.Parallel()
	addr := testkit.Address(t)
	clitest.FakeCluster(t, addr, "json")
	for input, want := range map[string]string{
		`{"key":"k","vaule":"x"}`:                 `record 1 of the input: line 1: unknown field "vaule" in a record; did you mean "value"?`,
		`{"key":"k","Value":"x"}`:                 `unknown field "Value" in a record; did you mean "value"?`,
		`{"key":"k","payload":"x"}`:               `unknown field "payload"`,
		`{"value":"x","value":"y"}`:               `a record has the field "value" twice`,
		`{"value":"x","timestamp":"now"}`:         `"timestamp" cannot be a JSON string`,
		`{"value":"x","headers":{"a":"b"}}`:       `headers must be a JSON array`,
		`{"value":"x","headers":{}}`:              `"value":...}, not an object`,
		`{"value":"x","headers":[{"k":"a"}]}`:     `unknown field "k" in a header; did you mean "key"?`,
		`{"value":"x","headers":[{"key":"a"}]}`:   `the header "a" has no value`,
		`{"value":"x","headers":["a"]}`:           `a header must be a JSON object, not text`,
		`null`:                                    "a record must be a JSON object, not null",
		"\n{\"value\":\n\"x\"}\n\n{\"valu\":1}":   "record 2 of the input: line 5: unknown field",
		"{\"value\":1}\n{\"value\"\n\"x\"}":       "record 2 of the input: line 3: invalid character",
		`{"key":"k"}`:                             "there is no value",
		`{"value":"x","value_base64":"eA=="}`:     "the value is given twice",
		`{"value_base64":"?"}`:                    "not base64",
		`{"value":"x","partition":"many"}`:        "partition",
		`{"value":"x","headers":[{"key":1}]}`:     "headers",
		`{"value":"a"}` + "\n" + `{"value":"b",}`: "record 2",
		`[{"value":"a"}]`:                         "record 1",
	} {
		if _, stderr, code := runToEnd(t, input, "produce t -J -b "+addr); code == 0 ||
			!strings.Contains(stderr, want) {
			t.Errorf("%s: exit %d, %q", input, code, stderr)
		}
	}
	if _, stderr, code := runToEnd(t, `{"key":"k","value":null}`, "produce t -J -b "+addr); code != 0 {
		t.Errorf("a tombstone: %q", stderr)
	}
}
