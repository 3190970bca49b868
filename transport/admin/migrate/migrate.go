package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// The migration's keys in the link's store.
const (
	keyOptions   = "migration/options"
	keyBrokers   = "migration/brokers" // the source's addresses, which identify it while it is down
	keyHeartbeat = "migration/heartbeat"
	keyStatus    = "migration/status"
)

const aliasPrefix = "migrate-"

var notInTopicName = regexp.MustCompile(`[^A-Za-z0-9_-]`)

// Config names the clusters of a migration.
type Config struct {
	// Source is nil if it is down. SourceBrokers and SourceError then say which it is, and why it is down.
	Source, Target *admin.Client
	SourceBrokers  []string
	SourceError    error
	// Change, unless nil, changes the stored options for this process.
	Change func(*Options)
	// Credentials are the SCRAM credentials of the cluster with the ID CredentialsOf, which may be unknown.
	Credentials   []link.Credential
	CredentialsOf string
}

// Migration is an open migration, which need not have been started.
type Migration struct {
	config   Config
	clusters Clusters
	options  Options
	// stored means that the target has options. Invariant: no status is stored and nothing moves before that.
	stored bool
	accept func(link.Item) bool
	link   *link.Link
}

// Clusters are the cluster IDs of a migration.
type Clusters struct {
	Source string `json:"source" doc:"cluster ID"`
	Target string `json:"target" doc:"cluster ID"`
}

// Open reads the state of a migration, and changes nothing. Close it.
func Open(ctx context.Context, cfg Config) (_ *Migration, err error) {
	m := &Migration{config: cfg}
	m.clusters.Target, err = link.ClusterID(ctx, cfg.Target.Client)
	if err != nil {
		return nil, err
	}
	m.clusters.Source, err = sourceID(ctx, cfg)
	if err != nil {
		return nil, err
	}
	if cfg.CredentialsOf != "" && cfg.CredentialsOf != m.clusters.Source {
		return nil, problem.Usage("", "the metadata directory belongs to cluster %s, but the source is cluster %s",
			cfg.CredentialsOf, m.clusters.Source)
	}
	alias := aliasPrefix + notInTopicName.ReplaceAllString(m.clusters.Source, "_")
	store, err := link.OpenStore(ctx, cfg.Target.Client, alias, false)
	if err != nil {
		return nil, err
	}
	m.stored = store.Get(keyOptions, &m.options)
	store.Close()
	if cfg.Change != nil {
		cfg.Change(&m.options)
	}
	m.accept, err = acceptor(m.options.Accept)
	if err != nil {
		return nil, err
	}
	linked, err := m.options.config()
	if err != nil {
		return nil, err
	}
	// An accepted clash means that the target keeps its topic.
	linked.AdoptEmpty = func(topic string) bool { return !m.accept(link.Item{Kind: link.KindTopic, Name: topic}) }
	linked.Alias, linked.Target, linked.Credentials = alias, cfg.Target.Client, cfg.Credentials
	if cfg.Source != nil {
		linked.Source = cfg.Source.Client
	}
	m.link, err = link.Open(ctx, linked)
	if err != nil {
		return nil, err
	}
	return m, nil
}

// Close leaves the clients of the Config open.
func (m *Migration) Close() { m.link.Close() }

func sourceID(ctx context.Context, cfg Config) (string, error) {
	if cfg.Source != nil {
		return link.ClusterID(ctx, cfg.Source.Client)
	}
	all, err := List(ctx, cfg.Target)
	if err != nil {
		return "", err
	}
	var known, matching []string
	for _, s := range all {
		known = append(known, strings.Join(s.Brokers, ","))
		if slices.ContainsFunc(s.Brokers, func(b string) bool { return slices.Contains(cfg.SourceBrokers, b) }) {
			matching = append(matching, s.Source)
		}
	}
	if len(matching) != 1 {
		return "", errors.Join(cfg.SourceError, &problem.Error{Kind: problem.NotFound,
			What: fmt.Sprintf("the target has %d migrations from this address", len(matching)),
			Next: "give --from as to troupe migrate start; the known sources are: " +
				cmp.Or(strings.Join(known, " "), "none"),
		})
	}
	return matching[0], nil
}

// started returns an error unless Run has been called once.
func (m *Migration) started() error {
	if m.stored {
		return nil
	}
	return &problem.Error{Kind: problem.NotFound,
		What: fmt.Sprintf("cluster %s has no migration from cluster %s", m.clusters.Target, m.clusters.Source),
		Next: "troupe migrate start; in every step, --from is the old cluster and --to the new one"}
}

// report merges lists of items, in the order of kinds.
func (m *Migration) report(lists ...link.Items) link.Items {
	out := append(link.Items{}, slices.Concat(lists...)...).Accepting(m.accept).Sorted()
	slices.SortStableFunc(out, func(a, b link.Item) int {
		return slices.Index(kinds, a.Kind) - slices.Index(kinds, b.Kind)
	})
	return out
}

// unhealthy is the error for a report with differences, or nil.
func unhealthy(what string, differences link.Items) error {
	if len(differences) == 0 {
		return nil
	}
	why := append(differences.In(link.Failed), differences...)[0].String()
	if len(differences) > 1 {
		why += fmt.Sprintf(" (and %d more)", len(differences)-1)
	}
	return &problem.Error{What: what, Why: why, Kind: problem.Unhealthy,
		Next: skipAdvice(differences) +
			"resolve each and repeat the command, or name what you can do without with --accept KIND:NAME"}
}

// explain gives the errors of package link their kinds.
func explain(err error) error {
	switch {
	case errors.Is(err, link.ErrNotFound):
		return &problem.Error{What: err.Error(), Next: "troupe migrate plan lists them", Kind: problem.NotFound,
			Cause: err}
	case errors.Is(err, link.ErrWrongCluster):
		return &problem.Error{What: err.Error(), Next: "check --from and --to", Kind: problem.Invalid, Cause: err}
	}
	return err
}
