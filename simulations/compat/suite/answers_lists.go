package main

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// lists are the lists of all requests, each beside a question whose request is in order and has something in it. They are asked again with the
// list empty, and with null for it. First come those where that may mean everything there is: the others leave on one side what is not on the other.
var lists = []struct{ question, paths string }{
	{"Metadata/one", "Topics"},
	{"ListGroups/state-and-type", "StatesFilter TypesFilter"},
	{"DescribeLogDirs/some", "Topics Topics.Partitions"},
	{"ElectLeaders/some", "Topics Topics.Partitions"},
	{"AlterPartitionReassignments/same", "Topics Topics.Partitions Topics.Partitions.Replicas"},
	{"ListPartitionReassignments/some", "Topics Topics.Partitions"},
	{"DescribeClientQuotas/user", "Components"},
	{"DescribeUserScramCredentials/one", "Users"},
	{"DescribeDelegationToken/anonymous", "Owners"},
	{"CreateDelegationToken/anonymous", "Renewers"},
	{"ListTransactions/ongoing", "StateFilters"},
	{"ListTransactions/unknown-producer", "ProducerIDFilters"},
	{"ListConfigResources/topics", "ResourceTypes"},
	{"DescribeTopicPartitions/one", "Topics"},
	{"AlterReplicaLogDirs/unknown-dir", "Dirs Dirs.Topics Dirs.Topics.Partitions"},
	{"Produce/plain", "Topics Topics.Partitions"},
	{"Fetch/all", "Topics Topics.Partitions"},
	{"Fetch/session", "ForgottenTopics ForgottenTopics.Partitions"},
	{"ListOffsets/latest", "Topics Topics.Partitions"},
	{"OffsetCommit/plain", "Topics Topics.Partitions"},
	{"OffsetFetch/one", "Topics Topics.Partitions Groups Groups.Topics Groups.Topics.Partitions"},
	{"FindCoordinator/several", "CoordinatorKeys"},
	{"JoinGroup/first", "Protocols"},
	{"LeaveGroup/plain", "Members"},
	{"SyncGroup/again", "GroupAssignment"},
	{"DescribeGroups/stable", "Groups"},
	{"CreateTopics/assigned", "Topics Topics.ReplicaAssignment Topics.ReplicaAssignment.Replicas"},
	{"CreateTopics/configured", "Topics.Configs"},
	{"DeleteTopics/one", "TopicNames Topics"},
	{"DeleteRecords/some", "Topics Topics.Partitions"},
	{"OffsetForLeaderEpoch/current", "Topics Topics.Partitions"},
	{"AddPartitionsToTxn/some", "Topics Topics.Partitions"},
	{"AddPartitionsToTxn/by-broker", "Transactions Transactions.Topics Transactions.Topics.Partitions"},
	{"WriteTxnMarkers/plain", "Markers Markers.Topics Markers.Topics.Partitions"},
	{"TxnOffsetCommit/plain", "Topics Topics.Partitions"},
	{"CreateAcls/one", "Creations"},
	{"DeleteAcls/one", "Filters"},
	{"DescribeConfigs/topic-keys", "Resources Resources.ConfigNames"},
	{"AlterConfigs/set", "Resources Resources.Configs"},
	{"CreatePartitions/assigned", "Topics Topics.Assignment Topics.Assignment.Replicas"},
	{"DeleteGroups/one", "Groups"},
	{"IncrementalAlterConfigs/set", "Resources Resources.Configs"},
	{"OffsetDelete/one", "Topics Topics.Partitions"},
	{"AlterClientQuotas/validate-only", "Entries Entries.Entity Entries.Ops"},
	{"AlterUserScramCredentials/delete-and-upsert", "Deletions Upsertions"},
	{"DescribeQuorum/plain", "Topics Topics.Partitions"},
	{"UpdateFeatures/same", "FeatureUpdates"},
	{"DescribeProducers/open", "Topics Topics.Partitions"},
	{"DescribeTransactions/open", "TransactionalIDs"},
	{"ConsumerGroupHeartbeat/owned-at-first", "SubscribedTopicNames Topics Topics.Partitions"},
	{"ConsumerGroupDescribe/one", "Groups"},
	{"ShareGroupHeartbeat/first", "SubscribedTopicNames"},
	{"ShareGroupDescribe/one", "GroupIDs"},
	{"ShareFetch/no-session", "Topics Topics.Partitions"},
	{"ShareFetch/accepts-and-forgets", "Topics.Partitions.AcknowledgementBatches Topics.Partitions.AcknowledgementBatches.AcknowledgeTypes " +
		"ForgottenTopicsData ForgottenTopicsData.Partitions"},
	{"ShareAcknowledge/accepts", "Topics Topics.Partitions Topics.Partitions.AcknowledgementBatches Topics.Partitions.AcknowledgementBatches.AcknowledgeTypes"},
	{"DescribeShareGroupOffsets/one", "Groups Groups.Topics Groups.Topics.Partitions"},
	{"AlterShareGroupOffsets/one", "Topics Topics.Partitions"},
	{"DeleteShareGroupOffsets/one", "Topics"},
	{"StreamsGroupHeartbeat/unknown-group", "ActiveTasks ActiveTasks.Partitions StandbyTasks StandbyTasks.Partitions WarmupTasks WarmupTasks.Partitions ClientTags TaskOffsets TaskEndOffsets"},
	{"StreamsGroupDescribe/unknown", "Groups"},
}

// listSettingQuestions are about settings that are lists: what is taken for one, how it is shown, and what an empty one means.
func listSettingQuestions() (out []question) {
	for _, s := range []struct {
		key, one, other string
		of              resource
	}{
		{"cleanup.policy", "delete", "compact", resource{ofTopic, "t"}}, {"leader.replication.throttled.replicas", "0:1", "1:1", resource{ofTopic, "t"}},
		{"follower.replication.throttled.replicas", "0:1", "1:1", resource{ofTopic, "t"}}, {"log.cleanup.policy", "delete", "compact", resource{ofBroker, ""}},
	} {
		for _, as := range []struct{ name, value string }{
			{"one", s.one}, {"both", s.other + "," + s.one}, {"nothing", ""}, {"a-blank", " "}, {"a-comma", ","}, {"a-comma-more", s.one + ","}, {"a-gap", s.one + ",," + s.other},
			{"blanks", " " + s.one + " , " + s.other + " "}, {"one-twice", s.one + "," + s.one}, {"upper-case", strings.ToUpper(s.one)},
		} {
			out = append(out, question{name: "IncrementalAlterConfigs/" + s.key + "-as-" + as.name, key: 44, ask: func(a *asker) {
				describe := kmsg.NewPtrDescribeConfigsRequest()
				describe.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: s.of.kind, ResourceName: s.of.named(a), ConfigNames: []string{s.key}}}
				for _, c := range []change{set(s.key, as.value), {s.key, 2, &s.other}, {s.key, 3, &s.one}, {s.key, 3, &s.other}, {s.key, 1, nil}} {
					a.ask(altering(false, []resource{s.of}, c)(a))
					a.settle()
					a.ask(describe)
				}
			}})
		}
	}
	for _, policy := range []string{"", "delete", "compact", "compact,delete"} {
		out = append(out, question{name: "DeleteRecords/cleanup.policy=" + policy, key: 21, ask: func(a *asker) {
			id := a.topic(a.named("t"), 1, "cleanup.policy", policy)
			a.ask(produceTo(a.named("t"), id, 0, -1, plainBatch("one", "two")))
			r := kmsg.NewPtrDeleteRecordsRequest()
			r.TimeoutMillis = 30_000
			r.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: a.named("t"), Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: 1}}}}
			a.ask(r)
			a.ask(committedFetch(a.named("t"), id))
		}})
	}
	return out
}

// withoutLists are the questions of all that lists names, once for each list and way to leave it out.
func withoutLists(all []question) (out []question) {
	for _, l := range lists {
		whole := all[slices.IndexFunc(all, func(q question) bool { return q.name == l.question })]
		for _, path := range strings.Fields(l.paths) {
			for _, as := range []string{"empty", "null"} {
				o, q := &omission{path: strings.Split(path, "."), null: as == "null"}, whole
				q.name += "-with-" + as + "-" + path
				q.from, q.to = o.versions(&whole)
				q.ask = func(a *asker) {
					a.omit, a.omitted = o, false
					if whole.ask(a); !a.omitted {
						a.fail(fmt.Errorf("the list is empty anyhow at %s", a.target.addr)) // which the sides do not have in common
					}
				}
				out = append(out, q)
			}
		}
	}
	return out
}

// omission is a list that requests leave out.
type omission struct {
	path []string // of fields, from the request to the list
	null bool     // in its place, also where the protocol has no null for it; otherwise an empty list
}

// versions are those of q in which its request has the list.
func (o *omission) versions(q *question) (from, to int16) {
	req := kmsg.RequestForKey(q.key)
	v := reflect.ValueOf(req).Elem()
	from = -1
	for version := q.from; version <= req.MaxVersion() && (q.to == 0 || version <= q.to); version++ {
		req.SetVersion(version)
		for i := range o.path {
			resize(v, o.path[:i+1], 1)
		}
		one := req.AppendTo(nil)
		resize(v, o.path, 0)
		if slices.Equal(one, req.AppendTo(nil)) {
			continue
		}
		if to = version; from < 0 {
			from = version
		}
	}
	return from, to
}

// frame is req without the list, as format writes it, and whether there was something in the list. Without, req belongs to the other requests of
// its question and is written as it is.
func (o *omission) frame(req kmsg.Request, format func() []byte) (frame []byte, omitted bool) {
	v := reflect.ValueOf(req).Elem()
	eachList(v, o.path, func(list reflect.Value) { omitted = omitted || list.Len() > 0 })
	if !omitted {
		return format(), false
	}
	resize(v, o.path, 1)
	one := format()
	resize(v, o.path, 0)
	frame = format()
	if !o.null {
		return frame, true
	}
	at := 4 // behind the size of the frame: the first difference is the last byte of the list's length
	for frame[at] == one[at] {
		at++
	}
	if req.IsFlexible() {
		frame[at] = 0
	} else {
		copy(frame[at-3:], "\xff\xff\xff\xff")
	}
	return frame, true
}

// eachList visits the lists at a path below v.
func eachList(v reflect.Value, path []string, visit func(reflect.Value)) {
	list := v.FieldByName(path[0])
	if len(path) == 1 {
		visit(list)
		return
	}
	for i := range list.Len() {
		eachList(list.Index(i), path[1:], visit)
	}
}

// resize gives the lists at a path n elements that say nothing.
func resize(v reflect.Value, path []string, n int) {
	eachList(v, path, func(list reflect.Value) { list.Set(reflect.MakeSlice(list.Type(), n, n)) })
}
