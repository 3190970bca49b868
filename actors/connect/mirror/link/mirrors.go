package link

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
)

// TopicState is a source topic that a link does not exclude.
type TopicState struct {
	Partitions     int // on the source; 0 if it is deleted or the source is down
	CopyPartitions int
	CopyID         string // the ID of the target topic, if that is or was written by the link
	Follows        bool   // its records are copied
	Promoted       bool
	Recreated      bool // on the source, which ends an offset-preserving copy
}

func (p *pair) state(follows bool) TopicState {
	s := TopicState{Follows: follows, Promoted: p.relation == transferred}
	if p.source != nil {
		s.Partitions, s.Recreated = len(p.source.Leaders), p.relation == orphaned
	}
	if p.target != nil && (follows || s.Promoted || p.relation == orphaned) {
		s.CopyID, s.CopyPartitions = idText(p.target.ID), len(p.target.Leaders)
	}
	return s
}

// States returns the link's topics by their names on the source. Without a source, it returns the copies.
func (l *Link) States(ctx context.Context) (_ map[string]TopicState, err error) {
	var v *view
	if l.Source == nil {
		v, err = l.surveyTarget(ctx, Scope{})
	} else {
		v, err = l.survey(ctx, Scope{}, false)
	}
	if err != nil {
		return nil, err
	}
	out := map[string]TopicState{}
	for name, p := range v.pairs {
		if p.relation != excluded {
			out[name] = p.state(p.relation == following)
		}
	}
	return out, nil
}

// CheckSource returns ErrWrongCluster if the link belongs to another source. It lists no topics, and changes nothing.
func (l *Link) CheckSource(ctx context.Context) error {
	m, err := l.source.Metadata(ctx, []string{})
	if err != nil {
		return err
	}
	return l.checkBinding(m)
}

// CheckMarks fails if a target topic that the client may describe does not report whether it is a copy. Without the
// source, nothing else shows that such a topic was skipped.
func (l *Link) CheckMarks(ctx context.Context) error {
	v, err := l.surveyTarget(ctx, Scope{})
	if err != nil {
		return err
	}
	for _, t := range v.target.Topics {
		if t.Err != nil && !errors.Is(t.Err, kerr.TopicAuthorizationFailed) {
			return fmt.Errorf("topic %s: %w", t.Name, t.Err)
		}
	}
	return nil
}

// ReserveOnce calls Reserve until it has succeeded for this link. It ignores a target that cannot reserve IDs.
func (l *Link) ReserveOnce(ctx context.Context) error {
	const key = "reserved"
	if l.store.has(key) || l.store.Volatile() != nil {
		return nil
	}
	if err := l.Reserve(ctx); err != nil && !errors.Is(err, ErrUnsupported) {
		return err
	}
	return l.store.Put(ctx, map[string]any{key: true})
}
