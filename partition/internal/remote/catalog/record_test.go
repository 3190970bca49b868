package catalog

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

func TestACatalogIsNotForeignWhileTheNodeMayLag(t *testing.T) {
	ahead := &tiering.Catalog{}
	ahead.Metadata.Term = 2
	meta := Metadata{
		Position: protocol.MetadataPosition{Term: 1}, Includes: func(protocol.MetadataPosition) bool { return false },
		Sync: tiering.Sync{Request: func() uint64 { return 8 }, Done: 7},
	}
	var o ownership
	for range 3 {
		if err := o.whyForeign(ahead, meta); err != nil {
			t.Fatalf("before the sync: %v", err)
		}
	}
	meta.Sync.Done = 8
	if o.whyForeign(ahead, meta) == nil {
		t.Error("it is not foreign after the sync")
	}
}
