// Package step is what the machine of one coordinator (a group, a transactional id) is given and gives back in one step. A machine is
// pure: the actor that owns it carries out what Out asks for.
//
// Decide and apply are two functions. Step and Tick decide: they may change soft state (who waits, deadlines), and put what must last
// into Out.Records. The actor has its shard append these to the internal topic as a produce with acks=all; when they are committed it
// calls Replay with each, the same as loading does, then Appended, and only then do Out.Replies leave. If the append fails it calls
// NotAppended instead, and the commands in Out.Replies are answered with its code.
//
// While records of a machine are under way the actor holds back every other command and the tick of that machine, so a machine never
// decides on state that is about to change. Offset commits are the exception: they change nothing that is decided upon, so many may be
// under way (group/offsets).
//
// Source: CoordinatorRuntime, CoordinatorShard, CoordinatorResult; unlike there nothing is applied before it is committed, so there is
// nothing to roll back.
package step

import (
	"math"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

// Never is the Deadline of a machine that waits for nothing.
const Never = time.Duration(math.MaxInt64)

// Now is what a step may know of the world.
type Now struct {
	Wall  time.Time     // goes into records
	Mono  time.Duration // deadlines are compared with this
	Rand  func() uint64
	Image *image.Image         // the cluster's metadata; never nil
	Room  func(bytes int) bool // see HasRoom; nil: there always is
}

// HasRoom reports whether the members of the node's groups may weigh so many bytes more than they do, with the machine that asks as it is now.
func (n *Now) HasRoom(bytes int) bool { return n.Room == nil || n.Room(bytes) }

// Command is a request to a coordinator: one of protocol's that know their answer for a failure.
type Command interface {
	actors.Command
	actors.Refusable
	Sender() actors.PID
	// Failed is the answer with the code, on every row.
	Failed(code protocol.Code) any
}

// Record is one record of the coordinator's log, key and value in Kafka's format. A nil Value removes (a tombstone).
type Record struct {
	Key, Value []byte
	// Head, if there is one, is the beginning of the key, and Key the rest. Records about the partitions of a group with a long id share it: there may be
	// 200,000 of them, which would be 6 GB with an id of 32 KB in each.
	Head []byte
}

// WholeKey is the key as the log has it.
func (r *Record) WholeKey() []byte {
	if r.Head == nil {
		return r.Key
	}
	return slices.Concat(r.Head, r.Key)
}

// IsLong reports whether the id of a group is longer than the name of any topic, which records repeat as well.
func IsLong(groupID string) bool { return len(groupID) > 255 }

// repeatedMax bounds the bytes that the records of one command take for a long id: a few bytes of a request are not to keep the log of other groups busy for
// seconds. Kafka refuses all beyond max.message.bytes, 1 MiB.
const repeatedMax = 4 << 20

// RepeatsTooMuch reports whether a command is to be refused that adds so many records.
func RepeatsTooMuch(groupID string, records int) bool { return records > RepeatsMax(groupID) }

// RepeatsMax is how many records with the id a command may add.
func RepeatsMax(groupID string) int {
	if !IsLong(groupID) {
		return math.MaxInt
	}
	return repeatedMax / len(groupID)
}

// IndivisibleMax bounds the records of a step that are not Divisible, in bytes: more is not appended. That is more than the largest request, and much
// more than max.message.bytes, which bounds the batches of the others.
const IndivisibleMax = 128 << 20

// Reply is the answer to a command, whose Sender gets it.
type Reply struct {
	Command Command
	Msg     any
}

// Out is what one step wants done. The actor empties and reuses it.
type Out struct {
	Records []Record // in the log together, or none of them
	// Divisible: each record is right by itself. What does not fit into one batch comes in several.
	Divisible bool
	Replies   []Reply // leave when Records are committed; at once if there are none
	// Then is a command that the machine put off until the records before were in the log: it is the next to be decided.
	Then Command
	// Rebalanced is told to the log when Records are committed; nil: nothing to tell.
	Rebalanced *Rebalanced
}

// Rebalanced says that a group shares its partitions anew, for people.
type Rebalanced struct {
	Protocol string // by Kafka's name of the group's type
	Epoch    int32  // the generation that begins, or the group epoch
	Members  int    // that it has
	Why
}

// Why says why a group shares its partitions anew.
type Why struct {
	Cause  string // a reason of package incident
	Client string // client.id of the member that is the cause, empty if none is
	Host   string // and where it is
	Reason string // for people; names of members and what they say for themselves are as they sent them
}

// Reset empties the Out for the next step.
func (o *Out) Reset() { *o = Out{Records: o.Records[:0], Replies: o.Replies[:0]} }

// Answer answers a command.
func (o *Out) Answer(c Command, msg any) { o.Replies = append(o.Replies, Reply{c, msg}) }

// Machine is one coordinator's rules.
type Machine interface {
	// Step decides one command. Every command is answered, now or in a later step.
	Step(now Now, in Command, out *Out)
	// Tick is called once Deadline has passed; late, never early.
	Tick(now Now, out *Out)
	// Deadline is when Tick is wanted, on the monotonic clock; Never if not. Read after every call.
	Deadline() time.Duration
	// Replay applies one record of the log: when loading, and when what Step decided is committed. value is nil for a tombstone. An
	// error means that the record cannot be understood; the machine is unchanged.
	Replay(key, value []byte) error
	// Loaded is called once after the log was replayed, before the first Step: deadlines of members begin.
	Loaded(now Now, out *Out)
	// Appended: the records of the step before are committed and replayed. Goes on with what waited for them.
	Appended(now Now, out *Out)
	// NotAppended: they are not in the log. Soft state goes back to before the step.
	NotAppended(now Now, code protocol.Code, out *Out)
}
