package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
)

const aclArguments = "\n\nUSER is a name, or * for everybody; OPERATION is one like read, write, describe or all, or several with commas between them. RESOURCE is cluster, or\n" +
	"topic:NAME, group:NAME, transaction:NAME, token:NAME or user:NAME; a NAME that ends in * stands for all that begin so."

func (a *app) acl() *cobra.Command {
	c := noun("acl", "Say who may do what, where brokers have an authorizer", a.aclList(), a.aclAdd(protocol.ACLAllow), a.aclAdd(protocol.ACLDeny), a.aclRemove(), a.aclCheck())
	c.Aliases = []string{"acls"}
	return c
}

// aclRow is one rule.
type aclRow struct {
	Permission string `json:"permission" doc:"ALLOW or DENY; DENY wins"`
	Principal  string `json:"principal" doc:"type:name; User:* is everybody"`
	Host       string `json:"host" doc:"an address, a network, or * for any"`
	Operation  string `json:"operation"`
	Resource   string `json:"resource" doc:"kind:name; a name that ends in * stands for all that begin so"`
}

type aclRows []aclRow

func (rows aclRows) table() [][]string {
	out := [][]string{{"PERMISSION", "PRINCIPAL", "HOST", "OPERATION", "RESOURCE"}}
	for _, r := range rows {
		out = append(out, []string{r.Permission, r.Principal, r.Host, r.Operation, r.Resource})
	}
	return out
}

func rowsOf(rules []protocol.ACL) aclRows {
	out := aclRows{}
	for _, r := range rules {
		out = append(out, aclRow{r.Permission.String(), r.Principal, r.Host, r.Operation.String(), resourceText(r)})
	}
	return out
}

func (a *app) aclList() *cobra.Command {
	cmd := &cobra.Command{
		Use: "list [USER]", Aliases: []string{"ls"}, Short: "List the rules, or those about one user", Args: argCount(0, 1, "the name of one user, or none"),
	}
	return prints(a, cmd, func(ctx context.Context, args []string) (aclRows, error) {
		return withClient(a, ctx, func(ctx context.Context, c *client) (aclRows, error) {
			rules, err := listACLs(ctx, c)
			if len(args) > 0 {
				rules = slices.DeleteFunc(rules, func(r protocol.ACL) bool { return r.Principal != principalOf(args[0]) })
			}
			return rowsOf(rules), err
		})
	})
}

func listACLs(ctx context.Context, c *client) (out []protocol.ACL, _ error) {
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
		return cmp.Or(cmp.Compare(resourceText(x), resourceText(y)), cmp.Compare(x.String(), y.String()))
	})
	return out, nil
}

// aclError is what an answer about rules says, with what to do where nobody heeds them.
func aclError(code int16, message *string) error {
	err := kerr.ErrorForCode(code)
	if errors.Is(err, kerr.SecurityDisabled) {
		return &problem{what: "the brokers have no authorizer, so that everybody may do everything", next: "start them with authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer and super.users=User:NAME", cause: err}
	}
	if err != nil && message != nil && *message != "" {
		return &detailed{err, *message}
	}
	return err
}

func (a *app) aclAdd(permission protocol.ACLPermission) *cobra.Command {
	verb := strings.ToLower(permission.String())
	cmd := &cobra.Command{
		Use: verb + " USER OPERATION RESOURCE...", Short: "Add rules that " + verb + " something", Args: argCount(3, -1, "a user, an operation and resources"),
		Long:    "Add rules that " + verb + " a user to do something." + aclArguments,
		Example: "  troupe acl " + verb + " alice read topic:orders-* group:billing\n  troupe acl " + verb + " '*' describe cluster",
	}
	host := cmd.Flags().String("host", "*", "only from this address or network, such as 10.0.0.0/8")
	return prints(a, cmd, func(ctx context.Context, args []string) (aclRows, error) {
		rules, err := rulesOf(args, *host, permission)
		if err != nil {
			return nil, err
		}
		a.sayIfNoUser(args[0])
		return withClient(a, ctx, func(ctx context.Context, c *client) (aclRows, error) {
			return createACLs(ctx, c, rules)
		})
	})
}

// createACLs creates ACLs, and returns those that were created.
func createACLs(ctx context.Context, c *client, rules []protocol.ACL) (aclRows, error) {
	req := kmsg.NewPtrCreateACLsRequest()
	for _, r := range rules {
		req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: kmsg.ACLResourceType(r.Resource), ResourceName: r.Name, ResourcePatternType: kmsg.ACLResourcePatternType(r.Pattern),
			Principal: r.Principal, Host: r.Host, Operation: kmsg.ACLOperation(r.Operation), PermissionType: kmsg.ACLPermissionType(r.Permission),
		})
	}
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return nil, err
	}
	var added []protocol.ACL
	for i, r := range resp.Results {
		if failed := aclError(r.ErrorCode, r.ErrorMessage); failed != nil {
			err = errors.Join(err, fmt.Errorf("%v: %w", rules[i], failed))
		} else {
			added = append(added, rules[i])
		}
	}
	if len(added) == 0 {
		return nil, err
	}
	return rowsOf(added), err
}

func (a *app) aclRemove() *cobra.Command {
	cmd := &cobra.Command{
		Use: "remove USER OPERATION RESOURCE...", Aliases: []string{"rm"}, Short: "Take rules away, whatever they allow or deny", Args: argCount(3, -1, "a user, an operation and resources"),
		Long:    "Take rules away that are about this user, operation and resource, from whatever host. What is gone is printed." + aclArguments,
		Example: "  troupe acl remove alice read topic:orders-*",
	}
	dry := cmd.Flags().Bool("dry-run", false, "show what would be taken away and take nothing")
	return prints(a, cmd, func(ctx context.Context, args []string) (aclRows, error) {
		rules, err := rulesOf(args, "*", protocol.ACLAnyPermission)
		if err != nil {
			return nil, err
		}
		if *dry {
			a.say(dryRunNote)
		}
		return withClient(a, ctx, func(ctx context.Context, c *client) (aclRows, error) { return removeACLs(ctx, c, rules, *dry) })
	})
}

// removeACLs takes rules away. A literal name that ends in *, as other tools make them, is listed like a prefix: it is meant where no prefix is there.
func removeACLs(ctx context.Context, c *client, rules []protocol.ACL, dry bool) (aclRows, error) {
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
		err = &problem{what: "there is no such rule", next: "troupe acl list"}
	}
	return rowsOf(gone), err
}

// sameSubject reports whether two rules differ in nothing but host and permission.
func sameSubject(x, y protocol.ACL) bool {
	x.Host, x.Permission = y.Host, y.Permission
	return x == y
}

// findACLs is what deleteACLs would return.
func findACLs(ctx context.Context, c *client, rules []protocol.ACL) ([]protocol.ACL, error) {
	all, err := listACLs(ctx, c)
	return slices.DeleteFunc(all, func(one protocol.ACL) bool {
		return !slices.ContainsFunc(rules, func(r protocol.ACL) bool { return sameSubject(r, one) })
	}), err
}

// deleteACLs deletes the rules that have the same subject as one of these, and returns them.
func deleteACLs(ctx context.Context, c *client, rules []protocol.ACL) ([]protocol.ACL, error) {
	req := kmsg.NewPtrDeleteACLsRequest()
	for _, r := range rules {
		req.Filters = append(req.Filters, kmsg.DeleteACLsRequestFilter{
			ResourceType: kmsg.ACLResourceType(r.Resource), ResourceName: &r.Name, ResourcePatternType: kmsg.ACLResourcePatternType(r.Pattern),
			Principal: &r.Principal, Operation: kmsg.ACLOperation(r.Operation), PermissionType: kmsg.ACLPermissionTypeAny,
		})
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

// verdictRow says whether somebody may do something.
type verdictRow struct {
	Operation string `json:"operation"`
	Resource  string `json:"resource"`
	Allowed   bool   `json:"allowed"`
	Why       string `json:"why" doc:"the rule that decides, or what decides without one"`
}

type verdictRows []verdictRow

func (rows verdictRows) table() [][]string {
	out := [][]string{{"OPERATION", "RESOURCE", "ALLOWED", "WHY"}}
	for _, r := range rows {
		out = append(out, []string{r.Operation, r.Resource, map[bool]string{true: "yes", false: "no"}[r.Allowed], r.Why})
	}
	return out
}

func (a *app) aclCheck() *cobra.Command {
	cmd := &cobra.Command{
		Use: "check USER OPERATION RESOURCE...", Short: "Say whether a user may do something, and which rule says so", Args: argCount(3, -1, "a user, an operation and resources"),
		Long:    "Say whether a user may do something, and why, by the rules and settings of the brokers as they are." + aclArguments + " That is for rules: a check takes whole names.",
		Example: "  troupe acl check alice write topic:orders --host 10.1.2.3",
	}
	host := cmd.Flags().String("host", "127.0.0.1", "the address that the user comes from")
	return prints(a, cmd, func(ctx context.Context, args []string) (verdictRows, error) {
		wanted, err := rulesOf(args, "*", protocol.ACLAllow)
		if err != nil {
			return nil, err
		}
		if at := slices.IndexFunc(args[2:], func(text string) bool { return strings.HasSuffix(text, "*") }); at >= 0 {
			return nil, usage("whole names; 'troupe acl list' shows the rules", "%q stands for many, and the answer may be another for each", args[2+at])
		}
		from, err := netip.ParseAddr(*host)
		if err != nil {
			return nil, usage("--host ADDRESS", "%q is not an address", *host)
		}
		a.sayIfNoUser(args[0])
		return withClient(a, ctx, func(ctx context.Context, c *client) (verdictRows, error) {
			return checkACLs(ctx, c, wanted, from)
		})
	})
}

// checkACLs says for each principal, operation and resource in wanted whether a client at from is authorized.
func checkACLs(ctx context.Context, c *client, wanted []protocol.ACL, from netip.Addr) (verdictRows, error) {
	policy, err := policyOf(ctx, c)
	if err != nil {
		return nil, err
	}
	list, err := listACLs(ctx, c)
	rules := acl.NewRules()
	for _, r := range list {
		rules.Add(r)
	}
	out := verdictRows{}
	for _, w := range wanted {
		out = append(out, verdictOf(&policy, rules, acl.Client{Principal: w.Principal, Address: from}, w))
	}
	return out, err
}

// verdictOf says whether the client may do what a rule is about.
func verdictOf(policy *acl.Policy, rules *acl.Rules, by acl.Client, w protocol.ACL) verdictRow {
	v, but := policy.Decide(rules, by, acl.Action{Operation: w.Operation, Resource: w.Resource, Name: w.Name}), ""
	switch {
	case w.Operation == protocol.ACLAll: // which no request asks for: a rule that denies one operation does not decide about it
		for one := protocol.ACLRead; one <= protocol.ACLTwoPhaseCommit && v.Allowed; one++ {
			if its := policy.Decide(rules, by, acl.Action{Operation: one, Resource: w.Resource, Name: w.Name}); !its.Allowed {
				v = its
			}
		}
	case v.Allowed, w.Resource != protocol.ACLTopic:
	case w.Operation == protocol.ACLCreate:
		v = policy.DecideDeed(rules, by, acl.CreateTopic, w.Name)
	case w.Operation == protocol.ACLDelete:
		if v = policy.DecideDeed(rules, by, acl.DeleteTopic, w.Name); v.Allowed {
			but = ", which deletes topics and trims none"
		}
	}
	return verdictRow{w.Operation.String(), resourceText(w), v.Allowed, v.Why() + but}
}

// policyOf reads what the settings of a broker say about rights.
func policyOf(ctx context.Context, c *client) (acl.Policy, error) {
	p := acl.Policy{SuperUsers: map[string]bool{}}
	nodes, err := c.admin.ListBrokers(ctx)
	if err != nil || len(nodes) == 0 {
		return p, err
	}
	described, err := c.admin.DescribeBrokerConfigs(ctx, nodes[0].NodeID)
	for _, r := range described {
		err = errors.Join(err, r.Err)
		for _, e := range r.Configs {
			switch e.Key {
			case "super.users":
				for user := range strings.SplitSeq(e.MaybeValue(), ";") {
					p.SuperUsers[strings.TrimSpace(user)] = true
				}
			case "allow.everyone.if.no.acl.found":
				p.Open = strings.EqualFold(strings.TrimSpace(e.MaybeValue()), "true")
			}
		}
	}
	return p, err
}

// principalOf is a user as rules name it.
func principalOf(user string) string {
	kind, name, typed := strings.Cut(user, ":")
	switch {
	case !typed:
		return "User:" + user
	case strings.EqualFold(kind, "User"): // nobody logs in as user:NAME
		return "User:" + name
	}
	return user
}

// sayIfNoUser warns of a name whose beginning is taken for a type. It is no error: Apache Kafka may have such principals.
func (a *app) sayIfNoUser(user string) {
	if kind, _, _ := strings.Cut(principalOf(user), ":"); kind != "User" {
		a.say("%s is a principal of the type %q, and clients of troupe are all of the type User: the user of that name is User:%[1]s", user, kind)
	}
}

// resourceWords are the kinds of resources as they are typed.
var resourceWords = map[string]protocol.ACLResource{
	"topic": protocol.ACLTopic, "group": protocol.ACLGroup, "cluster": protocol.ACLCluster, "transaction": protocol.ACLTransaction, "token": protocol.ACLToken, "user": protocol.ACLUser,
}

// resourceText is the resource of a rule as it is typed.
func resourceText(a protocol.ACL) string {
	if a.Resource == protocol.ACLCluster {
		return "cluster"
	}
	text := a.Name
	if a.Pattern == protocol.ACLPrefixed {
		text += "*"
	}
	for word, kind := range resourceWords {
		if kind == a.Resource {
			return word + ":" + text
		}
	}
	return a.Resource.String() + ":" + text
}

// rulesOf reads USER OPERATION RESOURCE... as rules.
func rulesOf(args []string, host string, permission protocol.ACLPermission) (out []protocol.ACL, _ error) {
	for word := range strings.SplitSeq(args[1], ",") {
		operation := operationOf(word)
		if operation == 0 {
			return nil, usage("read, write, create, delete, alter, describe, describe_configs, alter_configs, idempotent_write, cluster_action or all", "no operation %q", word)
		}
		for _, text := range args[2:] {
			r := protocol.ACL{Principal: principalOf(args[0]), Host: host, Operation: operation, Permission: permission, Pattern: protocol.ACLLiteral}
			kind, name, named := strings.Cut(text, ":")
			r.Resource, r.Name = resourceWords[strings.ToLower(kind)], name
			switch {
			case r.Resource == protocol.ACLCluster && !named:
				r.Name = protocol.ACLClusterName
			case r.Resource == 0 || r.Resource == protocol.ACLCluster || name == "":
				return nil, usage("cluster, topic:NAME, group:NAME, transaction:NAME, token:NAME or user:NAME", "no resource %q", text)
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
