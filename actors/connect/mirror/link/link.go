package link

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
)

// Partition is a partition of a topic.
type Partition = clusterapi.Partition

// Part is a set of the things that Sync copies.
type Part uint8

// The parts of a cluster, apart from records.
const (
	Topics Part = 1 << iota // with their partition counts
	Settings
	Groups
	ACLs
	Quotas
	Users
	Everything = Topics | Settings | Groups | ACLs | Quotas | Users
)

// Config describes a link. Its functions may be nil.
type Config struct {
	// Source is nil if the source is down. Target must use acks=all, and so must Source for a rollback.
	Source, Target *kgo.Client
	// Alias identifies the link on the target. It is part of a topic name.
	Alias string
	// Remote returns the name of a source topic on the target. The default is the same name.
	Remote func(topic string) string
	// These return the reason to leave something out, or "" to copy it. For tiered storage, see Tier.
	ExcludeTopic, ExcludeGroup, ExcludeSetting func(name string) string
	// Skip is the parts that are only listed as left out.
	Skip Part
	// Replicas is the replication factor of new topics: 0 for that of the source topic, -1 for the target's default.
	Replicas int16
	// TargetDefaults keeps the target's defaults for settings that neither decide which records stay nor were set
	// dynamically on the source.
	TargetDefaults bool
	// ReadACLs copies only the ACLs of topics, without write permissions. As in MirrorMaker 2, the link then
	// covers only the topics and groups that its permissions show, instead of the whole cluster.
	ReadACLs bool
	// DeleteTopics deletes a copy when the source deletes its topic, unless a group uses it on the target.
	DeleteTopics bool
	// Credentials are used for the SCRAM users that the source lists.
	Credentials []Credential
	// OptionalStore keeps the state in memory if the target denies access to the state topic. See Store.Volatile.
	OptionalStore bool
	// Tier makes the copy of a tiered topic tiered, if the target has a store. It selects the settings to copy.
	Tier func(key string) bool
	// AdoptEmpty selects the source topics whose copy may be an existing target topic that never had a record.
	AdoptEmpty func(topic string) bool
	// ACLsUnchanged also copies the ALLOW rules that cover the target's own topics. It has no effect with ReadACLs.
	ACLsUnchanged bool
}

// Link joins two clusters. Its methods can be called concurrently.
type Link struct {
	Config
	route
	store *Store

	mu        sync.Mutex
	refusals  map[[2]string]error // the target's response to a setting and its value
	sizes     map[Partition]int64 // bytes on the source
	sizesTime time.Time
}

// route is a direction in which records are copied or compared.
type route struct{ source, target *clusterapi.Cluster }

// ErrWrongCluster means that the source is not the cluster that the link was created for, or is the target.
var ErrWrongCluster = errors.New("wrong cluster")

// ErrNoSource is returned by operations that need the source when Config.Source is nil.
var ErrNoSource = errors.New("the source is unreachable")

// Open reads the link's state, and changes nothing. Close the link; that leaves the clients of cfg open.
func Open(ctx context.Context, cfg Config) (*Link, error) {
	if cfg.Remote == nil {
		cfg.Remote = func(topic string) string { return topic }
	}
	for _, exclude := range []*func(string) string{&cfg.ExcludeTopic, &cfg.ExcludeGroup, &cfg.ExcludeSetting} {
		if *exclude == nil {
			*exclude = func(string) string { return "" }
		}
	}
	cfg.ExcludeSetting = excludingTiering(cfg.ExcludeSetting)
	store, err := OpenStore(ctx, cfg.Target, cfg.Alias, cfg.OptionalStore)
	if err != nil {
		return nil, err
	}
	return &Link{
		Config: cfg, route: route{clusterapi.New("source", cfg.Source), clusterapi.New("target", cfg.Target)},
		store: store, refusals: map[[2]string]error{},
	}, nil
}

// Close closes the link's own connections.
func (l *Link) Close() { l.store.Close() }

// Store returns the link's state, in which callers may keep keys of their own.
func (l *Link) Store() *Store { return l.store }

// Bind checks the source's cluster ID, and stores it if the link is new.
func (l *Link) Bind(ctx context.Context) error {
	source, target, err := l.metadata(ctx)
	if err != nil || l.store.SourceID() != "" {
		return err
	}
	return l.bind(ctx, source, target)
}

func (l *Link) bind(ctx context.Context, source, target *clusterapi.Metadata) error {
	foreign := map[string]any{}
	for name := range target.Topics {
		if !Internal(name) {
			foreign[keyForeign+name] = true
		}
	}
	if err := l.store.Put(ctx, foreign); err != nil {
		return err
	}
	h := header{Version: stateVersion, Source: source.ID}
	for _, t := range source.Topics {
		if id := idText(t.ID); id != "" && (len(h.TopicIDs) < 100 || Internal(t.Name)) {
			h.TopicIDs = append(h.TopicIDs, id)
		}
	}
	return l.store.Put(ctx, map[string]any{keyHeader: h})
}

// metadata refreshes the state and lists the topics of both clusters, which must be the expected ones.
func (l *Link) metadata(ctx context.Context) (source, target *clusterapi.Metadata, err error) {
	if l.Source == nil {
		return nil, nil, ErrNoSource
	}
	if err = l.store.Refresh(ctx); err != nil {
		return nil, nil, err
	}
	if target, err = l.target.Metadata(ctx, nil); err != nil {
		return nil, nil, err
	}
	if source, err = l.source.Metadata(ctx, nil); err != nil {
		return nil, nil, err
	}
	if err = l.checkBinding(source); err != nil {
		return nil, nil, err
	}
	renames := l.Remote("topic") != "topic" // as in MirrorMaker 2, such copies can be in the same cluster
	if !renames && source.ID == target.ID && slices.Equal(source.Addresses, target.Addresses) {
		return nil, nil, fmt.Errorf("%w: source and target are the same cluster, %s", ErrWrongCluster, source.ID)
	}
	return source, target, nil
}

func (l *Link) checkBinding(source *clusterapi.Metadata) error {
	if bound := l.store.SourceID(); bound != "" && bound != source.ID {
		return fmt.Errorf("%w: the source is cluster %s, but topic %s on the target belongs to cluster %s",
			ErrWrongCluster, source.ID, StateTopic(l.Alias), bound)
	}
	return nil
}
