package cli

import (
	"crypto/rand"
	"encoding/base64"
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

// TestAQueueWithDeadLetters goes the way of docs/queues.md.
func TestAQueueWithDeadLetters(t *testing.T) {
	t.Parallel()
	addr := troupeAt(t)
	for _, step := range []struct{ line, says string }{
		{"topic create dlq.t -c errors.deadletterqueue.group.enable=true", "dlq.t"},
		{"group alter g -c share.auto.offset.reset=earliest -c share.key.order.enable=true -c share.retry.backoff.ms=1000" +
			" -c errors.deadletterqueue.topic.name=dlq.t -c errors.deadletterqueue.copy.record.enable=true", "altered"},
		{"produce t", ""},
		{"consume t --share g -n 1 --ack reject", "poison"},
		{"consume dlq.t -n 1", "poison"},
		{"share describe g", "share.key.order.enable true (group) share.retry.backoff.ms 1000 (group)"},
		{"share describe g --configs", "share.retry.backoff.max.ms 60000 (default)"},
	} {
		out, errs, code := (&session{addr: addr}).run("poison\n", splitWords(step.line))
		if code != 0 || !strings.Contains(strings.Join(strings.Fields(out), " "), step.says) {
			t.Fatalf("%s: exit %d\n%s%s", step.line, code, out, errs)
		}
	}
}

func TestWhyOfAShareGroup(t *testing.T) {
	t.Parallel()
	addr := troupeAt(t)
	for _, line := range []string{"group alter g -c share.auto.offset.reset=earliest", "produce t", "consume t --share g -n 1"} {
		if _, errs, code := (&session{addr: addr}).run("one\n", splitWords(line)); code != 0 {
			t.Fatal(line, errs)
		}
	}
	(&session{addr: addr}).run("two\n", splitWords("produce t"))
	if out, errs, code := execute(t, addr, "why g"); code != 0 || !strings.Contains(out, "has no members") || !strings.Contains(out, "1 record of lag") {
		t.Errorf("exit %d: %s%s", code, out, errs)
	}
	member, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.ShareGroup("g"), kgo.ConsumeTopics("t"))
	if err != nil {
		t.Fatal(err)
	}
	defer member.Close()
	if err := member.PollFetches(t.Context()).Err(); err != nil {
		t.Fatal(err)
	}
	out, errs, _ := execute(t, addr, "why g --look 1s")
	advice := regexp.MustCompile(`-> troupe (.*) shows that record`).FindStringSubmatch(out)
	if advice == nil {
		t.Fatal(out, errs)
	}
	if out, errs, _ := execute(t, addr, advice[1]); out != "two\n" {
		t.Errorf("%s: %q %s", advice[1], out, errs)
	}
}

// What cannot be compressed grows by it.
func TestADeadLetterThatIsTooLargeOnceCompressedHasNoCopy(t *testing.T) {
	t.Parallel()
	addr, job := troupeAt(t), make([]byte, 600_000)
	rand.Read(job)
	for _, line := range []string{
		"topic create dlq.t -c errors.deadletterqueue.group.enable=true -c compression.type=snappy -c max.message.bytes=800330",
		"group alter g -c share.auto.offset.reset=earliest -c errors.deadletterqueue.topic.name=dlq.t -c errors.deadletterqueue.copy.record.enable=true",
		"produce t",
		"consume t --share g -n 1 --ack reject",
	} {
		if _, errs, code := (&session{addr: addr}).run(base64.StdEncoding.EncodeToString(job)+"\n", splitWords(line)); code != 0 {
			t.Fatalf("%s: exit %d\n%s", line, code, errs)
		}
	}
	if out, errs, _ := runToEnd(t, "", "consume dlq.t -n 1 -o json -b "+addr); len(out) > 1000 ||
		!strings.Contains(out, "rejected") {
		t.Errorf("the letter has %d bytes; %s", len(out), errs)
	}
}

func TestAQueueKeepsWhatWasNotPrinted(t *testing.T) {
	t.Parallel()
	addr := troupeAt(t)
	s := &session{addr: addr}
	s.run("", splitWords("group alter g -c share.auto.offset.reset=earliest"))
	s.run("job\n", splitWords("produce t"))
	reader, closed := io.Pipe()
	reader.Close()
	broken := shell.Terminal{In: strings.NewReader(""), Out: closed, Err: io.Discard, Getenv: func(string) string { return "" }, Clock: noon}
	run(t.Context(), broken, splitWords("consume t --share g -n 1 -b "+addr))
	if out, errs, _ := s.run("", splitWords("consume t --share g -n 1")); out != "job\n" {
		t.Errorf("the next member is given %q; %s", out, errs)
	}
}

func TestWhatIsNoQueueIsSaid(t *testing.T) {
	t.Parallel()
	s := &session{addr: troupeAt(t)}
	s.run("", splitWords("group seek readers --to start -t t"))
	for line, says := range map[string]string{
		"consume t --share readers -e": "is a classic group",
		"consume none --share g -e":    `"none"`,
		"consume t -e --ack reject":    "--share",
	} {
		if _, errs, code := s.run("", splitWords(line)); code == 0 || !strings.Contains(errs, says) {
			t.Errorf("%s: exit %d, %q", line, code, errs)
		}
	}
}
