package state

import (
	"errors"
	"math"
	"regexp"
	"strconv"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/schemaregistry/store"
)

// everyContext reserves the IDs of unreadable records whose context is unknown.
const everyContext = "*"

// The gap before the first ID of a context after the log may have lost records.
const idGapMin, idGapSpread = 10_000, 1 << 17

// idField finds an ID in broken JSON. The delimiter proves that no digit was cut off.
var idField = regexp.MustCompile(`"id"\s*:\s*"?(\d+)[\s",}]`)

// LastID returns the highest ID that the context has used.
func (s *State) LastID(context string) int32 {
	own, _ := treesOf(s).lastID.Get(context)
	shared, _ := treesOf(s).lastID.Get(everyContext)
	return max(own, shared)
}

func (s *State) nextID(context string) (int32, *Error) {
	if _, offset, found := treesOf(s).unknownIDs.Min(); found {
		return 0, fail(codeStore, "No ID can be allocated: the record at offset %d of _schemas is unreadable and may "+
			"hold any ID. The broker log names its version; import it again or delete it permanently", offset)
	}
	last := s.LastID(context)
	if last == math.MaxInt32 {
		return 0, fail(codeNotPermitted, "Context '%s' has no schema IDs left", context)
	}
	next := last + 1
	if at, ok := treesOf(s).lastIDAt.Get(context); s.skip != nil && (!ok || at < s.skip.Offset) {
		next = int32(protocol.SkipIDs(int64(last), math.MaxInt32, idGapMin, idGapSpread, s.skip.Random))
	}
	invariant.Check(next > last && first(s.WithID(context, next)) == nil,
		"ID %d of context %q is in use", next, context)
	return next, nil
}

// Skipping implements store.Skipper.
func (s *State) Skipping(skip store.Skip) store.Machine {
	skipping := *s
	skipping.skip = &skip
	return &skipping
}

// idTaken reports whether the version's ID stands for different content.
func (s *State) idTaken(v *Version) bool {
	holder := first(s.WithID(v.context, v.ID))
	return holder != nil && !holder.equal(v.Content)
}

// idContested is idTaken for every holder of the ID: those of an adopted topic can differ.
func (s *State) idContested(v *Version) bool {
	for holder := range s.WithID(v.context, v.ID) {
		if !holder.equal(v.Content) {
			return true
		}
	}
	return false
}

func (s *State) reserve(context string, id int32) {
	if last, _ := treesOf(s).lastID.Get(context); id > last {
		treesOf(s).lastID.Set(context, id)
		treesOf(s).lastIDAt.Delete(context)
	}
}

// reserveUnreadable keeps the ID of a skipped record from being allocated.
func (s *State) reserveUnreadable(k key, r store.Record) {
	context := everyContext
	if k.Type == keySchema {
		context = contextOf(k.Subject)
	}
	found := false
	for _, match := range idField.FindAllSubmatch(r.Value, -1) {
		if id, err := strconv.ParseInt(string(match[1]), 10, 32); err == nil {
			s.reserve(context, int32(id))
			found = true
		}
	}
	if !found && (k.Type == keySchema || k.Type == keyNoop) {
		treesOf(s).unknownIDs.Set(k.String(), r.Offset)
		// If the operator deletes the record, the ID that it most likely had stays reserved.
		s.reserve(context, min(s.LastID(context), math.MaxInt32-1)+1)
	}
	s.markUnsaved(context)
}

// marker persists the last ID of a context, so that it outlives the record that carried it. Its key type is NOOP,
// which other registries skip.
func (s *State) marker(context string) store.Record {
	last, _ := treesOf(s).lastID.Get(context)
	return key{Type: keyNoop, LastIDOf: context}.record(smallValue{ID: &last})
}

func (s *State) applyMarker(context string, id *int32) error {
	if id == nil {
		return errors.New(`the value lacks "id"`)
	}
	s.reserve(context, *id)
	treesOf(s).savedID.Set(context, *id)
	treesOf(s).unsaved.Delete(context)
	s.markUnsaved(context)
	return nil
}

// markUnsaved makes the next write include a marker, unless the present one is up to date.
func (s *State) markUnsaved(context string) {
	last, _ := treesOf(s).lastID.Get(context)
	if saved, _ := treesOf(s).savedID.Get(context); saved < last {
		treesOf(s).unsaved.Set(context, true)
	}
}
