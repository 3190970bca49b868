package health

import (
	"context"
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/cluster/condition"
	"github.com/troupe-broker/troupe/cluster/config"
)

// auditWriteMax is how long a write of the audit log may take.
const auditWriteMax = 10 * time.Second

func (s *Sources) readiness(context.Context) []condition.Found {
	err := s.Ready()
	if err == nil {
		return nil
	}
	return []condition.Found{condition.NodeNotReady.OnNode(s.node(), s.nodeName()+" is not ready: "+err.Error())}
}

func (s *Sources) services(context.Context) []condition.Found {
	if s.Services == nil {
		return nil
	}
	return s.Services(s.NodeID)
}

// objectStore finds a store that hangs. Tiered storage and the backup report only requests that have failed.
func (s *Sources) objectStore(context.Context) []condition.Found {
	age := s.StoreOverdue()
	if age == 0 {
		return nil
	}
	f := condition.ObjectStoreHangs.OnNode(s.node(), fmt.Sprintf(
		"the object store has not responded to a request of %s for %s", s.nodeName(), age.Round(time.Second)))
	for t := range s.Cluster.Image().EachTopic {
		if config.IsTiered(t.Config) {
			f.Affects = append(f.Affects, condition.Subject{Kind: condition.Topic, Name: t.Name})
		}
	}
	return []condition.Found{f}
}

func (s *Sources) tracing(context.Context) []condition.Found {
	if s.Traces == nil || !s.Traces.Failing() {
		return nil
	}
	return []condition.Found{condition.TracesDropped.OnNode(s.node(), s.nodeName()+" cannot send to tracing.endpoint")}
}

// registry reads the state as a request to the schema registry would.
func (s *Sources) registry(ctx context.Context) []condition.Found {
	if s.Schemas == nil {
		return nil
	}
	_, err := s.Schemas.Sync(ctx)
	if err == nil {
		return nil
	}
	cause := err.Error()
	if ctx.Err() != nil {
		cause = "no response from its leader within " + probeWait.String()
	}
	f := condition.RegistryUnavailable.OnNode(s.node(), s.nodeName()+" cannot read _schemas: "+cause)
	return []condition.Found{f.Affecting(condition.Topic, "_schemas")}
}

func (s *Sources) auditLog(ctx context.Context) (out []condition.Found) {
	if s.Auditor.IsZero() {
		return nil
	}
	if fault := s.auditFault(ctx, s.Auditor); fault != "" {
		out = append(out, condition.AuditLogFails.OnNode(s.node(), s.nodeName()+" cannot write its audit log: "+fault))
	}
	copier := s.AuditCopier()
	if copier == nil {
		return out
	}
	if fault := s.auditFault(ctx, *copier); fault != "" {
		f := condition.AuditCopyFails.OnNode(s.node(), s.nodeName()+" cannot copy its audit log to audit.topic: "+fault)
		out = append(out, f.Affecting(condition.Topic, s.Host.Settings.String("audit.topic")))
	}
	return out
}

// auditFault says why the auditor or the copier makes no progress; empty if it does.
func (s *Sources) auditFault(ctx context.Context, writer actors.PID) string {
	reply, _ := s.Host.System.AskWait(ctx, writer, &cluster.DescribeAudit{})
	status, ok := reply.(*cluster.AuditDescribed)
	switch {
	case !ok:
		return "the writer does not respond"
	case status.Failing:
		return "the last write has failed, and the node's log says why"
	case status.Waiting > auditWriteMax:
		return fmt.Sprintf("a write has not returned for %s", status.Waiting.Round(time.Second))
	}
	return ""
}
