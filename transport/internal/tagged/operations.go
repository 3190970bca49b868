package tagged

import (
	"fmt"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
)

// The response has the client's own permissions on each name of the query.
const (
	OperationsRequest  Field[OperationsQuery]    = 10_028
	OperationsResponse Field[[]OperationsResult] = 10_028
)

// OperationsNamesMax bounds the names of a query.
const OperationsNamesMax = 1000

// OperationsQuery names resources of one kind, as for acl.Policy.Operations.
type OperationsQuery struct {
	Of    protocol.ACLResource
	Names []string
}

// Check validates the query. A name that stands for any resource costs a pass over all ACLs, so it must be alone.
func (q OperationsQuery) Check() error {
	if len(q.Names) > OperationsNamesMax {
		return fmt.Errorf("a request for authorized operations has at most %d names", OperationsNamesMax)
	}
	for _, name := range q.Names {
		if len(q.Names) > 1 && (name == "" || name == acl.SubjectPrefix) {
			return fmt.Errorf("the name %q cannot be combined with others", name)
		}
	}
	return nil
}

// OperationsResult is what the client may do to one resource.
type OperationsResult struct {
	Operations  acl.Operations
	DeleteTopic bool `json:",omitempty"` // which an ACL on the cluster may allow, unlike the deletion of records
}
