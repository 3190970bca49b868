package actors

// Command is a message that wants one answer: the runtime fills in where it goes and the correlation id it must carry.
type Command interface{ SetHead(replyTo PID, id uint64) }

// Reply is a message that answers a Command.
type Reply interface{ CorrelationID() uint64 }

// Unrefused is embedded in a message that no full mailbox may turn away, since nobody says it again. It passes the bounds as a Reply to nothing asked
// (see Context.Request), so who embeds it says what bounds their number. In a message that crosses to other nodes it is tagged `wire:"-"`.
type Unrefused struct{}

// CorrelationID is that of no request.
func (Unrefused) CorrelationID() uint64 { return 0 }

// Reservable is a message that passes the bounds of a mailbox if its sender has reserved room for it elsewhere.
type Reservable interface{ IsReserved() bool }

// Refusable is a message that must be answered even by a mailbox that cannot take it. Refused builds that answer.
type Refusable interface {
	Refused(why Refusal) (to PID, answer any)
}

// Refusal says why a mailbox did not take a message.
type Refusal uint8

const (
	// RefusedOverload: the mailbox is at its bound.
	RefusedOverload Refusal = iota
	// RefusedStopped: the actor stopped before it came to the message.
	RefusedStopped
	// RefusedUnknown: there is no such actor.
	RefusedUnknown
	// RefusedLost: nobody knows whether it was carried out, or still is: the actor stopped in the middle of it, or the link to another node
	// ended before an answer came. After every other refusal it surely was not.
	RefusedLost
)

// Sized is a message whose weight counts against the byte bound of a mailbox.
type Sized interface {
	Size() int // bytes
}
