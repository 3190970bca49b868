package api

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/backup"
	"github.com/troupe-broker/troupe/transport/internal/tagged"
)

// restoreWait bounds the plan of a restore, which checks every object of the topic. The admin client waits longer.
const restoreWait = 5 * time.Minute

// addBackupStatus serves tagged.BackupRequest. Any principal learns whether there is a problem, so that no health check
// passes for lack of a permission.
func (c *Call) addBackupStatus(req *kmsg.DescribeClusterRequest, out *kmsg.DescribeClusterResponse) {
	if wanted, _ := tagged.BackupRequest.Get(&req.UnknownTags); wanted == nil || c.Conn.Backups == nil {
		return
	}
	r := tagged.BackupResult{Now: c.Conn.Clock.Now().UnixMilli()}
	r.Status, r.Restores = c.Conn.Backups.BackupStatus()
	if !c.may(protocol.ACLDescribe, protocol.ACLCluster, protocol.ACLClusterName) {
		redactBackup(&r)
	}
	tagged.BackupResponse.Set(&out.UnknownTags, r)
}

// redactBackup removes every text that can name a store, a topic or a group, but no problem.
func redactBackup(r *tagged.BackupResult) {
	redact := func(text *string) {
		if *text != "" {
			*text = "the reason needs DESCRIBE on the cluster"
		}
	}
	r.Redacted, r.Status.URL = true, ""
	r.Status.Omitted = backup.Omissions{}
	redact(&r.Status.Failure)
	redact(&r.Status.Problem)
	redact(&r.Status.Warning)
	for i := range r.Restores {
		p := &r.Restores[i]
		p.URL = ""
		if p.Topic != "" { // empty means the whole cluster
			p.Topic = "[hidden]"
		}
		redact(&p.Problem)
		p.Warnings = slices.Clone(p.Warnings) // they belong to the metadata image
		for j := range p.Warnings {
			redact(&p.Warnings[j])
		}
	}
}

// replyWithRestore serves tagged.RestoreRequest, and reports false if the request has none. A dry run needs ALTER on
// the cluster too: its plan names topics and groups, and costs many requests to the store.
func (c *Call) replyWithRestore(req *kmsg.DescribeClusterRequest, out *kmsg.DescribeClusterResponse) bool {
	q, err := tagged.RestoreRequest.Get(&req.UnknownTags)
	if q == nil && err == nil || c.Conn.Backups == nil {
		return false
	}
	responded := false
	respond := func(plan *backup.Plan, fault protocol.Fault) {
		if responded {
			return
		}
		responded = true
		if fault.Failed() {
			out.ErrorCode, out.ErrorMessage = c.failed(fault.Code), messageOf(fault)
		}
		if plan != nil {
			tagged.RestoreResponse.Set(&out.UnknownTags, *plan)
		}
		c.reply(out)
	}
	if denied := c.deniedCluster(protocol.ACLAlter); denied.Failed() {
		respond(nil, denied)
		return true
	}
	if err != nil || q.Point < 0 {
		respond(nil, protocol.Fault{Code: protocol.InvalidRequest, Reason: "invalid request for a restore"})
		return true
	}
	host := c.Conn.Host
	timer := host.After(restoreWait, func() {
		respond(nil, protocol.Fault{
			Code: protocol.RequestTimedOut, Reason: "the object store has not responded in time",
		})
	})
	c.Conn.Backups.RestoreTopic(*q, c.requester(), func(plan *backup.Plan, fault protocol.Fault) {
		host.Post(func() {
			timer.Stop()
			respond(plan, fault)
		})
	})
	return true
}
