package api

import (
	"cmp"
	"encoding/binary"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/internal/tagged"
)

// DescribeCluster: v0-2. The brokers of the cluster and who leads it (KIP-700).
//
// Behaviour:
//   - Brokers are shown under the listener the client came through, and not if they lack it. Fenced ones only on demand (v2).
//   - Which release a broker runs, and the newest level of a cluster that it supports, stand in a tagged field that others pass over.
//   - Who names somebody in a tagged field of the request hears in one of the answer what went wrong for it here: see AskIncidents.
//   - Other tagged fields request load reports, history, actor listings, set-aside records, the status of tiered
//     storage, backups and Iceberg tables, the client's own permissions, the restore of a topic, conditions and
//     the activity of clients: see package tagged.
//   - record.MigrationTag reserves producer IDs and truncates mirror topics: see migration.go.
//   - Controllers (endpoint type 2) are not reached through a broker's listener: MISMATCHED_ENDPOINT_TYPE, as in Kafka.
//
// Version history:
//   - v1: endpoint types (KIP-919); v2: fenced brokers (KIP-1073)
//
// Source: KafkaApis.handleDescribeCluster, AuthHelper.computeDescribeClusterResponse.

const (
	endpointBrokers     = 1
	endpointControllers = 2
)

// releaseTag is troupe's own, far from those that Apache Kafka counts up: the level (2 bytes), then the name of the release.
const releaseTag = tagged.ReleaseTag

func handleDescribeCluster(c *Call) {
	req := kmsg.NewPtrDescribeClusterRequest()
	if !c.read(req) {
		return
	}
	img := c.Conn.Images.Load()
	out := kmsg.NewPtrDescribeClusterResponse()
	if c.Version >= 1 && req.EndpointType != endpointBrokers {
		fault := protocol.Fault{Code: protocol.UnsupportedEndpointType, Reason: "Unsupported endpoint type " + strconv.Itoa(int(req.EndpointType))}
		if req.EndpointType == endpointControllers {
			fault = protocol.Fault{Code: protocol.MismatchedEndpointType, Reason: "The request was sent to an endpoint of type BROKER, but we wanted an endpoint of type CONTROLLER"}
		}
		out.ErrorCode, out.ErrorMessage = c.failed(fault.Code), messageOf(fault)
		c.reply(out)
		return
	}
	out.ClusterID, out.ControllerID = img.ClusterID, c.Conn.controllerFor(c.Conn.Peer, img)
	if req.IncludeClusterAuthorizedOperations {
		out.ClusterAuthorizedOperations = c.clusterOperations()
	}
	for _, n := range img.Nodes() {
		a, ok := c.Conn.address(c.Conn.Peer, n)
		if !ok || n.Fenced && !req.IncludeFencedBrokers {
			continue
		}
		row := kmsg.DescribeClusterResponseBroker{NodeID: int32(n.ID), Host: a.Host, Port: a.Port, Rack: textOrNull(n.Rack), IsFenced: n.Fenced}
		row.UnknownTags.Set(releaseTag, append(binary.BigEndian.AppendUint16(nil, uint16(n.Level)), n.Build...))
		out.Brokers = append(out.Brokers, row)
	}
	c.tellIncidents(req, out)
	if wanted, _ := tagged.LoadRequest.Get(&req.UnknownTags); wanted != nil {
		tagged.LoadResponse.Set(&out.UnknownTags, c.describeLoad(img))
	}
	fault := cmp.Or(c.describeHistory(req, out), c.describeGroupHistory(req, out), c.describeOperations(req, out))
	if fault.Failed() {
		out.ErrorCode, out.ErrorMessage = c.failed(fault.Code), messageOf(fault)
	}
	c.addWriteRefusals(req, out)
	c.addBackupStatus(req, out)
	c.addTables(req, out)
	c.addActivity(req, out)
	if !c.replyWithMigration(req, out) && !c.replyWithSetAside(req, out) && !c.replyWithTiering(req, out) &&
		!c.replyWithRestore(req, out) && !c.replyWithConditions(req, out) {
		c.replyWithActors(req, out)
	}
}
