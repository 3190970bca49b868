package migrate

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
	"github.com/troupe-broker/troupe/actors/pattern"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// Options say what a migration copies. Run stores them for all later steps. The zero value copies everything.
type Options struct {
	// These are regular expressions for whole names. No Topics means all.
	Topics          []string `json:"topics,omitempty"`
	ExcludeTopics   []string `json:"exclude_topics,omitempty"`
	ExcludeGroups   []string `json:"exclude_groups,omitempty"`
	ExcludeSettings []string `json:"exclude_settings,omitempty"`
	// Skip can have "acls", "quotas" and "users".
	Skip []string `json:"skip,omitempty"`
	// ReplicationFactor is that of new topics; 0 means that of the source topic.
	ReplicationFactor int16 `json:"replication_factor,omitempty"`
	// KeepDeleted keeps the copy of a topic that is deleted on the source.
	KeepDeleted bool `json:"keep_deleted,omitempty"`
	// ACLsUnchanged also copies the ALLOW rules that cover the target's own topics.
	ACLsUnchanged bool `json:"acls_unchanged,omitempty"`
	// Throttle limits each copying process, in bytes per second.
	Throttle int64 `json:"throttle,omitempty"`
	// Accept lists differences that are no failure, as KIND:NAME. A * in NAME matches any text.
	Accept []string `json:"accept,omitempty"`
}

// Kinds of items beyond those of package link.
const (
	KindSchema link.Kind = "schema"
	KindClient link.Kind = "client"
)

var (
	skippable = map[string]link.Part{"acls": link.ACLs, "quotas": link.Quotas, "users": link.Users}
	// kinds are in the order of a report.
	kinds = []link.Kind{link.KindCluster, link.KindTopic, link.KindRecords, link.KindSetting, link.KindGroup,
		link.KindMembers, link.KindACL, link.KindQuota, link.KindUser, KindSchema, KindClient}
)

// Validate checks the options without contacting a cluster.
func (o Options) Validate() error {
	_, err := o.config()
	_, bad := acceptor(o.Accept)
	return errors.Join(err, bad)
}

func (o Options) config() (cfg link.Config, _ error) {
	if o.ReplicationFactor < 0 || o.Throttle < 0 {
		return cfg, problem.Usage("", "the replication factor and the throttle cannot be negative")
	}
	cfg.Replicas, cfg.DeleteTopics = o.ReplicationFactor, !o.KeepDeleted
	for _, name := range o.Skip {
		cfg.Skip |= skippable[name]
		if skippable[name] == 0 {
			return cfg, problem.Usage("--skip acls,quotas,users", "cannot skip %q", name)
		}
	}
	if o.ACLsUnchanged && cfg.Skip&link.ACLs != 0 {
		return cfg, problem.Usage("", "--acls-unchanged cannot be combined with --skip acls")
	}
	cfg.ACLsUnchanged = o.ACLsUnchanged
	var matchers [4]*regexp.Regexp
	for i, list := range [][]string{o.Topics, o.ExcludeTopics, o.ExcludeGroups, o.ExcludeSettings} {
		var err error
		matchers[i], err = wholeNames(list)
		if err != nil {
			return cfg, err
		}
	}
	excluded := func(m *regexp.Regexp, flag string) func(string) string {
		return func(name string) string {
			if m.MatchString(name) {
				return "excluded by " + flag
			}
			return ""
		}
	}
	cfg.ExcludeGroup = func(name string) string {
		return cmp.Or(serviceGroup(name), excluded(matchers[2], "--exclude-groups")(name))
	}
	cfg.ExcludeSetting = excluded(matchers[3], "--exclude-settings")
	cfg.Tier = func(key string) bool { return !matchers[3].MatchString(key) }
	cfg.ExcludeTopic = func(name string) string {
		if len(o.Topics) > 0 && !matchers[0].MatchString(name) && name != link.SchemasTopic {
			return "not selected by --topics"
		}
		if owner := link.ServiceOf(name); owner != "" && !slices.Contains(o.Topics, name) {
			return "internal to " + owner + "; to copy it, give its exact name in --topics"
		}
		return excluded(matchers[1], "--exclude-topics")(name)
	}
	return cfg, nil
}

func wholeNames(expressions []string) (*regexp.Regexp, error) {
	for _, e := range expressions {
		if err := pattern.Check(e); err != nil {
			return nil, problem.Usage("a name, or an expression such as 'orders.*'", "invalid expression %q: %v", e,
				err)
		}
	}
	return pattern.Whole(expressions...)
}

func acceptor(list []string) (func(link.Item) bool, error) {
	var expressions []string
	for _, one := range list {
		kind, name, _ := strings.Cut(one, ":")
		if !slices.Contains(kinds, link.Kind(kind)) || name == "" {
			return nil, problem.Usage(fmt.Sprintf("KIND:NAME from the report, with a kind among %v", kinds),
				"cannot accept %q", one)
		}
		expressions = append(expressions, "(?s:"+strings.ReplaceAll(regexp.QuoteMeta(one), `\*`, ".*")+")")
	}
	m, err := pattern.Whole(expressions...)
	return func(i link.Item) bool { return m.MatchString(string(i.Kind) + ":" + i.Name) }, err
}
