package image

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// Raft identifies an entry by term and index, which holds only while no voter forgets. So the image keeps its own
// lineage: the controllers that built it, each with a random ID and its number of changes. A position that a node has
// seen committed is either in the lineage or was rolled back, even after snapshots have replaced the log.

// termsMax bounds the lineage. A position before its oldest term is taken to be part of it.
const termsMax = 1024

// TermStarted is the first record of a controller. A snapshot has one for each term.
type TermStarted struct {
	protocol.MetadataPosition // Changes is 0 in the log
	RaftTerm                  uint64
	// Discontinuous says that this term or an earlier one may have begun without committed entries.
	Discontinuous bool
	// Restarted says that this term or an earlier one began with voters that may all have been restored from backups.
	Restarted bool
}

func (r *TermStarted) apply(f *fold) {
	m := &f.img
	invariant.Check(r.ID != 0 && r.Term > m.term.Term, "term %d follows term %d at metadata offset %d",
		r.Term, m.term.Term, f.offset)
	if m.term.ID != 0 {
		m.earlierTerms = append(slices.Clip(m.earlierTerms[max(0, len(m.earlierTerms)+2-termsMax):]), m.term)
	}
	m.term, f.termStarted = *r, true
}

// Term is the latest term, with the position of this image. It is zero before the first.
func (m *Image) Term() TermStarted { return m.term }

// Includes reports whether the image was built from the committed entry at a position.
func (m *Image) Includes(p protocol.MetadataPosition) bool {
	terms := m.terms()
	if p.ID == 0 || len(terms) > 0 && p.Term < terms[0].Term {
		return true
	}
	return slices.ContainsFunc(terms, func(t TermStarted) bool { return t.ID == p.ID && t.Changes >= p.Changes })
}

// Seen is what a node remembers of this image, to detect a rollback.
func (m *Image) Seen() protocol.MetadataSeen {
	return protocol.MetadataSeen{
		Position: m.term.MetadataPosition, NextProducerID: m.NextProducerID, LeaderEpoch: m.leaderEpochMax,
	}
}

func (m *Image) terms() []TermStarted {
	if m.term.ID == 0 {
		return nil
	}
	return append(slices.Clip(m.earlierTerms), m.term)
}

// LineageBroken says that committed entries are known to be lost.
type LineageBroken struct{}

func (*LineageBroken) apply(f *fold) { f.img.term.Discontinuous = true }
