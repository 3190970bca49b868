package manifest

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
)

func (p *parser) user(n *node) {
	p.top(n, KindUser, "name", "password", "mechanisms", "iterations")
	u := User{At: n.at, Name: p.requiredName(n, "name", "a User")}
	u.Iterations = p.count(n.get("iterations"), "iterations", 4096, 16384)
	if password := p.required(n, "password", "a User"); password != nil {
		u.Password = p.reference(password, "password")
		if strings.ContainsAny(u.Password.Text, "\r\n") {
			p.fail(password.at, "the password has a line break; it must be one line")
		}
	}
	if strings.HasPrefix(u.Name, "User:") {
		p.warn(n.at, "a user's name is written without User:, so this one's principal is User:%s", u.Name)
	}
	for _, m := range list(n.get("mechanisms")) {
		u.Mechanisms = append(u.Mechanisms, p.word(m, "mechanism", SHA256, SHA512))
	}
	slices.Sort(u.Mechanisms)
	u.Mechanisms = slices.Compact(u.Mechanisms)
	first := p.declare(ID{KindUser, u.Name}, n.at, u.content())
	if first {
		p.out.Users = append(p.out.Users, u)
	}
}

var quotaKeys = []string{
	"producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate",
	"connection_creation_rate",
}

func (p *parser) quota(n *node) {
	p.top(n, KindQuota, "user", "client", "ip", "limits")
	e := Entity{p.name(n.get("user"), "user"), p.name(n.get("client"), "client"), p.name(n.get("ip"), "ip")}
	if e == (Entity{}) || e.IP != "" && e.User+e.Client != "" {
		p.fail(n.at, `a Quota needs user, client, both of them, or ip; "*" is the default`)
	}
	if address, err := netip.ParseAddr(e.IP); err == nil {
		e.IP = address.String()
	}
	p.addQuota(n.at, e, n.get("limits"), quotaKeys)
}

// addQuota reads limits, whose keys are names: quotaKeys, or another spelling of the first of them.
func (p *parser) addQuota(at Pos, e Entity, limits *node, names []string) {
	p.fields(limits, "the limits of a quota", names...)
	q := Quota{at, e, map[string]float64{}}
	for i, name := range names {
		if value, ok := p.number(p.withoutUnit(limits.get(name), quotaKeys[i]), name); ok {
			q.Limits[quotaKeys[i]] = value
			if value <= 0 {
				p.fail(limits.get(name).at, "%s must be greater than 0; remove it for no limit", name)
			}
			if strings.HasSuffix(quotaKeys[i], "byte_rate") && grouped.MatchString(limits.get(name).text) {
				p.fail(limits.get(name).at, "%s must be a whole number without separators", name)
			}
		}
	}
	first := p.declare(ID{KindQuota, e.String()}, at, q.Limits)
	if first {
		p.out.Quotas = append(p.out.Quotas, q)
	}
}

func (p *parser) role(n *node) {
	p.top(n, KindRole, "name", "members", "rules")
	name := strings.TrimPrefix(p.requiredName(n, "name", "a Role"), acl.RolePrefix)
	if n.get("name").str() == acl.RolePrefix || name == "*" {
		p.fail(n.at, "invalid role name %q", n.get("name").str())
	}
	earlier := len(p.out.ACLs)
	for _, item := range list(n.get("members")) {
		member := p.principal(item)
		if member != "" && acl.MembershipProblem(acl.Membership("any", member)) != "" {
			p.fail(item.at, "the member %q is neither User:NAME nor Group:NAME; roles do not nest", member)
		}
		p.out.ACLs = append(p.out.ACLs, ACL{item.at, acl.Membership(name, member)})
	}
	id := ID{KindACL, acl.RolePrefix + name}
	p.out.Implied[id] = true
	if rules := n.get("rules"); rules != nil {
		viaRole := !p.out.Declares(id) || p.out.ViaRole[id]
		p.rules(n.at, id.Name, rules)
		p.out.ViaRole[id] = viaRole
	}
	p.declare(ID{KindRole, name}, n.at, bindingSet(p.out.ACLs[earlier:]))
}

// acl reads the rules of a principal. Several documents may have rules for the same one.
func (p *parser) acl(n *node) {
	p.top(n, KindACL, "principal", "rules")
	p.rules(n.at, p.principal(p.required(n, "principal", "an ACL")), n.get("rules"))
}

func (p *parser) principal(n *node) string {
	text := p.name(n, "a principal")
	kind, name, typed := strings.Cut(text, ":")
	if text != "" && !typed {
		return "User:" + text
	}
	if typed && (kind == "" || name == "") {
		p.fail(n.at, "invalid principal %q; write TYPE:NAME, such as User:alice", text)
	}
	for _, known := range []string{"User", "Group", "Role"} {
		if kind != known && strings.EqualFold(kind, known) {
			p.warn(n.at, "the principal %q matches no client; did you mean %s:%s?", text, known, name)
		}
	}
	return text
}

// resourceFields are the fields of a rule that name resources.
var resourceFields = []struct {
	field, prefix string
	resource      protocol.ACLResource
}{
	{"subject", acl.SubjectPrefix, protocol.ACLTopic}, {"topic", "", protocol.ACLTopic},
	{"group", "", protocol.ACLGroup}, {"transaction", "", protocol.ACLTransaction},
	{"token", "", protocol.ACLToken}, {"user", "", protocol.ACLUser},
}

func (p *parser) rules(at Pos, principal string, rules *node) {
	p.out.Declared[ID{KindACL, principal}] = at
	delete(p.out.ViaRole, ID{KindACL, principal})
	for _, n := range list(rules) {
		p.fields(n, "a rule", "allow", "deny", "topic", "group", "transaction", "subject", "token", "user", "cluster",
			"pattern", "host")
		allow, deny := list(n.get("allow")), list(n.get("deny"))
		if (len(allow) == 0) == (len(deny) == 0) {
			p.fail(n.at, "a rule needs either allow or deny, with operations such as [read, describe]")
			continue
		}
		rule := protocol.ACL{Principal: principal, Host: p.host(n.get("host")), Permission: protocol.ACLAllow}
		if len(deny) > 0 {
			rule.Permission = protocol.ACLDeny
		}
		p.addRules(n.at, p.ruleResources(n, rule), slices.Concat(allow, deny))
	}
}

// ruleResources returns a copy of rule for each resource that n names.
func (p *parser) ruleResources(n *node, rule protocol.ACL) (out []protocol.ACL) {
	pattern := p.word(n.get("pattern"), "pattern", "literal", "prefixed")
	for _, f := range resourceFields {
		for _, item := range list(n.get(f.field)) {
			rule.Resource, rule.Name, rule.Pattern = f.resource, f.prefix+p.name(item, f.field), protocol.ACLLiteral
			star := strings.HasSuffix(item.text, "*")
			switch {
			case pattern == "prefixed" && star:
				p.fail(item.at, "%q would match only names with a *; remove the * or the pattern", item.text)
			case pattern == "prefixed":
				rule.Pattern = protocol.ACLPrefixed
			case pattern == "" && star && item.text != "*":
				rule.Name, rule.Pattern = strings.TrimSuffix(rule.Name, "*"), protocol.ACLPrefixed
			case pattern == "" && star && f.prefix != "": // as troupe acl stores all subjects
				rule.Name, rule.Pattern = f.prefix, protocol.ACLPrefixed
			}
			out = append(out, rule)
		}
	}
	if p.boolean(n.get("cluster"), "cluster") {
		rule.Resource, rule.Name, rule.Pattern = protocol.ACLCluster, protocol.ACLClusterName, protocol.ACLLiteral
		if pattern == "prefixed" && len(out) == 0 {
			rule.Pattern = protocol.ACLPrefixed
		}
		out = append(out, rule)
	}
	if len(out) == 0 {
		p.fail(n.at, "a rule needs a resource: topic, group, transaction, subject, token, user, or cluster: true")
	}
	return out
}

var operations = func() (names []string) {
	for o := protocol.ACLAll; o <= protocol.ACLTwoPhaseCommit; o++ {
		names = append(names, strings.ToLower(o.String()))
	}
	return names
}()

func (p *parser) addRules(at Pos, rules []protocol.ACL, words []*node) {
	var seen []int
	for _, word := range words {
		i := slices.Index(operations, p.word(word, "operation", operations...))
		if i < 0 || slices.Contains(seen, i) {
			continue
		}
		seen = append(seen, i)
		for _, rule := range rules {
			rule.Operation = protocol.ACLAll + protocol.ACLOperation(i)
			p.out.ACLs = append(p.out.ACLs, ACL{at, rule})
		}
	}
}

func (p *parser) host(n *node) string {
	host := cmp.Or(p.name(n, "host"), "*")
	if !IsHost(host) { // Apache Kafka stores it, so an export may have it
		p.warn(n.at, "the host %q matches no client: brokers compare IP addresses", host)
	}
	return host
}

// IsHost reports whether the host of a binding can match a client.
func IsHost(host string) bool {
	_, notAddress := netip.ParseAddr(host)
	_, notNetwork := netip.ParsePrefix(host)
	return host == "*" || notAddress == nil || notNetwork == nil
}
