package api

import (
	"time"

	"github.com/troupe-broker/troupe/actors/buffer"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition"
)

const (
	// backlogStallMax bounds how long a full partition may append nothing before batches for it are rejected.
	backlogStallMax = 30 * time.Second
	// A request that waits for a full partition checks it again after a pause that doubles from the first to the last.
	backlogPauseFirst, backlogPauseLast = time.Millisecond, 16 * time.Millisecond
)

// Receiver is the goroutine that reads a connection's requests.
type Receiver interface {
	// Sleep reports whether d has passed before the connection ended.
	Sleep(d time.Duration) bool
	// OutOfMemory reports whether requests from the client's address have to wait for memory.
	OutOfMemory() bool
}

// AwaitPartitions blocks a prepared produce request while one of its partitions has a full backlog, which is TCP
// back-pressure. It rejects the batch for a partition that has stalled, as on a hung disk: retries would otherwise take
// all the memory for requests. A batch with acks=0 is not retried, so it waits while there is memory. It needs no lock.
func (c *Call) AwaitPartitions(r Receiver) {
	p, ok := c.task.(*produce)
	if !ok || p.fault != nil {
		return
	}
	for j, h := range p.routes {
		if h == nil || !h.Backlog.Full() {
			continue
		}
		c.Conn.SendProduces()
		began := c.Conn.Clock.Mono()
		if !p.await(&h.Backlog, r) {
			p.parts[j].fail(c.Conn.Server, protocol.Fault{
				Code:   protocol.NotEnoughReplicas,
				Reason: "nothing was written, the partition has stalled: check its disk",
			})
		}
		p.deadline += c.Conn.Clock.Mono() - began
	}
}

// await reports whether the backlog takes another batch.
func (p *produce) await(b *partition.Backlog, r Receiver) bool {
	limit := min(time.Duration(max(0, p.timeoutMs))*time.Millisecond+produceGrace, backlogStallMax)
	for ticket, pause := b.Ticket(), backlogPauseFirst; !b.Admits(ticket); pause = min(2*pause, backlogPauseLast) {
		stalled := b.Stalled(p.call.Conn.Clock.Mono()) >= limit
		if stalled && (p.acks != 0 || r.OutOfMemory()) || !r.Sleep(pause) {
			return false
		}
	}
	return true
}

// queuedProduce is a message to a partition, with what it holds until the partition releases the batch.
type queuedProduce struct {
	msg     protocol.Produce
	memory  *buffer.Buffer
	backlog *partition.Backlog
	bytes   int
}

// reserve counts the batch in the backlog, and takes over a reference to its memory.
func (q *queuedProduce) reserve(memory *buffer.Buffer, backlog *partition.Backlog, clock env.Clock) {
	q.memory, q.backlog, q.bytes = memory, backlog, len(q.msg.Batch)
	q.msg.Release, q.msg.Reserved = q, true
	backlog.Add(q.bytes)
	if backlog.Full() {
		backlog.Stalled(clock.Mono()) // starts the clock, so that no request waits for several hung partitions in turn
	}
}

// Release implements protocol.Releaser.
func (q *queuedProduce) Release() {
	q.backlog.Release(q.bytes)
	q.memory.Release()
}
