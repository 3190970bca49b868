package redrive

import (
	"encoding/json"
	"maps"
)

// progress says which dead letters of one partition have been handled. It is stored as a committed offset, with the
// groups as a JSON object in its metadata. With a consumer group for each filter, a run without a filter would repeat
// what those runs have sent.
type progress struct {
	all    int64            // every dead letter before this offset
	groups map[string]int64 // and each group's before these. Invariant: all < groups[g]
}

// parseProgress ignores other metadata, which a tool that resets offsets may have written.
func parseProgress(offset int64, metadata string) *progress {
	p := &progress{all: offset}
	if json.Unmarshal([]byte(metadata), &p.groups) != nil || p.groups == nil {
		p.groups = map[string]int64{}
	}
	return p
}

func (p *progress) metadata() string {
	text, _ := json.Marshal(p.groups) // cannot fail for this type
	return string(text)
}

// next is the first offset that may hold an unhandled dead letter of the group, or of any group if it is empty.
func (p *progress) next(group string) int64 { return max(p.all, p.groups[group]) }

// advance raises next(group) to offset.
func (p *progress) advance(group string, offset int64) {
	switch {
	case offset <= p.next(group):
	case group != "":
		p.groups[group] = offset
	default:
		p.all = offset
		maps.DeleteFunc(p.groups, func(_ string, next int64) bool { return next <= offset })
	}
}
