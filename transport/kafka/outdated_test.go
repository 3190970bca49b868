package kafka

import (
	"encoding/json"
	"errors"
	"io"
	"reflect"
	"slices"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// franz-go does not retry after an end of stream in place of a connection's first response.
func TestAnOutdatedBrokerResetsAConnectionAtItsFirstRequest(t *testing.T) {
	t.Parallel()
	w := newLiveWorld(t, quiet())
	w.server.Outdated = func() bool { return true }
	listener := listen(t, w, ListenerConfig{})
	for _, req := range []kmsg.Request{kmsg.NewPtrFindCoordinatorRequest(), kmsg.NewPtrInitProducerIDRequest()} {
		nc := dial(t, listener)
		exchange(t, nc, 0, kmsg.NewPtrApiVersionsRequest())
		_, err := nc.Write(kmsg.NewRequestFormatter().AppendRequest(nil, req, 1))
		if err == nil {
			_, err = io.ReadAll(nc)
		}
		if !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("%T: the connection ends with the error %v", req, err)
		}
	}
}

// coordinatorRequest has the fields of all requests for a coordinator. The broker does not know its topic.
const coordinatorRequest = `{
	"Group": "g", "GroupID": "g", "TransactionalID": "t", "TransactionalIDs": ["t"], "MemberID": "m", "MemberEpoch": 1,
	"ProducerID": 1, "ProducerEpoch": 1, "SessionTimeoutMillis": 10000, "Members": [{"MemberID": "m"}]
}`

func TestAnOutdatedBrokerIsNoCoordinator(t *testing.T) {
	const (
		groups     = `{"Groups": ["g"], "GroupIDs": ["g"]}`
		partitions = `{"Topics": [{"Topic": "new", "Partitions": [{"Partition": 0}]}]}`
		numbers    = `[{"Topic": "new", "Partitions": [0]}]`
	)
	for key, fields := range map[kmsg.Key]string{
		kmsg.JoinGroup: `{}`, kmsg.Heartbeat: `{}`, kmsg.LeaveGroup: `{}`,
		kmsg.SyncGroup:              `{"ProtocolType": "consumer", "Protocol": "range"}`,
		kmsg.ConsumerGroupHeartbeat: `{}`, kmsg.ShareGroupHeartbeat: `{}`, kmsg.StreamsGroupHeartbeat: `{}`,
		kmsg.StreamsGroupTopologyDescriptionUpdate: `{}`,

		kmsg.InitProducerID: `{}`, kmsg.AddOffsetsToTxn: `{}`, kmsg.EndTxn: `{}`, kmsg.DescribeTransactions: `{}`,
		kmsg.DescribeGroups: groups, kmsg.DeleteGroups: groups, kmsg.ConsumerGroupDescribe: groups,
		kmsg.ShareGroupDescribe: groups, kmsg.StreamsGroupDescribe: groups,
		kmsg.OffsetCommit: partitions, kmsg.TxnOffsetCommit: partitions, kmsg.OffsetDelete: partitions,
		kmsg.AlterShareGroupOffsets:    partitions,
		kmsg.DeleteShareGroupOffsets:   `{"Topics": [{"Topic": "new"}]}`,
		kmsg.DescribeShareGroupOffsets: `{"Groups": [{"GroupID": "g"}]}`,
		kmsg.OffsetFetch:               `{"Topics": ` + numbers + `, "Groups": [{"Group": "g"}]}`,
		kmsg.AddPartitionsToTxn: `{"Topics": ` + numbers + `,
			"Transactions": [{"TransactionalID": "t", "Topics": ` + numbers + `}]}`,
	} {
		t.Run(key.Name(), func(t *testing.T) {
			w := newWorld(t)
			w.shards(1)
			w.server.Outdated = func() bool { return true }
			req := key.Request()
			if err := json.Unmarshal([]byte(coordinatorRequest), req); err != nil {
				t.Fatal(err)
			}
			if err := json.Unmarshal([]byte(fields), req); err != nil {
				t.Fatal(err)
			}
			row := w.server.Row(key.Int16())
			for version := row.Min; version <= row.Max; version++ {
				codes := errorCodes(reflect.ValueOf(ask[kmsg.Response](w.connect(), version, req)))
				codes = slices.DeleteFunc(codes, func(code protocol.Code) bool { return code == protocol.None })
				if !slices.Equal(slices.Compact(codes), []protocol.Code{protocol.NotCoordinator}) {
					t.Errorf("version %d gets the errors %v", version, codes)
				}
			}
		})
	}
}
