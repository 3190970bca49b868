package cli

import (
	"path/filepath"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
)

func TestDataWithoutALevelGetsEveryFeatureAtTheStart(t *testing.T) {
	t.Parallel()
	addr := testkit.Address(t)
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
		if _, errs, code := execute(t, addr, line); code != 0 {
			t.Errorf("%s: exit %d: %s", line, code, errs)
		}
	}
}
