package state

import (
	"encoding/json/v2"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/transport/schemaregistry/store"
)

const problemsMax = 100

// Apply returns the state after the records, and keeps none of their memory. Problems lists those it cannot use.
func (s *State) Apply(records []store.Record) store.Machine {
	next := s.clone()
	for _, r := range records {
		k, err := decodeKey(r.Key)
		if err == nil {
			next.trackSpelling(k, r)
			err = next.apply(k, r)
		}
		if err != nil {
			next.report(r, "skipped: "+err.Error())
			next.reserveUnreadable(k, r)
		}
	}
	versions, ids, guids := treesOf(next).bySubject.Len(), treesOf(next).byID.Len(), treesOf(next).byGUID.Len()
	invariant.Check(versions == ids && ids == guids, "indexes of %d, %d and %d versions", versions, ids, guids)
	return next
}

// Problems yields the offset and description of records that were skipped or are not fully honoured, from the given
// offset on. The latest 100 are kept.
//
//go:noinline
func (s *State) Problems(from int64) iter.Seq2[int64, string] {
	return func(yield func(int64, string) bool) { treesOf(s).problems.Ascend(from, yield) }
}

func (s *State) report(r store.Record, problem string) {
	treesOf(s).problems.Set(r.Offset, fmt.Sprintf("key %#.200q: %.300s", r.Key, problem))
	if treesOf(s).problems.Len() > problemsMax {
		treesOf(s).problems.PopMin()
	}
}

func (s *State) apply(k key, r store.Record) error {
	if treesOf(s).unknownIDs.Len() > 0 {
		treesOf(s).unknownIDs.Delete(k.String())
	}
	switch {
	case len(r.Value) == 0:
		s.applyTombstone(k)
		return nil
	case k.Type == keyNoop && k.LastIDOf == "":
		return nil
	case k.Type == keySchema:
		return s.applySchema(k, r)
	case k.Type == keyConfig:
		return s.applyConfig(k, r)
	}
	var value smallValue
	if err := json.Unmarshal(r.Value, &value); err != nil {
		return err
	}
	switch k.Type {
	case keyNoop:
		return s.applyMarker(k.LastIDOf, value.ID)
	case keyMode:
		if !slices.Contains(modes, value.Mode) {
			return fmt.Errorf("mode %q is not supported", value.Mode)
		}
		treesOf(s).modes.Set(k.Subject, value.Mode)
	case keyContext:
		treesOf(s).contexts.Set(k.Context, true)
	case keyDeleteSubject:
		for _, v := range s.versions(k.Subject, false) {
			if v.Version <= value.Version {
				deleted := *v
				deleted.Deleted = true
				s.put(&deleted)
			}
		}
	case keyClearSubject:
		for _, v := range slices.Collect(s.inScope(k.Subject)) {
			if v.Deleted {
				s.trackSpelling(schemaKey(v.Subject, v.Version), store.Record{})
				s.applyTombstone(schemaKey(v.Subject, v.Version))
			}
		}
	default:
		return fmt.Errorf("key type %q is not supported", k.Type)
	}
	return nil
}

func (s *State) applyTombstone(k key) {
	switch k.Type {
	case keySchema:
		if v := s.remove(k.Subject, k.Version); v != nil {
			s.markUnsaved(v.context)
		}
	case keyConfig:
		treesOf(s).configs.Delete(k.Subject)
	case keyMode:
		treesOf(s).modes.Delete(k.Subject)
	case keyContext:
		treesOf(s).contexts.Delete(k.Context)
	}
}

func (s *State) applySchema(k key, r store.Record) error {
	v, err := decodeVersion(k, r.Value)
	if err != nil {
		return err
	}
	conflict := s.idTaken(v)
	// Redpanda discards a record that missed its expected offset. Copying a topic can shift every offset, so here
	// such a record is discarded only if it also contradicts an earlier one.
	if k.Sequence != nil && *k.Sequence != r.Offset {
		if old := s.get(v.Subject, v.Version); conflict || old != nil && old.ID != v.ID {
			return errors.New("the record lost a race between two Redpanda writers")
		}
	}
	if conflict {
		s.report(r, fmt.Sprintf("an earlier record has ID %d with a different schema", v.ID))
	}
	if _, encoded := v.Metadata.property(encodedProperty); encoded {
		s.report(r, "another registry encrypted the sensitive metadata properties; they are served encrypted")
	}
	last, _ := treesOf(s).lastID.Get(v.context)
	s.put(v)
	if v.ID > last && !v.Deleted {
		treesOf(s).lastIDAt.Set(v.context, r.Offset)
	}
	return nil
}

// trackSpelling notes which spellings of the key have a value in the log after the record.
func (s *State) trackSpelling(k key, r store.Record) {
	if !slices.Contains([]string{keySchema, keyConfig, keyMode, keyContext, keyDeleteSubject}, k.Type) {
		return
	}
	ours, spelling := k.String(), string(r.Key)
	if spelling == ours {
		spelling = ours // share the memory
	}
	live, _ := treesOf(s).spellings.Delete(ours)
	orphans, _ := treesOf(s).orphans.Delete(ours)
	others := slices.DeleteFunc(slices.Concat(live, orphans), func(other string) bool { return other == spelling })
	if len(r.Value) > 0 {
		treesOf(s).spellings.Set(ours, append(others, spelling))
	} else if len(others) > 0 {
		treesOf(s).orphans.Set(ours, others)
	}
}

// tombstones delete an entry under every spelling of its key.
func (s *State) tombstones(k key) (records []store.Record) {
	spellings, _ := treesOf(s).spellings.Get(k.String())
	for _, spelling := range spellings {
		records = append(records, store.Record{Key: []byte(spelling)})
	}
	return records
}
