package admin

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/transport/admin/internal/kip430"
	"github.com/troupe-broker/troupe/transport/internal/hedge"
	"github.com/troupe-broker/troupe/transport/internal/tagged"
)

// Permissions is what the principal may do to a resource.
type Permissions struct {
	Operations  acl.Operations
	DeleteTopic bool // which an ACL on the cluster may allow, unlike the deletion of records
}

// Permissions returns the principal's own permissions by name; troupe counts no denial. The names are those of
// acl.Policy.Operations. What Apache Kafka cannot report, such as CREATE on some topic, counts as allowed.
func (c *Client) Permissions(ctx context.Context, of protocol.ACLResource, names ...string,
) (map[string]Permissions, error) {
	out := map[string]Permissions{}
	for chunk := range slices.Chunk(names, tagged.OperationsNamesMax) {
		results, err := hedge.Do(ctx, hedgeDelay, c.config.Timeout,
			func(ctx context.Context) (*[]tagged.OperationsResult, error) { return c.operations(ctx, of, chunk) })
		if err != nil {
			return nil, err
		}
		if results == nil {
			reported, err := c.reportedOperations(ctx, of, names)
			for name, operations := range reported {
				out[name] = Permissions{operations, of == protocol.ACLTopic && operations.Has(protocol.ACLDelete)}
			}
			return out, err
		}
		for i, name := range chunk {
			out[name] = Permissions((*results)[i])
		}
	}
	return out, nil
}

// reportedOperations uses KIP-430. Apache Kafka logs a denial whenever a principal without DESCRIBE on the cluster asks
// for its operations there, so that result is kept for a while.
func (c *Client) reportedOperations(ctx context.Context, of protocol.ACLResource, names []string,
) (map[string]acl.Operations, error) {
	const keptFor = 5 * time.Minute
	cluster, now := of == protocol.ACLCluster, c.config.Now()
	if at := c.clusterDenied.Load(); cluster && at != nil && now.Sub(*at) < keptFor {
		return map[string]acl.Operations{protocol.ACLClusterName: 0}, nil
	}
	reported, err := kip430.Operations(ctx, c, of, names)
	if operations, ok := reported[protocol.ACLClusterName]; cluster && ok && operations == 0 {
		c.clusterDenied.Store(&now)
	}
	return reported, err
}

// operations returns nil if the broker does not know the tagged field.
func (c *Client) operations(ctx context.Context, of protocol.ACLResource, names []string,
) (*[]tagged.OperationsResult, error) {
	req := kmsg.NewPtrDescribeClusterRequest()
	tagged.OperationsRequest.Set(&req.UnknownTags, tagged.OperationsQuery{Of: of, Names: names})
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return nil, err
	}
	results, err := tagged.OperationsResponse.Get(&resp.UnknownTags)
	if results != nil && len(*results) != len(names) {
		return nil, errors.New("the broker reported the permissions of other resources")
	}
	return results, errors.Join(err, kerr.ErrorForCode(resp.ErrorCode))
}

// permissionCache holds the permissions that one view of a Client has seen.
type permissionCache struct {
	mu    sync.Mutex
	known map[protocol.ACLResource]map[string]Permissions
}

// AvoidingDenials returns a client that shares c's connections, and leaves out optional details that the principal may
// not read instead of requesting them: brokers audit a denial and show it in diagnoses. The client remembers
// permissions, so use it for one operation only.
func (c *Client) AvoidingDenials() *Client {
	view := *c
	view.permissions = &permissionCache{known: map[protocol.ACLResource]map[string]Permissions{}}
	return &view
}

// Permitted returns the names on which to attempt an operation: all, unless the client avoids denials and knows that
// some would be denied.
func (c *Client) Permitted(ctx context.Context, what protocol.ACLOperation, of protocol.ACLResource, names ...string,
) []string {
	cache := c.permissions
	if cache == nil {
		return names
	}
	cache.mu.Lock()
	defer cache.mu.Unlock()
	if cache.known[of] == nil {
		cache.known[of] = map[string]Permissions{}
	}
	known := cache.known[of]
	unseen := slices.DeleteFunc(slices.Clone(names), func(name string) bool { _, seen := known[name]; return seen })
	ctx, cancel := context.WithTimeout(ctx, probeWait)
	defer cancel()
	if found, err := c.Permissions(ctx, of, unseen...); err == nil { // otherwise the attempt itself will tell
		maps.Copy(known, found)
	}
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		p, seen := known[name]
		return seen && !p.Operations.Has(what)
	})
}

// May is Permitted for one resource.
func (c *Client) May(ctx context.Context, what protocol.ACLOperation, of protocol.ACLResource, name string) bool {
	return len(c.Permitted(ctx, what, of, name)) > 0
}

// MayOnCluster is May for the cluster.
func (c *Client) MayOnCluster(ctx context.Context, what protocol.ACLOperation) bool {
	return c.May(ctx, what, protocol.ACLCluster, protocol.ACLClusterName)
}

// forbiddenTopics is the complement of Permitted.
func (c *Client) forbiddenTopics(ctx context.Context, what protocol.ACLOperation, topics []string) map[string]bool {
	out := map[string]bool{}
	for _, topic := range topics {
		out[topic] = true
	}
	for _, topic := range c.Permitted(ctx, what, protocol.ACLTopic, topics...) {
		delete(out, topic)
	}
	return out
}
