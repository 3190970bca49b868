package ensemble

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/streams"
)

// The state of a Keyed application is right only with the offset and the partition count that it was made with. So the
// last changelog record of each transaction has both in a header, and the metadata of the offsets has the count.
const (
	originHeader = "troupe.input"
	originFormat = "%s %d %d" // the fields of origin
	homesWord    = "actors/"
)

// origin says what a state was made of.
type origin struct {
	topicID string
	offset  int64 // behind its last record
	homes   int32
}

// homes returns how many of the topic's partitions hold actors.
func (k *Keyed) homes(partitions int32) int32 { return cmp.Or(k.Partitions, partitions) }

func (t *task) homes() int32 { return t.keyed.homes(t.logs[0].partitions) }

func (t *task) markOrigin(last *protocol.Record) {
	l := t.lanes[0]
	value := fmt.Appendf(nil, originFormat, l.Partition.Topic, l.position(), t.homes())
	last.Headers = []protocol.RecordHeader{{Key: originHeader, Value: value}}
}

func (t *task) noteOrigin(restored []protocol.Record) {
	for i := range restored {
		for _, h := range restored[i].Headers {
			if o := &t.origin; h.Key == originHeader {
				_, _ = fmt.Sscanf(string(h.Value), originFormat, &o.topicID, &o.offset, &o.homes)
			}
		}
	}
}

// checkOrigin refuses a restored state to which the task would apply records again, or whose keys have moved.
func (t *task) checkOrigin() error {
	k, l, o := t.keyed, t.lanes[0], t.origin
	recreated := o.topicID != "" && o.topicID != l.Partition.Topic.String()
	_, hasState := t.backend.Offset(keyedStore)
	switch {
	case t.homes() > t.logs[0].partitions:
		return fmt.Errorf("topic %s has fewer partitions than Durable.Partitions", k.Topic)
	case o.homes != 0 && o.homes != t.homes():
		return k.movedError(o.homes)
	case l.committed >= 0 || recreated || !hasState:
		return nil
	}
	hint := "OFFSET"
	if o.homes != 0 {
		hint = fmt.Sprint(o.offset)
	}
	return fmt.Errorf("group %s has state for partition %d of %s, but its offset has expired or was deleted, so "+
		"records would count twice; to resume after the last change of state: troupe group seek %[1]s --topic "+
		"%[3]s:%[2]d --to %[4]s", k.Group, t.id.partition, k.Topic, hint)
}

// wantedForHomes names the offsets of all partitions: a new one has no state that could show the former count.
func (m *member) wantedForHomes() (out []protocol.WantedOffset) {
	topic, _ := m.Routes.Topic(m.keyed.Topic)
	for p := range topic.Partitions {
		out = append(out, protocol.WantedOffset{Topic: topic.Name, TopicID: topic.ID, Partition: p})
	}
	return out
}

func (m *member) checkHomes(offsets []protocol.CommitOffset) error {
	if m.keyed == nil || len(m.wanted) == 0 {
		return nil
	}
	homes := m.keyed.homes(m.wanted[0].changelogs[0].Partitions)
	for _, o := range offsets {
		_, count, _ := strings.Cut(o.Metadata, homesWord)
		var before int32
		if _, err := fmt.Sscan(count, &before); err == nil && before != homes {
			return m.keyed.movedError(before)
		}
	}
	return nil
}

func (k *Keyed) movedError(before int32) error {
	return fmt.Errorf("the actors of group %s are in the first %d partitions of %s, and cannot move: set "+
		"Durable.Partitions to %[2]d, and give %[4]s as many partitions as %[3]s",
		k.Group, before, k.Topic, k.changelog())
}

// grownError is for an input with another partition count than its changelog.
func (m *member) grownError(a *protocol.StreamsHeartbeat) error {
	mismatch := func(s protocol.StreamsStatus) bool { return s.Code == protocol.IncorrectlyPartitioned }
	if m.keyed == nil || !slices.ContainsFunc(a.Statuses, mismatch) {
		return nil
	}
	changelog, known := m.Routes.Topic(m.keyed.changelog())
	if !known {
		return nil
	}
	return m.keyed.movedError(m.keyed.homes(changelog.Partitions))
}

func (k *Keyed) changelog() string { return k.Group + "-" + keyedStore + "-changelog" }

// reword replaces advice about the settings of a topology, which a Keyed application does not have.
func (k *Keyed) reword(f protocol.Fault) protocol.Fault {
	if k != nil && strings.Contains(f.Reason, "StoreConfig.AllowEmpty") {
		f.Reason = fmt.Sprintf("%v: group %s has consumed %s, but %s is missing or empty: restore that topic, or "+
			"start over with 'troupe group delete %[2]s'", streams.ErrStateMissing, k.Group, k.Topic, k.changelog())
	}
	return f
}
