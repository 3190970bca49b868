package cli

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

// script runs commands against one broker.
type script struct {
	*testing.T
	addr string
}

// expect checks the exit code and that the output, with single spaces, has the parts. It lacks those after "!".
func (s script) expect(code int, stdin, line string, parts ...string) (stdout string) {
	s.Helper()
	out, errs, got := (&session{addr: s.addr}).run(stdin, splitWords(line))
	text := strings.Join(strings.Fields(out+errs), " ")
	ok := got == code
	for _, part := range parts {
		part, absent := strings.CutPrefix(part, "!")
		ok = ok && strings.Contains(text, part) != absent
	}
	if !ok {
		s.Fatalf("%s: exit %d, want %d and %q:\n%s%s", line, got, code, parts, out, errs)
	}
	return out
}

func (s script) ok(line string, parts ...string) (stdout string) {
	s.Helper()
	return s.expect(0, "", line, parts...)
}

func TestANewShareGroupSaysThatItSkipsRecords(t *testing.T) {
	t.Parallel()
	s := script{t, troupeAt(t)}
	s.expect(0, "tea\n", "produce t")
	const remedy = "share offsets w -t t --to earliest"
	s.ok("consume t --share w -e", "starts at the end", remedy, "!tea")
	s.ok(remedy)
	s.ok("consume t --share w -n 1", "tea", "!note")
	s.ok("group alter early -c share.auto.offset.reset=earliest")
	s.ok("consume t --share early -n 1", "tea", "!note")
}

func TestConsumeSuggestsDecodeOnce(t *testing.T) {
	t.Parallel()
	s := script{t, troupeAt(t)}
	const framed = "\x00\x00\x00\x00\x07\x06tea\n"
	s.expect(0, "text\n\x00\x00\x00\x00\x00\x00\x00\x01\n", "produce t -p 0 --raw")
	s.expect(0, framed+framed, "produce t -p 1 --raw")
	s.ok("consume t -p 0 -e", "!--decode")
	s.ok("consume t -e -q", "!--decode")
	s.ok("consume t -e --value-decoder hex", "!--decode")
	s.ok("consume t -e -J", "--decode")
	out, errs, _ := execute(t, s.addr, "consume t -p 1 -e")
	if out != framed+framed || strings.Count(errs, "--decode") != 1 {
		t.Errorf("%q, %q", out, errs)
	}
}

func TestOnlyATerminalTableHidesAuxiliaryTopics(t *testing.T) {
	t.Parallel()
	s := script{t, troupeAt(t)}
	s.ok("topic create mm2-link.a.internal connect-status app-sums-changelog product-changelog audit.internal")
	s.ok("topic list", "mm2-link", "connect-status", "app-sums", "!hidden")
	for flags, hides := range map[string]bool{"": true, "--internal": false, "-o json": false, ".*": false} {
		var out strings.Builder
		terminal := shell.Terminal{Out: &out, Err: &out, OutTTY: true, Getenv: func(string) string { return "" }}
		run(t.Context(), terminal, splitWords("topic list -b "+s.addr+" "+flags))
		if strings.Contains(out.String(), "mm2") == hides || strings.Contains(out.String(), "3 topics of") != hides {
			t.Errorf("%s:\n%s", flags, &out)
		}
	}
}
