package postgres

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pglogrepl"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// lineage is the part of an offset that says whose WAL it refers to. Offsets of Debezium and of earlier releases lack
// it; a zero field is not checked.
type lineage struct {
	system   string
	timeline int32 // 0 on a standby, whose timeline can change during a connection
	// confirmable bounds the slot's confirmed_flush_lsn. The slot advances only to what a committed offset allows, so
	// a slot that is ahead of it was recreated or has another consumer.
	confirmable pglogrepl.LSN
}

func (l lineage) addTo(o connect.Position) {
	if l.system != "" {
		o["system_id"], o["timeline"] = l.system, int64(l.timeline)
	}
	if l.confirmable != 0 {
		o["lsn_confirmable"] = int64(l.confirmable)
	}
}

func lineageOf(o connect.Position, failed *error) lineage {
	system, _ := o["system_id"].(string)
	timeline, confirmable := debezium.Number(o, "timeline", failed), debezium.Number(o, "lsn_confirmable", failed)
	return lineage{system, int32(timeline), pglogrepl.LSN(confirmable)}
}

// serverState is what a server says of its WAL and the slot.
type serverState struct {
	system         string
	timeline       int32
	standby        bool
	end, confirmed pglogrepl.LSN
	forks          map[int32]pglogrepl.LSN // where each earlier timeline ended
}

// gap returns why the server cannot continue from a position, or nil.
func (s serverState) gap(l lineage, at position) error {
	read := at.commit
	if at.txID != 0 {
		read = max(read, at.lsn)
	}
	switch {
	case l.system != "" && l.system != s.system:
		return fmt.Errorf("the server has the system id %s, and the offset %s", s.system, l.system)
	case l.timeline != 0 && l.timeline != s.timeline && max(read, at.lsn) > s.forks[l.timeline]:
		return fmt.Errorf("the server is on timeline %d and lacks timeline %d from %s on, which was read up to %s "+
			"(synchronized_standby_slots prevents that)", s.timeline, l.timeline, s.forks[l.timeline],
			max(read, at.lsn))
	case read > s.end && !s.standby:
		return fmt.Errorf("the server's WAL ends at %s, and was read up to %s", s.end, read)
	case l.confirmable != 0 && s.confirmed > max(l.confirmable, at.commit):
		return fmt.Errorf("the slot is at %s, beyond the offset %s: it was recreated or read by another client",
			s.confirmed, max(l.confirmable, at.commit))
	}
	return nil
}

// inspectServer reads the state of the server and of the slot, or of the one that stands in for it.
func (s *source) inspectServer(ctx context.Context) (state serverState, err error) {
	var confirmed int64
	err = s.db.QueryRow(ctx, `SELECT pg_is_in_recovery(), coalesce(max(confirmed_flush_lsn - '0/0'), 0)::bigint
		FROM pg_replication_slots WHERE slot_name IN ($1, `+interimSlot+`)`, s.task.Config.Text("slot.name"),
	).Scan(&state.standby, &confirmed)
	if err != nil {
		return state, explain(err)
	}
	conn, err := dialReplication(ctx, s.task.Config)
	if err != nil {
		return state, err
	}
	defer func() { _ = conn.Close(ctx) }()
	id, err := pglogrepl.IdentifySystem(ctx, conn.PgConn)
	state.system, state.timeline, state.end = id.SystemID, id.Timeline, id.XLogPos
	state.confirmed = pglogrepl.LSN(confirmed)
	if err != nil || s.lineage.timeline == 0 ||
		id.Timeline <= s.lineage.timeline {
		return state, explain(err)
	}
	history, err := pglogrepl.TimelineHistory(ctx, conn.PgConn, id.Timeline)
	state.forks = map[int32]pglogrepl.LSN{}
	for line := range strings.Lines(string(history.Content)) {
		if fields := strings.Fields(line); len(fields) >= 2 {
			timeline, _ := strconv.ParseInt(fields[0], 10, 32)
			state.forks[int32(timeline)], _ = pglogrepl.ParseLSN(fields[1]) // 0 if unreadable, which counts as a gap
		}
	}
	return state, explain(err)
}

// adopt has further offsets refer to this server.
func (s *source) adopt(state serverState, newSlot bool) {
	if state.standby {
		state.timeline = 0
	}
	if newSlot || s.lineage.system != state.system || s.lineage.timeline != state.timeline {
		s.progress.reset(state.confirmed)
		s.lineage = lineage{system: state.system, timeline: state.timeline}
	}
	if s.task.Checkpoints {
		s.lineage.confirmable = max(s.lineage.confirmable, state.confirmed)
	}
}

// checkpointEvery bounds how often the offset moves without a record.
const checkpointEvery = time.Second

// checkpoint lets the next offset release the WAL that had nothing to deliver, and adds a record for it if needed.
func (s *source) checkpoint(records []connect.Record) []connect.Record {
	if !s.task.Checkpoints {
		return records
	}
	passed := s.at.commit
	if s.stream != nil {
		passed = max(passed, s.stream.idleAt)
	}
	due := passed > s.lineage.confirmable && time.Since(s.checkpointed) >= checkpointEvery
	due = due || s.copies.Unsaved()
	if len(records) == 0 && (due || s.returned.snapshot && !s.at.snapshot || s.checkpointed.IsZero()) {
		records = append(records, debezium.Checkpoint())
	}
	if len(records) > 0 {
		s.lineage.confirmable, s.checkpointed = max(s.lineage.confirmable, passed), time.Now()
	}
	return records
}

// failoverVersion is the first PostgreSQL that synchronises logical slots to standbys.
const failoverVersion = 17

// enableFailover marks the slot for synchronisation, also one that existed before.
func (s *source) enableFailover(ctx context.Context, conn *connection) error {
	if !s.task.Config.Bool("slot.failover") {
		return nil
	}
	if serverVersion(conn.PgConn) < failoverVersion || conn.ParameterStatus("in_hot_standby") == "on" {
		connect.Warn(s.task.Log, "slot.failover has no effect: it needs a primary with PostgreSQL 17 or later")
		return nil
	}
	statement := fmt.Sprintf("ALTER_REPLICATION_SLOT %q (FAILOVER true)", s.task.Config.Text("slot.name"))
	return explain(conn.Exec(ctx, statement).Close())
}
