package tagged

import (
	"encoding/binary"
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/incident"
	"github.com/troupe-broker/troupe/partition/status"
	"github.com/troupe-broker/troupe/transport/kafka/wire"
)

// The tags whose values are not those of a Field.
const (
	// StraysTag lists the stray partitions of a directory in a DescribeLogDirs response.
	StraysTag = 10_000
	// ReleaseTag is on a broker in a DescribeCluster response: its feature level in 2 bytes, then its release.
	ReleaseTag = 10_000
	// IncidentsTag is a name in a DescribeCluster request, and the incidents of that name in the response.
	IncidentsTag = 10_001
	// PinTag is one byte in the requests about reassignments: see api.PinTag.
	PinTag = 10_100
)

// EndedTLS is incident.Case.What for a connection whose TLS handshake has failed.
const EndedTLS = "tls"

// strayBytesMin is the smallest encoded size of a stray partition.
const strayBytesMin = 16 + 1 + 4 + 8 + 1

// Strays returns the stray partitions of a log directory. Other brokers report none.
func Strays(row *kmsg.DescribeLogDirsResponseDir) (out []status.Stray, err error) {
	row.UnknownTags.Each(func(key uint32, value []byte) {
		if key != StraysTag {
			return
		}
		r := wire.NewReader(value, true)
		for n := r.Array(strayBytesMin); n > 0 && r.Err() == nil; n-- {
			s := status.Stray{Dir: row.Dir}
			s.Partition.Topic = r.UUID()
			s.TopicName = string(r.String())
			s.Partition.Partition, s.Bytes = r.Int32(), r.Int64()
			r.Tags(nil)
			out = append(out, s)
		}
		err = r.Err()
	})
	return out, err
}

// Release returns a broker's release and its highest feature level. ok is false for Apache Kafka.
func Release(row *kmsg.DescribeClusterResponseBroker) (build string, level int16, ok bool) {
	row.UnknownTags.Each(func(key uint32, value []byte) {
		if key == ReleaseTag && len(value) >= 2 {
			build, level, ok = string(value[2:]), int16(binary.BigEndian.Uint16(value)), true
		}
	})
	return build, level, ok
}

// AskIncidents adds a request for the incidents of a name.
func AskIncidents(req *kmsg.DescribeClusterRequest, name string) {
	req.UnknownTags.Set(IncidentsTag, []byte(name))
}

// ToldIncidents returns the response to AskIncidents. Other brokers report none.
func ToldIncidents(resp *kmsg.DescribeClusterResponse) (out []incident.Incident, err error) {
	resp.UnknownTags.Each(func(key uint32, value []byte) {
		if key == IncidentsTag {
			err = json.Unmarshal(value, &out)
		}
	})
	return out, err
}

// PinTagOf returns the value of PinTag, or zero and false.
func PinTagOf(tags *kmsg.Tags) (value protocol.Pinning, ok bool) {
	tags.Each(func(key uint32, data []byte) {
		if key == PinTag && len(data) == 1 {
			value, ok = protocol.Pinning(data[0]), true
		}
	})
	return value, ok
}
