package catalog

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

func TestDifferentStoresAreReportedBelowLevel5(t *testing.T) {
	for _, c := range []struct {
		other            protocol.StoreLocations
		level5, reported bool
	}{
		{other: protocol.StoreLocations{Own: "s3://b"}, reported: true},
		{other: protocol.StoreLocations{Own: "s3://b"}, level5: true},
		{other: protocol.StoreLocations{Own: "s3://a"}},
		{},
	} {
		meta := Metadata{Records: c.level5, Stores: protocol.StoreLocations{Own: "s3://a"}}
		meta.Nodes = func() []tiering.NodeStores { return []tiering.NodeStores{{Node: 2, StoreLocations: c.other}} }
		if err := errUnchecked(meta); (err != nil) != c.reported {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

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
