package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// linesFile returns the path of a file with the lines r0 to r(n-1).
func linesFile(t *testing.T, n int) string {
	var text strings.Builder
	for i := range n {
		fmt.Fprintf(&text, "r%d\n", i)
	}
	path := filepath.Join(t.TempDir(), "lines")
	if err := os.WriteFile(path, []byte(text.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestAnOfflinePartitionAffectsOnlyItself(t *testing.T) {
	t.Parallel()
	cluster := troupetest.Start(t, troupetest.Nodes(3))
	addr, one := strings.Join(cluster.Bootstrap(), ","), linesFile(t, 1)
	expect := func(line string, exit int, texts ...string) {
		t.Helper()
		awaitOutput(t, addr, line, exit, texts...)
	}
	expect("topic create t -p 3 --replication 1", 0)
	for p := range 3 {
		expect(fmt.Sprintf("produce t -p %d --file %s", p, one), 0)
	}
	expect("group seek g --topic t --to earliest", 0)
	cluster.Kill(cluster.Leader("t", 0))
	expect("cluster info -o json", 0, `"nodes_fenced": 1`)

	expect("consume t -e -f %p:%v,", shell.ExitFailed, "1:r0,", "2:r0,", "cannot read 1 partition: t:0")
	expect("consume t -p 1 -e", 0, "r0")
	expect("group lag g", shell.ExitFailed, "2 records behind", "1 partition unknown", "t:0")
	expect("topic describe t -o json", shell.ExitFailed, `"high_watermark": -1`, `"high_watermark": 1`, "t:0")
	for range 12 {
		if _, errs, code := execute(t, addr, "produce t --delivery-timeout 10s --file "+one); code != 0 {
			t.Fatalf("a record without a key: %s", errs)
		}
	}
	expect("consume t -e -g g", shell.ExitFailed, "r0", "cannot read 1 partition: t:0")
	expect("group lag g", shell.ExitFailed, "the lag is unknown")
}

func TestGroupsOfAnOfflineCoordinatorAreNotSaidToBeMissing(t *testing.T) {
	t.Parallel()
	cluster := troupetest.Start(t, troupetest.Nodes(3), troupetest.Set("offsets.topic.replication.factor", "1"),
		troupetest.Set("offsets.topic.num.partitions", "1"))
	addr := strings.Join(cluster.Bootstrap(), ",")
	cluster.CreateTopic("t", 1)
	awaitOutput(t, addr, "group seek g --topic t --to earliest", 0)
	cluster.Kill(cluster.Leader("__consumer_offsets", 0))
	for _, line := range []string{"group list", "group delete g --yes"} {
		awaitOutput(t, addr, line, shell.ExitFailed, "may be incomplete", "__consumer_offsets:0")
	}
}

func TestConsumeReportsDeletedRecords(t *testing.T) {
	t.Parallel()
	addr, ten := troupetest.Start(t).Bootstrap()[0], linesFile(t, 10)
	const loss = "offsets 2 to 4 of partition 0 of topic t were deleted"
	expect := func(line string, exit int, out string, warns bool) {
		t.Helper()
		got, errs, code := execute(t, addr, line)
		if code != exit || !strings.HasPrefix(got, out) || strings.Contains(errs, loss) != warns {
			t.Fatalf("%s: exit %d\n%s%s", line, code, got, errs)
		}
	}
	for _, line := range []string{
		"topic create t -p 1", "produce t --file " + ten, "consume t -g g -n 2",
		"group alter q --set share.auto.offset.reset=earliest --set share.stop.on.data.loss=true",
		"consume t --share q -n 2", "topic trim t --to 5 --yes",
	} {
		expect(line, 0, "", false)
	}
	expect("consume t -e --stop-on-data-loss", 0, "r5\n", false)
	expect("consume t -e -g new --stop-on-data-loss", 0, "r5\n", false)
	expect("consume t -e -o 2", 0, "r5\n", true)
	expect("consume t -e -o 2 --stop-on-data-loss", shell.ExitFailed, "", true)
	awaitOutput(t, addr, "why g", 0, "3 records deleted")
	expect("consume t -e -g g -X auto.offset.reset=none", shell.ExitFailed, "", true)
	expect("consume t -e -g g", 0, "r5\n", true)
	expect("consume t -e -g g", 0, "", false)

	awaitOutput(t, addr, "why q", 0, "data loss")
	expect("consume t --share q -n 1", shell.ExitFailed, "", true)
	expect("group alter q --set share.stop.on.data.loss=false", 0, "", false)
	expect("consume t --share q -n 1", 0, "r5\n", true)
}
