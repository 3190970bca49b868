package tiered

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

func (w *world) leaderEpoch() int32 {
	t, _ := w.Node(1).Images().Load().Topic(topic)
	p, _ := t.Partition(0)
	return int32(p.LeaderEpoch)
}

// renumberEpoch rewrites a catalog as if its cluster had drawn another leader epoch.
func (w *world) renumberEpoch(store string, from, to int32) {
	pattern := regexp.MustCompile(fmt.Sprintf(`epoch":%d\b`, from))
	for path, data := range testkit.ReadFiles(filepath.Join(store, "catalog")) {
		r, err := gzip.NewReader(strings.NewReader(data))
		w.must(err)
		text, err := io.ReadAll(r)
		w.must(err)
		var out bytes.Buffer
		compressor := gzip.NewWriter(&out)
		_, err = compressor.Write(pattern.ReplaceAll(text, fmt.Appendf(nil, `epoch":%d`, to)))
		w.must(err)
		w.must(compressor.Close())
		w.must(os.Remove(path))
		w.must(os.WriteFile(path, out.Bytes(), 0o600))
	}
}

func TestACopyKeepsItsRecordsIfItsOriginalHasUsedTheSameEpoch(t *testing.T) {
	original, backup := backedUp(t)
	originalEpoch := original.leaderEpoch()
	original.Stop(1)
	w := start(t, t.TempDir(), troupetest.Set("log.dirs", backup)) // it cannot compare its log with the store
	w.produce(kgo.StringRecord("of the copy"))
	w.renumberEpoch(original.bucket, originalEpoch, w.leaderEpoch())
	w.useStores(original.bucket, "")
	w.bounce(1)
	w.awaitProblem("foreign")
	w.claim()
	w.awaitRemoteOnly()
	if got := w.read(100)[100].Value; string(got) != "of the copy" {
		t.Fatalf("the copy's record is replaced by %q", got)
	}
	w.awaitProblem("set_aside")
}
