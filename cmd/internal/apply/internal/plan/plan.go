// Package plan compares a manifest with the state of a cluster, and returns the changes in a safe order. It is pure.
//
// A declared resource gets exactly its declared settings. Resources, ACLs and credentials that are not declared are
// deleted only by pruning.
package plan

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/manifest"
)

// Options are the choices of the operator.
type Options struct {
	Prune bool
	// PruneKinds, unless empty, replaces the kinds of the input as those that are pruned.
	PruneKinds []manifest.Kind
	// Scope, unless nil, limits pruning to matching names.
	Scope func(name string) bool
	// Ignore, unless nil, matches the keys of undeclared settings that stay.
	Ignore func(key string) bool
	// UpdateSecrets writes the secrets that cannot be compared.
	UpdateSecrets bool
}

// Prunes reports whether undeclared resources of a kind are deleted.
func (o Options) Prunes(m *manifest.Manifest, kind manifest.Kind) bool {
	if len(o.PruneKinds) > 0 {
		return o.Prune && slices.Contains(o.PruneKinds, kind)
	}
	return o.Prune && m.Count(kind) > 0
}

// InScope reports whether the scope covers one of the names.
func (o Options) InScope(names ...string) bool {
	return o.Scope == nil || slices.ContainsFunc(names, func(name string) bool { return name != "" && o.Scope(name) })
}

// Plan is the difference between a manifest and a cluster.
type Plan struct {
	Changes []Change
	// Errors are differences that no change can remove.
	Errors []error
	// Refusals are reasons not to apply the plan, although it is a true difference.
	Refusals []error
	// Surplus says that a KafkaUser has permissions or quotas that its declaration lacks. Only pruning deletes them.
	Surplus  bool
	Warnings []string
	// Unchecked lists the secrets that could not be compared.
	Unchecked []string
}

// Action says what a change does to its resource.
type Action string

// The actions.
const (
	Create Action = "create"
	Update Action = "update"
	Delete Action = "delete"
)

// Change is one operation on one resource.
type Change struct {
	Step   Step
	Action Action
	manifest.ID
	At     manifest.Pos
	Fields []Field
	Risks  []string
	// Confirm says that the change deletes data, or removes something that the input does not mention.
	Confirm bool
	// Op is one of the types below. Changes of one Step have the same type, except in the last steps.
	Op any
}

// Field is a part of a resource that changes. Secrets are hidden.
type Field struct {
	Field string  `json:"field"`
	Old   *string `json:"old" doc:"null if it is added"`
	New   *string `json:"new" doc:"null if it is removed"`
}

// Step orders changes. A step starts only if all earlier ones succeeded.
type Step int

// The steps. Access is narrowed before it is widened, so that nobody has more on the way than before or after.
const (
	stepOwnAccess Step = iota
	stepCluster
	stepBrokers
	stepCreateTopics
	stepMoreReplicas // before a higher min.insync.replicas
	stepTopicConfigs
	stepPartitions
	stepFewerReplicas
	stepGroups
	stepCompatibility
	stepSchemas
	stepHistoryCompatibility
	stepQuotas
	stepDeny
	stepMembers // may bring a role's DENY rules
	stepAllow
	stepUsers
	stepConnectors
	stepDeleteConnectors
	stepDeleteUsers
	stepDeleteSubjects
	stepDeleteTopics
	stepDeleteGroups
	stepDeleteQuotas
	stepDeleteAllow
	stepDeleteMembers
	stepDeleteDeny
	// StepLockout and later steps may end the caller's access.
	StepLockout
	stepOwnPassword
)

// The operations.
type (
	// CreateTopic creates a topic.
	CreateTopic manifest.Topic
	// AddPartitions raises the partition count.
	AddPartitions struct{ Total int }
	// Replicate reassigns the partitions of a topic.
	Replicate struct{ Factor int }
	// DeleteTopic deletes a topic.
	DeleteTopic struct{}
	// AlterConfig changes settings of a topic, a group, a broker or the cluster.
	AlterConfig struct {
		Set   manifest.Config
		Unset []string
	}
	// CreateACL adds a binding.
	CreateACL protocol.ACL
	// DeleteACL removes exactly one binding.
	DeleteACL protocol.ACL
	// AlterQuota changes the quotas of an entity.
	AlterQuota struct {
		Entity manifest.Entity
		Set    map[string]float64
		Unset  []string
	}
	// SetCredential sets a password for one mechanism.
	SetCredential struct {
		Mechanism, Password string
		Iterations          int
	}
	// DeleteCredential removes the password for one mechanism.
	DeleteCredential struct{ Mechanism string }
	// SetCompatibility sets the level of a subject or of the registry.
	SetCompatibility struct{ Level string }
	// Register registers versions of a subject, given by their indexes in the manifest. History says that they were
	// accepted elsewhere, perhaps at another level, and are not checked against each other.
	Register struct {
		Schema   manifest.Schema
		Versions []int
		History  bool
		Level    string // the subject's own, to restore after a History
	}
	// DeleteSubject soft-deletes a subject.
	DeleteSubject struct{}
	// PutConnector creates a connector, or replaces its configuration or state. A nil Config or empty State stays.
	PutConnector struct {
		Config map[string]string
		State  string
		// StateFirst keeps a connector that is to rest from running with the new configuration.
		StateFirst bool
		Declared   manifest.Config // for the lines of errors
	}
	// DeleteConnector deletes a connector.
	DeleteConnector struct{}
)

type planner struct {
	Options
	want *manifest.Manifest
	have *State
	out  Plan
	// pruned has the resources that are deleted as a whole because the input lacks them.
	pruned map[manifest.ID]bool
}

// Make returns the changes that turn have into want.
func Make(want *manifest.Manifest, have *State, o Options) Plan {
	p := &planner{Options: o, want: want, have: have, pruned: map[manifest.ID]bool{}}
	p.settings()
	p.topics()
	p.schemas()
	p.quotas()
	p.users()
	p.acls()
	p.connectors()
	p.checkShare()
	slices.SortStableFunc(p.out.Changes, func(a, b Change) int {
		if a.Step != b.Step || a.Step == stepSchemas || a.Step == stepDeleteSubjects { // in the order of references
			return cmp.Compare(a.Step, b.Step)
		}
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
	})
	return p.out
}

func (p *planner) add(c Change) {
	c.Confirm = c.Confirm || c.Action == Delete
	p.out.Changes = append(p.out.Changes, c)
}

func (p *planner) fail(at manifest.Pos, format string, args ...any) {
	p.out.Errors = append(p.out.Errors, at.Errorf(format, args...))
}

func (p *planner) refuse(at manifest.Pos, format string, args ...any) {
	p.out.Refusals = append(p.out.Refusals, at.Errorf(format, args...))
}

func (p *planner) warn(at manifest.Pos, format string, args ...any) {
	p.out.Warnings = append(p.out.Warnings, at.Sprintf(format, args...))
}

func (p *planner) unchecked(id manifest.ID, what, why string) {
	p.out.Unchecked = append(p.out.Unchecked, id.String()+": "+what+": "+why)
}

// orphan reports whether a resource of the cluster is to be pruned, unless it is protected.
func (p *planner) orphan(id manifest.ID, prunes bool, names ...string) bool {
	implied := p.Prune && len(p.PruneKinds) == 0 && (p.want.Implied[id] || p.want.KafkaUsers > 0 && ofOneUser(id))
	return (prunes || implied) && !p.want.Declares(id) && !p.want.Unmanaged[id] && p.InScope(names...)
}

// ofOneUser reports whether a resource is the ACLs or the quotas of a user that a KafkaUser could declare.
func ofOneUser(id manifest.ID) bool {
	prefix := map[manifest.Kind]string{manifest.KindACL: "User:", manifest.KindQuota: "user:"}[id.Kind]
	name, ok := strings.CutPrefix(id.Name, prefix)
	return prefix != "" && ok && kubernetesName.MatchString(strings.TrimPrefix(name, "CN="))
}

var kubernetesName = regexp.MustCompile(`^[a-z0-9][a-z0-9.-]*$`)

// checkShare refuses to prune more resources of a kind than the input declares, unless a scope says that this is
// meant. That is what one file of many, or the wrong cluster, looks like.
func (p *planner) checkShare() {
	counts := map[manifest.Kind]int{}
	for id := range p.pruned {
		if !p.want.Implied[id] {
			counts[id.Kind]++
		}
	}
	for _, kind := range manifest.Kinds {
		if counts[kind] == 0 || p.Scope != nil {
			continue
		}
		declared := p.want.Count(kind)
		if kind == manifest.KindACL || kind == manifest.KindQuota {
			declared = max(declared, p.want.KafkaUsers)
		}
		if counts[kind] > declared {
			p.refuse(manifest.Pos{}, "--prune would delete %d resources of kind %s, but the input declares only %d; "+
				"if no file is missing, say which names may be deleted: --scope 'PREFIX.*', or --scope '.*' for all",
				counts[kind], kind, declared)
		}
	}
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
