package ensemble

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/streams"
)

// The state of a Keyed application is right only with the offset and the partition count that it was made with, and an
// operator can delete or restore each of them alone. So the changelog and the offsets each describe the other.
const (
	originHeader = "troupe.input" // on the last changelog record of a transaction
	originFormat = "%d %d"        // the input offset, the partitions with actors
	markPrefix   = "actors/"      // in the metadata of offsets
	markFormat   = "%d/%d"        // the partitions with actors, the end of the changelog
)

// origin says what a restored state was made of. It is zero if no record has said so.
type origin struct {
	offset int64 // behind its last input
	homes  int32
	end    int64 // behind the changelog record that says so
}

// mark is the metadata of an offset. It is zero if an operator has set the offset, which is then taken as meant.
type mark struct {
	homes int32
	end   int64
}

func markOf(metadata string) (m mark) {
	_, text, _ := strings.Cut(metadata, markPrefix)
	_, _ = fmt.Sscanf(text, markFormat, &m.homes, &m.end)
	return m
}

func (t *task) nextMark() string {
	return markPrefix + fmt.Sprintf(markFormat, t.homes(), t.logs[0].after(t.wrote).offset)
}

// homes returns how many of the topic's partitions hold actors.
func (k *Keyed) homes(partitions int32) int32 { return cmp.Or(k.Partitions, partitions) }

func (t *task) homes() int32 { return t.keyed.homes(t.logs[0].partitions) }

func (t *task) markOrigin(last *protocol.Record) {
	value := fmt.Appendf(nil, originFormat, t.lanes[0].position(), t.homes())
	last.Headers = []protocol.RecordHeader{{Key: originHeader, Value: value}}
}

func (t *task) noteOrigin(restored []protocol.Record) {
	for i := range restored {
		for _, h := range restored[i].Headers {
			if h.Key == originHeader {
				t.origin.end = restored[i].Offset + 1
				_, _ = fmt.Sscanf(string(h.Value), originFormat, &t.origin.offset, &t.origin.homes)
			}
		}
	}
}

type (
	// mismatch is the error of a task whose state does not belong to its offset.
	mismatch struct{ error }
	// originChecked tells the member that a task has no such error.
	originChecked struct{ task taskID }
)

// checkOrigin refuses a restored state that would count records twice or not at all, or whose keys have moved.
func (t *task) checkOrigin(ctx *actors.Context) error {
	k, o, log := t.keyed, t.origin, t.logs[0]
	_, hasState := t.backend.Offset(keyedStore)
	ifRestored := "; if the topic was restored to an earlier point, restore " + log.topic + " and the group to that " +
		"point too, since a seek would skip the records written afterwards"
	var problem string
	switch {
	case t.homes() > log.partitions:
		return fatal{fmt.Errorf("topic %s has fewer partitions than Durable.Partitions", k.Topic)}
	case o.homes != 0 && o.homes != t.homes():
		return fatal{k.movedError(o.homes)}
	case hasState && t.lanes[0].committed < 0:
		problem = "has no offset, so records could count twice (if the topic is a new one, seek to 0)" + ifRestored
	case t.mark.homes != 0 && o.end > t.mark.end:
		problem = "is newer than its offset, so records would count twice" + ifRestored
	case log.Next < t.mark.end:
		problem = "is older than its offset, so records would be missing (their output will repeat)"
	default:
		ctx.Send(t.member, originChecked{t.id})
		return nil
	}
	offset := "OFFSET"
	if o.homes != 0 || !hasState {
		offset = fmt.Sprint(o.offset)
	}
	return mismatch{fmt.Errorf("the state for partition %d of %s %s; to resume after its last change: "+
		"troupe group seek %s --topic %[2]s:%[1]d --to %[5]s", t.id.partition, k.Topic, problem, k.Group, offset)}
}

// suspectMismatch holds the error back until a later heartbeat succeeds. A member that was removed from its group
// during a restore has an old offset, and reads the state that the next owner has written since.
func (m *member) suspectMismatch(ctx *actors.Context, id taskID, err error) {
	at, _ := m.find(id)
	m.roles[at].rests, m.roles[at].suspected = true, err
	m.beat(ctx)
}

// confirmMismatches notes which mismatches precede the heartbeat that is being sent.
func (m *member) confirmMismatches() {
	for _, r := range m.roles {
		r.confirming = r.suspected
	}
}

// mismatchesConfirmed reports those, since the heartbeat has shown that their tasks had no other owner.
func (m *member) mismatchesConfirmed(ctx *actors.Context) {
	for _, r := range m.roles {
		if err := r.confirming; err != nil && !m.over {
			r.suspected, r.confirming = nil, nil
			m.pauseTask(ctx, r.taskID, err)
			m.originChecked(ctx, r.taskID, err)
		}
	}
}

// originChecked ends the instance after a mismatch, but only when it can name those of all its tasks.
func (m *member) originChecked(ctx *actors.Context, id taskID, err error) {
	at, _ := m.find(id)
	m.roles[at].checked, m.roles[at].mismatch = true, err
	var mismatches []error
	for _, r := range m.roles {
		if !r.checked {
			return
		}
		mismatches = append(mismatches, r.mismatch)
	}
	if err := errors.Join(mismatches...); err != nil {
		m.end(ctx, refusal(err))
	}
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
		if before := markOf(o.Metadata).homes; before != 0 && before != homes {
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
	uneven := func(s protocol.StreamsStatus) bool { return s.Code == protocol.IncorrectlyPartitioned }
	if m.keyed == nil || !slices.ContainsFunc(a.Statuses, uneven) {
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
