package tiering

import (
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// continued returns a catalog with one more entry, which has an ID.
func continued(t *testing.T, c *Catalog, id string) *Catalog {
	t.Helper()
	header := c.Header
	header.Sequence++
	header.ID = id
	next, err := Apply(c, c.Next(header, nil, false).Entry)
	if err != nil {
		t.Fatal(err)
	}
	return next
}

func TestOnlyOneOfTwoCopiesOfAStoreContinues(t *testing.T) {
	shared := continued(t, NewCatalog("0123456789"), "shared")
	active := shared.Record(protocol.ActiveStore{})
	winner, loser := continued(t, shared, "winner"), continued(t, shared, "loser")
	if got := loser.Standing(active); got != Unrecorded {
		t.Errorf("before the choice: %v", got)
	}
	active = winner.Record(active)
	for c, want := range map[*Catalog]Standing{
		shared: Recorded, winner: Recorded, continued(t, winner, "next"): Unrecorded,
		loser: Diverged, continued(t, loser, "longer"): Diverged,
	} {
		if got := c.Standing(active); got != want {
			t.Errorf("%s: got %v, want %v", c.ID, got, want)
		}
	}
}

func TestAMoveCountsOnlyWithACurrentSnapshot(t *testing.T) {
	stores := protocol.StoreLocations{Own: "new", Previous: "old"}
	base := continued(t, NewCatalog("0123456789"), "base")
	reserve := func(s protocol.ActiveStore) protocol.ActiveStore {
		s, err := Reserve(s, stores, 0, 64)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	active := reserve(base.Record(protocol.ActiveStore{Locations: []string{"old"}}))
	header := base.Header
	header.Sequence, header.ID, header.Moves, header.Era = active.Reserved, "moved", 1, "new"
	snapshot := base.Next(header, nil, true).Entry
	moved, err := Apply(nil, snapshot)
	if err != nil {
		t.Fatal(err)
	}
	for name, later := range map[string]protocol.ActiveStore{
		"another entry": continued(t, base, "late").Record(active), "another attempt": reserve(active),
	} {
		if _, err := Switch(later, snapshot, stores); err == nil || moved.Standing(later) != Diverged {
			t.Errorf("the snapshot counts after %s", name)
		}
	}
	active, err = Switch(active, snapshot, stores)
	if err != nil || active.UsedBy(stores) != "new" || moved.Standing(active) != Recorded {
		t.Errorf("after the switch: %+v, %v", active, err)
	}
	if _, err := Reserve(active, stores, 0, 64); err == nil {
		t.Error("a slower attempt can write its snapshot to the active store")
	}
	inFlight := Commit{Ticket: Ticket{base.Writer(1, "u"), 1}}
	if moved.Next(moved.Header, []Commit{inFlight}, false).Applied[0] {
		t.Error("an upload to the previous store is committed")
	}
}

func TestALocationIsDroppedOnceNoNodeUsesIt(t *testing.T) {
	node := func(own, previous string) NodeStores {
		return NodeStores{StoreLocations: protocol.StoreLocations{Own: own, Previous: previous}, Known: true}
	}
	for name, c := range map[string]struct {
		other NodeStores
		want  []string
	}{
		"used":                  {node("a", ""), []string{"a", "b"}},
		"used until a move":     {node("c", "a"), []string{"a", "b"}},
		"possibly used":         {NodeStores{}, []string{"a", "b"}},
		"left":                  {node("b", ""), []string{"b"}},
		"named as the previous": {node("b", "a"), []string{"b"}},
	} {
		active := protocol.ActiveStore{Locations: []string{"a", "b"}}
		if got := Locate(active, "b", []NodeStores{c.other}).Locations; !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
