package iceberg

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/rules"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// copyStatus adds to a table's status whether it may differ from its source, and what would repair it.
func (w *writer) copyStatus(s *protocol.TableStatus) {
	s.Appends = w.task.Config.Text(modeSetting) == appendMode || s.Mode == appendMode
	if w.table == nil && w.lostAt > 0 && !s.Appends {
		s.Refresh = w.lostAt + 1
	}
	if w.flattened {
		s.Warnings = append(s.Warnings, "the records are flattened change events, and each one is a row: for a copy "+
			"of the source table, set iceberg.mode=upsert and rebuild the table; otherwise set iceberg.mode=append")
	}
	u := w.upserts
	if u == nil {
		return
	}
	c := u.copy
	s.Warnings = append(s.Warnings, connectorHints(c)...)
	if !c.Incomplete() && w.table.Checkpoint.Copy.Incomplete() {
		c = w.table.Checkpoint.Copy
	}
	s.Refresh = u.copy.Request()
	if !c.Incomplete() {
		return
	}
	s.State, s.Problem = protocol.TableIncomplete, reasonsOf(c)
	s.Refreshing = now()-u.readAt < max(time.Minute.Milliseconds(), 2*s.Interval)
	s.Advice = adviceFor(c)
	if s.Refreshing {
		s.Advice = "the connector is reading the source table; the state is running once that has ended"
	}
}

// connectorHints says how the settings of a copy's connector let it differ from its source.
func connectorHints(c *rules.Copy) (hints []string) {
	if c.KeepsDeleted() {
		hints = append(hints, hint+"a transform of the connector drops deletes, so the table keeps deleted and "+
			"truncated rows: for an exact copy, let tombstones pass ExtractNewRecordState and every Filter")
	}
	if c.HasSource(func(s rules.Source) bool { return s.Filters }) {
		hints = append(hints, hint+"the connector can drop events, by a filter or errors.tolerance=all: a row whose "+
			"update or delete is dropped stays as it was")
	}
	if c.HasSource(func(s rules.Source) bool { return s.Merges }) {
		hints = append(hints, hint+"the events' key lacks a column of the source's primary key, so rows that share a "+
			"key are one row: see the connector's message.key.columns and transforms")
	}
	return hints
}

func reasonsOf(c *rules.Copy) string {
	var reasons []string
	for _, f := range c.Faults {
		if !slices.Contains(reasons, f.Reason) {
			reasons = append(reasons, f.Reason)
		}
	}
	return strings.Join(reasons, "; ")
}

func adviceFor(c *rules.Copy) string {
	var latest int64
	for _, f := range c.Faults {
		latest = max(latest, f.Time)
	}
	repair := "remove the cause, and run 'troupe topic rebuild'"
	if c.Request() > 0 {
		repair = "postgres-cdc and mysql-cdc repair it by reading the source table again: see 'troupe connect status'"
	}
	return fmt.Sprintf("%s; to accept the table as it is, set %s=%d", repair, acceptSetting, latest)
}

// reportCopy keeps a warning in the task's status while the table is incomplete and not being repaired.
func (u *upserts) reportCopy() {
	s := protocol.TableStatus{Interval: intervalOf(u.task.Config)}
	u.copyStatus(&s)
	var text string
	if s.State == protocol.TableIncomplete && u.rebuild == nil {
		text = fmt.Sprintf("table %s is incomplete: %s; %s", u.name, s.Problem, s.Advice)
	}
	if text == u.reported {
		return
	}
	if u.reported != "" {
		connect.Resolve(u.task.Log, u.reported)
	}
	u.reported = text
	if text != "" {
		connect.Warn(u.task.Log, "%s", text)
	}
}

// copies implements connect.Plugin.Copies.
func copies(ctx context.Context, c connect.Config, topics []string) map[string]connect.Copy {
	if c.Text(modeSetting) == appendMode {
		return nil
	}
	lake, err := NewLake(LakeConfig{Settings: c, Store: accessOf(c)})
	if err != nil { // the sink fails with the reason
		return nil
	}
	defer lake.Close()
	found := make([]*connect.Copy, len(topics))
	var group errgroup.Group
	group.SetLimit(8)
	for i, topic := range topics {
		group.Go(func() error {
			found[i] = lake.copyOf(ctx, lake.tableNameOf(c, topic), c.Int(rebuildSetting))
			return nil
		})
	}
	_ = group.Wait() // nothing fails
	all := map[string]connect.Copy{}
	for i, topic := range topics {
		if found[i] != nil {
			all[topic] = *found[i]
		}
	}
	return all
}

// copyOf returns nil for an append table. One that cannot be read may be a copy.
func (l *Lake) copyOf(ctx context.Context, name string, rebuildID int64) *connect.Copy {
	_, content, err := l.Metadata(ctx, l.namespace, name)
	var m format.Metadata
	if err != nil || json.Unmarshal(content, &m) != nil {
		return &connect.Copy{Exists: !errors.Is(err, fs.ErrNotExist)}
	}
	if r := rules.RebuildOf(&m); r.ID == rebuildID && r.ID > 0 {
		return rebuiltCopy(r)
	}
	if m.Properties[modeKey] == appendMode {
		return nil
	}
	return &connect.Copy{Exists: true, Refresh: rules.LastCheckpoint(&m).Copy.Request()}
}
