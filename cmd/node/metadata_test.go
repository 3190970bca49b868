package node

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/partition/storage"
)

func (s *ship) noError(err error) {
	s.fleet.t.Helper()
	if err != nil {
		s.fleet.t.Fatal(err)
	}
}

// metadataFiles reads the files of the metadata log whose names end with suffix.
func (s *ship) metadataFiles(suffix string) map[string][]byte {
	disk, out := s.Disk.Inspect("logs/"+cluster.MetadataDir), map[string][]byte{}
	for _, name := range filesIn(s.fleet.t, disk, ".") {
		if strings.HasSuffix(name, suffix) {
			content, err := storage.ReadFile(disk, name)
			s.noError(err)
			out[name] = content
		}
	}
	return out
}

// startLikeStart boots a node, a second time after ErrRejoin.
func (s *ship) startLikeStart() {
	s.boot(3)
	s.fleet.until("started", func() bool { return s.ready || s.failed != nil })
	if errors.Is(s.failed, ErrRejoin) {
		s.Process().Kill()
		s.boot(3)
	}
	s.fleet.ready(s)
}

// votes checks that a node has the metadata and all records, and that it forms a quorum with node 3.
func (c *copies) votes(s *ship) {
	c.produce(1)
	c.world.RunFor(2 * time.Second)
	c.same()
	c.ships[2-s.id].Process().Kill()
	c.until("the other node fenced", func() bool { return len(s.node.Images().Load().LiveNodes()) == 2 })
}

func TestNodeRejoinsAfterDamageToItsMetadataLog(t *testing.T) {
	for _, suffix := range []string{"", ".log", ".checkpoint", "quorum-state", "leader-epoch-checkpoint"} {
		for _, fault := range []string{"missing", "empty", "stale", "corrupt"} {
			for victim := range 2 { // the founder and a node that joined
				t.Run(fmt.Sprintf("*%s %s on %d", suffix, fault, victim+1), func(t *testing.T) {
					c := newCopies(t, "logs")
					s := c.ships[victim]
					old := s.metadataFiles(suffix)
					c.produce(2)
					c.world.RunFor(time.Second)
					s.create("later", 1)
					s.Process().Kill()
					disk := s.Disk.Inspect("logs/" + cluster.MetadataDir)
					for _, name := range filesIn(t, disk, ".") {
						content, ok := s.metadataFiles(suffix)[name]
						if !ok {
							continue
						}
						s.noError(disk.Remove(name))
						copy(content[len(content)/4:], bytes.Repeat([]byte{7}, 20))
						content = map[string][]byte{"empty": {}, "stale": old[name], "corrupt": content}[fault]
						if content != nil {
							s.noError(storage.ReplaceFile(disk, ".", name, content))
						}
					}
					s.startLikeStart()
					if _, ok := s.node.Images().Load().Topic("later"); !ok {
						t.Fatal("the node serves stale metadata")
					}
					c.votes(s)
				})
			}
		}
	}
}

func TestNodeRejoinsAfterItsMetadataDiskIsReplaced(t *testing.T) {
	for victim := range 2 {
		c := newCopies(t, "a,b")
		c.produce(2)
		c.world.RunFor(time.Second)
		s := c.ships[victim]
		s.Process().Kill()
		disk := s.Disk.Inspect(".")
		s.noError(errors.Join(disk.RemoveAll("a"), disk.Remove("b/"+storage.SiblingsName)))
		s.startLikeStart()
		c.votes(s)
	}
}

func TestRejoinedNodeHasANewMemberIDAndLeadsItsOnlyReplicas(t *testing.T) {
	f := newFleet(t, 3)
	for _, s := range f.ships {
		s.boot(3)
	}
	f.ready(f.ships...)
	s := f.ships[0]
	s.createUnreplicated("t", 3)
	f.world.RunFor(time.Second)
	before := s.node.self.Directory
	s.Process().Kill()
	s.noError(s.Disk.Inspect("logs").RemoveAll(cluster.MetadataDir))
	s.startLikeStart()
	if s.node.self.Directory == before {
		t.Error("the node kept its member id")
	}
	topic, _ := s.node.Images().Load().Topic("t")
	for i, p := range topic.EachPartition {
		if !slices.Equal(p.Replicas, []protocol.NodeID{p.Leader}) {
			t.Errorf("partition %d: replicas %v, leader %d", i, p.Replicas, p.Leader)
		}
	}
}

func TestSingleNodeWithoutItsMetadataLogRefusesToStart(t *testing.T) {
	t.Parallel()
	for _, pattern := range []string{"", "*.log", "*.checkpoint", "quorum-state"} {
		dir := used(t)
		if err := os.RemoveAll(only(t, path.Join(dir, cluster.MetadataDir, pattern))); err != nil {
			t.Fatal(err)
		}
		n, err := Start(t.Context(), osenv.New(), refusalConfig(t, 1, []string{dir}))
		if err == nil {
			_ = n.Stop(t.Context())
		}
		if !errors.Is(err, ErrNoMetadata) {
			t.Errorf("without %q: %v", pattern, err)
		}
	}
}
