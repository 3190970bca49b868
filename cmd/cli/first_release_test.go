package cli

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestTailTakesAnOptionalNumber(t *testing.T) {
	for line, want := range map[string]string{
		"t": "[t] -1", "t --tail": "[t] 10", "--tail t": "[t] 10", "t --tail -e": "[t] 10", "t --tail=5": "[t] 5",
		"t --tail 5": "[t] 5", "--tail 5 t u": "[t u] 5", "t --tail 0": "[t] 0", "t --tail -1": "[t] -1",
		"--tail 5": "[5] 10", "t --tail -- 5": "[t 5] 10", "t --tail=10 5": "[t 5] 10", "7 --tail 5": "[7] 5",
		"t --tail 5 --tail 6": "[t] 6", "t --tail 5 --tail=6": "[t] 6",
	} {
		var count int64
		cmd := &cobra.Command{}
		cmd.Flags().BoolP("exit-at-end", "e", false, "")
		tail := addTailFlag(cmd, &count)
		err := cmd.ParseFlags(strings.Fields(line))
		topics := tail.take(cmd.Flags().Args())
		if got := fmt.Sprint(topics, count); err != nil || got != want {
			t.Errorf("%s: got %s, %v; want %s", line, got, err, want)
		}
	}
}

func TestConfigDocsReportEnforced(t *testing.T) {
	var docs []map[string]any
	if errs, code := runJSON(t, "127.0.0.1:24118", "config docs", &docs); code != 0 || len(docs) == 0 {
		t.Fatalf("exit %d: %s", code, errs)
	}
	for _, d := range docs {
		if d["enforced"] != (d["effect"] == "enforced") {
			t.Errorf("%v", d)
		}
	}
}

func TestDataWithoutALevelWaitsForTheUpgrade(t *testing.T) {
	const addr = "127.0.0.1:24119"
	dir, second := t.TempDir(), t.TempDir()
	unpack(t, filepath.Join("testdata", "earlier.tar.zst"), dir)
	s, _ := startServer(t, "start", "--set", "node.id=7", "--set", "listeners=PLAINTEXT://"+addr,
		"--set", "log.dirs="+dir+","+second, "--set", "http.listener=",
		"--set", "max.connections.per.ip=0", "--set", "max.connections.per.ip.overrides=localhost:100")
	s.waitFor(t, "ready")
	lines := []string{
		"quota set user:alice producer_byte_rate=1048576",
		"topic alter orders --set max.decompressed.message.bytes=1000000",
		"cluster move-logs orders --broker 7 --to " + second,
	}
	for _, line := range lines {
		if out, errs, code := execute(t, addr, line); code == 0 || !strings.Contains(out+errs, "cluster upgrade") {
			t.Errorf("%s at level 1: exit %d: %s%s", line, code, out, errs)
		}
	}
	for _, line := range append([]string{"cluster upgrade"}, lines...) {
		if _, errs, code := execute(t, addr, line); code != 0 {
			t.Errorf("%s: exit %d: %s", line, code, errs)
		}
	}
}
