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

// Release 0.1.0 names its sole voter by node id, and has no feature level.
func TestTheFirstReleasesMetadataIsUpgraded(t *testing.T) {
	const directory = "RrcUmtG7DcNvam3eAK7TPg"
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/released")); err != nil {
		t.Fatal(err)
	}
	for start := range 2 {
		s := onStage(t, dir, func(c *Config) {
			c.ClusterID, c.Directory, c.Incarnation = "GJ9oFKfXIJX_xxIktIngZw", directory, [16]byte{byte(start + 1)}
			c.Static = []protocol.ConfigEntry{{Key: "metadata.log.max.record.bytes.between.snapshots", Value: "1"}}
		}).started()
		if level := s.cfg.Images.Load().Level(); level != image.LevelOldest {
			t.Errorf("start %d: level %d", start, level)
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
		id := MemberID(directory)
		cfg := raft.Config{ID: id, FS: s.cfg.FS, Files: s.cfg.Files, Dir: alone, Logger: slog.Default()}
		if _, _, err := raft.Open(cfg, nil); err != nil {
			t.Errorf("start %d: %v", start, err)
		}
	}
}

func TestANodeWithEarlierMetadataDoesNotRunBesideAnEarlierRelease(t *testing.T) {
	for _, upgraded := range []bool{false, true} {
		s := onStage(t, t.TempDir(), func(c *Config) { c.Upgrading = true })
		if upgraded {
			s.started()
		}
		s.note(s.Deliver(&LinkChanged{Node: 2, Up: true, Earlier: true}))
		if errors.Is(s.failed, ErrOldLevel) == upgraded {
			t.Errorf("upgraded %t: %v", upgraded, s.failed)
		}
	}
}

func TestANodeThatAnEarlierControllerRegistersBelowTheOldestLevelFails(t *testing.T) {
	cfg := &Config{Node: 2, ClusterID: "c", Incarnation: [16]byte{2}, Level: image.LevelOldest}
	b := newBroker(cfg, nil)
	stored := []image.Record{
		&image.ClusterFounded{ClusterID: "c"}, &image.FeatureLevelSet{Name: image.LevelFeature, Level: 4},
		&image.BrokerRegistered{Node: 2, Incarnation: [16]byte{1}},
	}
	if err := b.commit(1, stored, nil); err != nil {
		t.Fatal(err)
	}
	err := b.commit(2, []image.Record{&image.BrokerRegistered{Node: 2, Incarnation: cfg.Incarnation}}, nil)
	if !errors.Is(err, ErrOldLevel) {
		t.Error(err)
	}
}
