package iceberg

import (
	"os"
	"path"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/rules"
)

func TestAnOverwrittenManifestListStopsTheSweep(t *testing.T) {
	w, _ := withRows(t, 2)
	loaded := w.table()
	list := loaded.Current().ManifestList
	earlier, err := w.lake.files.Read(w.ctx, loaded.Snapshots[0].ManifestList)
	w.check(err)
	w.check(os.WriteFile(path.Join(w.dir, "kafka", topic, "metadata", path.Base(list)), earlier, 0o600))
	err = loaded.Sweep(w.ctx, rules.Floor{UUID: loaded.UUID, Sequence: loaded.LastSequence})
	if err == nil || !strings.Contains(err.Error(), "was overwritten") {
		t.Errorf("got %v", err)
	}
}
