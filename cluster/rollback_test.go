package cluster

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cluster/raft"
)

// Release 48bb784 elects itself only if the snapshot names it by node id.
func TestSnapshotsKeepTheFormerVoterUntilTheUpgrade(t *testing.T) {
	const directory = "RrcUmtG7DcNvam3eAK7TPg"
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/released")); err != nil {
		t.Fatal(err)
	}
	for start, want := range []uint64{formerID(1), formerID(1), MemberID(directory)} {
		s := onStage(t, dir, func(c *Config) {
			c.ClusterID, c.Directory, c.Incarnation = "GJ9oFKfXIJX_xxIktIngZw", directory, [16]byte{byte(start + 1)}
			c.Static = []protocol.ConfigEntry{{Key: "metadata.log.max.record.bytes.between.snapshots", Value: "1"}}
		}).started()
		if want != formerID(1) {
			update := protocol.FeatureUpdate{Name: image.LevelFeature, Level: 2, Way: protocol.Upgrade}
			s.tell(&protocol.UpdateFeatures{Features: []protocol.FeatureUpdate{update}})
		}
		s.tell(create(fmt.Sprint("t", start)))
		s.work()
		names, _ := filepath.Glob(filepath.Join(dir, metadataDir, "*.checkpoint"))
		if len(names) != 2 {
			t.Fatalf("snapshots: %v", names)
		}
		// Without a quorum-state file and a former id, only a voter of the snapshot can open it.
		alone := fmt.Sprint("snapshot", start)
		link := filepath.Join(dir, alone, filepath.Base(names[1]))
		if err := errors.Join(os.Mkdir(filepath.Dir(link), 0o700), os.Link(names[1], link)); err != nil {
			t.Fatal(err)
		}
		cfg := raft.Config{ID: want, FS: s.cfg.FS, Files: s.cfg.Files, Dir: alone, Logger: slog.Default()}
		if _, _, err := raft.Open(cfg, nil); err != nil {
			t.Errorf("start %d: %v", start, err)
		}
	}
}
