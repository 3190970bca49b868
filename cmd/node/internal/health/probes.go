package health

import (
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/condition"
	"github.com/troupe-broker/troupe/cmd/node/internal/optional"
	"github.com/troupe-broker/troupe/group"
	"github.com/troupe-broker/troupe/transport/httpd"
	"github.com/troupe-broker/troupe/transport/otlp"
	"github.com/troupe-broker/troupe/transport/schemaregistry/store"
)

// Sources are what probes read. Any goroutine may use them.
type Sources struct {
	httpd.Sources
	Host      *optional.Host
	Events    func() httpd.Events
	Directory *group.Directory
	Ready     func() error // the result of /readyz

	BrokenLogins, IgnoredGroups func() []string

	StoreOverdue func() time.Duration // of the object stores of tiered storage and backups
	Traces       *otlp.Exporter       // nil without tracing.endpoint

	Auditor     actors.PID                              // zero without audit.dir
	AuditCopier func() *actors.PID                      // returns nil without audit.topic
	Schemas     *store.Store                            // nil unless the node serves the schema registry
	Services    func(protocol.NodeID) []condition.Found // may be nil
}

func (s *Sources) node() int32 { return int32(s.NodeID) }

// nodeName is the node as the details of findings name it.
func (s *Sources) nodeName() string { return condition.NodeSubject(s.node()).String() }

// newProbes lists the probes.
func newProbes(s *Sources, offsets *offsetWatch, events *eventWatch, leaders *leaderWatch) []*probe {
	mirrors := &mirrorWatch{Sources: s}
	return []*probe{
		{what: "readiness", run: s.readiness},
		{what: "disks and links", run: s.sickNodes},
		{what: "leaderships", run: leaders.conditions},
		{what: "partitions", run: offsets.conditions},
		{what: "counters", run: events.conditions},
		{what: "listeners", run: s.credentials},
		{what: "file descriptors", run: s.fileDescriptors},
		{what: "audit log", run: s.auditLog},
		{what: "schema registry", run: s.registry},
		{what: "object store", run: s.objectStore},
		{what: "trace exporter", run: s.tracing},
		{what: "Connect worker", run: s.services},
		{what: "metadata", run: s.clusterWide},
		{what: "limits", run: s.sharedLimits},
		{what: "consumer lag", run: s.laggingGroups, reuse: 30 * time.Second},

		{what: "status of mirrors", run: mirrors.failed, alertOnly: true},
		{what: "groups of mirrors", run: mirrors.down, alertOnly: true},
		{what: "refusals", run: s.refusals, alertOnly: true},
		{what: "placement", run: s.placement, alertOnly: true, reuse: time.Minute},
	}
}
