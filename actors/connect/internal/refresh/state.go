package refresh

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect/internal/copymark"
)

// offsetField has the state in a connector's offset.
const offsetField = "table_copies"

const (
	// settledMax bounds the entries of tables that need no marks. A copy that misses one requests a refresh.
	settledMax = 100
	// capturedMax bounds state.Captured. With more tables, one that joins while the task is stopped is not noticed.
	capturedMax = 2000
)

// unproven is the phase of a table that joined the capture. It may have had rows by then, but probably has not, so it
// is refreshed only if it has a copy, and its events do not call it stale.
const unproven copymark.Phase = "unproven"

// state is what a Tracker keeps in the offset.
type state struct {
	Epoch int64 `json:"epoch,omitempty"`
	// Marking says that all events get a mark. It stays set, because a copy removes rows without one.
	Marking bool `json:"marking,omitempty"`
	// Snapshot is the generation of the last snapshot of the connector.
	Snapshot int64            `json:"snapshot,omitempty"`
	Tables   map[string]entry `json:"tables,omitempty"` // by topic
	// Captured has copymark.SourceOf the captured tables, with a space after each. It is empty if they are not known.
	Captured string `json:"captured,omitempty"`
	// Settings is the checksum of those that decide what the events have, or 0: see settings.go.
	Settings uint32 `json:"settings,omitempty"`
	// Identities are by copymark.SourceOf.
	Identities map[string]identity `json:"identities,omitempty"`
	// Keys has the tables with a copy, by their key: see keys.go.
	Keys map[string][]Name `json:"keys,omitempty"`
}

type entry struct {
	Phase      copymark.Phase `json:"phase"`
	Generation int64          `json:"generation"`
	After      []string       `json:"after,omitempty"` // the last key that the refresh has read
	Again      bool           `json:"again,omitempty"` // the table is stale once the refresh has ended
}

// parseState begins a new epoch, because the events after the offset may have been sent already.
func parseState(text string) state {
	var s state
	if json.Unmarshal([]byte(text), &s) != nil {
		s = state{}
	}
	if s.Tables == nil {
		s.Tables = map[string]entry{}
	}
	if s.Epoch > 0 {
		s.nextEpoch()
	}
	return s
}

// nextEpoch follows the clock, so that epochs also rise across a reset of the offsets.
func (s *state) nextEpoch() int64 {
	s.Epoch = max(s.Epoch+1, time.Now().UnixMilli())
	return s.Epoch
}

func (s *state) encode() string {
	var settled []string
	for _, topic := range slices.Sorted(maps.Keys(s.Tables)) {
		if phase := s.Tables[topic].Phase; phase == copymark.Ended || phase == unproven {
			settled = append(settled, topic)
		}
	}
	slices.SortStableFunc(settled, func(a, b string) int {
		return cmp.Compare(s.Tables[b].Generation, s.Tables[a].Generation)
	})
	stored := *s
	stored.Tables = maps.Clone(s.Tables)
	for _, topic := range settled[min(len(settled), settledMax):] {
		delete(stored.Tables, topic)
	}
	text, _ := json.Marshal(stored) // its types cannot fail
	return string(text)
}

// capture records the captured topics, and returns those that are new.
func (s *state) capture(topics []string) (joined []string) {
	known := map[string]bool{}
	for source := range strings.FieldsSeq(s.Captured) {
		known[source] = true
	}
	list := []byte(" ")
	for _, topic := range topics {
		source := copymark.SourceOf(topic)
		list = append(append(list, source...), ' ')
		if s.Captured != "" && !known[source] {
			joined = append(joined, topic)
		}
	}
	s.Captured = string(list)
	if len(topics) > capturedMax {
		s.Captured = ""
	}
	return joined
}
