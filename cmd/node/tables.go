package node

import (
	"fmt"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
)

// icebergTables reports on the tables of a node. Their writer runs outside it.
type icebergTables struct {
	*serviceHost
	written func() []protocol.TableStatus // Config.Tables
}

func (i *icebergTables) statuses() (out []protocol.TableStatus) {
	written := map[string]protocol.TableStatus{}
	if i.written != nil {
		for _, s := range i.written() {
			written[s.Topic] = s
		}
	}
	for t := range i.images.Load().EachTopic {
		if p, ok := t.Partition(0); !ok || p.Leader != i.id.node || !config.IsIceberg(t.Config) {
			continue
		}
		s, ok := written[t.Name]
		if !ok {
			s = i.unwritten(t)
		}
		out = append(out, s)
	}
	return out
}

// unwritten is the status of a table that the writer does not report.
func (i *icebergTables) unwritten(t *image.Topic) protocol.TableStatus {
	s := protocol.TableStatus{
		Topic: t.Name, Namespace: i.settings.String(config.IcebergNamespace),
		Name: config.IcebergTableName(t.Name, t.Config), State: protocol.TableStopped, Lag: -1,
	}
	switch {
	case i.isSecret(t.Name):
		s.Problem = "the topic is secret, so no rows are written; any earlier rows are in the table's store in clear"
		s.Advice = "set iceberg.enable=false; if the table exists, delete its files and rotate the secrets"
	case i.written != nil:
		s.State = protocol.TableStarting
	case !i.settings.HasIceberg():
		s.Problem = "this broker has no table writer, because it has no store configured"
		s.Advice = "set " + config.IcebergURL + " on every node and restart them, or set iceberg.enable=false"
	default:
		s.Problem = "this broker has no table writer, because it is embedded or was built with the tag noconnect"
		s.Advice = "run the full troupe binary, or set iceberg.enable=false"
	}
	return s
}

// check counts the tables that cannot commit. Their names and problems need a permission.
func (i *icebergTables) check() error {
	count := map[protocol.TableState]int{}
	for _, s := range i.statuses() {
		count[s.State]++
	}
	if stopped, retrying := count[protocol.TableStopped], count[protocol.TableRetrying]; stopped+retrying > 0 {
		return fmt.Errorf("%d stopped, %d retrying; run 'troupe cluster health'", stopped, retrying)
	}
	return nil
}
