package cli

import (
	"os"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

func TestASingleNodeReportsARestoredMetadataLog(t *testing.T) {
	for _, command := range []string{"", "troupe cluster recover -c n.properties --yes\n"} {
		r := &metadataRunbook{T: t, addr: testkit.Address(t), stops: map[string]func() int{}}
		t.Chdir(t.TempDir())
		const start, log = "troupe start -c n.properties\n", "n/__cluster_metadata-0"
		settings := "log.dirs=n\nhttp.listener=\nlisteners=PLAINTEXT://" + r.addr
		r.check(os.WriteFile("n.properties", []byte(settings), 0o600))
		r.follow(start + "troupe topic create t\ntroupe produce t")
		r.stops["n.properties"]()
		r.check(os.CopyFS("backup", os.DirFS(log)))
		r.follow(start + "troupe topic create late -p 1\ntroupe produce late\ntroupe cluster health")
		r.stops["n.properties"]()
		r.check(os.RemoveAll(log), os.Rename("backup", log))
		r.follow(command + start)
		r.hasRecords()
		r.expect("cluster health", shell.ExitUnhealthy, "retention and compaction are suspended")
		r.expect("cluster set-aside list", 0, "late")
		r.stops["n.properties"]()
	}
}
