package api

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/incident"
	"github.com/troupe-broker/troupe/transport/internal/tagged"
)

// What went wrong for a client is noted where it is decided, and told by DescribeCluster to who asks for it by a name: see 'troupe why'.

// Incidents remember what went wrong for the clients of a node. Safe on any goroutine.
type Incidents interface {
	Add(incident.Incident)
	// About are those of late in which a name has a part, the newest first.
	About(name string, now time.Time) []incident.Incident
}

// incidentsTag is troupe's own tagged field of DescribeCluster, far from those that Apache Kafka counts up: in a request a name, in its answer what this
// node knows of it, as JSON. No more than incidentsMax are told, about 400 bytes each.
const (
	incidentsTag = tagged.IncidentsTag
	incidentsMax = 50
)

// AskIncidents has a request ask a broker for what happened to a name, too. A broker of Apache Kafka passes over it.
func AskIncidents(req *kmsg.DescribeClusterRequest, name string) {
	tagged.AskIncidents(req, name)
}

// ToldIncidents is what a broker answers to AskIncidents; none if it is another Kafka.
func ToldIncidents(resp *kmsg.DescribeClusterResponse) (out []incident.Incident, err error) {
	return tagged.ToldIncidents(resp)
}

// tellIncidents answers the question of AskIncidents, if the request has it.
func (c *Call) tellIncidents(req *kmsg.DescribeClusterRequest, out *kmsg.DescribeClusterResponse) {
	if c.Conn.Incidents == nil {
		return
	}
	req.UnknownTags.Each(func(key uint32, value []byte) {
		if key != incidentsTag {
			return
		}
		told := slices.DeleteFunc(c.Conn.Incidents.About(string(value), c.Conn.Clock.Now()), func(i incident.Incident) bool { return !c.mayHearOf(&i.Case) })
		if len(told) == 0 {
			return
		}
		if text, err := json.Marshal(told[:min(len(told), incidentsMax)]); err == nil {
			out.UnknownTags.Set(incidentsTag, text)
		}
	})
}

// mayHearOf reports whether the client may describe what an incident is about: the resource, and unless it is its own or a rebalance, the cluster.
func (c *Call) mayHearOf(about *incident.Case) bool {
	if about.Of != 0 && !c.may(protocol.ACLDescribe, about.Of, about.Name) {
		return false
	}
	return about.Kind == incident.Rebalanced || about.User != "" && about.User == c.Conn.Principal() && about.User != anonymous ||
		c.may(protocol.ACLDescribe, protocol.ACLCluster, protocol.ACLClusterName)
}

// Happened remembers what went wrong for a client of this connection.
func (c *Conn) Happened(client string, i incident.Incident) {
	if c.Incidents == nil {
		return
	}
	i.Client, i.Address, i.Last = client, c.Peer.Remote.Addr().Unmap().String(), c.Clock.Now()
	if i.User == "" && !c.Guarded() {
		i.User = c.Principal()
	}
	c.Incidents.Add(i)
}

// refused remembers an error that was answered, if it says something to the people behind the client.
func (c *Call) refused(code protocol.Code, of protocol.ACLResource, name, detail string) {
	if telling(code) {
		c.Conn.Happened(c.Client, incident.Incident{Case: incident.Case{Kind: incident.Refused, Of: of, Name: name, What: c.Row.Name, Why: code.Name()}, Detail: detail})
	}
}

// telling reports whether an error is a fault of a client, of its settings or of the cluster. Others are everyday work: clients look for a new leader,
// join again, come back later. What is refused for want of a right is noted where that is decided.
func telling(code protocol.Code) bool {
	switch code {
	case protocol.OffsetOutOfRange, protocol.CorruptMessage, protocol.MessageTooLarge, protocol.OffsetMetadataTooLarge, protocol.InvalidTopic, protocol.NotEnoughReplicas,
		protocol.NotEnoughReplicasAfter, protocol.InvalidRequiredAcks, protocol.InvalidTimestamp, protocol.UnsupportedVersion, protocol.UnsupportedForMessage, protocol.PolicyViolation,
		protocol.InvalidRecord, protocol.UnsupportedCompressionType, protocol.KafkaStorageError,
		protocol.IllegalGeneration, protocol.InconsistentGroupProtocol, protocol.InvalidGroupID, protocol.UnknownMemberID, protocol.InvalidSessionTimeout,
		protocol.GroupMaxSizeReached, protocol.FencedInstanceID, protocol.FencedMemberEpoch, protocol.UnreleasedInstanceID, protocol.UnsupportedAssignor, protocol.InvalidRegularExpression,
		protocol.OutOfOrderSequence, protocol.InvalidProducerEpoch, protocol.ProducerFenced, protocol.InvalidTxnState, protocol.InvalidProducerIDMapping,
		protocol.InvalidTransactionTimeout, protocol.UnknownProducerID, protocol.TransactionAbortable:
		return true
	}
	return false
}

// throttled remembers that a client has to wait, and the quota that says so.
func (c *Conn) throttled(key protocol.QuotaKey, client string, wait time.Duration) {
	if c.Incidents == nil {
		return
	}
	detail := ""
	if of, ok := c.Images.Load().Quotas().Of(key, c.Principal(), client); ok {
		detail = of.String()
	}
	c.Happened(client, incident.Incident{Case: incident.Case{Kind: incident.Throttled, What: key.String()}, Detail: detail, Waited: wait})
}
