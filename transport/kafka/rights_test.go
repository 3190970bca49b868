package kafka

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/cluster/audit"
	"github.com/troupe-broker/troupe/cluster/image"
)

// rights are what each request wants, when it names one resource of every kind that it can. Source: KafkaApis, ControllerApis; CVE-2026-41115 was a line of
// such a table that was wrong.
var rights = map[string]string{
	"Produce":                      "WRITE TOPIC",
	"Fetch":                        "READ TOPIC",
	"ListOffsets":                  "DESCRIBE TOPIC",
	"Metadata":                     "DESCRIBE TOPIC",
	"OffsetCommit":                 "READ GROUP, READ TOPIC",
	"OffsetFetch":                  "DESCRIBE GROUP, DESCRIBE TOPIC",
	"FindCoordinator":              "DESCRIBE GROUP",
	"JoinGroup":                    "READ GROUP",
	"Heartbeat":                    "READ GROUP",
	"LeaveGroup":                   "READ GROUP",
	"SyncGroup":                    "READ GROUP",
	"DescribeGroups":               "DESCRIBE GROUP",
	"ListGroups":                   "", // what may not be described is left out
	"CreateTopics":                 "CREATE TOPIC",
	"DeleteTopics":                 "DELETE TOPIC",
	"DeleteRecords":                "DELETE TOPIC",
	"InitProducerId":               "WRITE TRANSACTIONAL_ID",
	"OffsetForLeaderEpoch":         "DESCRIBE TOPIC",
	"AddPartitionsToTxn":           "CLUSTER_ACTION CLUSTER, WRITE TRANSACTIONAL_ID", // the newest version is for Kafka's brokers, which want the first alone
	"AddOffsetsToTxn":              "READ GROUP, WRITE TRANSACTIONAL_ID",
	"EndTxn":                       "WRITE TRANSACTIONAL_ID",
	"WriteTxnMarkers":              "ALTER CLUSTER", // or CLUSTER_ACTION
	"TxnOffsetCommit":              "READ GROUP, READ TOPIC, WRITE TRANSACTIONAL_ID",
	"DescribeAcls":                 "DESCRIBE CLUSTER",
	"CreateAcls":                   "ALTER CLUSTER",
	"DeleteAcls":                   "ALTER CLUSTER",
	"DescribeConfigs":              "DESCRIBE_CONFIGS TOPIC",
	"AlterConfigs":                 "ALTER_CONFIGS TOPIC",
	"AlterReplicaLogDirs":          "ALTER CLUSTER",
	"DescribeLogDirs":              "DESCRIBE CLUSTER",
	"CreatePartitions":             "ALTER TOPIC",
	"DeleteGroups":                 "DELETE GROUP",
	"ElectLeaders":                 "ALTER CLUSTER",
	"IncrementalAlterConfigs":      "ALTER_CONFIGS TOPIC",
	"AlterPartitionReassignments":  "ALTER CLUSTER",
	"ListPartitionReassignments":   "DESCRIBE CLUSTER",
	"OffsetDelete":                 "DELETE GROUP, READ TOPIC",
	"DescribeClientQuotas":         "DESCRIBE_CONFIGS CLUSTER",
	"AlterClientQuotas":            "ALTER_CONFIGS CLUSTER",
	"DescribeUserScramCredentials": "DESCRIBE CLUSTER",
	"AlterUserScramCredentials":    "ALTER CLUSTER",
	"DescribeQuorum":               "DESCRIBE CLUSTER",
	"UpdateFeatures":               "ALTER CLUSTER",
	"DescribeProducers":            "READ TOPIC",
	"UnregisterBroker":             "ALTER CLUSTER",
	"DescribeTransactions":         "DESCRIBE TRANSACTIONAL_ID",
	"ListTransactions":             "", // as ListGroups
	"ConsumerGroupHeartbeat":       "DESCRIBE TOPIC, READ GROUP",
	"ConsumerGroupDescribe":        "DESCRIBE GROUP",
	"ListConfigResources":          "DESCRIBE_CONFIGS CLUSTER",
	"DescribeTopicPartitions":      "DESCRIBE TOPIC",
	"ShareGroupHeartbeat":          "DESCRIBE TOPIC, READ GROUP",
	"ShareGroupDescribe":           "DESCRIBE GROUP",
	"ShareFetch":                   "READ GROUP, READ TOPIC",
	"ShareAcknowledge":             "READ GROUP, READ TOPIC",
	"StreamsGroupHeartbeat":        "READ GROUP",
	"StreamsGroupDescribe":         "DESCRIBE GROUP",
	"DescribeShareGroupOffsets":    "DESCRIBE GROUP", // topics are judged when the coordinator has answered
	"AlterShareGroupOffsets":       "READ GROUP, READ TOPIC",
	"DeleteShareGroupOffsets":      "DELETE GROUP, READ TOPIC",

	"StreamsGroupTopologyDescriptionUpdate": "READ GROUP",
}

// rightOf is what an entry of the audit trail says was asked for.
func rightOf(e audit.Entry) (what protocol.ACLOperation, of protocol.ACLResource) {
	for ; what.String() != e.Attrs[1].Value.String(); what++ {
	}
	for ; of.String() != e.Attrs[2].Value.String(); of++ {
	}
	return what, of
}

// A client is given what it was refused, and asks again, until nothing is refused: so no request wants less than it should, nor anything else.
func TestEveryRequestWantsKafkasRights(t *testing.T) {
	t.Parallel()
	for key := range int16(100) {
		w := newWorld(t)
		w.topic("secret", 1)
		w.settings.Rights, w.ctl.mute = &acl.Policy{}, true
		var lacking []audit.Entry
		w.server.Audit = func(e audit.Entry) {
			if e.Refused != "" {
				lacking = append(lacking, e)
			}
		}
		row := w.server.Row(key)
		if row == nil || open[row.Name] != "" {
			continue
		}
		var given []string
		for {
			req := kmsg.RequestForKey(key)
			name(reflect.ValueOf(req).Elem(), "secret")
			c := w.connect()
			lacking = nil
			c.send(row.Max, req)
			if c.session.Close(); len(lacking) == 0 || len(given) > 5 {
				break
			}
			what, of := rightOf(lacking[0])
			given = append(given, fmt.Sprint(what, " ", of))
			w.apply(&image.ACLAdded{ACL: protocol.ACL{
				Resource: of, Name: lacking[0].Attrs[3].Value.Any().([]string)[0], Pattern: protocol.ACLLiteral, Operation: what, Principal: "User:ANONYMOUS", Host: "*", Permission: protocol.ACLAllow,
			}})
		}
		slices.Sort(given)
		if want, ok := rights[row.Name]; !ok || strings.Join(given, ", ") != want {
			t.Errorf("%s wants %q, not %q", row.Name, strings.Join(given, ", "), want)
		}
	}
}

// Tools show what a client may do by these bits (KIP-430).
func TestAuthorizedOperationsAreThoseOfTheRules(t *testing.T) {
	w := newWorld(t)
	w.topic("orders", 1)
	w.settings.Rights = &acl.Policy{}
	for what, permission := range map[protocol.ACLOperation]protocol.ACLPermission{protocol.ACLAll: protocol.ACLAllow, protocol.ACLWrite: protocol.ACLDeny, protocol.ACLAlter: protocol.ACLDeny} {
		w.apply(&image.ACLAdded{ACL: protocol.ACL{
			Resource: protocol.ACLTopic, Name: "orders", Pattern: protocol.ACLLiteral, Operation: what, Principal: "User:ANONYMOUS", Host: "*", Permission: permission,
		}})
	}
	req := metadataRequest("orders")
	req.IncludeTopicAuthorizedOperations, req.IncludeClusterAuthorizedOperations = true, true
	got := ask[*kmsg.MetadataResponse](w.connect(), 10, req)
	const want = 1<<protocol.ACLRead | 1<<protocol.ACLCreate | 1<<protocol.ACLDelete | 1<<protocol.ACLDescribe | 1<<protocol.ACLDescribeConfigs | 1<<protocol.ACLAlterConfigs
	if got.Topics[0].AuthorizedOperations != want || got.AuthorizedOperations != 0 {
		t.Errorf("topic %b, cluster %b", got.Topics[0].AuthorizedOperations, got.AuthorizedOperations)
	}
}
