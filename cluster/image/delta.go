package image

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/tidwall/btree"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Delta says what one Apply changed, by identity; the new state stands in the image. Every list is in order and without duplicates.
type Delta struct {
	From, To      int64                     // metadata offsets
	Partitions    []protocol.TopicPartition // added or changed; none of a deleted topic
	TopicsCreated []protocol.TopicID
	TopicsDeleted []*Topic           // as they were last, in order of name
	TopicsGone    []protocol.TopicID // had no metadata, and are to be deleted where there is something of them
	TopicConfigs  []protocol.TopicID // settings or RemoteGeneration changed, also of created topics
	BrokerConfigs []string           // broker ids; "" is the cluster-wide default
	GroupConfigs  []string           // group ids
	Users         []string           // whose credentials were set or removed
	Tokens        bool               // delegation tokens were set or removed
	ACLs          bool               // rules of who may do what came or went
	Quotas        bool               // quotas of clients were set or removed
	Nodes         []protocol.NodeID  // registered, changed or unregistered
	Features      bool
}

// Empty reports that nothing changed but the offset.
func (d *Delta) Empty() bool {
	return len(d.Partitions)+len(d.TopicsCreated)+len(d.TopicsDeleted)+len(d.TopicsGone)+len(d.TopicConfigs)+len(d.BrokerConfigs)+len(d.GroupConfigs)+len(d.Users)+len(d.Nodes) == 0 && !d.Features && !d.ACLs && !d.Quotas && !d.Tokens
}

// Merge appends a later delta.
func (d *Delta) Merge(later Delta) {
	d.To = later.To
	d.Partitions = append(d.Partitions, later.Partitions...)
	d.TopicsCreated = append(d.TopicsCreated, later.TopicsCreated...)
	d.TopicsDeleted = append(d.TopicsDeleted, later.TopicsDeleted...)
	d.TopicsGone = append(d.TopicsGone, later.TopicsGone...)
	d.TopicConfigs = append(d.TopicConfigs, later.TopicConfigs...)
	d.BrokerConfigs = append(d.BrokerConfigs, later.BrokerConfigs...)
	d.GroupConfigs = append(d.GroupConfigs, later.GroupConfigs...)
	d.Users = append(d.Users, later.Users...)
	d.Nodes = append(d.Nodes, later.Nodes...)
	d.Features, d.ACLs, d.Quotas = d.Features || later.Features, d.ACLs || later.ACLs, d.Quotas || later.Quotas
	d.Tokens = d.Tokens || later.Tokens
	d.normalize()
}

func (d *Delta) normalize() {
	slices.SortFunc(d.TopicsDeleted, func(a, b *Topic) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), compareIDs(a.ID, b.ID))
	})
	if len(d.TopicsDeleted) > 0 {
		d.forgetDeleted()
	}
	slices.SortFunc(d.Partitions, protocol.TopicPartition.Compare)
	d.Partitions = slices.Compact(d.Partitions)
	for _, ids := range []*[]protocol.TopicID{&d.TopicsCreated, &d.TopicsGone, &d.TopicConfigs} {
		slices.SortFunc(*ids, compareIDs)
		*ids = slices.Compact(*ids)
	}
	for _, names := range []*[]string{&d.BrokerConfigs, &d.GroupConfigs, &d.Users} {
		slices.Sort(*names)
		*names = slices.Compact(*names)
	}
	slices.Sort(d.Nodes)
	d.Nodes = slices.Compact(d.Nodes)
}

// forgetDeleted drops what the delta says about topics that it also deletes.
func (d *Delta) forgetDeleted() {
	gone := make(map[protocol.TopicID]bool, len(d.TopicsDeleted))
	for _, t := range d.TopicsDeleted {
		gone[t.ID] = true
	}
	d.Partitions = slices.DeleteFunc(d.Partitions, func(tp protocol.TopicPartition) bool { return gone[tp.Topic] })
	d.TopicsCreated = slices.DeleteFunc(d.TopicsCreated, func(id protocol.TopicID) bool { return gone[id] })
	d.TopicConfigs = slices.DeleteFunc(d.TopicConfigs, func(id protocol.TopicID) bool { return gone[id] })
}

// Difference is what changed from one image to a later one, for who did not see the records between them.
func Difference(from, to *Image) Delta {
	d := Delta{From: from.MetadataOffset, To: to.MetadataOffset}
	from.EachTopic(func(t *Topic) bool {
		if _, ok := to.TopicByID(t.ID); !ok {
			d.TopicsDeleted = append(d.TopicsDeleted, t)
		}
		return true
	})
	to.EachTopic(func(t *Topic) bool {
		d.topic(from, t)
		return true
	})
	d.BrokerConfigs = differing(treesOf(from).brokers, treesOf(to).brokers, slices.Equal[[]protocol.ConfigEntry])
	d.GroupConfigs = differing(treesOf(from).groups, treesOf(to).groups, slices.Equal[[]protocol.ConfigEntry])
	for _, key := range differing(treesOf(from).scrams, treesOf(to).scrams, (*ScramCredential).equal) {
		c, ok := treesOf(to).scrams.Get(key)
		if !ok {
			c, _ = treesOf(from).scrams.Get(key)
		}
		d.Users = append(d.Users, c.User)
	}
	d.Nodes = differing(treesOf(from).nodes, treesOf(to).nodes, func(a, b *Node) bool {
		return a.Epoch == b.Epoch && a.Fenced == b.Fenced && a.InControlledShutdown == b.InControlledShutdown
	})
	d.Features = len(differing(treesOf(from).features, treesOf(to).features,
		func(a, b int16) bool { return a == b })) > 0
	d.Tokens = len(differing(treesOf(from).tokens, treesOf(to).tokens,
		func(a, b *protocol.DelegationToken) bool { return a.Expiry == b.Expiry })) > 0
	d.ACLs = !slices.Equal(slices.Collect(from.acls.Each), slices.Collect(to.acls.Each))
	d.Quotas = !slices.Equal(slices.Collect(from.quotas.Each), slices.Collect(to.quotas.Each))
	d.normalize()
	return d
}

// topic adds what is new about a topic.
func (d *Delta) topic(from *Image, t *Topic) {
	before, known := from.TopicByID(t.ID)
	if !known {
		before = &Topic{}
		d.TopicsCreated = append(d.TopicsCreated, t.ID)
	}
	if !slices.Equal(before.Config, t.Config) || before.RemoteGeneration != t.RemoteGeneration {
		d.TopicConfigs = append(d.TopicConfigs, t.ID)
	}
	t.EachPartition(func(number int32, p *Partition) bool {
		if old, ok := before.Partition(number); !ok || !old.Equal(p) {
			d.Partitions = append(d.Partitions, protocol.TopicPartition{Topic: t.ID, Partition: number})
		}
		return true
	})
}

// differing lists the keys whose values are not the same, or that only one side has.
func differing[K cmp.Ordered, V any](from, to *btree.Map[K, V], equal func(a, b V) bool) (keys []K) {
	from.Scan(func(key K, _ V) bool {
		if _, ok := to.Get(key); !ok {
			keys = append(keys, key)
		}
		return true
	})
	to.Scan(func(key K, value V) bool {
		if before, ok := from.Get(key); !ok || !equal(before, value) {
			keys = append(keys, key)
		}
		return true
	})
	return keys
}

func compareIDs(a, b protocol.TopicID) int { return bytes.Compare(a[:], b[:]) }
