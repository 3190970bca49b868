package adminapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

func securityRoutes() []route {
	return []route{
		get("/users", "List SCRAM credentials", onCluster(protocol.ACLDescribe, listUsers)),
		post("/users", "Create a user or replace its password", createUser),
		del("/users/{name}", "Delete all SCRAM credentials of a user", deleteUser),
		get("/acls", "List ACLs", onCluster(protocol.ACLDescribe, listACLs)),
		post("/acls", "Create ACLs", createACLs),
		del("/acls", "Remove ACLs, both allow and deny, for all hosts", removeACLs),
		get("/acls/check", "Check whether a user is authorized, and by which ACL",
			onCluster(protocol.ACLDescribe, checkACLs)),
		get("/quotas", "List quotas", onCluster(protocol.ACLDescribeConfigs, listQuotas)),
		put("/quotas", "Set a quota", setQuota),
		del("/quotas", "Remove a quota", removeQuota),
	}
}

func listUsers(ctx context.Context, c *caller, in *Paging) (out page[admin.User], _ error) {
	users, err := c.ListUsers(ctx)
	if err != nil {
		return out, err
	}
	return paginate(*in, users, func(u admin.User) string { return u.User }, nil)
}

type newUser struct {
	Name       string   `json:"name" minLength:"1"`
	Password   string   `json:"password" minLength:"1"`
	Mechanisms []string `json:"mechanisms,omitempty" doc:"Default: those of the replaced user, or SCRAM-SHA-256."`
	Replace    bool     `json:"replace,omitempty"`
}

func createUser(ctx context.Context, c *caller, in *struct{ Body newUser }) (admin.Users, error) {
	u := in.Body
	mechanisms, err := admin.ParseSCRAMMechanisms(u.Mechanisms)
	if err != nil {
		return nil, err
	}
	options := admin.UserOptions{Password: u.Password, Mechanisms: mechanisms, Replace: u.Replace}
	return c.CreateUser(ctx, u.Name, options)
}

type userDeletion struct {
	Mechanisms []string `json:"mechanisms"`
	ACLs       int      `json:"acls" doc:"ALLOW rules and role memberships that are deleted too"`
}

func deleteUser(ctx context.Context, c *caller, in *struct {
	Destructive
	Name string `path:"name"`
}) (out userDeletion, _ error) {
	plan, err := c.PlanDeleteUsers(ctx, []string{in.Name}, nil)
	for _, credential := range plan {
		out.Mechanisms = append(out.Mechanisms, credential.Mechanism.String())
	}
	if err != nil {
		return out, err
	}
	grants, err := c.PlanDeleteGrants(ctx, in.Name)
	out.ACLs = len(grants)
	if err == nil && !in.DryRun {
		_, err = c.DeleteUsers(ctx, plan)
	}
	if err == nil && !in.DryRun {
		_, err = c.DeleteGrants(ctx, grants)
	}
	return out, err
}

func listACLs(ctx context.Context, c *caller, in *Paging) (out page[admin.ACL], _ error) {
	rules, err := c.ListACLs(ctx)
	if errors.Is(err, kerr.SecurityDisabled) {
		return page[admin.ACL]{Items: admin.ACLs{}, Missing: []string{err.Error()}}, nil
	} else if err != nil {
		return out, err
	}
	text := func(a admin.ACL) string { return fmt.Sprintln(a.Principal, a.Resource, a.Operation, a.Permission) }
	return paginate(*in, admin.FormatACLs(rules), text, columns[admin.ACL]{
		"resource": by(func(a admin.ACL) string { return a.Resource }),
	})
}

// Access is embedded in the input of ACL routes. It is exported because huma skips unexported fields.
type Access struct {
	Principal string `query:"principal" json:"principal" required:"true" minLength:"1" doc:"NAME or TYPE:NAME."`
	Operation string `query:"operation" json:"operation" required:"true" doc:"Such as read, or read,write."`
	Resource  string `query:"resource" json:"resource" required:"true" doc:"cluster, KIND:NAME or KIND:PREFIX*."`
}

func (a Access) rules(host string, permission protocol.ACLPermission) ([]protocol.ACL, error) {
	return admin.ParseACLs([]string{a.Principal, a.Operation, a.Resource}, host, permission)
}

type newACL struct {
	Access
	Permission string `json:"permission" enum:"ALLOW,DENY"`
	Host       string `json:"host,omitempty" doc:"An address or a network. Default: any."`
}

func createACLs(ctx context.Context, c *caller, in *struct{ Body newACL }) (admin.ACLs, error) {
	permission := protocol.ACLDeny
	if in.Body.Permission == "ALLOW" {
		permission = protocol.ACLAllow
	}
	rules, err := in.Body.rules(cmp.Or(in.Body.Host, "*"), permission)
	if err != nil {
		return nil, err
	}
	return c.CreateACLs(ctx, rules)
}

func removeACLs(ctx context.Context, c *caller, in *struct {
	Destructive
	Access
}) (admin.ACLs, error) {
	rules, err := in.rules("*", protocol.ACLAllow)
	if err != nil {
		return nil, err
	}
	return c.RemoveACLs(ctx, rules, in.DryRun)
}

func checkACLs(ctx context.Context, c *caller, in *struct {
	Access
	Host   string   `query:"host" default:"127.0.0.1" doc:"The client's address."`
	Groups []string `query:"group,explode" doc:"A group in the client's token; may be repeated."`
}) (admin.Verdicts, error) {
	from, err := netip.ParseAddr(in.Host)
	if err != nil {
		return nil, problem.Usage("", "%q is not an IP address", in.Host)
	}
	if strings.HasSuffix(in.Resource, "*") {
		return nil, problem.Usage("name one resource", "cannot check the pattern %q", in.Resource)
	}
	rules, err := in.rules("*", protocol.ACLAllow)
	if err != nil {
		return nil, err
	}
	return c.CheckACLsWithGroups(ctx, rules, from, in.Groups)
}

func listQuotas(ctx context.Context, c *caller, in *Paging) (out page[admin.Quota], _ error) {
	quotas, err := c.ListQuotas(ctx, nil, false)
	if err != nil {
		return out, err
	}
	return paginate(*in, quotas, func(q admin.Quota) string { return q.Whom + " " + q.Quota }, nil)
}

func quotaEntity(parts []string) (kadm.ClientQuotaEntity, error) {
	entity, rest, err := admin.ParseQuotaEntity(parts)
	if err == nil && (len(rest) > 0 || len(entity) == 0) {
		err = problem.Usage("user:NAME, client:ID, both, or ip:ADDRESS", "a quota needs a user, client or address")
	}
	return entity, err
}

type newQuota struct {
	Entity []string `json:"entity" doc:"user:NAME, client:ID, both, or ip:ADDRESS; the name * is the default."`
	Quota  string   `json:"quota"`
	Value  float64  `json:"value" exclusiveMinimum:"0"`
}

func setQuota(ctx context.Context, c *caller, in *struct{ Body newQuota }) (admin.Quota, error) {
	q := in.Body
	entity, err := quotaEntity(q.Entity)
	if err == nil {
		err = c.AlterQuotas(ctx, entity, []kadm.AlterClientQuotaOp{{Key: q.Quota, Value: q.Value}})
	}
	return admin.Quota{Whom: admin.FormatQuotaEntity(entity), Quota: q.Quota, Value: q.Value}, err
}

func removeQuota(ctx context.Context, c *caller, in *struct {
	Destructive
	Entity []string `query:"entity,explode" required:"true"`
	Quota  string   `query:"quota" required:"true"`
}) (admin.Quotas, error) {
	entity, err := quotaEntity(in.Entity)
	if err != nil {
		return nil, err
	}
	return c.RemoveQuotas(ctx, entity, []string{in.Quota}, in.DryRun)
}
