package diagnose

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/cluster/condition"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// unknownPrefix starts the detail of a check that has no result. Its status is warn, so the cluster is not healthy.
const unknownPrefix = "unknown: "

// unknown notes a check whose request has failed.
func (h *Report) unknown(check, what string, err error) {
	h.report(incomplete(condition.Subject{Kind: condition.Cluster}, check, what, err))
}

// unknownOn is unknown for a request to one node.
func (h *Report) unknownOn(node int32, check, what string, err error) {
	h.report(incomplete(condition.NodeSubject(node), check, what, err))
}

func incomplete(subject condition.Subject, check, what string, err error) condition.Found {
	p := problem.Explain(problem.ShardError(err))
	f := condition.CheckIncomplete.On("", unknownPrefix+what+": "+cause(err))
	f.Check, f.Subject = check, subject
	if p.Next != "" && !problem.IsTimeout(err) {
		f.Next = p.Next
	}
	return f
}

// cause is an error on one line, in an operator's words.
func cause(err error) string {
	text := problem.Explain(problem.ShardError(err)).Error()
	return strings.NewReplacer("\n", "; ", context.DeadlineExceeded.Error(), "no response in time").Replace(text)
}

// distrustMetadata turns the passed checks of partitions into unknown ones: without a controller, the metadata does not
// record failures.
func (h *Report) distrustMetadata() {
	for i := range h.Findings {
		f := &h.Findings[i]
		if f.Status == StatusOK && slices.Contains([]string{"leaders", "writes", "replicas"}, f.Check) {
			f.Status, f.Detail = StatusWarn, unknownPrefix+"without an active controller the metadata may be stale"
			f.Condition, f.Subject = condition.CheckIncomplete.Name, string(condition.Cluster)
		}
	}
}

// describeLogDirs asks each node that is not gone for its log directories, and notes those that do not tell.
func (h *Report) describeLogDirs(ctx context.Context, c *admin.Client, nodes admin.Nodes, gone []int32,
) (described kadm.DescribedAllLogDirs, complete bool) {
	dirs, errs := make([]kadm.DescribedLogDirs, len(nodes)), make([]error, len(nodes))
	var wait sync.WaitGroup
	for i, n := range nodes {
		if !slices.Contains(gone, n.ID) {
			wait.Go(func() {
				dirs[i], errs[i] = c.Admin.DescribeBrokerLogDirs(ctx, n.ID, nil)
				if errs[i] == nil && len(dirs[i]) == 0 {
					errs[i] = errors.New("the response lists none")
				}
			})
		}
	}
	wait.Wait()
	described, complete = kadm.DescribedAllLogDirs{}, true
	for i, n := range nodes {
		switch err := errs[i]; {
		case errors.Is(err, kerr.ClusterAuthorizationFailed) || err != nil && problem.IsUnsupported(err):
			h.skip("disks", fmt.Sprintf("node %d was not checked: %v", n.ID, problem.Explain(err)), "")
		case err != nil:
			h.unknownOn(n.ID, "disks", fmt.Sprintf("cannot describe the log directories of node %d", n.ID), err)
		case dirs[i] != nil:
			described[n.ID] = dirs[i]
		}
		complete = complete && errs[i] == nil
	}
	return described, complete
}
