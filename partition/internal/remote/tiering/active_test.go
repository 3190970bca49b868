package tiering

import (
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
	active := Reserve(base.Record(protocol.ActiveStore{Locations: []string{"old"}}), 0, 64)
	header := base.Header
	header.Sequence, header.ID, header.Moves, header.Era = active.Reserved, "moved", 1, "new"
	snapshot := base.Next(header, nil, true).Entry
	moved, err := Apply(nil, snapshot)
	if err != nil {
		t.Fatal(err)
	}
	for name, later := range map[string]protocol.ActiveStore{
		"another entry": continued(t, base, "late").Record(active), "another attempt": Reserve(active, 0, 64),
	} {
		if _, err := Switch(later, snapshot, stores); err == nil || moved.Standing(later) != Diverged {
			t.Errorf("the snapshot counts after %s", name)
		}
	}
	active, err = Switch(active, snapshot, stores)
	if err != nil || active.UsedBy(stores) != "new" || moved.Standing(active) != Recorded {
		t.Errorf("after the switch: %+v, %v", active, err)
	}
	inFlight := Commit{Ticket: Ticket{base.Writer(1, "u"), 1}}
	if moved.Next(moved.Header, []Commit{inFlight}, false).Applied[0] {
		t.Error("an upload to the previous store is committed")
	}
}
