package node

import (
	"path"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/partition/storage"
)

// FuzzFiles changes one of the files that a node has left, as a disk or an editor would: at some place, so many bytes are replaced by others. The node may refuse to
// start, or take a log offline; no actor panics. Where there are checksums, the targets of the formats get behind them.
func FuzzFiles(f *testing.F) {
	for file := range uint8(4) {
		f.Add(11*file, uint16(2), uint8(1), []byte("9"), file%2 == 0)
	}
	kinds := requestKinds()
	ofANode.Run(f, func(t *testing.T, file uint8, at uint16, cut uint8, with []byte, closed bool) {
		const life = "FindCoordinator FindCoordinator/transaction InitProducerID Produce/transactional TxnOffsetCommit/alone EndTxn Produce/transactional InitProducerID Produce"
		v := playRequests(t, kinds, fuzztest.Seed(kinds, life), nil)
		if closed {
			done := false
			v.node.CloseLogs(0, func(error) { done = true })
			v.fleet.until("the logs are closed", func() bool { return done })
		}
		v.Process().Kill()
		disk := v.Disk.Inspect("/")
		if err := storage.ReplaceFile(disk, "a/"+cluster.MetadataDir, addressesName, []byte("2 n2:9\n3 [::1]:9\n")); err != nil {
			t.Fatal(err)
		}
		names := filesIn(t, disk, ".")
		name := names[int(file)%len(names)]
		content, err := storage.ReadFile(disk, name)
		if err == nil {
			from := int(at) % (len(content) + 1)
			content = slices.Replace(content, from, min(from+int(cut), len(content)), with...)
			err = storage.ReplaceFile(disk, path.Dir(name), path.Base(name), content)
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Logf("%s: %.200q", name, content)
		v.boot(1)
		v.fleet.world.RunUntil(10*time.Second, func() bool { return v.ready || v.failed != nil })
		if v.failed == nil {
			v.fleet.world.RunFor(time.Second)
		}
	})
}

func filesIn(t *testing.T, disk env.FS, dir string) (names []string) {
	entries, err := disk.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if name := path.Join(dir, e.Name); e.IsDir {
			names = append(names, filesIn(t, disk, name)...)
		} else {
			names = append(names, name)
		}
	}
	return names
}
