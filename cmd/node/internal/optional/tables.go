package optional

import (
	"fmt"
	"log/slog"
	"slices"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
)

// Tables reports on the tables of a node. Their writer runs outside it.
type Tables struct {
	*Host
	Written func() []protocol.TableStatus // Config.Tables
	Holds   *Holds                        // nil without a writer
}

// Start makes retention wait for tables, if the node can write them. See StartHolds.
func (i *Tables) Start(files env.FS, log *slog.Logger) (err error) {
	if i.Written != nil {
		i.Holds, err = StartHolds(i.Host, files, log)
	}
	return err
}

// Statuses describes the tables of the topics whose partition 0 this node leads.
func (i *Tables) Statuses() (out []protocol.TableStatus) {
	written := map[string]protocol.TableStatus{}
	if i.Written != nil {
		for _, s := range i.Written() {
			written[s.Topic] = s
		}
	}
	for t := range i.Images.Load().EachTopic {
		if p, ok := t.Partition(0); !ok || p.Leader != i.Node || !config.IsIceberg(t.Config) {
			continue
		}
		s, ok := written[t.Name]
		if !ok {
			s = i.unwritten(t)
		}
		if warning := i.Holds.warning(t, s.Interval); warning != "" {
			s.Warnings = append(slices.Clip(s.Warnings), warning)
		}
		out = append(out, s)
	}
	return out
}

// unwritten is the status of a table that the writer does not report.
func (i *Tables) unwritten(t *image.Topic) protocol.TableStatus {
	s := protocol.TableStatus{
		Topic: t.Name, Namespace: i.Settings.String(config.IcebergNamespace),
		Name: config.IcebergTableName(t.Name, t.Config), State: protocol.TableStopped, Lag: -1,
	}
	switch {
	case i.IsSecret(t.Name):
		s.Problem = "the topic is secret, so no rows are written; any earlier rows are in the table's store in clear"
		s.Advice = "set iceberg.enable=false; if the table exists, delete its files and rotate the secrets"
	case i.Written != nil:
		s.State = protocol.TableStarting
	case !i.Settings.HasIceberg():
		s.Problem = "this broker has no table writer, because it has no store configured"
		s.Advice = "set " + config.IcebergURL + " on every node and restart them, or set iceberg.enable=false"
	default:
		s.Problem = "this broker has no table writer, because it is embedded or was built with the tag noconnect"
		s.Advice = "run the full troupe binary, or set iceberg.enable=false"
	}
	return s
}

// Check counts the tables that cannot commit. Their names and problems need a permission.
func (i *Tables) Check() error {
	count := map[protocol.TableState]int{}
	for _, s := range i.Statuses() {
		count[s.State]++
	}
	if stopped, retrying := count[protocol.TableStopped], count[protocol.TableRetrying]; stopped+retrying > 0 {
		return fmt.Errorf("%d stopped, %d retrying; run 'troupe cluster health'", stopped, retrying)
	}
	return nil
}
