package tasks

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Replay applies one record of the log. It is lenient with what compaction leaves of a history: a tombstone of something unknown, a task that two members had
// one after the other. Only what cannot be read is an error, and changes nothing. Source: GroupMetadataManager.replay(StreamsGroup*).
func (g *Group) Replay(rawKey, rawValue []byte) error {
	k, ok, err := decodeKey(rawKey)
	switch {
	case err != nil:
		return err
	case !ok || k.group != g.id:
		return fmt.Errorf("record of another group or of an unexpected type in streams group %q", g.id)
	case rawValue == nil:
		g.removed(k)
		return nil
	}
	if err := g.set(k, rawValue); err != nil {
		return err
	}
	g.exists = true
	return nil
}

func (g *Group) set(k key, src []byte) error {
	next := &member{}
	switch k.kind {
	case kindGroup:
		epoch, b := int32(0), basis{validated: notValidated}
		if err := decode(src, k.kind, func(f *fields) { f.group(&epoch, &b) }); err != nil {
			return err
		}
		g.epoch, g.basis = epoch, b
	case kindTopology:
		t := &protocol.Topology{}
		if err := decode(src, k.kind, func(f *fields) { f.topology(t) }); err != nil {
			return err
		}
		if reason := invalid(t); reason != "" {
			return fmt.Errorf("the topology of streams group %q is invalid: %s", g.id, reason)
		}
		g.topology = t
		g.description.forget()
	case kindTarget:
		var epoch int32
		var timestamp int64
		if err := decode(src, k.kind, func(f *fields) { f.target(&epoch, &timestamp) }); err != nil {
			return err
		}
		g.targetEpoch = epoch
	case kindMember:
		if err := decode(src, k.kind, func(f *fields) { f.member(next) }); err != nil {
			return err
		}
		g.setMetadata(g.memberOrNew(k.member), next)
	case kindTargetMember:
		if err := decode(src, k.kind, func(f *fields) { f.targetMember(&next.target) }); err != nil {
			return err
		}
		g.memberOrNew(k.member).target = next.target
	case kindCurrent:
		if err := decode(src, k.kind, func(f *fields) { f.current(next) }); err != nil {
			return err
		}
		g.setCurrent(g.memberOrNew(k.member), next)
	}
	return nil
}

func (g *Group) removed(k key) {
	m := g.members[k.member]
	switch k.kind {
	case kindGroup:
		g.epoch, g.basis = 0, basis{validated: notValidated}
		g.exists = len(g.members) > 0 || g.topology != nil
	case kindTopology:
		g.topology = nil
		g.description.forget()
	case kindTarget:
		g.targetEpoch = 0
	case kindMember:
		g.removeMember(m)
	case kindTargetMember:
		if m != nil {
			m.target = holding{}
		}
	case kindCurrent:
		if m != nil {
			g.setCurrent(m, &member{epoch: leaveEpoch, previousEpoch: leaveEpoch})
		}
	}
}

// memberOrNew finds a member. A new one has only what follows from its id: after compaction its records come in any order.
func (g *Group) memberOrNew(id string) *member {
	m := g.members[id]
	if m == nil {
		m = &member{id: id, says: says{rebalanceTimeout: -1}}
		g.members[id] = m
	}
	if g.loaded {
		g.touched = append(g.touched, m)
	}
	return m
}

func (g *Group) removeMember(m *member) {
	if m == nil {
		return
	}
	g.setCurrent(m, &member{})
	g.setMetadata(m, &member{})
	if delete(g.members, m.id); len(g.members) == 0 {
		g.shutdown = ""
	}
}

func (g *Group) setMetadata(m, from *member) {
	if g.static[m.instanceID] == m {
		delete(g.static, m.instanceID)
	}
	if m.endpoint != from.endpoint {
		g.endpointEpoch++
	}
	m.says, m.tags = from.says, from.tags
	if m.instanceID != "" {
		g.static[m.instanceID] = m
	}
}

// setCurrent gives m the assignment part of from, and notes who has which task.
func (g *Group) setCurrent(m, from *member) {
	if m.endpoint.Host != "" && !m.assigned.same(from.assigned) {
		g.endpointEpoch++
	}
	for _, t := range m.has() {
		if g.holders[t] = slices.DeleteFunc(g.holders[t], func(o *member) bool { return o == m }); len(g.holders[t]) == 0 {
			delete(g.holders, t)
		}
	}
	m.epoch, m.previousEpoch, m.state, m.assigned, m.revoking = from.epoch, from.previousEpoch, from.state, from.assigned, from.revoking
	for _, t := range m.has() {
		g.holders[t] = append(g.holders[t], m)
	}
}

// has lists the tasks of m in any role, also those that it gives up, each once and in no order.
func (m *member) has() (out []task) {
	for _, h := range []holding{m.assigned, m.revoking} {
		for _, tasks := range h {
			for t := range tasks {
				out = append(out, t)
			}
		}
	}
	slices.SortFunc(out, compareTasks)
	return slices.Compact(out)
}
