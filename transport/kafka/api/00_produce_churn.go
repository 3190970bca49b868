package api

import (
	"maps"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/capacity"
	"github.com/troupe-broker/troupe/cluster/capacity/shared"
	"github.com/troupe-broker/troupe/cluster/incident"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/partition/producer"
)

// A partition cannot forget a producer that may still retry, and does not know whose producers it has. So the broker
// counts the new producers of each client ID. A full partition refuses those of a client that has started many, and
// keeps its reserve for the others: see protocol.Produce.Churning.

const (
	// churnWindow is the time of one of the two counts. A full partition forgets idle producers in about twice that.
	churnWindow = 5 * time.Minute
	// churnCountMax ends a count early, which bounds its memory.
	churnCountMax = 2 * producer.DefaultMaxProducers
	// churnFree is how many producers a client may start in both windows without being the cause of a full partition.
	churnFree = 1000
)

// churn counts the producers that clients have started lately. Safe on any goroutine.
type churn struct {
	windows  atomic.Pointer[churnWindows]
	refusals shared.Account
}

type churnWindows struct {
	began             time.Duration // the current one; monotonic
	current, previous *shared.Account
}

// at returns the windows as of now.
func (c *churn) at(now time.Duration) *churnWindows {
	w := c.windows.Load()
	if w != nil && now-w.began < churnWindow && w.current.Total() < churnCountMax {
		return w
	}
	next := &churnWindows{began: now, current: &shared.Account{}, previous: &shared.Account{}}
	if w != nil && now-w.began < 2*churnWindow {
		next.previous = w.current
	}
	c.windows.CompareAndSwap(w, next) // if it fails, another connection has done the same
	return c.windows.Load()
}

// churning counts the first batch of a new producer, and reports whether it is one of many of its client. last is the
// producer that the connection has started before.
func (s *Server) churning(client string, last **int64, b record.Batch) bool {
	if b.ProducerID() < 0 || b.BaseSequence() != 0 {
		return false
	}
	w, user := s.churn.at(s.Clock.Mono()), capacity.OfClient(client)
	// A producer begins at 0 in each of its partitions, and may do so in each transaction.
	if *last == nil || **last != b.ProducerID() {
		*last = new(b.ProducerID())
		w.current.Add(user, 1)
	}
	return w.current.Of(user)+w.previous.Of(user) > churnFree
}

// refusedProducer notes that a partition has too many producers for a new one.
func (c *Call) refusedProducer(topic, reason string) {
	c.Conn.churn.refusals.Refused(producer.DefaultMaxProducers, c.Conn.Clock.Mono())
	about := incident.Case{
		Kind: incident.Refused, Of: protocol.ACLTopic, Name: topic, What: string(capacity.Producers),
		Why: capacity.Reached,
	}
	c.Conn.Happened(c.Client, incident.Incident{Case: about, Detail: reason})
}

// ProducerUsage describes the partition with the most producers among those that the broker leads. The largest user is
// the client that has started the most producers lately, in any partition, if those are enough to be a cause.
func (s *Server) ProducerUsage() capacity.Usage {
	now := s.Clock.Mono()
	u := s.churn.refusals.Usage(capacity.Producers, producer.DefaultMaxProducers, now)
	var fullest *partition.Handle
	for h := range s.Table.Each {
		if used := h.Producers(); used > u.Used && h.View().Leader {
			u.Used, fullest = used, h
		}
	}
	w := s.churn.at(now)
	u.Evictable = max(0, u.Used-w.current.Total()-w.previous.Total())
	if !u.Near() {
		return u
	}
	u.Topic, u.Partition = fullest.TopicName, fullest.Partition.Partition
	users := w.previous.Users()
	for user, started := range w.current.Users() {
		users[user] += started
	}
	maps.DeleteFunc(users, func(_ capacity.User, started int64) bool { return started <= churnFree })
	return u.WithLargest(users)
}
