package plan

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/configrules"
	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/manifest"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/admin/schemas"
)

// Selection says what to export.
type Selection struct {
	Kinds   map[manifest.Kind]bool
	InScope func(names ...string) bool
	// Protected includes the topics of other components, and their subjects.
	Protected bool
}

type exporter struct {
	Selection
	have      *State
	docs      []manifest.Document
	warnings  []string
	errs      []error
	variables map[string]bool
}

// Export returns the documents for which Make finds no changes in s.
func Export(s *State, selection Selection) (docs []manifest.Document, warnings []string, _ error) {
	e := &exporter{Selection: selection, have: s, variables: map[string]bool{}}
	e.settings()
	e.topics()
	e.subjects()
	for _, entity := range s.SortedEntities() {
		e.add(manifest.Document{
			Kind: manifest.KindQuota, User: entity.User, Client: entity.Client, IP: entity.IP, Limits: s.Quotas[entity],
		}, entity.User, entity.Client, entity.IP)
	}
	e.users()
	e.acls()
	for _, name := range sortedKeys(s.Connectors) {
		c, id := s.Connectors[name], manifest.ID{Kind: manifest.KindConnector, Name: name}
		doc := manifest.Document{Kind: id.Kind, Name: name, State: c.TargetState(), Config: e.config(id, c.Config)}
		e.add(doc, name)
	}
	slices.SortStableFunc(e.docs, func(a, b manifest.Document) int {
		return slices.Index(manifest.Kinds, a.Kind) - slices.Index(manifest.Kinds, b.Kind)
	})
	return e.docs, e.warnings, errors.Join(e.errs...)
}

// add adds a document if it is selected. One without names is in every scope.
func (e *exporter) add(doc manifest.Document, names ...string) {
	if e.Kinds[doc.Kind] && (len(names) == 0 || e.InScope(names...)) {
		e.docs = append(e.docs, doc)
	}
}

var (
	notInVariable = regexp.MustCompile(`[^A-Za-z0-9]+`)
	plainInteger  = regexp.MustCompile(`^(0|-?[1-9][0-9]{0,14})$`) // that every YAML reader takes as it is
)

// variable names the environment variable for a secret.
func (e *exporter) variable(parts ...string) *manifest.Variable {
	whole := strings.Join(parts, " ")
	name := strings.ToUpper(notInVariable.ReplaceAllString(whole, "_"))
	if e.variables[name] {
		name += fmt.Sprintf("_%08X", crc32.ChecksumIEEE([]byte(whole)))
	}
	e.variables[name] = true
	return &manifest.Variable{Env: name, Optional: true}
}

func (e *exporter) config(id manifest.ID, settings Config) map[string]any {
	out := map[string]any{}
	for _, key := range sortedKeys(settings) {
		switch s := settings[key]; {
		case ruleOf(id.Kind, key).Owner != configrules.OwnerUser:
		case s.Secret || strings.Contains(Masked(id.Kind, key, s.Value), connect.Hidden):
			out[key] = e.variable(string(id.Kind), id.Name, key)
		case plainInteger.MatchString(s.Value):
			out[key] = json.Number(s.Value)
		default:
			out[key] = s.Value
		}
	}
	return out
}

func (e *exporter) settings() {
	order := func(a, b manifest.ID) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name)) }
	for _, id := range slices.SortedFunc(maps.Keys(e.have.Settings), order) {
		switch doc := (manifest.Document{Kind: id.Kind, Config: e.config(id, e.have.Settings[id])}); {
		case id.Kind == manifest.KindCluster:
			e.add(doc)
		case len(doc.Config) == 0:
		case id.Kind == manifest.KindBroker:
			broker, _ := strconv.Atoi(id.Name)
			doc.Broker = &broker
			e.add(doc)
		default:
			doc.Name = id.Name
			e.add(doc, id.Name)
		}
	}
}

func (e *exporter) topics() {
	var skipped []string
	for _, name := range sortedKeys(e.have.Topics) {
		switch t := e.have.Topics[name]; {
		case t.Internal || !e.InScope(name):
		case e.have.Protected(name) && !e.Protected:
			skipped = append(skipped, name)
		case t.Config == nil:
			e.errs = append(e.errs, &problem.Error{
				What: "the settings of topic " + name + " may not be read", Kind: problem.Auth,
				Next: "allow describe_configs on it, or leave it out with --scope",
			})
		default:
			e.add(manifest.Document{
				Kind: manifest.KindTopic, Name: name, Partitions: t.Partitions, Replication: t.Replication,
				Config: e.config(topicID(name), t.Config),
			})
		}
	}
	if len(skipped) > 0 {
		e.warnings = append(e.warnings, "topics of other components are left out without --internal: "+Some(skipped))
	}
}

func (e *exporter) subjects() {
	for _, name := range sortedKeys(e.have.Subjects) {
		s := e.have.Subjects[name]
		doc := manifest.Document{Kind: manifest.KindSchema, Subject: name, Compatibility: s.Compatibility}
		if name == "" {
			doc.Kind = manifest.KindRegistry
			if doc.Compatibility != "" {
				e.add(doc)
			}
			continue
		}
		if !e.InScope(name) || e.have.ProtectedSubject(name) && !e.Protected || s.Latest == 0 {
			continue
		}
		for _, v := range s.Versions {
			v.Schema = schemas.Indented(v.Schema)
			doc.Versions = append(doc.Versions, v)
		}
		e.add(doc)
		if s.HasContract {
			e.warnings = append(e.warnings, "the metadata and rules of subject "+name+" are left out")
		}
	}
}

func (e *exporter) users() {
	for _, name := range sortedKeys(e.have.Users) {
		credentials := e.have.Users[name]
		doc := manifest.Document{Kind: manifest.KindUser, Name: name, Mechanisms: sortedKeys(credentials)}
		doc.Password, doc.Iterations = e.variable("password", name), credentials[doc.Mechanisms[0]].Iterations
		if doc.Iterations != credentials[doc.Mechanisms[len(credentials)-1]].Iterations && e.InScope(name) {
			doc.Iterations = 0
			e.warnings = append(e.warnings, "the iterations of user "+name+" differ by mechanism, and are left out")
		}
		e.add(doc, name)
	}
}

func (e *exporter) acls() {
	members, rules := map[string][]string{}, map[string][]protocol.ACL{}
	for _, a := range slices.SortedFunc(slices.Values(e.have.ACLs), CompareACLs) {
		if role, ok := acl.MemberOf(a); ok && e.have.Level > 0 {
			members[role] = append(members[role], a.Principal)
		} else if e.InScope(ACLNames(a)...) {
			rules[a.Principal] = append(rules[a.Principal], a)
		}
	}
	for principal := range rules { // without the kind ACL, the roles have their rules
		if role, ok := e.have.roleOf(principal); ok && !e.Kinds[manifest.KindACL] && members[role] == nil {
			members[role] = nil
		}
	}
	for _, role := range sortedKeys(members) {
		doc := manifest.Document{Kind: manifest.KindRole, Name: role, Members: members[role]}
		if !e.Kinds[manifest.KindACL] {
			doc.Rules = manifest.Rules(rules[acl.RolePrefix+role])
		}
		if strings.HasPrefix(role, acl.RolePrefix) { // Parse removes one
			doc.Name = acl.RolePrefix + role
		}
		e.add(doc, role)
	}
	for _, principal := range sortedKeys(rules) {
		e.add(manifest.Document{Kind: manifest.KindACL, Principal: principal, Rules: manifest.Rules(rules[principal])})
	}
}
