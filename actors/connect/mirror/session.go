package mirror

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
)

// engine is what link.Link and link.Translated have in common.
type engine interface {
	Sync(context.Context, link.Scope) (link.Items, error)
	Compare(context.Context, link.Scope) (link.Items, error)
	States(context.Context) (map[string]link.TopicState, error)
}

// session is a flow with its clients and its link. One goroutine at a time can use it.
type session struct {
	*flow
	clusters   pair
	link       *link.Link
	translated *link.Translated // nil with keep.offsets
	engine     engine
	offsets    offsetReader
	sourceAway error // see probe

	inherited     map[string]bool
	inheritedTime time.Time
	logged        map[link.Part]map[link.Item]bool
}

// session contacts only the target. Close the result.
func (l Login) session(ctx context.Context, config connect.Config) (*session, error) {
	f, p, err := l.both(checkpointSettings.Filled(sourceSettings.Filled(config)))
	if err != nil {
		return nil, err
	}
	s := &session{flow: f, clusters: p, offsets: offsetReader{flow: f, log: slog.Default()},
		logged: map[link.Part]map[link.Item]bool{}}
	s.link, err = link.Open(ctx, f.linkConfig(p))
	if err != nil {
		p.close()
		return nil, f.away(atTarget, "reading the mirror's state", err)
	}
	s.engine = s.link
	if !f.keeps() {
		s.translated = &link.Translated{
			Link: s.link, MirrorMaker: f.compatible(), Inherited: s.inherits, Translate: s.offsets.translate,
			AdoptExisting: f.config.Bool(adoptExisting),
		}
		s.engine = s.translated
	}
	return s, nil
}

// close accepts nil.
func (s *session) close() {
	if s == nil {
		return
	}
	if s.translated != nil {
		s.translated.Close()
	}
	s.offsets.close()
	s.link.Close()
	s.clusters.close()
}

func (f *flow) linkConfig(p pair) link.Config {
	cfg := link.Config{
		Source: p.source.raw, Target: p.target.raw, Alias: f.source,
		Remote:       func(topic string) string { return f.policy.Remote(f.source, topic) },
		ExcludeTopic: f.topicExclusion, ExcludeGroup: f.groupExclusion, ExcludeSetting: f.settingExclusion,
		Skip: link.Quotas | link.Users, Replicas: int16(f.config.Int("replication.factor")),
		TargetDefaults: f.config.Text("use.defaults.from") != "source", ReadACLs: true, OptionalStore: true,
	}
	if !f.compatible() && cfg.Replicas < 0 {
		cfg.Replicas = 0
	}
	if every(f.config, "sync.topic.configs") == 0 {
		cfg.Skip |= link.Settings
	}
	if every(f.config, "sync.topic.acls") == 0 {
		cfg.Skip |= link.ACLs
	}
	return cfg
}

// checkSource is for tasks: only another cluster ends them.
func (s *session) checkSource(ctx context.Context) error {
	err := s.link.CheckSource(ctx)
	if err != nil && !errors.Is(err, link.ErrWrongCluster) {
		return s.away(atSource, "checking the cluster ID", err)
	}
	return err
}

// probe sets sourceAway if the source does not respond or is another cluster. The link then works without it.
func (s *session) probe(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	if err := s.link.CheckSource(ctx); err != nil {
		s.sourceAway, s.link.Source = fmt.Errorf("cluster %s: %w", s.source, err), nil
	}
}

// CheckSource returns an error unless the source responds with the cluster ID that the flow is bound to, if any.
func (l Login) CheckSource(ctx context.Context, config connect.Config) error {
	s, err := l.session(ctx, config)
	if err != nil {
		return plainly(err)
	}
	defer s.close()
	s.probe(ctx)
	return s.sourceAway
}

// Prepare binds a flow's state on the target to the ID of its source, unless that is unreachable. With resume,
// promoted topics are copied again: with keep.offsets, only those that were deleted on the target. It returns
// link.ErrWrongCluster if the flow has another source.
func (l Login) Prepare(ctx context.Context, config connect.Config, resume bool) error {
	s, err := l.session(ctx, config)
	if err != nil {
		return err
	}
	defer s.close()
	s.probe(ctx)
	if errors.Is(s.sourceAway, link.ErrWrongCluster) {
		return s.sourceAway
	} else if s.sourceAway == nil {
		err = s.link.Bind(ctx)
	}
	if err != nil || !resume {
		return err
	} else if !s.keeps() {
		return s.translated.Resume(ctx)
	}
	err = s.link.CopyAgain(ctx)
	if promoted := len(s.link.Store().Transfers()); err == nil && promoted > 0 {
		slog.Warn("with keep.offsets, a promoted topic is copied again only if you delete it on the target first",
			"topics", promoted)
	}
	return err
}

// Keys that the mirror adds to the link's store.
const (
	keySynced = "mirror/synced" // when group offsets were last synchronized with keep.offsets
	keyTask   = "mirror/task/"  // ID: the failures of the last round of an exactTask
)

// sync runs the link's Sync, after reading what it needs to translate offsets.
func (s *session) sync(ctx context.Context, scope link.Scope) (link.Items, error) {
	if err := s.link.CheckSource(ctx); err != nil { // waiting for the source under the lease would delay a failover
		return nil, err
	}
	groups := scope.Parts&link.Groups != 0
	if groups && !s.keeps() {
		if err := s.offsets.catchUp(ctx); err != nil {
			return nil, err
		}
	}
	items, err := s.engine.Sync(ctx, scope)
	if err == nil && groups && s.keeps() {
		err = s.link.Store().Put(ctx, map[string]any{keySynced: time.Now().UTC()})
	}
	return s.reported(items), err
}

// chore synchronizes parts of the cluster, and logs the failures that are new.
func (s *session) chore(parts link.Part) func(context.Context) error {
	return func(ctx context.Context) error {
		items, err := s.sync(ctx, link.Scope{Parts: parts})
		if err != nil {
			return err
		}
		now := map[link.Item]bool{}
		for _, i := range items {
			partial := strings.Contains(i.Reason, adoptExisting) || i.Kind == link.KindACL && i.State == link.Changed &&
				strings.HasPrefix(i.Name, "DENY ")
			if i.State != link.Failed && i.Name != "*" && !partial {
				continue
			}
			now[i] = true
			if !s.logged[parts][i] {
				slog.Warn("not mirrored", "cluster", s.source, string(i.Kind), i.Name, "reason", i.Reason)
			}
		}
		s.logged[parts] = now
		return nil
	}
}

// reported returns the items that a mirror shows: not what is copied, nor users, which LackingUsers lists.
func (f *flow) reported(lists ...link.Items) link.Items {
	out := link.Items{}
	for _, i := range slices.Concat(lists...) {
		switch {
		case i.State == link.Copied || i.Kind == link.KindUser || i.Kind == link.KindRecords && f.endless(i.Name):
			continue
		case i.State == link.Failed && f.tolerates(i):
			i.State = link.LeftOut
		case i.Kind == link.KindTopic && strings.Contains(i.Reason, "INVALID_REPLICATION_FACTOR"):
			i.Reason += "; set replication.factor to the number of brokers, or to -1"
		}
		out = append(out, i)
	}
	return out.Sorted()
}

// tolerates reports whether a difference is only listed. A mirror needs no permissions on a cluster and no authorizer
// on the target, and consumers can outlast a promotion.
func (f *flow) tolerates(i link.Item) bool {
	return i.Kind == link.KindACL && i.Name == "*" || i.Kind == link.KindMembers ||
		i.Kind == link.KindRecords && f.endless(i.Name)
}
