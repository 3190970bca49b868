package admin

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// Role is a named set of users and groups. It exists as long as it has a member or an ACL names it.
type Role struct {
	Name    string   `json:"name"`
	Members []string `json:"members" doc:"User: and Group: principals"`
	ACLs    int      `json:"acls" doc:"how many ACLs name the role"`
}

// Roles is a list of roles, sorted by name.
type Roles []Role

// RolesOf returns the roles that the ACLs define or name.
func RolesOf(rules []protocol.ACL) Roles {
	byName := map[string]Role{}
	for _, a := range rules {
		if name, ok := acl.MemberOf(a); ok {
			r := byName[name]
			byName[name] = Role{name, append(r.Members, a.Principal), r.ACLs}
		} else if name, ok := strings.CutPrefix(a.Principal, acl.RolePrefix); ok && name != "*" {
			r := byName[name]
			byName[name] = Role{name, r.Members, r.ACLs + 1}
		}
	}
	out := Roles{}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		r := byName[name]
		r.Members = append([]string{}, slices.Sorted(slices.Values(r.Members))...)
		out = append(out, r)
	}
	return out
}

// ParseMemberships returns the ACLs that make users or groups members of a role.
func ParseMemberships(role string, members []string) (out []protocol.ACL, _ error) {
	for _, member := range members {
		a := acl.Membership(strings.TrimPrefix(role, acl.RolePrefix), PrincipalOf(member))
		if why := acl.MembershipProblem(a); why != "" {
			return nil, problem.Usage("ROLE, then members such as alice, User:alice or Group:sales",
				"cannot use %q as a member of role %q: %s", member, role, why)
		}
		out = append(out, a)
	}
	return out, nil
}

// CheckRoles returns an error if the cluster would store role memberships without enforcing them.
func (c *Client) CheckRoles(ctx context.Context) error {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "troupe", SoftwareVersion(c.config.Version)
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	for _, f := range resp.SupportedFeatures {
		if f.Name == image.LevelFeature {
			return nil
		}
	}
	return &problem.Error{
		What: "this cluster does not enforce roles", Why: "it is not troupe",
		Next: "name users in the ACLs instead",
	}
}

// HasGroupsClaim reports whether a broker takes groups from OAuth tokens.
func (c *Client) HasGroupsClaim(ctx context.Context) (bool, error) {
	nodes, err := c.Admin.ListBrokers(ctx)
	if err != nil {
		return false, err
	}
	described, err := c.Admin.DescribeBrokerConfigs(ctx, nodes.NodeIDs()...)
	for _, r := range described {
		if r.Err != nil {
			return false, r.Err
		}
		for _, e := range r.Configs {
			if strings.HasSuffix(e.Key, "sasl.oauthbearer.groups.claim.name") && (e.Sensitive || e.MaybeValue() != "") {
				return true, nil
			}
		}
	}
	return false, err
}
