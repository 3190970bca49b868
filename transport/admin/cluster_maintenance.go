package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/env/sleep"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// Maintenance is the start or end of a node's maintenance, planned or applied.
type Maintenance struct {
	Node    int32         `json:"node"`
	Enabled bool          `json:"maintenance" doc:"the requested state"`
	Leaders int           `json:"leaders_to_move" doc:"partitions whose leadership can move and has not yet"`
	Sole    []SoleReplica `json:"no_other_in_sync_replica" doc:"replicas on other nodes in maintenance do not count"`
	Risk    StopRisk      `json:"if_stopped" doc:"what would fail while the node is down"`
	DryRun  bool          `json:"dry_run,omitempty"`
	// LeaveISR is set by PlanMaintenanceOutsideISR.
	LeaveISR bool `json:"leave_isr,omitempty" doc:"the node also leaves every ISR that can do without it"`

	current   bool    // the node is in maintenance
	leavesISR bool    // and has left the ISRs for it
	absent    []int32 // the other nodes that are fenced or in maintenance
	layout    Layout
	running   bool    // the node is not fenced
	brokers   []int32 // unfenced; the node itself, which may be going down, is last
}

// SoleReplica is a partition that no other node can take over.
type SoleReplica struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

// PlanMaintenance validates the start or end of a node's maintenance and returns its effect. The node may be down.
// It needs DESCRIBE and ALTER_CONFIGS on the cluster.
func (c *Client) PlanMaintenance(ctx context.Context, node int32, enable bool) (Maintenance, error) {
	return c.planMaintenance(ctx, node, enable, false)
}

// PlanMaintenanceOutsideISR is PlanMaintenance for a slow node. The node also leaves every ISR that keeps two replicas
// and min.insync.replicas, so that producers do not wait for it.
func (c *Client) PlanMaintenanceOutsideISR(ctx context.Context, node int32) (Maintenance, error) {
	return c.planMaintenance(ctx, node, true, true)
}

func (c *Client) planMaintenance(ctx context.Context, node int32, enable, leaveISR bool) (Maintenance, error) {
	m, err := c.readMaintenance(ctx, node, enable)
	m.DryRun, m.LeaveISR = true, leaveISR
	if err == nil {
		err = c.alterMaintenance(ctx, m)
	}
	if err != nil {
		return Maintenance{}, c.Explain(err)
	}
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	if hidden, err := hiddenTopics(ctx, c); enable && err == nil && hidden > 0 {
		c.warn("%s not checked: the principal lacks DESCRIBE", display.Are(hidden, "topic"))
	}
	if enable && m.running {
		m.Risk, err = c.stopRisk(ctx, m)
	}
	return m, c.Explain(err)
}

func (c *Client) stopRisk(ctx context.Context, m Maintenance) (StopRisk, error) {
	least, err := c.MinISRs(ctx, m.layout.names()...)
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		c.warn("min.insync.replicas of some topics not checked: the principal lacks DESCRIBE_CONFIGS")
	} else if err != nil {
		return StopRisk{}, err
	}
	quorum, err := c.DescribeQuorum(ctx)
	a := Availability{Layout: m.layout, MinISR: least, Voters: quorum.VoterIDs(), Absent: m.absent}
	return a.Without(m.Node), err
}

// Unsafe returns the error for a plan whose node cannot stop without stopping writes, or nil.
func (m Maintenance) Unsafe() error {
	if m.Risk.Safe() {
		return nil
	}
	return &problem.Error{
		What: fmt.Sprintf("it is not safe to stop node %d", m.Node), Why: m.Risk.String(),
		Next: m.Risk.Remedy() + "; --force accepts the outage", Kind: problem.Unhealthy,
	}
}

// ApplyMaintenance applies a plan. At the start of maintenance it waits until the node leads only partitions that no
// other node can take over, and fails if no leader moves within the client's timeout.
func (c *Client) ApplyMaintenance(ctx context.Context, m Maintenance) (Maintenance, error) {
	m.DryRun = false
	if err := c.alterMaintenance(ctx, m); err != nil {
		return Maintenance{}, c.Explain(err)
	}
	for fewest, progressed := m.Leaders, time.Now(); time.Since(progressed) < c.config.Timeout; {
		now, err := c.readMaintenance(ctx, m.Node, m.Enabled)
		if err != nil {
			return m, c.Explain(err)
		}
		now.LeaveISR, now.Risk = m.LeaveISR, m.Risk
		if m = now; m.current == m.Enabled && m.Leaders == 0 {
			return m, nil
		}
		if m.Leaders < fewest {
			fewest, progressed = m.Leaders, time.Now()
		}
		sleep.For(ctx, moveLook)
	}
	return m, &problem.Error{
		What: fmt.Sprintf("%s of node %d was changed, but has not taken full effect", config.Maintenance, m.Node),
		Next: "check 'troupe cluster health', then repeat the command", Kind: problem.Timeout,
	}
}

func (c *Client) readMaintenance(ctx context.Context, node int32, enable bool) (m Maintenance, _ error) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	cluster, load, err := c.describeBrokers(ctx)
	switch {
	case err != nil:
		return m, err
	case load == nil:
		return m, &problem.Error{What: "maintenance mode is not supported", Why: otherBrokers}
	case load.Denied:
		return m, kerr.ClusterAuthorizationFailed
	}
	self, err := selectBrokers(cluster, node)
	if err != nil {
		return m, err
	}
	m = Maintenance{Node: node, Enabled: enable, Sole: []SoleReplica{}}
	m.current, m.leavesISR = slices.Contains(load.Maintenance, node), slices.Contains(load.OutsideISR, node)
	for _, b := range cluster.Brokers {
		if b.NodeID != node && (b.IsFenced || slices.Contains(load.Maintenance, b.NodeID)) {
			m.absent = append(m.absent, b.NodeID)
		}
		if !b.IsFenced && b.NodeID != node {
			m.brokers = append(m.brokers, b.NodeID)
		}
	}
	successors := WithoutNodes(m.brokers, slices.Concat(load.Maintenance, load.Demoted))
	m.running = !self[0].IsFenced
	if m.running {
		m.brokers = append(m.brokers, node)
	}
	if !enable {
		return m, nil
	}
	l, err := c.ReadLayout(ctx, nil, kmsg.NewPtrListPartitionReassignmentsResponse())
	m.layout = l
	for at, p := range l.Parts {
		covered := slices.ContainsFunc(p.ISR, func(id int32) bool { return slices.Contains(successors, id) })
		if !covered && slices.Contains(p.Replicas, node) {
			m.Sole = append(m.Sole, SoleReplica(at))
		} else if p.Leader == node {
			m.Leaders++
		}
	}
	slices.SortFunc(m.Sole, func(a, b SoleReplica) int {
		return ComparePartitions(a.Topic, a.Partition, b.Topic, b.Partition)
	})
	return m, err
}

// alterMaintenance sends the change to the first broker that responds. kadm would send it only to the node itself.
func (c *Client) alterMaintenance(ctx context.Context, m Maintenance) error {
	change := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: config.Maintenance, Value: new("true")}
	if !m.Enabled {
		change.Op, change.Value = kmsg.IncrementalAlterConfigOpDelete, nil
	}
	changes := []kmsg.IncrementalAlterConfigsRequestResourceConfig{change}
	if m.LeaveISR {
		change.Name = config.MaintenanceLeavesISR
		changes = append(changes, change)
	} else if m.leavesISR {
		changes = append(changes, kmsg.IncrementalAlterConfigsRequestResourceConfig{
			Name: config.MaintenanceLeavesISR, Op: kmsg.IncrementalAlterConfigOpDelete,
		})
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.ValidateOnly, req.Resources = m.DryRun, []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: display.Decimal(m.Node),
		Configs: changes,
	}}
	last := errors.New("the plan names no running broker")
	for _, id := range m.brokers {
		ctx, cancel := c.WithTimeout(ctx)
		resp, err := req.RequestWith(ctx, c.Broker(int(id)))
		cancel()
		last = err
		if err != nil {
			continue
		}
		for _, r := range resp.Resources {
			if last = kerr.ErrorForCode(r.ErrorCode); last != nil && display.OrEmpty(r.ErrorMessage) != "" {
				return &problem.Error{
					What: "cannot change " + config.Maintenance, Why: *r.ErrorMessage,
					Kind: problem.Explain(last).Kind, Cause: last,
				}
			}
		}
		break
	}
	return last
}
