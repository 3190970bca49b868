package controller

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/configrules"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
)

const (
	// restoreWarningsMax bounds those of one restore.
	restoreWarningsMax = 20
)

// RestoreDefaults returns BeginRestore.Defaults for brokers with some settings.
func RestoreDefaults(v config.Values) (out []protocol.ConfigEntry) {
	for _, e := range config.DescribeTopic(v, nil, nil) {
		if configrules.Topic(e.Name).Restored {
			out = append(out, protocol.ConfigEntry{Key: e.Name, Value: e.Value})
		}
	}
	return out
}

// Restorable reports whether a record belongs in BeginRestore.Records. Those about nodes do not: a restored cluster has
// others.
func Restorable(r image.Record) bool {
	switch r := r.(type) {
	case *image.ScramCredentialSet, *image.TokenSet, *image.ACLAdded:
		return true
	case *image.QuotaChanged:
		return r.Key >= 0 && r.Key < protocol.QuotaKeys
	case *image.ConfigChanged:
		return r.Resource == protocol.ResourceGroup || r.Resource == protocol.ResourceMetrics ||
			r.Resource == protocol.ResourceBroker && r.Name == "" && !configrules.Cluster(r.Key).Finding
	}
	return false
}

// RestorableRecords returns the Restorable records of a backup, with each ACL once. Unlike the others, they can be
// applied to the image of a new cluster.
func RestorableRecords(records []image.Record) (out []image.Record) {
	seen := map[protocol.ACL]bool{}
	for _, r := range records {
		if added, ok := r.(*image.ACLAdded); ok {
			if seen[added.ACL] {
				continue
			}
			seen[added.ACL] = true
		}
		if Restorable(r) {
			out = append(out, r)
		}
	}
	return out
}

// beginRestore decides BeginRestore. A refused command changes nothing.
func (d *decider) beginRestore(c *protocol.BeginRestore) (f protocol.Fault) {
	r, was := c.Restore, d.img.Restore(c.Restore.ID)
	if was != nil && was.Phase > protocol.RestorePending {
		return f // it was sent again
	}
	if f = cmp.Or(d.bootstrapping(), d.checkRestore(c, was)); f.Failed() {
		return f
	}
	img := d.img
	defer func() {
		d.img = img
		if f.Failed() || c.ValidateOnly {
			d.records = nil
		}
	}()
	epoch := c.LeaderEpoch + 1
	if r.OfCluster() {
		// Clients that have outlived the original would ignore metadata with lower epochs than its last.
		epoch += epochJump + protocol.LeaderEpoch(d.now.Rand()%epochGapSpread)
		if f = d.restoreCluster(c); f.Failed() {
			return f
		}
	}
	names, defaults := newNameSet(d.img, 0), RestoreDefaults(d.values())
	r.Topics, r.Partitions, r.Phase = nil, nil, protocol.RestoreLoading
	partitions := map[protocol.TopicID]int32{}
	for _, t := range c.Topics {
		if t.ID.IsZero() {
			t.ID = d.newTopicID()
		}
		if f = names.check(t.Name); !f.Failed() {
			f = d.restoreTopic(t, d.restoredSettings(t, c.Defaults, defaults), epoch)
		}
		if f.Failed() {
			return f
		}
		names.take(t.Name)
		r.Topics, partitions[t.ID] = append(r.Topics, t.ID), t.Partitions
	}
	slices.SortFunc(r.Topics, func(a, b protocol.TopicID) int { return bytes.Compare(a[:], b[:]) })
	for _, id := range r.Topics {
		r.Partitions = append(r.Partitions, partitions[id])
	}
	r.ProducerID = max(d.img.NextProducerID, d.now.ProducerIDFloor)
	d.add(&image.ProducerIDsReserved{Node: protocol.NoNode, First: r.ProducerID, Next: r.ProducerID + 1},
		&image.RestoreSet{Restore: r})
	return f
}

func (d *decider) checkRestore(c *protocol.BeginRestore, was *protocol.Restore) protocol.Fault {
	running, partitions := 0, int64(0)
	for _, r := range d.img.Restores() {
		if r.Phase != protocol.RestoreDone || r.OfCluster() {
			running++
		}
	}
	for _, t := range c.Topics {
		partitions += int64(t.Partitions)
	}
	switch {
	case !d.defaults().HasRemoteStorage():
		return fault(protocol.InvalidConfig, fmt.Sprintf("A restore needs %s, which node %d lacks.",
			config.RemoteURL, d.now.Self))
	case c.LeaderEpoch < 0 || c.LeaderEpoch > usedEpochMax-2*epochJump || c.NextProducerID >= record.MirroredProducer/2:
		return fault(protocol.InvalidRequest, "The backup has no leader epochs or producer IDs left.")
	case c.Restore.OfCluster() && was == nil:
		return fault(protocol.InvalidRequest, "Only a new cluster can be restored.")
	case c.Restore.OfCluster():
		return protocol.Fault{}
	case running >= image.RestoresMax:
		return fault(protocol.PolicyViolation, fmt.Sprintf("%d restores are running: wait for one to finish.", running))
	}
	return d.tooManyPartitions(partitions, "partitions")
}

// restoreCluster adds the records that are not about topics, and decides the rest with them in force.
func (d *decider) restoreCluster(c *protocol.BeginRestore) protocol.Fault {
	records, err := DecodeRecords(c.Records)
	if err != nil {
		return fault(protocol.InvalidRequest, "The metadata of the backup cannot be read: "+err.Error())
	}
	d.add(RestorableRecords(records)...)
	// The original may still run, or have run for longer than its last restore point.
	d.reserveProducerIDs(&protocol.ReserveProducerIDs{Above: max(c.NextProducerID, 0)})
	d.img, _ = d.img.Apply(d.img.MetadataOffset+1, d.records)
	d.broker = nil
	return protocol.Fault{}
}

// restoredSettings returns those of the original, but for what refers to its replicas or offsets. was and now are the
// defaults of the original brokers and of these.
func (d *decider) restoredSettings(t protocol.RestoredTopic, was, now []protocol.ConfigEntry) TopicSettings {
	s := TopicSettings{restored: true, secret: t.Secret && !IsSecret(d.img, d.now.Static, t.Name)}
	all := config.Sort(slices.Clone(t.Config))
	_, tableTaken := d.tableOwners()[config.IcebergTableName(t.Name, all)]
	for _, e := range all {
		switch {
		case configrules.Topic(e.Key).Owner == configrules.OwnerReassignment:
		case t.Local && e.Key == record.MirrorSource, tableTaken && e.Key == config.IcebergEnable:
		case slices.Contains(t.Inherited, e.Key):
			was = withValue(was, e.Key, e.Value)
		default:
			s.Own = append(s.Own, e)
		}
	}
	for _, e := range was {
		if value, known := config.Find(now, e.Key); known && value != e.Value {
			s.inherited = append(s.inherited, e)
		}
	}
	s.history = !t.Local && !config.IsTiered(s.Own)
	return s
}

// restoreTopic accepts every setting that the brokers can apply, because the original has accepted them.
func (d *decider) restoreTopic(t protocol.RestoredTopic, s TopicSettings, epoch protocol.LeaderEpoch) protocol.Fault {
	_, err := config.InForce(d.values(), s.stored())
	switch _, taken := d.img.TopicByID(t.ID); {
	case err != nil:
		return fault(protocol.InvalidConfig, "Topic "+t.Name+": "+err.Error())
	case taken || t.Partitions < 1 || t.ReplicationFactor < 1 || staysLocal(t.Name) && !t.Local:
		return fault(protocol.InvalidRequest, "Topic "+t.Name+" cannot be restored under this name.")
	}
	replicas := &replicaSets{topic: t.ID, live: liveIn(d.img)}
	factor := min(int(t.ReplicationFactor), max(1, len(d.img.Open(d.img.Nodes()))))
	if f := d.place(replicas, nil, int(t.Partitions), factor); f.Failed() {
		return f
	}
	d.add(&image.TopicCreated{Name: t.Name, ID: t.ID})
	if factor < int(t.ReplicationFactor) {
		d.add(&image.ReplicasWanted{Topic: t.ID, Factor: t.ReplicationFactor})
	}
	d.add(s.records(d.img, &image.Topic{Name: t.Name, ID: t.ID})...)
	if t.Local && config.IsTiered(s.Own) { // in generation 0, its leaders would wait for records from the backup
		d.add(&image.RemoteGenerationSet{Topic: t.ID, Generation: 1})
	}
	first := len(d.records)
	d.addPartitions(replicas, 0)
	for _, r := range d.records[first:] {
		r.(*image.PartitionAdded).LeaderEpoch = epoch
	}
	return protocol.Fault{}
}

// advanceRestore decides AdvanceRestore.
func (d *decider) advanceRestore(c *protocol.AdvanceRestore) protocol.Fault {
	was := d.img.Restore(c.Restore)
	if was == nil || was.Phase == protocol.RestorePending || c.Phase > protocol.RestoreDone {
		return fault(protocol.InvalidRequest, "The restore has not begun.")
	}
	r := *was
	for _, w := range c.Warnings {
		if len(r.Warnings) < restoreWarningsMax && !slices.Contains(r.Warnings, w) {
			r.Warnings = append(slices.Clip(r.Warnings), w)
		}
	}
	r.Phase = max(r.Phase, c.Phase)
	if r.Phase == was.Phase && len(r.Warnings) == len(was.Warnings) {
		return protocol.Fault{}
	}
	// Clients may have schema IDs from after the restore point. The registry skips IDs after a possible loss.
	if t, ok := d.img.Topic(protocol.SchemasTopic); ok && slices.Contains(r.Topics, t.ID) &&
		was.Phase == protocol.RestoreLoading && r.Phase > was.Phase {
		d.add(skipTopicEpochs(d.img, t, d.now.Rand(), 0, true)...)
	}
	if r.Phase == protocol.RestoreDone {
		r.Topics, r.Partitions = nil, nil
	}
	d.add(&image.RestoreSet{Restore: r})
	return protocol.Fault{}
}
