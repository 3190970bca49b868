package cli

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
)

// -1 was committed, with which a group goes where its auto.offset.reset says: to the end, by default.
func TestAGroupIsNotMovedToAStartThatIsNotKnown(t *testing.T) {
	addr := testkit.Address(t)
	clitest.RefuseOffsets(clitest.FakeCluster(t, addr, "fake"), func(timestamp int64) bool { return timestamp == -2 })
	if out, errs, code := execute(t, addr, "group seek g -t t --to earliest"); code != shell.ExitFailed || !strings.Contains(errs, "UNKNOWN_SERVER_ERROR") {
		t.Errorf("exit %d\n%s%s", code, out, errs)
	}
}

// Timestamps below zero are no times for a broker: -1 is the end of the log, and most are errors.
func TestATimeBefore1970IsBeforeAllRecords(t *testing.T) {
	t.Parallel()
	addr := troupeAt(t)
	fill(t, addr, 10, 0, 1)
	for _, at := range []string{"-36500d", "1026-05-01", "1969-12-31T23:59:59.999Z"} {
		var moved admin.OffsetChanges
		if errs, code := runJSON(t, addr, "group seek g -t t --to "+at, &moved); code != 0 || shell.Maybe(moved[0].After) != "0" {
			t.Errorf("seek to %s: exit %d: %s", at, code, errs)
		}
		if _, errs, code := execute(t, addr, "topic trim t --yes --to "+at); code != 0 {
			t.Errorf("trim to %s: exit %d: %s", at, code, errs)
		}
		lowAre(t, addr, at, [2]int64{0, 0})
	}
}

// An offset that a broker could not look up was taken for the end of the log: trim deleted all, and seek skipped all.
func TestATimeThatCannotBeLookedUpIsNotTheEnd(t *testing.T) {
	addr := testkit.Address(t)
	cluster := clitest.FakeCluster(t, addr, "fake")
	fill(t, addr, 10, 0, 1)
	clitest.RefuseOffsets(cluster, func(timestamp int64) bool { return timestamp >= 0 })
	for _, line := range []string{"group seek g -t t --to @1", "share offsets s -t t --to @1 --dry-run", "consume t -o @1 --exit-at-end", "topic trim t --to @1 --yes"} {
		if out, errs, code := execute(t, addr, line); code != shell.ExitFailed || !strings.Contains(errs, "UNKNOWN_SERVER_ERROR") {
			t.Errorf("%s: exit %d\n%s%s", line, code, out, errs)
		}
	}
	lowAre(t, addr, "a trim that failed", [2]int64{0, 0})
}
