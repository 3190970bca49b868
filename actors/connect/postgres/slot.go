package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/troupe-broker/troupe/actors/connect"
)

const plugin = "pgoutput"

// makePublication makes sure that there is one, as publication.autocreate.mode says.
func makePublication(ctx context.Context, db *pgx.Conn, config connect.Config, wanted *selection) error {
	name, viaRoot := pgx.Identifier{config.Text("publication.name")}.Sanitize(), config.Bool("publish.via.partition.root")
	var exists bool
	err := db.QueryRow(ctx, `SELECT count(*) > 0, coalesce(bool_or((to_jsonb(p)->>'pubviaroot')::bool), $2)
		FROM pg_publication p WHERE pubname = $1`, config.Text("publication.name"), viaRoot).Scan(&exists, &viaRoot)
	if err != nil {
		return explain(err)
	}
	mode, statement := config.Text("publication.autocreate.mode"), ""
	switch {
	case mode == "filtered":
		tables, err := listTables(ctx, db, wanted, viaRoot)
		if err != nil {
			return err
		}
		if len(tables) == 0 {
			return errors.New("publication.autocreate.mode=filtered: table.include.list and the other filters match no table to publish")
		}
		var names []string
		for _, t := range tables {
			names = append(names, pgx.Identifier{t.schema, t.name}.Sanitize())
		}
		statement = "CREATE PUBLICATION " + name + " FOR TABLE " + strings.Join(names, ", ")
		if exists {
			statement = "ALTER PUBLICATION " + name + " SET TABLE " + strings.Join(names, ", ")
		}
	case exists:
		return nil
	case mode == "disabled":
		return fmt.Errorf("there is no publication %s, and publication.autocreate.mode=disabled: CREATE PUBLICATION %s FOR TABLE …", name, name)
	case mode == "no_tables":
		statement = "CREATE PUBLICATION " + name
	default:
		statement = "CREATE PUBLICATION " + name + " FOR ALL TABLES"
	}
	if viaRoot && !exists {
		statement += " WITH (publish_via_partition_root = true)"
	}
	_, err = db.Exec(ctx, statement)
	return explain(err)
}

// slotState is what became of a slot.
type slotState int

const (
	slotMissing slotState = iota
	slotReady
	slotGone // it is there, but the server has removed log that was not read
)

func (s slotState) String() string { return [...]string{"missing", "ready", "lost"}[s] }

// findSlot also checks that the server and the slot are what this connector needs.
func findSlot(ctx context.Context, db *pgx.Conn, name string) (slotState, error) {
	var level, database string
	if err := db.QueryRow(ctx, "SELECT current_setting('wal_level'), current_database()").Scan(&level, &database); err != nil {
		return 0, explain(err)
	}
	if level != "logical" {
		return 0, fmt.Errorf("wal_level is %s, but must be logical: run ALTER SYSTEM SET wal_level = logical, and restart the server", level)
	}
	var usedBy, status, home string
	err := db.QueryRow(ctx, "SELECT plugin, coalesce(to_jsonb(s)->>'wal_status', ''), coalesce(database, '') FROM pg_replication_slots s WHERE slot_name = $1", name).Scan(&usedBy, &status, &home)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return slotMissing, nil
	case err != nil:
		return 0, explain(err)
	case usedBy != plugin || home != database:
		return 0, fmt.Errorf("slot %s is for plugin %q in database %q: choose another slot.name, or drop it", name, usedBy, home)
	case status == "lost":
		return slotGone, nil
	}
	return slotReady, nil
}

// heldBackMax is how many bytes of log a slot may hold back without a word.
const heldBackMax = 1 << 30

// Retained implements connect.Retainer, and warns of log that the slot holds back: it fills the disk, or the server removes it unread. It has a connection of its own
// for the moment, since that of Poll is busy all through a snapshot.
func (s *source) Retained(ctx context.Context) (int64, error) {
	db, err := dial(ctx, s.task.Config)
	if err != nil {
		return -1, err
	}
	defer db.Close(ctx)
	var held, safe int64
	err = db.QueryRow(ctx, `SELECT coalesce(pg_wal_lsn_diff(CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END, restart_lsn), -1)::bigint,
		coalesce((to_jsonb(s)->>'safe_wal_size')::bigint, -1) FROM pg_replication_slots s WHERE slot_name = $1`, s.task.Config.Text("slot.name")).Scan(&held, &safe)
	log := s.task.Log.With("slot", s.task.Config.Text("slot.name"), "bytes", held)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return -1, nil // reading it says what is wrong
	case err != nil:
		return -1, explain(err)
	case safe >= 0 && safe < held:
		log.Warn("the server will soon remove unread WAL: raise max_slot_wal_keep_size, or check why the connector lags", "left", safe)
	case held > heldBackMax:
		log.Warn("the slot retains a large amount of WAL on the server's disk")
	}
	return held, nil
}

// makeSlot waits for transactions that are running, and so can take a while. One for the interim has another name, and ends with the connection.
func makeSlot(ctx context.Context, db *pgx.Conn, name string, interim, failover bool) error {
	if failover && !interim && serverVersion(db.PgConn()) >= failoverVersion {
		_, err := db.Exec(ctx, "SELECT pg_create_logical_replication_slot($1, $2, failover => NOT pg_is_in_recovery())",
			name, plugin)
		return explain(err)
	}
	_, err := db.Exec(ctx, "SELECT pg_create_logical_replication_slot(CASE WHEN $3 THEN "+interimSlot+" ELSE $1 END, $2, $3)", name, plugin, interim)
	return explain(err)
}

// interimSlot is SQL for the name of a slot that belongs to a connection.
const interimSlot = "'troupe_interim_' || pg_backend_pid()"

// keepSlot makes the slot of the interim that of the connector, once an offset of the snapshot is committed. Until then the offset is still that from before the
// log was lost: a task that began there and found a slot would take no snapshot, and never know of the changes in between.
func (s *source) keepSlot(ctx context.Context) error {
	if !s.progress.settled() {
		select {
		case <-ctx.Done():
		case <-time.After(s.task.Config.Millis("poll.interval.ms")):
		}
		return nil
	}
	_, err := s.db.Exec(ctx, "SELECT pg_copy_logical_replication_slot("+interimSlot+", $1, false)", s.task.Config.Text("slot.name"))
	if s.interim = err != nil; err == nil {
		_, err = s.db.Exec(ctx, "SELECT pg_drop_replication_slot("+interimSlot+")")
	}
	return explain(err)
}

func dropSlot(ctx context.Context, db *pgx.Conn, name string) error {
	_, err := db.Exec(ctx, "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = $1", name)
	return explain(err)
}
