package adopt

import (
	"encoding/hex"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/partition/storage"
)

// A record in each format, as Apache Kafka 3.9.2 wrote it: see TestAdoptFromAKafkaThatHadAZooKeeper in simulations/compat.
const (
	format0 = "00000000000000000000001f3e1e42d10000ffffffff000000117265636f72642030303030303030303020"
	format1 = "000000000000000000000027fe28e45a0100000001a2b0f6e47dffffffff000000117265636f72642030303030303030303020"
	format2 = "00000000000000020000004f0000000002bdafc04d000200000000000001a2b0f6e4e4000001a2b0f6e4e4ffffffffffffffffffff0000000000000001" +
		"4338820100000001767265636f726420300501103130322078a201000000"
)

func TestOldFormatsAreNamed(t *testing.T) {
	for _, c := range []struct {
		name     string
		segments []string
		migrated bool
		want     string
	}{
		{"none", []string{format2 + format2, format2, ""}, true, ""},
		{"zeros are a torn end", []string{format2 + strings.Repeat("00", 100)}, true, ""},
		{"in full segments", []string{format0, format1 + format2, format2}, false, "t-0/" + segmentName(0) + " to " + segmentName(1)},
		{"at the end of the last", []string{format2, format2 + format0}, false, "t-0/" + segmentName(1)},
		{"amid a full one", []string{format2 + format1 + format2, format2}, true, "t-0/" + segmentName(0)},
	} {
		s, p := &source{path: t.TempDir()}, &part{dir: "t-0"}
		err := os.Mkdir(filepath.Join(s.path, p.dir), 0o700)
		for base, text := range c.segments {
			b, failure := hex.DecodeString(text)
			err = errors.Join(err, failure, os.WriteFile(filepath.Join(s.path, p.dir, segmentName(int64(base))), b, 0o600))
		}
		if err == nil {
			s.fs, err = osenv.New().LookFS(s.path)
		}
		if err == nil {
			err = p.list(s)
		}
		if err != nil {
			t.Fatal(err)
		}
		a, named := &Adoption{sources: []*source{s}, parts: []*part{p}}, ""
		if err := errors.Join(a.lookAtFormats(c.migrated), a.Close()); err != nil {
			named = err.Error()[strings.LastIndex(err.Error(), ": ")+2:]
		}
		if named != c.want {
			t.Errorf("%s: %q, not %q", c.name, named, c.want)
		}
	}
}

// TestAMigratedBrokerIsWhoItWas: Kafka 3.9.2 leaves this file as it is when it has come to KRaft.
func TestAMigratedBrokerIsWhoItWas(t *testing.T) {
	meta, ok := zooKeeperMeta("#\nbroker.id=1\ndirectory.id=bu-JZlNJ7FfV_mp-zdwnmw\nversion=0\ncluster.id=_u6jMl7gRjqWEB5avaJzNA\n")
	if !ok || meta != (storage.MetaProperties{ClusterID: "_u6jMl7gRjqWEB5avaJzNA", NodeID: 1}) {
		t.Errorf("%+v, %v", meta, ok)
	}
	if _, ok := zooKeeperMeta("node.id=1\nversion=1\ncluster.id=x\n"); ok {
		t.Error("a directory of KRaft is taken for one of ZooKeeper's time")
	}
}
