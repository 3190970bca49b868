package controller

import (
	"log/slog"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
)

// Event is one line for the log: what changed for good, in the words of whoever looks for it later. Attributes hold names and values as
// clients sent them; handlers of slog escape them.
type Event struct {
	Text  string
	Attrs []slog.Attr
}

// eventsMax bounds the lines of one command; the last one says how many are left out.
const eventsMax = 1000

// Events describes the records of one command, decided against the image. Settings of a topic that is created stand in its line.
func Events(img *image.Image, by protocol.Requester, records []image.Record) []Event {
	t := &teller{img: img, created: map[string]int{}, grown: map[protocol.TopicID]int{}}
	for _, r := range records {
		t.tell(r)
	}
	if more := len(t.events) - eventsMax; more > 0 {
		t.events = append(t.events[:eventsMax], Event{"more metadata changed", []slog.Attr{slog.Int("changes", more)}})
	}
	for i := range t.events {
		t.events[i].Attrs = append(t.events[i].Attrs, slog.Any("by", by))
	}
	return t.events
}

// teller collects the events of one command.
type teller struct {
	img     *image.Image
	events  []Event
	created map[string]int           // topics made by the command: their events
	grown   map[protocol.TopicID]int // topics it adds partitions to: their events
}

func (t *teller) add(text string, attrs ...slog.Attr) {
	t.events = append(t.events, Event{text, attrs})
}

func (t *teller) tell(r image.Record) {
	switch r := r.(type) {
	case *image.TopicCreated:
		t.created[r.Name], t.grown[r.ID] = len(t.events), len(t.events)
		t.add("topic created", slog.String("topic", r.Name), slog.String("id", r.ID.String()), slog.Int("partitions", 0))
	case *image.TopicDeleted:
		if topic, ok := t.img.TopicByID(r.ID); ok {
			t.add("topic deleted", slog.String("topic", topic.Name), slog.String("id", r.ID.String()), slog.Int("partitions", int(topic.NumPartitions())))
		}
	case *image.RestoreSet:
		t.add("restore began", slog.String("restore", r.Restore.ID), slog.String("topic", r.Restore.Name),
			slog.String("series", r.Restore.Series), slog.Int64("point", r.Restore.Point))
	case *image.TopicGone:
		t.add("deleted data of a topic that is not in the metadata", slog.String("id", r.ID.String()))
	case *image.PartitionAdded:
		t.partition(r)
	case *image.PartitionChanged:
		t.election(r)
		t.move(r)
	case *image.ConfigChanged:
		t.config(r)
	case *image.BrokerUnregistered:
		t.add("broker removed from the cluster", slog.Int("node", int(r.Node)))
	case *image.FeatureLevelSet:
		t.add("feature finalised", slog.String("feature", r.Name), slog.Int("level", int(r.Level)), slog.Int("before", int(t.img.Feature(r.Name))))
	case *image.ScramCredentialSet:
		t.user(r.User, r.Mechanism, false)
	case *image.ScramCredentialRemoved:
		t.user(r.User, r.Mechanism, true)
	case *image.TokenSet:
		t.token(r)
	case *image.TokenRemoved:
		t.add("delegation token removed", slog.String("token", r.ID))
	case *image.ACLAdded:
		t.add("ACL added", slog.String("acl", r.ACL.String()))
	case *image.ACLRemoved:
		t.add("ACL removed", slog.String("acl", r.ACL.String()))
	case *image.QuotaChanged:
		t.quota(r)
	case *image.ProducerIDFloorSet:
		t.add("producer IDs reserved for another cluster", slog.Int64("below", int64(r.Floor)))
	case *image.RemoteGenerationSet:
		if topic, ok := t.img.TopicByID(r.Topic); ok {
			t.add("tiered storage turned off; the topic's remote data will be deleted",
				slog.String("topic", topic.Name))
		}
	case *image.PartitionTruncated:
		if topic, ok := t.img.TopicByID(r.Topic); ok {
			t.add("mirror partition truncated", slog.String("topic", topic.Name),
				slog.Int("partition", int(r.Partition)), slog.Int64("end", r.End))
		}
	}
}

// partition counts one more partition in the line of its topic.
func (t *teller) partition(r *image.PartitionAdded) {
	at, ok := t.grown[r.Topic]
	if !ok {
		topic, exists := t.img.TopicByID(r.Topic)
		if !exists {
			return
		}
		at = len(t.events)
		t.grown[r.Topic] = at
		t.add("topic altered", slog.String("topic", topic.Name), slog.String("id", r.Topic.String()), slog.Int("partitions", 0), slog.Int("before", int(topic.NumPartitions())))
	}
	t.events[at].Attrs[2] = slog.Int("partitions", int(r.Partition)+1)
}

// election tells of partitions that lose records or have lost them.
func (t *teller) election(r *image.PartitionChanged) {
	topic, ok := t.img.TopicByID(r.Topic)
	if !ok {
		return
	}
	p, ok := topic.Partition(r.Partition)
	text := "possible data loss: the elected leader may lack committed records"
	switch {
	case ok && p.UncleanElection() != nil && r.UncleanElection == nil:
		text = "an unclean election is no longer reported: its loss was accepted, or a complete replica returned"
	case !ok || r.Leader == p.Leader:
		return
	case r.LeaderEpoch-p.LeaderEpoch > protocol.RecoveryEpochGap && r.UncleanEpoch == p.UncleanEpoch():
		text = "possible data loss if a disk was restored: a leader was elected without comparing all replicas"
	case len(r.Unverified)+len(p.Unverified()) > 0 && r.UncleanEpoch == p.UncleanEpoch():
		return // a comparison of logs begins or ends
	case r.Leader == protocol.NoNode:
		text = "a partition has no leader: the last ISR member restarted without its data"
	case p.Leader != protocol.NoNode && slices.Contains(slices.Concat(p.ISR, p.ELR()), r.Leader):
		return
	}
	t.add(text, slog.String("topic", topic.Name), slog.Int("partition", int(r.Partition)), slog.Int("node", int(r.Leader)))
}

// move tells of partitions that begin to be on other brokers, or do not go there after all.
func (t *teller) move(r *image.PartitionChanged) {
	topic, ok := t.img.TopicByID(r.Topic)
	if !ok {
		return
	}
	if p, ok := topic.Partition(r.Partition); ok && !slices.Equal(r.Replicas, p.Replicas) {
		t.add("partition reassigned", slog.String("topic", topic.Name), slog.Int("partition", int(r.Partition)), slog.Any("replicas", without(r.Replicas, r.Removing...)),
			slog.Any("before", without(p.Replicas, p.Removing()...)))
	}
}

func (t *teller) config(r *image.ConfigChanged) {
	if r.Resource == protocol.ResourceBroker && image.IsNotes(r.Name) {
		t.note(r)
		return
	}
	if r.Resource == protocol.ResourceBroker && r.Name == image.AgreedResource && len(t.img.AgreedConfig()) == 0 {
		return // the values in force are recorded for the first time
	}
	if at, ok := t.created[r.Name]; ok && r.Resource == protocol.ResourceTopic {
		t.events[at].Attrs = append(t.events[at].Attrs, slog.String(r.Key, shownValue(r.Resource, r.Key, r.Value)))
		return
	}
	attrs := []slog.Attr{slog.String("of", resourceNames[r.Resource]), slog.String("name", r.Name), slog.String("key", r.Key)}
	if r.Resource == protocol.ResourceBroker && r.Name == "" {
		attrs[1] = slog.String("name", "all")
	}
	if before, ok := config.Find(t.before(r), r.Key); ok {
		attrs = append(attrs, slog.String("before", shownValue(r.Resource, r.Key, before)))
	}
	if !r.Null {
		attrs = append(attrs, slog.String("value", shownValue(r.Resource, r.Key, r.Value)))
	}
	text := "configuration changed"
	if r.Null {
		text = "configuration removed"
	}
	t.add(text, attrs...)
}

var resourceNames = map[protocol.ResourceType]string{protocol.ResourceTopic: "topic", protocol.ResourceBroker: "broker", protocol.ResourceGroup: "group", protocol.ResourceMetrics: "client metrics"}

// before is what was set on the resource.
func (t *teller) before(r *image.ConfigChanged) []protocol.ConfigEntry {
	d := &decider{img: t.img}
	has, _ := d.settingsOf(protocol.AlterResource{Type: r.Resource, Name: r.Name})
	return has
}

// note reports a change of remote.storage.enable that only the notes of a restored topic record.
func (t *teller) note(r *image.ConfigChanged) {
	if topic, exists := t.img.NotedTopic(r.Name); exists && r.Key == noteHistory && !r.Null {
		t.add("setting changed; the restored topic keeps its records in the object store",
			slog.String("name", topic.Name), slog.String("key", config.RemoteEnable), slog.String("value", r.Value))
	}
}

// shownValue hides what is sensitive, and what nobody knows.
func shownValue(kind protocol.ResourceType, key, value string) string {
	if k, ok := keyOf(kind, key); !ok || k.Sensitive() {
		return protocol.Hidden
	}
	return value
}

// user tells of a credential; the first one makes the user, the last one ends it.
func (t *teller) user(name string, mechanism protocol.ScramMechanism, removed bool) {
	var has []protocol.ScramMechanism
	for _, m := range []protocol.ScramMechanism{protocol.ScramSHA256, protocol.ScramSHA512} {
		if _, ok := t.img.Scram(m, name); ok {
			has = append(has, m)
		}
	}
	text := "user credential set"
	switch others := slices.ContainsFunc(has, func(m protocol.ScramMechanism) bool { return m != mechanism }); {
	case removed && others:
		text = "user credential removed"
	case removed:
		text = "user deleted"
	case len(has) == 0:
		text = "user created"
	}
	attrs := []slog.Attr{slog.String("user", name), slog.String("mechanism", mechanism.String())}
	if len(has) == 0 && slices.Contains(DeletedUsersWithACLs(t.img), name) {
		attrs = append(attrs, slog.String("warning", "it gets the ACLs of a deleted user with the same name"))
	}
	t.add(text, attrs...)
}

// token tells of a delegation token; its id is no secret.
func (t *teller) token(r *image.TokenSet) {
	what := "delegation token created"
	if _, ok := t.img.Token(r.ID); ok {
		what = "delegation token expiry changed"
	}
	t.add(what, slog.String("token", r.ID), slog.String("owner", r.Owner), slog.Time("until", time.UnixMilli(r.Expiry)))
}
