package native

import (
	"cmp"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/cluster/audit"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cluster/incident"
	"github.com/troupe-broker/troupe/cluster/quota"
	"github.com/troupe-broker/troupe/transport/internal/activity"
)

// Terms are the ACLs and quotas of applications in other processes.
type Terms struct {
	Policy *acl.Policy // nil: they may do everything
	// Image is the one in force. The router's own may be older: ImageChanged waits in its mailbox.
	Image func() *image.Image
	Usage Usage
	// AutoCreate reports whether Client.AutoCreate may create topics. If nil, it may not.
	AutoCreate func() bool

	// Who hears of refusals and waits, without blocking. Audit may be nil.
	Audit     audit.Sink
	Incidents func(incident.Incident)
	Denied    func()
	Throttled func(key protocol.QuotaKey, wait time.Duration)

	// Traffic, unless nil, records requests for metrics and `troupe why`: see api.Server.Traffic.
	Traffic *activity.Sink
}

// Usage counts what all clients of a node use, whichever way they come: see api.Usage.
type Usage interface {
	Add(key protocol.QuotaKey, of quota.Limit, now time.Duration, amount float64) time.Duration
	Room(key protocol.QuotaKey, of quota.Limit, now time.Duration) (amount float64, wait time.Duration)
}

// happened remembers what went wrong for the caller, for 'troupe why'.
func (c *caller) happened(ctx *actors.Context, i incident.Incident) {
	by := c.requester()
	i.User, i.Client, i.Address, i.Last = by.Principal, by.Client, by.Address, ctx.Now()
	c.Incidents(i)
}

// parkedMax is how long a question of an application waits for news at most. Nobody hears that who asked has gone, and places are few.
const parkedMax = time.Minute

// correct puts right in a message what is not for an application to say, as the handlers of Kafka's requests do.
func (c *caller) correct(now time.Duration, msg any) {
	switch m := msg.(type) {
	case *protocol.Produce:
		m.Acks = cmp.Or(m.Acks, 1) // a link holds the memory of a question until it is answered
		m.AppendAt, m.Deadline = nil, min(m.Deadline, now+relayWait)
	case *protocol.CreateTopics:
		m.Timeout = min(m.Timeout, relayWait)
	case *protocol.FetchRecords:
		m.Deadline = min(m.Deadline, now+parkedMax)
	case *protocol.FollowRoutes:
		m.Deadline = min(m.Deadline, now+parkedMax)
	case *protocol.HeartbeatConsumer:
		by := c.requester()
		m.ClientHost, m.Principal, m.Address = "/"+by.Address, by.Principal, by.Address
		m.Groups = c.groups
	case *protocol.HeartbeatStreams:
		m.ClientHost = "/" + c.requester().Address
	case *protocol.HeartbeatShare:
		m.ClientHost = "/" + c.requester().Address
	case *protocol.ShareFetch:
		m.Deadline = min(m.Deadline, now+parkedMax)
		m.By, m.Groups = c.requester(), c.groups
	case *protocol.CommitOffsets:
		img := c.Image()
		for i, row := range m.Offsets {
			if t, ok := img.Topic(row.Topic); !ok || row.Partition < 0 || row.Partition >= t.NumPartitions() {
				m.Offsets[i].Code = protocol.UnknownTopicOrPartition
			} else if row.TopicID != t.ID { // the ACL goes by the name, and fencing by the ID
				m.Offsets[i].Code = protocol.UnknownTopicID
			}
		}
	}
}
