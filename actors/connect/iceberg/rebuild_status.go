package iceberg

import (
	"fmt"
	"strconv"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/rules"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// rebuildStatus turns the status of a draft into that of the table that readers see. It lowers the offsets to that
// table's, so that retention also keeps what it needs if the rebuild is cancelled.
func (w *writer) rebuildStatus(s *protocol.TableStatus, offsets map[int32]int64) {
	s.Rebuild.ID = w.task.Config.Int(rebuildSetting)
	r := w.rebuild
	if r == nil {
		opened := w.table != nil || len(w.partitions) > 0 // a table that is yet to be created needs no rebuild
		s.Rebuild.Done = s.Rebuild.ID > 0 && opened
		if s.Rebuild.Done && w.table != nil { // a lower ID has had no effect
			s.Rebuild.ID = max(s.Rebuild.ID, rules.RebuiltBy(w.table.Metadata))
		}
		return
	}
	s.Rebuild = protocol.TableRebuild{
		ID: r.state.ID, Begun: r.loss == "" && len(w.partitions) > 0, Rows: s.Rows, Lag: r.lag(r.ends),
		Waiting: r.waiting, Loss: r.loss,
	}
	if !r.appends() {
		s.Refresh = max(s.Refresh, r.state.Request())
	}
	s.State, s.Problem, s.Advice = protocol.TableRunning, "", ""
	if r.before.Copy.Incomplete() {
		s.State, s.Problem, s.Advice = protocol.TableIncomplete, reasonsOf(r.before.Copy), "the table is being rebuilt"
	}
	s.Location, s.Metadata, s.Rows, s.LastCommit = r.old.Location, r.old.File, r.before.Rows, r.before.Time
	s.Files, s.Bytes, s.Skipped = 0, 0, r.before.Skipped
	if current := r.old.Current(); current != nil {
		s.Files, _ = strconv.ParseInt(current.Summary["total-data-files"], 10, 64) // 0 if an engine omits them
		s.Bytes, _ = strconv.ParseInt(current.Summary["total-files-size"], 10, 64)
	}
	if s.External {
		s.DeadLetterLocation = ""
	}
	for partition, next := range offsets {
		if r.isSameTopic() {
			offsets[partition] = min(next, r.before.Offsets[partition].Next)
		}
	}
}

// report keeps a warning in the task's status while the rebuild waits for more than records.
func (r *rebuild) report() {
	var text string
	if r.waiting != "" {
		text = fmt.Sprintf("the rebuild of table %s waits: %s", r.w.name, r.waiting)
	}
	if text == r.warned {
		return
	}
	if r.warned != "" {
		connect.Resolve(r.w.task.Log, r.warned)
	}
	r.warned = text
	if text != "" {
		connect.Warn(r.w.task.Log, "%s", text)
	}
}

// rebuiltCopy describes the table of a sink whose rebuild is in progress. It returns nil for one in append mode.
func rebuiltCopy(r rules.Rebuild) *connect.Copy {
	if r.Rows != nil && r.Rows.Metadata.Properties[modeKey] == appendMode {
		return nil
	}
	return &connect.Copy{Exists: true, Refresh: r.Request()}
}
