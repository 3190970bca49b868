package mirror

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/record"
)

// inheritedAge is how long the topics of earlier mirrors are cached.
const inheritedAge = time.Minute

// inherits reports whether MirrorMaker 2 or an earlier release has copied a topic: it has an offset sync, or an offset
// of the source connector.
func (s *session) inherits(ctx context.Context, topic string) (bool, error) {
	if !s.config.Bool("emit.offset-syncs.enabled") && !s.policy.keeps(topic) {
		return true, nil // in a Connect worker, the prefix is the only trace
	}
	if time.Since(s.inheritedTime) < inheritedAge {
		return s.inherited[topic], nil
	}
	s.inherited = map[string]bool{}
	syncs := s.readAll(ctx, s.syncsAt(), s.syncsTopic(), func(r record.Record) {
		if sync, err := readOffsetSync(r.Key, r.Value); err == nil {
			s.inherited[sync.Partition.Topic] = true
		}
	})
	store := cmp.Or(s.config.Text("offsets.storage.topic"), "mm2-offsets."+s.source+".internal")
	offsets := s.readAll(ctx, atTarget, store, func(r record.Record) {
		var partition struct{ Cluster, Topic string }
		if json.Unmarshal(r.Key, &[]any{new(string), &partition}) == nil && partition.Cluster == s.source {
			s.inherited[partition.Topic] = true
		}
	})
	for _, err := range []error{syncs, offsets} {
		if err != nil && !errors.Is(err, kerr.TopicAuthorizationFailed) {
			return false, err
		}
	}
	s.inheritedTime = time.Now()
	return s.inherited[topic], nil
}
