package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/cluster/audit"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/controller"
)

// ErrAudit is why a node does not start that could not say what happens there.
var ErrAudit = errors.New("cannot write the audit trail")

// auditing is the audit trail of a node.
type auditing struct {
	fs      env.FS
	trail   *audit.Trail // the auditor's, while there is one
	auditor actors.PID
	sink    audit.Sink    // nil: there is no trail
	cursor  *audit.Cursor // nil: there is no audit.topic
}

// startAudit goes on with the trail in audit.dir, if there is to be one. A node that cannot keep its trail does not start.
func (n *Node) startAudit() error {
	dir, topic := n.settings.String("audit.dir"), n.settings.String("audit.topic")
	switch fault := controller.CheckTopicName(topic); {
	case topic == "":
	case dir == "":
		return &config.Invalid{Key: "audit.topic", Value: topic, Reason: "The topic receives a copy of the audit trail and requires audit.dir"}
	case fault.Failed() || protocol.IsInternal(topic):
		return &config.Invalid{Key: "audit.topic", Value: topic, Reason: cmp.Or(fault.Reason, "Only coordinators can write to an internal topic")}
	}
	if dir == "" {
		return nil
	}
	a := &n.audit
	var torn int64
	var err error
	if a.fs, err = n.env.OpenFS(dir); err == nil {
		a.trail, torn, err = audit.Open(a.fs, n.settings.Int("audit.retention.bytes"))
	}
	if err != nil {
		return fmt.Errorf("%w in %s: %w", ErrAudit, dir, err)
	}
	if topic != "" {
		a.cursor = audit.OpenCursor(a.fs, a.trail.Head().Number)
	}
	if a.auditor, err = n.system.Spawn(cluster.NewAuditor(a.trail)); err != nil {
		return err
	}
	a.sink = cluster.AuditSink(n.system, a.auditor)
	n.tellAudit(audit.EventStart, slog.String("version", n.config.Version), slog.Int64("torn", torn))
	return nil
}

// copyAudit begins to copy the trail to audit.topic, once clients could write to one.
func (n *Node) copyAudit() {
	if n.audit.cursor == nil {
		return
	}
	c := cluster.AuditCopy{Node: n.id.node, Topic: n.settings.String("audit.topic"), Cursor: n.audit.cursor, Routes: n.Client(), Controller: n.controller}
	if copier, err := n.system.Spawn(cluster.NewAuditCopier(c)); err == nil { // else the node is stopping
		n.system.Send(n.audit.auditor, cluster.FollowTrail{By: copier})
	}
}

func (n *Node) tellAudit(event string, attrs ...slog.Attr) {
	n.audit.sink(audit.Entry{Time: n.env.Clock.Now(), Event: event, Attrs: append(attrs, slog.Int("node", int(n.id.node)))})
}

// abandon gives up what a node has opened that could not be built.
func (a *auditing) abandon() {
	if a.trail != nil {
		_ = a.trail.Close()
	}
	if a.fs != nil {
		_ = a.fs.Close()
	}
}

// stopAudit has everything written.
func (n *Node) stopAudit(ctx context.Context) error {
	if n.audit.sink == nil {
		return nil
	}
	n.tellAudit(audit.EventStop)
	reply, err := n.system.AskWait(ctx, n.audit.auditor, &cluster.CloseAudit{})
	if closed, ok := reply.(*cluster.AuditClosed); ok {
		err = closed.Err
	}
	if err != nil {
		return fmt.Errorf("the end of the audit trail may be missing: %w", err)
	}
	return n.audit.fs.Close()
}
