package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// ACL is one rule.
type ACL struct {
	Permission string `json:"permission" doc:"ALLOW or DENY; DENY wins"`
	Principal  string `json:"principal" doc:"type:name; User:* is all users"`
	Host       string `json:"host" doc:"an address, a network, or * for any"`
	Operation  string `json:"operation"`
	Resource   string `json:"resource" doc:"kind:name; a name that ends in * is a prefix"`
}

type ACLs []ACL

// FormatACLs returns rules as the commands show them.
func FormatACLs(rules []protocol.ACL) ACLs {
	out := ACLs{}
	for _, r := range rules {
		out = append(out, ACL{r.Permission.String(), r.Principal, r.Host, r.Operation.String(), ResourceText(r)})
	}
	return out
}

// ListACLs returns all ACLs, sorted by resource.
func (c *Client) ListACLs(ctx context.Context) (out []protocol.ACL, _ error) {
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType, req.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	req.Operation, req.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	resp, err := req.RequestWith(ctx, c)
	if err == nil {
		err = aclError(resp.ErrorCode, resp.ErrorMessage)
	}
	if err != nil {
		return nil, err
	}
	for _, r := range resp.Resources {
		for _, a := range r.ACLs {
			out = append(out, protocol.ACL{
				Resource: protocol.ACLResource(r.ResourceType), Name: r.ResourceName, Pattern: protocol.ACLPattern(r.ResourcePatternType),
				Principal: a.Principal, Host: a.Host, Operation: protocol.ACLOperation(a.Operation), Permission: protocol.ACLPermission(a.PermissionType),
			})
		}
	}
	slices.SortFunc(out, func(x, y protocol.ACL) int {
		return cmp.Or(cmp.Compare(ResourceText(x), ResourceText(y)), cmp.Compare(x.String(), y.String()))
	})
	return out, nil
}

// aclError is what an answer about rules says, with what to do where nobody heeds them.
func aclError(code int16, message *string) error {
	err := kerr.ErrorForCode(code)
	if errors.Is(err, kerr.SecurityDisabled) {
		return &problem.Error{What: "the brokers have no authorizer, so all operations are allowed", Next: "start them with authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer and super.users=User:NAME", Cause: err}
	}
	if err != nil && message != nil && *message != "" {
		return &problem.BrokerError{Code: err, Message: *message}
	}
	return err
}

// CreateACLs creates ACLs, and returns those that were created.
func (c *Client) CreateACLs(ctx context.Context, rules []protocol.ACL) (ACLs, error) {
	results, err := c.CreateEachACL(ctx, rules)
	if err != nil {
		return nil, err
	}
	var added []protocol.ACL
	for i, failed := range results {
		if failed != nil {
			err = errors.Join(err, fmt.Errorf("%v: %w", rules[i], failed))
		} else {
			added = append(added, rules[i])
		}
	}
	if len(added) == 0 {
		return nil, err
	}
	return FormatACLs(added), err
}

// RemoveACLs takes rules away. A literal name that ends in *, as other tools make them, is listed like a prefix: it is meant where no prefix is there.
func (c *Client) RemoveACLs(ctx context.Context, rules []protocol.ACL, dry bool) (ACLs, error) {
	take := deleteACLs
	if dry {
		take = findACLs
	}
	gone, err := take(ctx, c, rules)
	var literal []protocol.ACL
	for _, r := range rules {
		if r.Pattern == protocol.ACLPrefixed && !slices.ContainsFunc(gone, func(g protocol.ACL) bool { return sameSubject(r, g) }) {
			r.Name, r.Pattern = r.Name+"*", protocol.ACLLiteral
			literal = append(literal, r)
		}
	}
	if err == nil && len(literal) > 0 {
		literal, err = take(ctx, c, literal)
		gone = append(gone, literal...)
	}
	switch {
	case len(gone) == 0 && err != nil:
		return nil, err
	case len(gone) == 0:
		err = &problem.Error{What: "there is no such ACL", Next: "troupe acl list"}
	}
	return FormatACLs(gone), err
}

// sameSubject reports whether two rules differ in nothing but host and permission.
func sameSubject(x, y protocol.ACL) bool {
	x.Host, x.Permission = y.Host, y.Permission
	return x == y
}

// findACLs is what deleteACLs would return.
func findACLs(ctx context.Context, c *Client, rules []protocol.ACL) ([]protocol.ACL, error) {
	all, err := c.ListACLs(ctx)
	return slices.DeleteFunc(all, func(one protocol.ACL) bool {
		return !slices.ContainsFunc(rules, func(r protocol.ACL) bool { return sameSubject(r, one) })
	}), err
}

// deleteACLs deletes the rules that have the same subject as one of these, and returns them.
func deleteACLs(ctx context.Context, c *Client, rules []protocol.ACL) ([]protocol.ACL, error) {
	req := kmsg.NewPtrDeleteACLsRequest()
	for _, r := range rules {
		filter := exactFilter(r)
		filter.Host, filter.PermissionType = nil, kmsg.ACLPermissionTypeAny
		req.Filters = append(req.Filters, filter)
	}
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return nil, err
	}
	var gone []protocol.ACL
	for _, r := range resp.Results {
		err = errors.Join(err, aclError(r.ErrorCode, r.ErrorMessage))
		for _, m := range r.MatchingACLs {
			rule := protocol.ACL{
				Resource: protocol.ACLResource(m.ResourceType), Name: m.ResourceName, Pattern: protocol.ACLPattern(m.ResourcePatternType),
				Principal: m.Principal, Host: m.Host, Operation: protocol.ACLOperation(m.Operation), Permission: protocol.ACLPermission(m.PermissionType),
			}
			if failed := aclError(m.ErrorCode, m.ErrorMessage); failed != nil {
				err = errors.Join(err, fmt.Errorf("%v: %w", rule, failed))
			} else {
				gone = append(gone, rule)
			}
		}
	}
	return gone, err
}

// Verdict says whether somebody may do something.
type Verdict struct {
	Operation string `json:"operation"`
	Resource  string `json:"resource"`
	Allowed   bool   `json:"allowed"`
	Why       string `json:"why" doc:"the ACL or setting that decides"`
}

type Verdicts []Verdict

// CheckACLsWithGroups says for each principal, operation and resource in wanted whether a client at from, whose token
// names these groups, is authorized.
func (c *Client) CheckACLsWithGroups(ctx context.Context, wanted []protocol.ACL, from netip.Addr, groups []string,
) (Verdicts, error) {
	policy, err := policyOf(ctx, c)
	if err != nil {
		return nil, err
	}
	list, err := c.ListACLs(ctx)
	rules := acl.NewRules()
	for _, r := range list {
		rules.Add(r)
	}
	out := Verdicts{}
	for _, w := range wanted {
		by := acl.Client{Principal: w.Principal, Address: from, Groups: acl.NewGroups(groups)}
		if group, ok := strings.CutPrefix(w.Principal, acl.GroupPrefix); ok {
			by.Groups = acl.NewGroups(append([]string{group}, groups...))
		}
		out = append(out, verdictOf(&policy, rules, by, w))
	}
	return out, err
}

// verdictOf says whether the client may do what a rule is about.
func verdictOf(policy *acl.Policy, rules *acl.Rules, by acl.Client, w protocol.ACL) Verdict {
	decide := func(op protocol.ACLOperation) acl.Verdict {
		return policy.DecideWithSubjects(rules, by, acl.Action{Operation: op, Resource: w.Resource, Name: w.Name})
	}
	v, but := decide(w.Operation), ""
	switch {
	case w.Operation == protocol.ACLAll: // which no request asks for: a rule that denies one operation does not decide about it
		for one := protocol.ACLRead; one <= protocol.ACLTwoPhaseCommit && v.Allowed; one++ {
			if its := decide(one); !its.Allowed {
				v = its
			}
		}
	case v.Allowed, w.Resource != protocol.ACLTopic, acl.IsSubject(w.Resource, w.Name):
	case w.Operation == protocol.ACLCreate:
		v = policy.DecideDeed(rules, by, acl.CreateTopic, w.Name)
	case w.Operation == protocol.ACLDelete:
		if v = policy.DecideDeed(rules, by, acl.DeleteTopic, w.Name); v.Allowed {
			but = ", which allows deleting topics but not records"
		}
	}
	return Verdict{w.Operation.String(), ResourceText(w), v.Allowed, v.Why() + but}
}

// policyOf reads what the settings of the brokers say about rights. Where they differ, it allows what any of them does.
func policyOf(ctx context.Context, c *Client) (acl.Policy, error) {
	p := acl.Policy{SuperUsers: map[string]bool{}}
	nodes, err := c.Admin.ListBrokers(ctx)
	if err != nil || len(nodes) == 0 {
		return p, err
	}
	described, err := c.Admin.DescribeBrokerConfigs(ctx, nodes.NodeIDs()...)
	for i, r := range described {
		err = errors.Join(err, r.Err)
		for _, e := range r.Configs {
			if i == 0 && e.Sensitive && (e.Key == "super.users" || e.Key == "allow.everyone.if.no.acl.found") {
				c.warn("the broker hides %s, so the result ignores it", e.Key)
			}
			switch e.Key {
			case "super.users":
				for user := range strings.SplitSeq(e.MaybeValue(), ";") {
					p.SuperUsers[strings.TrimSpace(user)] = true
				}
			case "allow.everyone.if.no.acl.found":
				p.Open = p.Open || strings.EqualFold(strings.TrimSpace(e.MaybeValue()), "true")
			}
		}
	}
	return p, err
}

// PrincipalOf is a user as rules name it.
func PrincipalOf(user string) string {
	kind, name, typed := strings.Cut(user, ":")
	switch {
	case !typed:
		return "User:" + user
	case strings.EqualFold(kind, "User"): // nobody logs in as user:NAME
		return "User:" + name
	}
	return user
}

// resourceWords are the kinds of resources as they are typed.
var resourceWords = map[string]protocol.ACLResource{
	"topic": protocol.ACLTopic, "group": protocol.ACLGroup, "cluster": protocol.ACLCluster, "transaction": protocol.ACLTransaction, "token": protocol.ACLToken, "user": protocol.ACLUser,
}

// ResourceText is the resource of a rule as it is typed.
func ResourceText(a protocol.ACL) string {
	if a.Resource == protocol.ACLCluster {
		return "cluster"
	}
	text := a.Name
	if a.Pattern == protocol.ACLPrefixed {
		text += "*"
	}
	if acl.IsSubject(a.Resource, a.Name) {
		return text
	}
	for word, kind := range resourceWords {
		if kind == a.Resource {
			return word + ":" + text
		}
	}
	return a.Resource.String() + ":" + text
}

// ParseACLs reads USER OPERATION RESOURCE... as rules.
func ParseACLs(args []string, host string, permission protocol.ACLPermission) (out []protocol.ACL, _ error) {
	for word := range strings.SplitSeq(args[1], ",") {
		operation := operationOf(word)
		if operation == 0 {
			return nil, problem.Usage("read, write, create, delete, alter, describe, describe_configs, alter_configs, idempotent_write, cluster_action or all", "no operation %q", word)
		}
		for _, text := range args[2:] {
			r := protocol.ACL{Principal: PrincipalOf(args[0]), Host: host, Operation: operation, Permission: permission, Pattern: protocol.ACLLiteral}
			kind, name, named := strings.Cut(text, ":")
			if strings.EqualFold(kind, "subject") && name != "" {
				kind, name = "topic", acl.SubjectPrefix+strings.TrimPrefix(name, ":.:") // the default context
			}
			r.Resource, r.Name = resourceWords[strings.ToLower(kind)], name
			switch {
			case r.Resource == protocol.ACLCluster && !named:
				r.Name = protocol.ACLClusterName
			case r.Resource == 0 || r.Resource == protocol.ACLCluster || name == "":
				return nil, problem.Usage("cluster, topic:NAME, group:NAME, transaction:NAME, subject:NAME, "+
					"token:NAME or user:NAME", "no resource %q", text)
			case name != "*" && strings.HasSuffix(name, "*"):
				r.Name, r.Pattern = strings.TrimSuffix(name, "*"), protocol.ACLPrefixed
			}
			out = append(out, r)
		}
	}
	return out, nil
}

// operationOf reads the name of an operation; 0 if there is none.
func operationOf(word string) protocol.ACLOperation {
	for o := protocol.ACLAll; o <= protocol.ACLTwoPhaseCommit; o++ {
		if strings.EqualFold(word, o.String()) || strings.EqualFold(strings.ReplaceAll(word, "-", "_"), o.String()) {
			return o
		}
	}
	return 0
}
