package replica

import (
	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/internal/verification"
	"github.com/troupe-broker/troupe/partition/producer"
)

// Out is what the steps of one turn want done. The actor carries it out and keeps it for the next turn that has something to do.
type Out struct {
	// Batches are to be appended by one write, at the latest when the turn ends; then Appended is called, or NotAppended. Their offsets are
	// assigned, from the log's end on.
	Batches []record.Batch
	Bytes   int // of Batches
	// Aborted are the transactions that markers among Batches abort, for the transaction index.
	Aborted []producer.Completed
	// Begin and End are the offsets that Batches fill, End exclusive, if there are any.
	Begin, End int64

	// Starts are log starts that are to be made durable; the end of each is told to Trimmed.
	Starts []int64
	// Request is to be sent to a transaction coordinator, if it has a To; Asked is told its id, and its answer is a Step, also that none came.
	Request verification.Request
	// AskAgain comes back as a Step after the backoff of Now.Coordinators; nil: nothing to wait for.
	AskAgain *AskAgain

	appends []appending
	settled int   // of appends: their buffers are given back, and their answers given or parked
	time    int64 // of the step with the first of appends, wall clock in milliseconds: the log append time of them all
	replies []Reply
	sent    int // of replies
}

// Reply is the answer to a command.
type Reply struct {
	To  actors.PID // zero: nobody listens
	Msg any
	// Release gives back the buffer of the Produce that is answered, before the answer leaves; nil: none to give back.
	Release protocol.Releaser
}

// appending is one produce of a turn. A duplicate has no batch of its own: it shares the fate of its original, which may be in the same
// turn.
type appending struct {
	msg        *protocol.Produce
	base, next int64
	appendTime int64 // milliseconds, or -1 under create time
	duplicate  bool
}

// Pending reports whether somebody waits for Appended or NotAppended.
func (o *Out) Pending() bool { return len(o.appends) > 0 }

// Next hands over the replies, each once and in order. They leave at once.
func (o *Out) Next() (r Reply, ok bool) {
	if o.sent == len(o.replies) {
		clear(o.replies)
		o.replies, o.sent = o.replies[:0], 0
		return Reply{}, false
	}
	o.sent++
	return o.replies[o.sent-1], true
}

func (o *Out) reply(to actors.PID, msg any) { o.replies = append(o.replies, Reply{To: to, Msg: msg}) }

// refuse answers a produce that is not in the log, and gives its buffer back.
func (o *Out) refuse(p *protocol.Produce, fault protocol.Fault) {
	r := Reply{Release: p.Release}
	if l, ok := p.Release.(protocol.FaultListener); ok {
		l.NotAppended(fault)
	}
	if p.Acks != 0 {
		r.To = p.ReplyTo
		r.Msg = &protocol.Produced{
			Answer: protocol.Answer{ID: p.ID}, Fault: fault, BaseOffset: -1, LogAppendTime: -1, LogStartOffset: -1,
		}
	}
	o.replies = append(o.replies, r)
}

// refuseAppends refuses what still waits for Batches, and forgets these.
func (o *Out) refuseAppends(fault protocol.Fault) {
	for o.settled < len(o.appends) {
		p := o.appends[o.settled].msg
		o.settled++
		o.refuse(p, fault)
	}
	o.forgetAppends()
}

// forgetAppends makes room for what comes after Batches.
func (o *Out) forgetAppends() {
	clear(o.Batches)
	clear(o.appends)
	o.Batches, o.Aborted, o.appends = o.Batches[:0], o.Aborted[:0], o.appends[:0]
	o.Bytes, o.settled = 0, 0
}

// acknowledge gives a parked answer, as it is or with what became of it.
func (o *Out) acknowledge(ack *Ack, code protocol.Code) {
	if code != protocol.None {
		ack.fail(code)
	}
	o.reply(ack.ReplyTo, ack.Answer)
}

func (o *Out) wake(w Await) {
	o.reply(w.ReplyTo, &protocol.RecordsReady{Answer: protocol.Answer{ID: w.ID}})
}

// outKept bounds the entries for which the memory of an Out is kept.
const outKept = 1024

// Small reports whether it is worth while to keep the memory of an Out that is done with.
func (o *Out) Small() bool { return cap(o.appends) <= outKept && cap(o.replies) <= outKept }
