package catalog

import (
	"testing"
	"time"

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
	var o ownership
	now := time.Second
	for i, step := range []struct{ mayLag, foreign bool }{
		{true, false}, {true, false}, {true, false}, // however long it is cut off
		{false, false}, // it gets the time to catch up
		{false, true},
		{true, true}, // a problem does not end with the connection
	} {
		meta := Metadata{MayLag: step.mayLag, Position: protocol.MetadataPosition{Term: 1}}
		o.foreign = whyForeign(ahead, meta, o.waited(meta, now)) != nil
		if o.foreign != step.foreign {
			t.Errorf("step %d: foreign is %v", i, o.foreign)
		}
		now += foreignPatience * 3 / 4
	}
}
