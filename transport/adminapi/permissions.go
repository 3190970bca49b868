package adminapi

import (
	"context"
	"net/http"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/transport/admin"
)

func permissionRoutes() []route {
	return []route{get("/permissions", "List what the user may do to a resource; nothing is audited", getPermissions)}
}

type permissions struct {
	Type       string   `json:"type"`
	Name       string   `json:"name"`
	Operations []string `json:"operations" nullable:"false" doc:"Those of ACLs in lower case, and delete_topic."`
}

func getPermissions(ctx context.Context, c *caller, in *struct {
	Type string `query:"type" required:"true" enum:"topic,group,cluster,subject"`
	Name string `query:"name" doc:"Without it: on at least one resource of the type."`
}) (permissions, error) {
	var found admin.Permissions
	var err error
	switch in.Type {
	case "topic":
		found, err = c.permissionsOn(ctx, protocol.ACLTopic, in.Name)
	case "group":
		found, err = c.permissionsOn(ctx, protocol.ACLGroup, in.Name)
	case "cluster":
		found, err = c.permissionsOn(ctx, protocol.ACLCluster, protocol.ACLClusterName)
	default:
		found.Operations, err = c.subjectOperations(ctx, in.Name)
	}
	out := permissions{in.Type, in.Name, []string{}}
	for what := protocol.ACLRead; what <= protocol.ACLIdempotentWrite; what++ {
		if found.Operations.Has(what) {
			out.Operations = append(out.Operations, strings.ToLower(what.String()))
		}
	}
	if found.DeleteTopic {
		out.Operations = append(out.Operations, "delete_topic")
	}
	return out, err
}

func (c *caller) permissionsOn(ctx context.Context, of protocol.ACLResource, name string) (admin.Permissions, error) {
	found, err := c.Permissions(ctx, of, name)
	return found[name], err
}

// registryHasACLs reports whether the registry is known to decide by the broker's ACLs for this user.
func (c *caller) registryHasACLs() bool { return c.signedIn() && c.server.config.Registry.Trusted }

func (c *caller) subjectOperations(ctx context.Context, subject string) (acl.Operations, error) {
	const changes = 1<<protocol.ACLWrite | 1<<protocol.ACLDelete | 1<<protocol.ACLAlterConfigs
	found := admin.Permissions{Operations: acl.AllOperations}
	if c.registryHasACLs() {
		var err error
		if found, err = c.permissionsOn(ctx, protocol.ACLTopic, acl.SubjectPrefix+subject); err != nil {
			return 0, err
		}
	}
	err := c.mayChangeRegistry(ctx)
	if err != nil && c.explain(err).Status == http.StatusForbidden {
		return found.Operations &^ changes, nil
	}
	return found.Operations, err
}

// require refuses what the broker would deny, so that viewing a page leaves no denial in the audit trail.
func (c *caller) require(ctx context.Context, what protocol.ACLOperation, of protocol.ACLResource, name string) error {
	if c.May(ctx, what, of, name) {
		return nil
	}
	resource := strings.ToLower(of.String()) + " " + name
	if of == protocol.ACLCluster {
		resource = "the cluster"
	}
	refusal := refuse(http.StatusForbidden, "you need "+what.String()+" on "+resource, askForACL)
	refusal.Code = acl.Denied(of).Name()
	return refusal
}

// onCluster makes a handler require an operation on the cluster.
func onCluster[I, O any](what protocol.ACLOperation, h handler[I, O]) handler[I, O] {
	return func(ctx context.Context, c *caller, in *I) (out O, _ error) {
		if err := c.require(ctx, what, protocol.ACLCluster, protocol.ACLClusterName); err != nil {
			return out, err
		}
		return h(ctx, c, in)
	}
}
