package kafka

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/cluster/audit"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/transport/kafka/sasl"
)

// open are the requests that need no right, and why.
var open = map[string]string{
	"ApiVersions":      "before anything else",
	"SaslHandshake":    "to say who one is",
	"SaslAuthenticate": "to say who one is",
	"DescribeCluster":  "only addresses, as in Metadata",

	"GetTelemetrySubscriptions": "what the cluster wants to know of a client that is served",
	"PushTelemetry":             "as that",

	"CreateDelegationToken":   "who has said who it is may have a token for itself; others get none, whatever their rights",
	"RenewDelegationToken":    "who owns a token, or may renew it",
	"ExpireDelegationToken":   "as that",
	"DescribeDelegationToken": "a client sees its own",
}

// silent reports that an answer has no code for it: what the client may not see is left out, or a request with old message formats is refused as such.
func silent(name string, version int16) bool {
	return name == "ListGroups" || name == "ListTransactions" || name == "DescribeLogDirs" && version < 3 || name == "Produce" && version < 3
}

// CVE-2023-50976 and others: some way to some resource was open. Every request, in every version, about every kind of resource, from a client without any
// right: refused in its answer with the code for that, in the audit trail, and nothing gets to anybody who could do something.
func TestNobodyIsServedWithoutTheRight(t *testing.T) {
	w := newWorld(t)
	w.settings.Rights = &acl.Policy{SuperUsers: map[string]bool{"User:admin": true}}
	nobodyIsServed(t, w)
}

// NATS's CVE-2026-58251: one way to read passed over what was denied.
func TestARuleThatDeniesWinsInEveryRequest(t *testing.T) {
	w := newWorld(t)
	w.settings.Rights = &acl.Policy{Open: true}
	for of, name := range map[protocol.ACLResource]string{protocol.ACLTopic: "*", protocol.ACLGroup: "*", protocol.ACLTransaction: "*", protocol.ACLCluster: protocol.ACLClusterName} {
		w.rule(protocol.ACLAllow, protocol.ACLAll, of, name)
		w.rule(protocol.ACLDeny, protocol.ACLAll, of, name)
	}
	nobodyIsServed(t, w)
}

func nobodyIsServed(t *testing.T, w *world) {
	secret := w.topic("secret", 1)[0]
	asked, trail, due := 0, []string(nil), []protocol.Code(nil)
	var noted []string
	w.server.Audit = func(e audit.Entry) {
		if e.Refused == "User:ANONYMOUS from 127.0.0.1" && e.Event == audit.EventRequest && !e.Attrs[5].Value.Bool() {
			_, of := rightOf(e)
			trail, due = append(trail, e.Attrs[0].Value.String()), append(due, acl.Denied(of))
			noted = e.Attrs[6].Value.Any().([]string)
		}
	}
	for key := range int16(100) {
		row := w.server.Row(key)
		if row == nil || open[row.Name] != "" {
			continue
		}
		for version := row.Min; version <= row.Max; version++ {
			req := kmsg.RequestForKey(key)
			req.SetVersion(version)
			name(reflect.ValueOf(req).Elem(), "secret")
			c := w.connect()
			trail, due, noted = nil, nil, nil
			codes := errorCodes(reflect.ValueOf(ask[kmsg.Response](c, version, req)))
			refused := slices.ContainsFunc(codes, isRefusal)
			if len(w.ctl.got) > 0 {
				t.Fatalf("%s v%d got to the controller: %+v", row.Name, version, w.ctl.got[0])
			}
			if refused == silent(row.Name, version) {
				t.Errorf("%s v%d: %v", row.Name, version, codes)
			}
			if refused && !slices.Contains(trail, row.Name) {
				t.Errorf("%s v%d is not in the audit trail: %v", row.Name, version, trail)
			}
			if slices.ContainsFunc(codes, func(code protocol.Code) bool { return isRefusal(code) && !slices.Contains(due, code) }) {
				t.Errorf("%s v%d: %v, for want of what is %v", row.Name, version, codes, due)
			}
			if slices.ContainsFunc(codes, func(code protocol.Code) bool { return isRefusal(code) && !slices.Contains(noted, code.Name()) }) {
				t.Errorf("%s v%d: %v, and the audit trail has %v", row.Name, version, codes, noted)
			}
			if len(secret.got) > 0 {
				t.Fatalf("%s v%d got to the partition: %+v", row.Name, version, secret.got[0])
			}
			asked++
		}
	}
	if asked < 150 {
		t.Errorf("only %d requests were asked", asked)
	}
	if w.server.Metrics.Denied.Load() < int64(asked)/2 {
		t.Errorf("%d refusals were counted", w.server.Metrics.Denied.Load())
	}
}

func isRefusal(code protocol.Code) bool {
	switch code {
	case protocol.TopicAuthorizationFailed, protocol.GroupAuthorizationFailed, protocol.ClusterAuthorizationFailed, protocol.TransactionalIDAuthorizationFailed:
		return true
	}
	return false
}

// name fills a request: one element in every list, and the same name for everything.
func name(v reflect.Value, text string) {
	if d := v.Addr().MethodByName("Default"); d.IsValid() {
		d.Call(nil)
	}
	for i := range v.NumField() {
		f := v.Field(i)
		switch {
		case !f.CanSet() || f.Type() == reflect.TypeFor[kmsg.Tags]():
		case v.Type().Field(i).Name == "Acks":
			f.SetInt(-1) // who asks for no answer gets none
		case f.Type() == reflect.TypeFor[kmsg.ConfigResourceType]():
			f.SetInt(int64(kmsg.ConfigResourceTypeTopic))
		case f.Kind() == reflect.String:
			f.SetString(text)
		case f.Type() == reflect.TypeFor[*string]():
			f.Set(reflect.ValueOf(new(string)))
			f.Elem().SetString(text)
		case f.Type() == reflect.TypeFor[[16]byte]() && v.FieldByName("Topic").Kind() == reflect.Pointer: // either, not both
		case f.Type() == reflect.TypeFor[[16]byte]():
			f.Set(reflect.ValueOf([16]byte(topicID(text))))
		case f.Kind() == reflect.Slice && f.Type().Elem().Kind() != reflect.Uint8:
			f.Set(reflect.MakeSlice(f.Type(), 1, 1))
			switch e := f.Index(0); e.Kind() {
			case reflect.Struct:
				name(e, text)
			case reflect.String:
				e.SetString(text)
			}
		}
	}
}

// errorCodes are all in an answer.
func errorCodes(v reflect.Value) (out []protocol.Code) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			return errorCodes(v.Elem())
		}
	case reflect.Slice:
		for i := range v.Len() {
			out = append(out, errorCodes(v.Index(i))...)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Field(i); v.Type().Field(i).Name == "ErrorCode" {
				out = append(out, protocol.Code(f.Int()))
			} else if v.Type().Field(i).IsExported() {
				out = append(out, errorCodes(f)...)
			}
		}
	}
	return out
}

// What rules allow is served, and what they do not is refused, beside each other in one answer.
func TestRulesOpenWhatTheyAreAbout(t *testing.T) {
	w := newWorld(t)
	for _, topic := range []string{"orders-eu", "orders-us", "salaries"} {
		w.topic(topic, 1)
	}
	w.settings.Rights = &acl.Policy{}
	allow := func(a protocol.ACL) {
		a.Principal, a.Host, a.Permission = "User:ANONYMOUS", "*", protocol.ACLAllow
		w.apply(&image.ACLAdded{ACL: a})
	}
	allow(protocol.ACL{Resource: protocol.ACLTopic, Name: "orders-", Pattern: protocol.ACLPrefixed, Operation: protocol.ACLRead})
	c := w.connect()
	codes := func() (out []int16) {
		for _, row := range ask[*kmsg.MetadataResponse](c, 12, metadataRequest("orders-eu", "orders-us", "salaries", "nothing")).Topics {
			out = append(out, row.ErrorCode)
		}
		return out
	}
	if got := codes(); !slices.Equal(got, []int16{0, 0, 29, 29}) {
		t.Errorf("metadata: %v", got)
	}
	if all := ask[*kmsg.MetadataResponse](c, 12, kmsg.NewPtrMetadataRequest()); len(all.Topics) != 2 {
		t.Errorf("all topics are %+v", all.Topics)
	}
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "orders-new", NumPartitions: 1, ReplicationFactor: 1}, {Topic: "other", NumPartitions: 1, ReplicationFactor: 1}}
	if r := ask[*kmsg.CreateTopicsResponse](c, 7, create); r.Topics[0].ErrorCode != 29 || r.Topics[1].ErrorCode != 29 || len(w.ctl.got) != 0 {
		t.Errorf("to read is to create: %+v", r.Topics)
	}
	allow(protocol.ACL{Resource: protocol.ACLTopic, Name: "other", Pattern: protocol.ACLLiteral, Operation: protocol.ACLCreate})
	r := ask[*kmsg.CreateTopicsResponse](c, 7, create)
	if r.Topics[0].ErrorCode != 29 || r.Topics[1].ErrorCode != 0 || r.Topics[1].Topic != "other" || r.Topics[1].ConfigErrorCode != 29 || r.Topics[1].Configs != nil {
		t.Errorf("created: %+v", r.Topics)
	}
}

// Members of the consumer protocol name topics to the coordinator, which would give away whether they are there. Source: KafkaApis.handleConsumerGroupHeartbeat.
func TestSubscriptionsNeedARight(t *testing.T) {
	w := newWorld(t)
	w.topic("salaries", 1)
	w.settings.Rights = &acl.Policy{}
	w.apply(&image.ACLAdded{ACL: protocol.ACL{
		Resource: protocol.ACLGroup, Name: "g", Pattern: protocol.ACLLiteral, Operation: protocol.ACLRead, Principal: "User:ANONYMOUS", Host: "*", Permission: protocol.ACLAllow,
	}})
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Group, req.MemberID, req.SubscribedTopicNames = "g", "m", []string{"salaries"}
	if r := ask[*kmsg.ConsumerGroupHeartbeatResponse](w.connect(), 1, req); protocol.Code(r.ErrorCode) != protocol.TopicAuthorizationFailed {
		t.Errorf("%+v", r)
	}

	f := w.shards(1)
	f.answers(func(any) any { return &protocol.ConsumerHeartbeat{MemberID: "m"} })
	req.SubscribedTopicNames, req.SubscribedTopicRegex = nil, kmsg.StringPtr(".*")
	ask[*kmsg.ConsumerGroupHeartbeatResponse](w.connect(), 1, req)
	if m := last[protocol.HeartbeatConsumer](t, f); m.Principal != "User:ANONYMOUS" || m.Address != "127.0.0.1" {
		t.Errorf("the coordinator does not know whose rights hold for what an expression finds: %+v", m)
	}
}

// A broker may be behind the controller, which would delete the topic of an id that nobody had asked the rules about.
func TestAnIDThatIsNotKnownHereDeletesNothing(t *testing.T) {
	w := newWorld(t)
	w.settings.Rights = &acl.Policy{}
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: topicID("just-made")}}
	if row := ask[*kmsg.DeleteTopicsResponse](w.connect(), 6, req).Topics[0]; protocol.Code(row.ErrorCode) != protocol.UnknownTopicID || len(w.ctl.got) > 0 {
		t.Errorf("answered by %d, and the controller got %d commands", row.ErrorCode, len(w.ctl.got))
	}
}

// The trail and the incidents keep a name beyond its request, whose memory the next one takes.
func TestARefusedProduceKeepsTheNameOfItsTopic(t *testing.T) {
	w := newWorld(t)
	w.topic("salaries", 1)
	w.settings.Rights, w.server.Incidents = &acl.Policy{}, &Incidents{}
	var trail []audit.Entry
	w.server.Audit = func(e audit.Entry) { trail = append(trail, e) }
	c, topics := w.connect(), []string{"salaries", "harmless", "whatever"}
	for _, topic := range topics {
		ask[*kmsg.ProduceResponse](c, 12, produceRequest(-1, topic, batch(1)))
	}
	for i, topic := range topics {
		if names := trail[i].Attrs[3].Value.Any().([]string); !slices.Equal(names, []string{topic}) {
			t.Errorf("the trail has %q for %s", names, topic)
		}
		if told := w.server.Incidents.About(topic, w.clock.Now()); len(told) != 1 {
			t.Errorf("%d incidents are about %s", len(told), topic)
		}
	}
}

// The end of the transaction would have a marker written to the log of a coordinator. Source: KafkaApis.handleAddPartitionsToTxnRequest.
func TestNoProducerAddsAnInternalTopicToItsTransaction(t *testing.T) {
	w := newWorld(t)
	co, _ := w.coordinate(func(msg any) any { return msg.(*protocol.AddPartitions).Failed(protocol.None) })
	for _, topic := range []string{protocol.TransactionsTopic, protocol.OffsetsTopic} {
		w.topic(topic, 1)
		req := kmsg.NewPtrAddPartitionsToTxnRequest()
		req.TransactionalID, req.Topics = "tx", []kmsg.AddPartitionsToTxnRequestTopic{{Topic: topic, Partitions: []int32{0}}}
		row := ask[*kmsg.AddPartitionsToTxnResponse](w.connect(), 3, req).Topics[0].Partitions[0]
		if protocol.Code(row.ErrorCode) != protocol.TopicAuthorizationFailed || len(co.got) > 0 {
			t.Errorf("%s: answered by %d, and the coordinator got %d commands", topic, row.ErrorCode, len(co.got))
		}
	}
}

// Source: KafkaApis.handleConsumerGroupDescribe.
func TestAGroupIsNotDescribedWithTopicsThatTheClientMayNotSee(t *testing.T) {
	w := newWorld(t)
	w.topic("orders", 1)
	w.topic("salaries", 1)
	w.settings.Rights = &acl.Policy{}
	for of, name := range map[protocol.ACLResource]string{protocol.ACLGroup: "g", protocol.ACLTopic: "orders"} {
		w.apply(&image.ACLAdded{ACL: protocol.ACL{
			Resource: of, Name: name, Pattern: protocol.ACLLiteral, Operation: protocol.ACLDescribe, Principal: "User:ANONYMOUS", Host: "*", Permission: protocol.ACLAllow,
		}})
	}
	f := w.shards(1)
	for _, x := range []struct {
		assigned, target string
		want             protocol.Code
	}{{"orders", "orders", protocol.None}, {"salaries", "orders", protocol.TopicAuthorizationFailed}, {"orders", "salaries", protocol.TopicAuthorizationFailed}} {
		f.answers(func(any) any {
			return &protocol.GroupDescribed{State: "Stable", Members: []protocol.DescribedMember{{
				Assigned: []protocol.TopicPartitions{{Topic: topicID(x.assigned)}}, Target: []protocol.TopicPartitions{{Topic: topicID(x.target)}},
			}}}
		})
		req := kmsg.NewPtrConsumerGroupDescribeRequest()
		req.Groups = []string{"g"}
		g := ask[*kmsg.ConsumerGroupDescribeResponse](w.connect(), 1, req).Groups[0]
		if told := len(g.Members) > 0 || g.State != ""; protocol.Code(g.ErrorCode) != x.want || told != (x.want == protocol.None) {
			t.Errorf("has %s, is to get %s: answered by %d with %d members", x.assigned, x.target, g.ErrorCode, len(g.Members))
		}
	}
}

// It ends the transactions of others, and no entry of the controller says so.
func TestMarkersOfASuperUserAreInTheAuditTrail(t *testing.T) {
	w := newWorld(t)
	w.topic("events", 2)
	w.settings.Rights = &acl.Policy{SuperUsers: map[string]bool{acl.Anonymous: true}}
	var trail []audit.Entry
	w.server.Audit = func(e audit.Entry) { trail = append(trail, e) }
	req := kmsg.NewPtrWriteTxnMarkersRequest()
	req.Markers = []kmsg.WriteTxnMarkersRequestMarker{{ProducerID: 70, Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: "events", Partitions: []int32{0, 1}}}}}
	ask[*kmsg.WriteTxnMarkersResponse](w.connect(), 1, req)
	if len(trail) != 1 || trail[0].Attrs[0].Value.String() != "WriteTxnMarkers" || trail[0].Refused != "" {
		t.Errorf("the trail has %+v", trail)
	}
}

// It is refused without a look at the rules.
func TestAForgedReplicaIsInTheAuditTrail(t *testing.T) {
	w := newWorld(t)
	w.topic("events", 1)
	var trail []audit.Entry
	w.server.Audit = func(e audit.Entry) { trail = append(trail, e) }
	req := fetchRequest("events", 0)
	req.ReplicaID = 2
	ask[*kmsg.FetchResponse](w.connect(), 12, req)
	if len(trail) != 1 || trail[0].Attrs[0].Value.String() != "Fetch" || trail[0].Refused == "" {
		t.Errorf("the trail has %+v", trail)
	}
}

// rule adds one about the client of a world.
func (w *world) rule(permission protocol.ACLPermission, what protocol.ACLOperation, of protocol.ACLResource, name string) {
	w.apply(&image.ACLAdded{ACL: protocol.ACL{
		Resource: of, Name: name, Pattern: protocol.ACLLiteral, Operation: what, Principal: acl.Anonymous, Host: "*", Permission: permission,
	}})
}

// Source: ControllerApis.deleteTopics.
func TestATopicThatMayNotBeDescribedIsNotDeletedByName(t *testing.T) {
	w := newWorld(t)
	w.topic("salaries", 1)
	w.settings.Rights = &acl.Policy{}
	w.rule(protocol.ACLAllow, protocol.ACLDelete, protocol.ACLTopic, "*")
	w.rule(protocol.ACLDeny, protocol.ACLDescribe, protocol.ACLTopic, "salaries")
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.TopicNames = []string{"salaries"}
	if row := ask[*kmsg.DeleteTopicsResponse](w.connect(), 5, req).Topics[0]; protocol.Code(row.ErrorCode) != protocol.TopicAuthorizationFailed || len(w.ctl.got) > 0 {
		t.Errorf("answered by %d, and the controller got %d commands", row.ErrorCode, len(w.ctl.got))
	}
}

// Source: ControllerApis.handleDeleteTopics, which also lets an open cluster count, and heeds no rule about the topic then.
func TestDeleteOnTheClusterDeletesTopics(t *testing.T) {
	for _, c := range []struct {
		name             string
		open, rule, deny bool
		want             bool
	}{{"by a rule", false, true, false, true}, {"denied on the topic", false, true, true, false}, {"no rule about the cluster", true, false, false, false}} {
		for _, ref := range []kmsg.DeleteTopicsRequestTopic{{Topic: kmsg.StringPtr("salaries")}, {TopicID: topicID("salaries")}} {
			w := newWorld(t)
			w.topic("salaries", 1)
			w.settings.Rights = &acl.Policy{Open: c.open}
			w.rule(protocol.ACLAllow, protocol.ACLCreate, protocol.ACLTopic, "salaries") // closes it, and does not describe
			if c.rule {
				w.rule(protocol.ACLAllow, protocol.ACLDelete, protocol.ACLCluster, protocol.ACLClusterName)
			}
			if c.deny {
				w.rule(protocol.ACLDeny, protocol.ACLDelete, protocol.ACLTopic, "*")
			}
			trim := kmsg.NewPtrDeleteRecordsRequest()
			name(reflect.ValueOf(trim).Elem(), "salaries")
			if codes := errorCodes(reflect.ValueOf(ask[kmsg.Response](w.connect(), 2, trim))); !slices.Contains(codes, protocol.TopicAuthorizationFailed) {
				t.Errorf("%s: DeleteRecords: %v", c.name, codes)
			}
			req := kmsg.NewPtrDeleteTopicsRequest()
			req.Topics = []kmsg.DeleteTopicsRequestTopic{ref}
			if row := ask[*kmsg.DeleteTopicsResponse](w.connect(), 6, req).Topics[0]; (row.ErrorCode == 0) != c.want || (len(w.ctl.got) > 0) != c.want {
				t.Errorf("%s: answered by %d, and the controller got %d commands", c.name, row.ErrorCode, len(w.ctl.got))
			}
		}
	}
}

// Source: KafkaApis.handleOffsetForLeaderEpochRequest.
func TestClusterActionFindsTheEndsOfEpochsAndDescribesNothingElse(t *testing.T) {
	w := newWorld(t)
	w.topic("salaries", 1)
	w.settings.Rights = &acl.Policy{}
	w.rule(protocol.ACLAllow, protocol.ACLClusterAction, protocol.ACLCluster, protocol.ACLClusterName)
	for req, want := range map[kmsg.Request]bool{kmsg.NewPtrOffsetForLeaderEpochRequest(): false, kmsg.NewPtrListOffsetsRequest(): true} {
		name(reflect.ValueOf(req).Elem(), "salaries")
		if codes := errorCodes(reflect.ValueOf(ask[kmsg.Response](w.connect(), 4, req))); slices.ContainsFunc(codes, isRefusal) != want {
			t.Errorf("%T: %v", req, codes)
		}
	}
}

// A directory may be listed as a stray although the metadata has its topic, which the controller would then delete.
func TestAStrayOfATopicDoesNotChangeWhoMayDeleteIt(t *testing.T) {
	w := newWorld(t)
	w.topic("salaries", 1)
	w.table.SetStrays([]partition.Stray{{Partition: protocol.TopicPartition{Topic: topicID("salaries"), Partition: 3}}})
	w.settings.Rights = &acl.Policy{}
	w.rule(protocol.ACLAllow, protocol.ACLAlter, protocol.ACLCluster, protocol.ACLClusterName)
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: topicID("salaries")}}
	if row := ask[*kmsg.DeleteTopicsResponse](w.connect(), 6, req).Topics[0]; protocol.Code(row.ErrorCode) != protocol.TopicAuthorizationFailed || len(w.ctl.got) > 0 {
		t.Errorf("answered by %d, and the controller got %d commands", row.ErrorCode, len(w.ctl.got))
	}
}

// The right was only asked for by the rows. Source: KafkaApis.handleAddPartitionsToTxnRequest.
func TestNobodyAddsNoPartitionsInTheNameOfABroker(t *testing.T) {
	w := newWorld(t)
	w.settings.Rights = &acl.Policy{}
	w.rule(protocol.ACLAllow, protocol.ACLWrite, protocol.ACLTransaction, "tx")
	co, _ := w.coordinate(func(msg any) any { return msg.(*protocol.AddPartitions).Failed(protocol.None) })
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	req.Transactions = []kmsg.AddPartitionsToTxnRequestTransaction{{TransactionalID: "tx"}}
	if r := ask[*kmsg.AddPartitionsToTxnResponse](w.connect(), 5, req); protocol.Code(r.ErrorCode) != protocol.ClusterAuthorizationFailed || len(co.got) > 0 {
		t.Errorf("answered by %d, and the coordinator got %d commands", r.ErrorCode, len(co.got))
	}
}

// Clients name in their exception what the code says. Source: KafkaApis.
func TestGroupsAndTransactionsAreRefusedBeforeTheirTopics(t *testing.T) {
	w := newWorld(t)
	w.topic("secret", 1)
	w.settings.Rights = &acl.Policy{}
	for _, x := range []struct {
		key     kmsg.Key
		version int16
		want    protocol.Code
	}{
		{kmsg.OffsetCommit, 9, protocol.GroupAuthorizationFailed},
		{kmsg.ConsumerGroupHeartbeat, 1, protocol.GroupAuthorizationFailed},
		{kmsg.ShareGroupHeartbeat, 1, protocol.GroupAuthorizationFailed},
		{kmsg.AddPartitionsToTxn, 3, protocol.TransactionalIDAuthorizationFailed},
		{kmsg.TxnOffsetCommit, 5, protocol.TransactionalIDAuthorizationFailed},
	} {
		req := x.key.Request()
		name(reflect.ValueOf(req).Elem(), "secret")
		if codes := errorCodes(reflect.ValueOf(ask[kmsg.Response](w.connect(), x.version, req))); !slices.Contains(codes, x.want) {
			t.Errorf("%s: %v", x.key.Name(), codes)
		}
	}
}

// trail has the audit trail of the world in a list.
func (w *world) trail() *[]audit.Entry {
	trail := new([]audit.Entry)
	w.server.Audit = func(e audit.Entry) { *trail = append(*trail, e) }
	return trail
}

// Of an entry beyond audit.LineMax not even the client is written, and a few of them take the room of all that wait.
func TestEmptyNamesMakeNoLargeEntry(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.settings.Rights = &acl.Policy{}
	trail := w.trail()
	req := kmsg.NewPtrDeleteRecordsRequest()
	req.Topics = []kmsg.DeleteRecordsRequestTopic{{Partitions: make([]kmsg.DeleteRecordsRequestTopicPartition, 100_000)}}
	ask[*kmsg.DeleteRecordsResponse](w.connect(), 2, req)
	if len(*trail) != 1 || (*trail)[0].Size() > 2<<10 {
		t.Errorf("%d entries, the first of %d bytes", len(*trail), (*trail)[0].Size())
	}
}

// Else 12 bytes of a request are 250 of the trail.
func TestATopicIsNamedOnceForAllItsPartitions(t *testing.T) {
	w := newWorld(t)
	trail := w.trail()
	req := kmsg.NewPtrDeleteRecordsRequest()
	rows := make([]kmsg.DeleteRecordsRequestTopicPartition, 10_000)
	req.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: "orders", Partitions: rows}, {Topic: "salaries", Partitions: rows}}
	ask[*kmsg.DeleteRecordsResponse](w.connect(), 2, req)
	if names := (*trail)[0].Attrs[3].Value.Any().([]string); len(*trail) != 1 || !slices.Equal(names, []string{"orders", "salaries"}) {
		t.Errorf("%d entries, the first with %d names", len(*trail), len(names))
	}
}

// No rule is asked about them, and the controller has an entry only for what it changes.
func TestRequestsAboutTokensAreInTheAuditTrail(t *testing.T) {
	w := newWorld(t)
	w.user("alice", "secret")
	w.server.Tokens = &sasl.Tokens{Secret: protocol.Secret("of all nodes"), Now: w.clock.Now}
	w.apply(&image.FeatureLevelSet{Name: image.LevelFeature, Level: image.LevelOldest},
		&image.TokenSet{DelegationToken: protocol.DelegationToken{ID: "hers", Owner: "User:alice", Max: w.clock.Now().Add(time.Hour).UnixMilli()}})
	nobody, alice := w.connect(), w.guarded(scramAuthentication())
	alice.login(2, "SCRAM-SHA-256", "alice", "secret")
	const notAllowed = " false [DELEGATION_TOKEN_REQUEST_NOT_ALLOWED]"
	for _, row := range []struct {
		by   *client
		req  kmsg.Request
		want string
	}{
		{nobody, &kmsg.CreateDelegationTokenRequest{}, "[User:ANONYMOUS]" + notAllowed},
		{nobody, &kmsg.RenewDelegationTokenRequest{}, "[]" + notAllowed},
		{nobody, &kmsg.ExpireDelegationTokenRequest{}, "[]" + notAllowed},
		{nobody, &kmsg.DescribeDelegationTokenRequest{}, "[]" + notAllowed},
		{alice, &kmsg.RenewDelegationTokenRequest{HMAC: []byte("a guess")}, "[] false [DELEGATION_TOKEN_NOT_FOUND]"},
		{alice, &kmsg.ExpireDelegationTokenRequest{HMAC: []byte("a guess")}, "[] false [DELEGATION_TOKEN_NOT_FOUND]"},
		{alice, &kmsg.ExpireDelegationTokenRequest{HMAC: w.server.Tokens.ProofOf("hers"), ExpiryPeriodMillis: -1}, "[hers] true []"},
		{alice, &kmsg.CreateDelegationTokenRequest{Renewers: []kmsg.CreateDelegationTokenRequestRenewer{{PrincipalType: "Group"}}}, "[User:alice] true [INVALID_PRINCIPAL_TYPE]"},
	} {
		trail := w.trail()
		ask[kmsg.Response](row.by, 2, row.req)
		if len(*trail) != 1 {
			t.Errorf("%T: %d entries, want %s", row.req, len(*trail), row.want)
		} else if a := (*trail)[0].Attrs; fmt.Sprintf("%v %v %v", a[3].Value, a[5].Value, a[6].Value) != row.want {
			t.Errorf("%T: %v, want %s", row.req, a, row.want)
		}
	}
}

// It is refused without a look at the rules.
func TestATransactionWithoutIDIsInTheAuditTrail(t *testing.T) {
	w := newWorld(t)
	w.topic("events", 1)
	trail := w.trail()
	ask[*kmsg.ProduceResponse](w.connect(), 12, produceRequest(-1, "events", transactional(7, 0)))
	if len(*trail) != 1 || (*trail)[0].Refused == "" || (*trail)[0].Attrs[6].Value.String() != "[TRANSACTIONAL_ID_AUTHORIZATION_FAILED]" {
		t.Errorf("the trail has %+v", *trail)
	}
}

// A mirror sends as many as producers do, and changes the cluster as little.
func TestMirroredBatchesAreAuditedOnlyWhenRefused(t *testing.T) {
	w := newWorld(t)
	p := w.topic("events", 1)[0]
	trail := w.trail()
	req := produceRequest(-1, "events", batch(1))
	req.Topics[0].Partitions[0].UnknownTags.Set(record.MirrorTag, make([]byte, 8))
	ask[*kmsg.ProduceResponse](w.connect(), 12, req)
	if len(*trail) != 0 || len(p.got) != 1 {
		t.Errorf("allowed: the partition got %d, the trail has %+v", len(p.got), *trail)
	}
	w.settings.Rights, trail = &acl.Policy{}, w.trail()
	w.apply(&image.ACLAdded{ACL: protocol.ACL{
		Resource: protocol.ACLTopic, Name: "events", Pattern: protocol.ACLLiteral, Operation: protocol.ACLWrite, Principal: acl.Anonymous, Host: "*", Permission: protocol.ACLAllow,
	}})
	ask[*kmsg.ProduceResponse](w.connect(), 12, req)
	if len(*trail) != 1 || (*trail)[0].Attrs[6].Value.String() != "[CLUSTER_AUTHORIZATION_FAILED]" || len(p.got) != 1 {
		t.Errorf("refused: the partition got %d, the trail has %+v", len(p.got), *trail)
	}
}

// Who says to be a broker needs no right without an authorizer. Only the markers of __consumer_offsets go through a shard.
func TestNoLeaderAddsTheLogOfTransactionsToOne(t *testing.T) {
	w := newWorld(t)
	co, _ := w.coordinate(func(msg any) any { return msg.(*protocol.AddPartitions).Failed(protocol.None) })
	for topic, want := range map[string]protocol.Code{protocol.TransactionsTopic: protocol.TopicAuthorizationFailed, protocol.OffsetsTopic: protocol.None} {
		w.topic(topic, 1)
		req := kmsg.NewPtrAddPartitionsToTxnRequest()
		req.Transactions = []kmsg.AddPartitionsToTxnRequestTransaction{{TransactionalID: "tx", Topics: []kmsg.AddPartitionsToTxnRequestTransactionTopic{{Topic: topic, Partitions: []int32{0}}}}}
		if row := ask[*kmsg.AddPartitionsToTxnResponse](w.connect(), 5, req).Transactions[0].Topics[0].Partitions[0]; protocol.Code(row.ErrorCode) != want {
			t.Errorf("%s: answered by %d", topic, row.ErrorCode)
		}
	}
	if len(co.got) != 1 {
		t.Errorf("the coordinator got %d commands", len(co.got))
	}
}
