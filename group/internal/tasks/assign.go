package tasks

import (
	"github.com/troupe-broker/troupe/actors/streams/sticky"
)

// share distributes tasks, and copies of the stateful ones. It returns what each member shall have.
func share(members []*member, tasks []task, stateful map[string]bool, rules sticky.Rules) []holding {
	all := make([]sticky.Member[task], len(members))
	for i, m := range members {
		all[i] = sticky.Member[task]{Process: m.process, Has: map[task]role{}, Stores: m.stores()}
		for r := range roles {
			for t := range m.target[r] { // in no order, as below: these are sets
				all[i].Has[t] = r
			}
		}
	}
	out := make([]holding, len(members))
	for i, given := range sticky.Share(all, tasks, stateful, rules) {
		for t, r := range given {
			out[i].add(r, t, 0)
		}
	}
	return out
}

// stores is what the member has said of them; nil if nothing, as those of Kafka Streams before 4.4 do.
func (m *member) stores() map[task]sticky.Progress {
	if m.offsets == nil {
		return nil
	}
	out := map[task]sticky.Progress{}
	for _, o := range m.offsets {
		out[task{o.Subtopology, o.Partition}] = sticky.Progress{Offset: o.Offset, End: sticky.Unknown}
	}
	for _, end := range m.endOffsets {
		if p, ok := out[task{end.Subtopology, end.Partition}]; ok {
			out[task{end.Subtopology, end.Partition}] = sticky.Progress{Offset: p.Offset, End: end.Offset}
		}
	}
	return out
}

// warm reports that a task which the member warms up has caught up, so that the next target has it move.
func (m *member) warm(acceptableLag int64) bool {
	if len(m.target[warmup]) == 0 {
		return false
	}
	for t, p := range m.stores() { // in no order: one is enough
		if _, ok := m.target[warmup][t]; ok && p.Within(acceptableLag) {
			return true
		}
	}
	return false
}
