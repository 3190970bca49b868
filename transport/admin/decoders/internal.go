package decoders

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kbin"
)

var errLayout = errors.New("the data does not have the record's layout")

// layout is the key and value of one type of record. Each is a list of fields, separated by spaces:
//
//	NAME:TYPE      int8, int16, int32, int64, time, uuid, string, bytes or state; []TYPE is an array
//	NAME:[ ... ]   an array of structures
//	NAME:TYPE@2    from version 2 on; @1-1 in version 1 only
//	...            the remaining bytes, in hexadecimal
//
// Tagged fields are shown by their number, in hexadecimal.
type layout struct {
	name, key, value string
	flexibleFrom     int16 // the value's version
}

const (
	never      = 1 << 14
	groupKey   = "group:string"
	memberKey  = "group:string member:string"
	partitions = ":[ topic_id:uuid partitions:[]int32 ]"
)

var offsetCommit = layout{"OffsetCommit", "group:string topic:string partition:int32",
	"offset:int64 leader_epoch:int32@3 metadata:string commit_time:time expire_time:time@1-1", 4}

// Source: the message schemas of Kafka's group and transaction coordinators, by the type that starts the key.
var (
	groupLayouts = map[int16]layout{
		0: offsetCommit, 1: offsetCommit,
		2: {"GroupMetadata", groupKey, "protocol_type:string generation:int32 protocol:string leader:string " +
			"state_time:time@2 members:[ member:string instance:string@3 client_id:string client_host:string " +
			"rebalance_timeout_ms:int32@1 session_timeout_ms:int32 subscription:bytes assignment:bytes ]", 4},
		3: {"ConsumerGroupMetadata", groupKey, "epoch:int32", 0},
		4: {"ConsumerGroupPartitionMetadata", groupKey, "...", 0},
		5: {"ConsumerGroupMemberMetadata", memberKey, "instance:string rack:string client_id:string " +
			"client_host:string topics:[]string regex:string rebalance_timeout_ms:int32 assignor:string", 0},
		6: {"ConsumerGroupTargetAssignmentMetadata", groupKey, "epoch:int32", 0},
		7: {"ConsumerGroupTargetAssignmentMember", memberKey, "topics" + partitions, 0},
		8: {"ConsumerGroupCurrentMemberAssignment", memberKey,
			"epoch:int32 previous_epoch:int32 state:int8 assigned" + partitions + " revoking" + partitions, 0},
		10: {"ShareGroupMemberMetadata", memberKey,
			"rack:string client_id:string client_host:string topics:[]string", 0},
		11: {"ShareGroupMetadata", groupKey, "epoch:int32 metadata_hash:int64", 0},
		12: {"ShareGroupTargetAssignmentMetadata", groupKey, "epoch:int32", 0},
		13: {"ShareGroupTargetAssignmentMember", memberKey, "topics" + partitions, 0},
		14: {"ShareGroupCurrentMemberAssignment", memberKey, "...", 0},
		15: {"ShareGroupStatePartitionMetadata", groupKey, "...", 0},
		16: {"ConsumerGroupRegularExpression", "group:string regex:string",
			"topics:[]string metadata_version:int64 time:time", 0},
		17: {"StreamsGroupMetadata", groupKey, "epoch:int32 ...", 0},
		19: {"StreamsGroupMemberMetadata", memberKey, "...", 0},
		20: {"StreamsGroupTargetAssignmentMetadata", groupKey, "epoch:int32", 0},
		21: {"StreamsGroupTargetAssignmentMember", memberKey, "...", 0},
		22: {"StreamsGroupCurrentMemberAssignment", memberKey, "epoch:int32 previous_epoch:int32 state:int8 ...", 0},
		23: {"StreamsGroupTopology", groupKey, "epoch:int32 ...", 0},
		1000: {"SharePartitionState", "group:string topic_id:uuid partition:int32", // troupe's own
			"state_epoch:int32 leader_epoch:int32 state_version:int64 start_offset:int64 ...", never},
	}
	transactionLayouts = map[int16]layout{
		0: {"Transaction", "transactional_id:string", "producer_id:int64 producer_epoch:int16 timeout_ms:int32 " +
			"state:state topics:[ topic:string partitions:[]int32 ] update_time:time start_time:time", 1},
	}
	transactionStates = []string{
		"Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort", "Dead",
		"PrepareEpochFence",
	}
)

// Source: MirrorMaker's Checkpoint, Heartbeat and OffsetSync. Their keys have no type, and the last has no version.
var (
	checkpoint = layout{"Checkpoint", "group:string topic:string partition:int32",
		"upstream_offset:int64 offset:int64 metadata:string", never}
	heartbeat  = layout{"Heartbeat", "source:string target:string", "time:time", never}
	offsetSync = layout{"OffsetSync", "topic:string partition:int32", "upstream_offset:int64 offset:int64", never}
)

// internalTopic returns the function that reads the layout from the start of a key, or nil for other topics.
func internalTopic(name string) func(key *kbin.Reader) layout {
	switch {
	case name == "__consumer_offsets":
		return func(key *kbin.Reader) layout { return groupLayouts[key.Int16()] }
	case name == "__transaction_state":
		return func(key *kbin.Reader) layout { return transactionLayouts[key.Int16()] }
	case strings.HasSuffix(name, ".checkpoints.internal"):
		return func(*kbin.Reader) layout { return checkpoint }
	case name == "heartbeats", strings.HasSuffix(name, ".heartbeats"):
		return func(*kbin.Reader) layout { return heartbeat }
	case strings.HasPrefix(name, "mm2-offset-syncs."):
		return func(*kbin.Reader) layout { return offsetSync }
	}
	return nil
}

func decodeInternal(in Input) ([]byte, error) {
	layoutOf := internalTopic(in.Topic)
	if layoutOf == nil {
		return nil, errors.New("the topic does not belong to a coordinator or a mirror")
	}
	r := structReader{Reader: kbin.Reader{Src: in.Key}}
	l := layoutOf(&r.Reader)
	fields := l.key
	switch {
	case l.name == "":
		return nil, errors.New("the key has an unknown type")
	case in.IsKey:
		r.out = fmt.Appendf(nil, `{"type":%q`, l.name)
	case l == offsetSync:
		r.Reader, r.out, fields = kbin.Reader{Src: in.Data}, []byte{'{'}, l.value
	default:
		r.Reader = kbin.Reader{Src: in.Data}
		r.version = r.Int16()
		r.flexible, r.out, fields = r.version >= l.flexibleFrom, fmt.Appendf(nil, `{"version":%d`, r.version), l.value
	}
	r.structure(strings.Fields(fields))
	if !r.Ok() || len(r.Src) > 0 {
		return nil, fmt.Errorf("%w, %s", errLayout, l.name)
	}
	return r.out, nil
}

// structReader converts Kafka's serialization to JSON.
type structReader struct {
	kbin.Reader
	version  int16
	flexible bool
	out      []byte
}

func (r *structReader) member(name string) {
	r.separate()
	r.out = fmt.Appendf(r.out, "%q:", name)
}

func (r *structReader) separate() {
	if last := r.out[len(r.out)-1]; last != '{' && last != '[' {
		r.out = append(r.out, ',')
	}
}

// structure reads the fields of an object that is already opened. Arrays of structures do not nest.
func (r *structReader) structure(fields []string) {
	for i := 0; i < len(fields); i++ {
		name, kind, _ := strings.Cut(fields[i], ":")
		kind, versions, _ := strings.Cut(kind, "@")
		first, last := int16(0), int16(never)
		_, _ = fmt.Sscanf(versions, "%d-%d", &first, &last) // both are optional
		switch {
		case r.version < first || r.version > last:
		case name == "...":
			r.member("rest")
			r.out = append(append(r.out, formatHex(r.Span(len(r.Src)))...), '}')
			return
		case kind == "[":
			start := i + 1
			for fields[i] != "]" {
				i++
			}
			r.member(name)
			r.array(func() { r.out = append(r.out, '{'); r.structure(fields[start:i]) })
		default:
			r.member(name)
			r.value(kind)
		}
	}
	if r.flexible {
		for n := r.Uvarint(); n > 0 && r.Ok(); n-- {
			r.member(fmt.Sprint("tag_", r.Uvarint()))
			r.out = append(r.out, formatHex(r.Span(int(r.Uvarint())))...)
		}
	}
	r.out = append(r.out, '}')
}

// length reads the length of a string, of bytes or of an array: -1 for null.
func (r *structReader) length(kind string) int {
	if r.flexible {
		return int(r.Uvarint()) - 1
	} else if kind == "string" {
		return int(r.Int16())
	}
	return int(r.Int32())
}

func (r *structReader) array(element func()) {
	r.out = append(r.out, '[')
	for n := r.length("array"); n > 0 && r.Ok(); n-- {
		r.separate()
		element()
	}
	r.out = append(r.out, ']')
}

func (r *structReader) value(kind string) {
	switch kind {
	case "string", "bytes":
		if n := r.length(kind); n < 0 {
			r.out = append(r.out, "null"...)
		} else if kind == "bytes" {
			r.out = append(r.out, formatHex(r.Span(n))...)
		} else {
			r.out = appendQuoted(r.out, r.Span(n))
		}
	case "time":
		r.out = appendMillis(r.out, r.Int64())
	case "uuid":
		r.out = appendQuoted(r.out, base64.RawURLEncoding.EncodeToString(r.Span(16)))
	case "state":
		if state := r.Int8(); 0 <= state && int(state) < len(transactionStates) {
			r.out = appendQuoted(r.out, transactionStates[state])
		} else {
			r.out = strconv.AppendInt(r.out, int64(state), 10)
		}
	default:
		if element, isArray := strings.CutPrefix(kind, "[]"); isArray {
			r.array(func() { r.value(element) })
		} else if data := r.Span(integerSizes[kind]); r.Ok() {
			r.out = append(r.out, formatInteger(data)...)
		}
	}
}

var integerSizes = map[string]int{"int8": 1, "int16": 2, "int32": 4, "int64": 8}
