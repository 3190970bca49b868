package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/transport/internal/tagged"
)

// addTables serves tagged.TablesRequest. It also lists the tables that other brokers write, so that a client knows
// which ones it lacks when a broker does not respond.
func (c *Call) addTables(req *kmsg.DescribeClusterRequest, out *kmsg.DescribeClusterResponse) {
	q, _ := tagged.TablesRequest.Get(&req.UnknownTags)
	if q == nil || c.Conn.Tables == nil {
		return
	}
	slices.Sort(q.Topics)
	own := map[string]protocol.TableStatus{}
	for _, s := range c.Conn.Tables() {
		own[s.Topic] = s
	}
	var result tagged.TablesResult
	for t := range c.Conn.Images.Load().EachTopic {
		first, exists := t.Partition(0)
		_, named := slices.BinarySearch(q.Topics, t.Name)
		if !exists || !config.IsIceberg(t.Config) || !named && len(q.Topics) > 0 {
			continue
		}
		may := func(op protocol.ACLOperation) bool { return c.may(op, protocol.ACLTopic, t.Name) }
		s, written := own[t.Name]
		if !written {
			s = protocol.TableStatus{Topic: t.Name, Namespace: c.Conn.TableNamespace}
			s.Name = config.IcebergTableName(t.Name, t.Config)
		}
		if !may(protocol.ACLDescribe) {
			if !named && (s.State == protocol.TableStopped || s.State == protocol.TableIncomplete && !s.Refreshing) {
				result.HiddenStopped++ // so that no health check passes for lack of a permission
			}
			continue
		}
		if !may(protocol.ACLRead) && !may(protocol.ACLDescribeConfigs) {
			redactTable(&s)
		}
		result.Tables = append(result.Tables,
			tagged.Table{TableStatus: s, Leader: first.Leader, LeaderEpoch: first.LeaderEpoch})
	}
	tagged.TablesResponse.Set(&out.UnknownTags, result)
}

// redactTable removes every text that can name a bucket or quote a record, but not that there is a problem.
func redactTable(s *protocol.TableStatus) {
	const hidden = "the details need READ or DESCRIBE_CONFIGS on the topic"
	s.Location, s.Metadata, s.DeadLetterLocation, s.Advice = "", "", "", ""
	if s.Problem != "" {
		s.Problem = hidden
	}
	if s.Rebuild.Waiting != "" {
		s.Rebuild.Waiting = hidden
	}
	if s.Rebuild.Loss != "" {
		s.Rebuild.Loss = hidden
	}
	if len(s.Warnings) > 0 {
		s.Warnings = []string{hidden}
	}
}
