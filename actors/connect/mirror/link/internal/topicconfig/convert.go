package topicconfig

import (
	"math"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
)

const (
	timestampDifference = "message.timestamp.difference.max.ms"
	segmentBytesMin     = 1 << 20
)

// ForKafka4 converts the settings of Kafka 3, and explains each conversion by key. Source: KIP-937, KIP-1030.
func ForKafka4(source clusterapi.Settings) (out clusterapi.Settings, notes map[string]string) {
	out, notes = slices.Clone(source), map[string]string{}
	unlimited := strconv.FormatInt(math.MaxInt64, 10)
	if limit, ok := source.Find(timestampDifference); ok {
		for _, key := range []string{"message.timestamp.before.max.ms", "message.timestamp.after.max.ms"} {
			if s, ok := source.Find(key); !ok || s.Value == unlimited && limit.Value != unlimited {
				out = slices.DeleteFunc(out, func(s clusterapi.Setting) bool { return s.Key == key })
				out = append(out, clusterapi.Setting{Key: key, Value: limit.Value, Origin: limit.Origin})
				if limit.Value != unlimited {
					notes[key] = "it replaces " + timestampDifference
				}
			}
		}
	}
	for i, s := range out {
		if s.Key != "segment.bytes" {
			continue
		}
		if n, err := strconv.Atoi(s.Value); err == nil && n < segmentBytesMin {
			out[i].Value, notes[s.Key] = strconv.Itoa(segmentBytesMin), "raised from "+s.Value+" to the minimum"
		}
	}
	return slices.DeleteFunc(out, func(s clusterapi.Setting) bool { return s.Key == timestampDifference }), notes
}

// AssumedDefaults stands for a target that does not report its defaults, as before Kafka 2.4.
func AssumedDefaults(source clusterapi.Settings) (out clusterapi.Settings) {
	source, _ = ForKafka4(source)
	for _, s := range source {
		if s.Origin != kmsg.ConfigSourceDefaultConfig {
			s = clusterapi.Setting{Key: s.Key, Value: "", Origin: kmsg.ConfigSourceDefaultConfig}
		}
		out = append(out, s)
	}
	return out
}
