package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

// A stranger may name a group, a member or a topic: on no command's output does the name do anything, and JSON has it exactly.
func TestNamesOfOthersDoNothingToATerminal(t *testing.T) {
	const evil = "evil\x1b]0;PWNED\x07\n\u009b2Jowned  Stable"
	c := clitest.FakeCluster(t, testkit.Address(t), "named")
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.ListenAddrs()...))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	offsets := kadm.Offsets{}
	offsets.AddOffset("t", 0, 0, -1)
	if committed, err := kadm.NewClient(cl).CommitOffsets(ctx, evil, offsets); err != nil || committed.Error() != nil {
		t.Fatal(committed, err)
	}
	for _, args := range [][]string{
		{"group", "list"}, {"group", "list", "-o", "json"}, {"group", "list", "-o", "yaml"}, {"group", "list", "-o", "jsonl"}, {"group", "describe", evil}, {"group", "lag", evil}, {"group", "describe", evil + "x"},
		{"topic", "describe", evil}, {"group", "delete", evil}, {"group", "seek", evil, "--to", "start"},
	} {
		var out, errs bytes.Buffer
		run(ctx, shell.Terminal{In: strings.NewReader(""), Out: &out, Err: &errs, Getenv: func(string) string { return "" }}, append(args, "-b", c.ListenAddrs()[0]))
		if all := out.String() + errs.String(); strings.ContainsAny(all, "\x1b\x07\u009b") || !strings.Contains(all, "evil") {
			t.Errorf("%q: %q", args, all)
		}
		var groups []struct{ Group string }
		if args[len(args)-1] == "json" && (json.Unmarshal(out.Bytes(), &groups) != nil || len(groups) != 1 || groups[0].Group != evil) {
			t.Errorf("%q: %q", args, out.String())
		}
	}
}
