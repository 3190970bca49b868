package cli

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// An unclean election leaves a group with a commit beyond the end of its leader epoch.
func TestACommitBeyondTheLogEndIsReportedAndConsumeResumes(t *testing.T) {
	t.Parallel()
	addr, two := troupetest.Start(t).Bootstrap()[0], linesFile(t, 2)
	const reset = "troupe group seek g --topic t:0 --to 2"
	expect := func(line string, exit int, texts ...string) string {
		t.Helper()
		out, errs, code := execute(t, addr, line)
		for _, text := range append(texts, "") {
			if code != exit || !strings.Contains(out+errs, text) {
				t.Fatalf("%s: exit %d, want %d and %q\n%s%s", line, code, exit, text, out, errs)
			}
		}
		return out + errs
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(addr))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	commit := func() {
		t.Helper()
		offsets := kadm.Offsets{"t": {0: {Topic: "t", At: 9, LeaderEpoch: 0}}}
		if err := kadm.NewClient(client).CommitAllOffsets(t.Context(), "g", offsets); err != nil {
			t.Fatal(err)
		}
	}
	expect("topic create t -p 1", 0)
	expect("produce t --file "+two, 0)
	commit()
	expect("group lag g", 0, "beyond the log end", reset)
	expect("group lag -o json", 0, "beyond the log end", reset)
	expect("group describe g", 0, "beyond the log end")
	if got := expect("why g", 0, "beyond the log end", reset); strings.Contains(got, "no lag") {
		t.Error(got)
	}
	expect("consume t -g g -e --stop-on-data-loss", shell.ExitFailed, "truncated", reset)
	expect("consume t -g g -e", 0, "warning: data loss", "reset to offset 2")
	expect("produce t --file "+two, 0)
	if got := expect("consume t -g g -e -f %o,", 0); got != "2,3," {
		t.Errorf("after the reset: %q", got)
	}
	if got := expect("group lag g", 0); strings.Contains(got, "beyond") {
		t.Error(got)
	}
	commit()
	expect(strings.TrimPrefix(reset, "troupe "), 0)
	expect("consume t -g g -e -f %o, --stop-on-data-loss", 0, "2,3,")
}
