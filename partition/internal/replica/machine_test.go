package replica

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/internal/verification"
	"github.com/troupe-broker/troupe/partition/producer"
)

func TestMachineTranscripts(t *testing.T) {
	actortest.Transcripts(t, "testdata/machine/*.txt", func(*testing.T) func(string) string {
		s := &machineStage{producers: producer.NewState(producer.Config{}), now: Now{Wall: time.UnixMilli(5000)}}
		s.now.Coordinators = &verification.Coordinators{
			Find:    func(string) (actors.PID, protocol.Code) { return actors.NewPID("n", "coordinator"), protocol.None },
			Backoff: 20, BackoffMax: 100,
		}
		s.machine = NewMachine(Partition{TopicName: "t"}, 0, s.producers)
		return func(command string) string { return s.do(strings.Fields(command)) }
	})
}

// machineStage gives a Machine what a script says and tells what it gives. Time stands still but for now=.
type machineStage struct {
	machine   *Machine
	producers *producer.State
	now       Now
	out       Out
	requests  uint64
	again     *AskAgain
	released  releasing
}

// releasing tells which buffers were given back.
type releasing struct{ n int }

func (r *releasing) Release() { r.n++ }

type arguments map[string]string

func (a arguments) num(key string) int64 {
	n, _ := strconv.ParseInt(a[key], 10, 64)
	return n
}

func (s *machineStage) do(words []string) string {
	arg := arguments{}
	for _, w := range words[1:] {
		k, v, _ := strings.Cut(w, "=")
		arg[k] = v
	}
	if now := arg.num("now"); now > 0 {
		s.now.Mono = time.Duration(now)
	}
	head := protocol.Head{ReplyTo: actors.NewPID("n", "client"), ID: uint64(arg.num("id"))}
	m, out := s.machine, &s.out
	fault := protocol.Fault{Code: protocol.KafkaStorageError, Reason: "the disk"}
	switch words[0] {
	case "lead":
		t := term(arg)
		t.Epoch = protocol.LeaderEpoch(max(1, arg.num("epoch")))
		m.Lead(t, &protocol.LogConfig{
			MaxMessageBytes: 1000, LogAppendTime: arg["time"] == "append", Compact: arg["cleanup"] == "compact", Delete: arg["cleanup"] != "compact",
			Durability: t.Durability, Mirrored: arg["mirrored"] != "",
		}, Log{End: arg.num("end"), Flushed: arg.num("flushed")}, out)
	case "produce":
		m.Step(s.now, s.produce(arg, head), out)
	case "mirror":
		p := s.produce(arg, head)
		b := record.Batch(p.Batch)
		if arg["commit"] != "" {
			b = record.EndTxnMarker(arg.num("pid"), int16(arg.num("epoch")), arg["commit"] == "true", 1, 2000)
		}
		b.SetBaseOffset(arg.num("base"))
		b.SetLeaderEpoch(77)
		p.Mirrored, p.After, p.Batch = true, arg.num("after"), b
		if again := arg.num("again"); again > 0 { // the same batch once more, further on
			next := record.Batch(append([]byte(nil), b...))
			next.SetBaseOffset(again)
			p.Batch = append(b, next...)
		}
		m.Step(s.now, p, out)
	case "marker":
		b := record.EndTxnMarker(arg.num("pid"), int16(arg.num("epoch")), arg["commit"] == "true", 1, 2000)
		m.Step(s.now, &protocol.Produce{
			Head: head, LeaderEpoch: -1, Acks: -1, Batch: b, Internal: arg["client"] == "", TransactionVersion: int16(arg.num("version")),
		}, out)
	case "delete":
		m.Step(s.now, &protocol.DeleteRecords{Head: head, Before: arg.num("before")}, out)
	case "await":
		m.Step(s.now, &protocol.AwaitRecords{Head: head, Offset: arg.num("offset"), Deadline: time.Duration(arg.num("deadline"))}, out)
	case "answer":
		m.Step(s.now, &protocol.PartitionsAdded{Answer: protocol.Answer{ID: head.ID}, Fault: protocol.Fault{Code: protocol.Code(arg.num("code"))}}, out)
	case "again":
		m.Step(s.now, s.again, out)
	case "appended":
		m.Appended(out)
	case "full":
		m.NotAppended(fault, true, out)
	case "broken":
		m.NotAppended(fault, false, out)
	case "flushed":
		m.Flushed(arg.num("end"))
	case "touch":
		s.now.OutOfTouch = arg["lost"] != ""
	case "replaced":
		m.Replaced(protocol.LeaderEpoch(arg.num("epoch")))
	case "trimmed":
		if arg["failed"] == "" {
			fault = protocol.Fault{}
		}
		m.Trimmed(arg.num("upto"), arg.num("start"), fault, out)
	case "settle":
		b := m.Show()
		m.Settle(s.now, out)
		return fmt.Sprintf("  shown: %+v\n", b) + s.tell()
	case "retire":
		m.Retire(protocol.Fault{Code: protocol.NotLeaderOrFollower}, out)
	case "resign":
		m.Resign(protocol.Fault{Code: protocol.KafkaStorageError}, out)
	default:
		return "  unknown command\n"
	}
	return s.tell()
}

func (s *machineStage) produce(arg arguments, head protocol.Head) *protocol.Produce {
	o := record.Options{ProducerID: -1, Epoch: -1, BaseSequence: -1, BaseTimestamp: 1000}
	if arg["pid"] != "" {
		o.ProducerID, o.Epoch, o.BaseSequence, o.Transactional = arg.num("pid"), int16(arg.num("epoch")), int32(arg.num("seq")), arg["txn"] != ""
	}
	b := record.NewBuilder(o)
	for range max(1, arg.num("records")) {
		b.Append(1000, nil, make([]byte, arg.num("size")), nil)
	}
	batch, err := b.Build()
	if err != nil {
		panic(err)
	}
	acks, _ := strconv.Atoi(cmp.Or(arg["acks"], "-1"))
	epoch, _ := strconv.Atoi(cmp.Or(arg["leader"], "-1"))
	p := &protocol.Produce{
		Head: head, Acks: int16(acks), LeaderEpoch: protocol.LeaderEpoch(epoch), Batch: batch, Release: &s.released,
		TransactionalID: arg["txn"], TransactionVersion: int16(arg.num("version")), Deadline: time.Duration(arg.num("deadline")),
		Behind: arg["behind"] != "",
	}
	p.Partition.Partition = int32(arg.num("partition"))
	return p
}

// tell describes what is to be done, and does the part of the actor that concerns the machine.
func (s *machineStage) tell() string {
	var text strings.Builder
	out := &s.out
	for r, ok := out.Next(); ok; r, ok = out.Next() {
		if r.Release != nil {
			r.Release.Release()
		}
		switch a := r.Msg.(type) {
		case *protocol.Produced:
			fmt.Fprintf(&text, "  produced %d: %s, offset %d, time %d\n", a.ID, a.Code.Name(), a.BaseOffset, a.LogAppendTime)
		case *protocol.RecordsDeleted:
			fmt.Fprintf(&text, "  deleted %d: %s, low watermark %d\n", a.ID, a.Code.Name(), a.LowWatermark)
		case *protocol.RecordsReady:
			fmt.Fprintf(&text, "  reader %d looks\n", a.ID)
		}
	}
	if s.released.n > 0 {
		fmt.Fprintf(&text, "  %d buffers given back\n", s.released.n)
		s.released.n = 0
	}
	if out.Request.Message != nil {
		s.requests++
		a := out.Request.Message
		fmt.Fprintf(&text, "  asks %d: producer %d, epoch %d, verify only %v\n", s.requests, a.ProducerID, a.ProducerEpoch, a.VerifyOnly)
		s.machine.Asked(a.ProducerID, s.requests)
		out.Request = verification.Request{}
	}
	if out.AskAgain != nil {
		fmt.Fprintf(&text, "  asks again soon\n")
		s.again, out.AskAgain = out.AskAgain, nil
	}
	for _, start := range out.Starts {
		fmt.Fprintf(&text, "  log start to %d\n", start)
	}
	out.Starts = nil
	if len(out.Batches) > 0 {
		fmt.Fprintf(&text, "  to append: %d batches from %d to %d\n", len(out.Batches), out.Begin, out.End)
	}
	return text.String()
}
