package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
	"github.com/troupe-broker/troupe/actors/connect/internal/refresh"
)

// source is the one task of a connector.
type source struct {
	task     connect.SourceTask
	run      *debezium.Run
	forms    forms
	wanted   selection
	messages debezium.Filter // of logical decoding messages, by their prefixes

	db       *pgx.Conn // for the catalog and for snapshots; nil: it was lost
	types    dataTypes
	snapshot *snapshot // nil: none is being taken
	stream   *stream   // nil: the log is not being read
	idle     bool      // snapshot.mode=initial_only, and that is done

	at        position // of what was read last
	returned  position // reached, when Poll returned
	known     bool     // there is a place in the log from which on everything was read, or will be
	again     bool     // and all the same a snapshot is to be taken
	interim   bool     // the slot has lost log, and a temporary one stands in: see keepSlot
	txID      any      // of the events that are being made; nil: they are of no transaction
	progress  progress
	piece     *piece // of an incremental snapshot; nil: no rows wait
	pieceRows int    // how many the next one asks for at most, for the server also sends those that do not fit; 0: not known
	recent    recent
	signals   *signalTopic // nil: there is none

	copies       *refresh.Tracker
	sent         map[tableName][]column // the columns of the last events, for tables with a copy
	truncatedBy  map[uint32]uint32      // the last transaction that has truncated a table with a copy, by OID
	publication  publication
	definitions  definitions
	lineage      lineage
	checkpointed time.Time // when a record last had an offset; zero: one is due
}

// connectorName is what events call this kind of connector.
const connectorName = "postgresql"

func newSource() connect.Source { return &source{} }

// Start connects, and finds out where to begin.
func (s *source) Start(ctx context.Context, task connect.SourceTask) (err error) {
	s.task = task
	if err := s.configure(); err != nil {
		return err
	}
	offset := task.Offset(s.run.Partition)
	if s.at, err = newPosition(offset); err != nil {
		return err
	}
	s.returned = s.at // the first Poll may fail, too
	s.lineage, s.definitions = s.at.lineage, definitionsOf(offset)
	s.publication.viaRoot = task.Config.Bool("publish.via.partition.root")
	if s.signals, err = openSignals(task.Config, s.at.signals); err != nil {
		return err
	}
	mode := debezium.SnapshotMode(task.Config)
	s.known = offset != nil && !s.at.snapshot
	s.again = mode == "always"
	s.idle = mode == "initial_only" && s.known
	return s.begin(ctx)
}

// configure reads the settings.
func (s *source) configure() (err error) {
	config := s.task.Config
	log := debezium.Log{Connector: connectorName, Place: s.place, Transaction: s.transactionID, Source: s.sourceOf}
	if s.run, err = debezium.NewRun(s.task, log); err != nil {
		return err
	}
	if s.wanted, err = newSelection(config); err != nil {
		return err
	}
	s.forms, s.copies = newForms(config), refresh.New(s.task, s.run)
	s.truncatedBy = map[uint32]uint32{}
	s.messages, err = debezium.NewFilter(config, "message.prefix")
	return err
}

// begin makes what is missing in the database, and begins a snapshot if the log does not have everything that is wanted.
func (s *source) begin(ctx context.Context) (err error) {
	if err := s.reconnect(ctx); err != nil || s.idle {
		return err
	}
	mode := debezium.SnapshotMode(s.task.Config)
	var oldSlot bool
	if mode != "initial_only" { // who does not read the log must not have the server keep it
		if oldSlot, err = s.prepareLog(ctx, mode); err != nil {
			return err
		}
	}
	only, err := debezium.PatternOf(s.task.Config, "snapshot.include.collection.list")
	if err != nil {
		return err
	}
	needed := (!s.known || s.again) && mode != "no_data" && mode != "never"
	snapshots := func(t tableName) bool { return needed && (only == nil || debezium.Matches(only, t.schema+"."+t.name)) }
	if err := s.checkComplete(ctx, snapshots); err != nil {
		return err
	}
	if needed {
		err = s.beginSnapshot(ctx, snapshots, oldSlot)
	}
	if err == nil {
		s.known, s.again = true, false
	}
	return err
}

// prepareLog makes sure that there are a publication and a slot, and reports whether it could keep the slot. If the
// server cannot continue from the offset, everything has to be read again.
func (s *source) prepareLog(ctx context.Context, mode string) (kept bool, err error) {
	slot := s.task.Config.Text("slot.name")
	if err := makePublication(ctx, s.db, s.task.Config, &s.wanted); err != nil {
		return false, err
	}
	if err := cmp.Or(s.loadPublication(ctx), s.setIdentities(ctx)); err != nil {
		return false, err
	}
	state, err := findSlot(ctx, s.db, slot)
	if err != nil {
		return false, err
	}
	gap := fmt.Errorf("the slot %s is %s: %s", slot, state, slotLost)
	if state == slotReady {
		server, err := s.inspectServer(ctx)
		if err != nil {
			return false, err
		}
		if gap = server.gap(s.lineage, s.at); gap == nil {
			if s.known && s.lineage.system == "" && server.confirmed > max(s.at.commit, s.at.lsn) {
				connect.Warn(s.task.Log, "the slot is ahead of an offset stored by Debezium or an earlier release: that is "+
					"normal after idle time, but means data loss if the slot was recreated")
			}
			s.interim = false
			s.adopt(server, false)
			return true, nil
		}
		gap = fmt.Errorf("%w. Possible data loss: reset the connector's offsets", gap)
	}
	if s.known {
		if mode != "when_needed" && mode != "always" {
			return false, fmt.Errorf("%w; or set snapshot.mode=when_needed", gap)
		}
		s.run.DeletesLost(gap)
		s.again, s.interim, s.definitions = true, true, definitions{}
	}
	if err := dropSlot(ctx, s.db, slot); err != nil {
		return false, err
	}
	if err := makeSlot(ctx, s.db, slot, s.interim, s.task.Config.Bool("slot.failover")); err != nil {
		return false, err
	}
	server, err := s.inspectServer(ctx)
	if err == nil {
		s.adopt(server, true)
	}
	return false, err
}

func (s *source) beginSnapshot(ctx context.Context, wanted func(tableName) bool, oldSlot bool) error {
	list := func() ([]tableName, error) {
		tables, err := s.captured(ctx)
		return slices.DeleteFunc(tables, func(t tableName) bool { return !wanted(t) }), err
	}
	tables, err := list()
	if err != nil {
		return err
	}
	if s.snapshot, err = newSnapshot(ctx, s.db, tables); err != nil {
		return err
	}
	if now, err := list(); err != nil || !slices.Equal(now, tables) { // their rows would be passed over in the log, too
		return cmp.Or(err, connect.Retriable(errors.New("tables were created while the snapshot was starting")))
	}
	if err = s.checkDefinitions(ctx); err == nil && oldSlot {
		err = s.beginRemovals(ctx, s.at.commit)
	} else if err == nil && s.at.snapshot {
		s.run.DeletesLost(errors.New("a snapshot was interrupted, and no slot retains the changes made since"))
	}
	if err != nil {
		return err
	}
	s.copies.BeginSnapshot(s.repairedBySnapshot(tables))
	s.snapshot.at.signals = s.at.signals
	s.at = s.snapshot.at
	s.returned = s.at
	s.since(s.snapshot.txID)
	return nil
}

func (s *source) reconnect(ctx context.Context) (err error) {
	if s.db != nil && !s.db.IsClosed() {
		return nil
	}
	if s.db, err = dial(ctx, s.task.Config); err != nil {
		return err
	}
	if s.forms.moneyPoint, err = plainMoney(ctx, s.db); err != nil {
		return err
	}
	s.types, err = loadTypes(ctx, s.db)
	return err
}

// shape is how events have the rows of a relation.
func (s *source) shape(ctx context.Context, r relation) (*table, error) {
	if !settled(s.types, r.columns) {
		types, err := loadTypes(ctx, s.db)
		if err != nil {
			return nil, err
		}
		types.keep(s.types)
		s.types = types
	}
	t := s.shaped(r)
	s.described(t)
	return t, nil
}

// Poll returns rows of the snapshot, and then changes from the log. What belongs to one change is never in two answers.
func (s *source) Poll(ctx context.Context) ([]connect.Record, error) {
	definitions := s.definitions
	records, err := s.poll(ctx)
	if err != nil {
		s.disconnect()
		s.copies.Rollback()
		s.definitions = definitions // so that what the lost records told of DDL is found again
		if s.at = s.returned; ctx.Err() != nil {
			err = nil
		}
		return nil, err
	}
	records = s.checkpoint(records)
	s.returned = s.reached()
	if s.returned.lineage = s.lineage; len(records) > 0 {
		last := &records[len(records)-1]
		last.SourcePartition, last.SourceOffset = s.run.Partition, s.returned.offset()
		if s.definitions.text != "" {
			last.SourceOffset[definitionsField] = s.definitions.text
		}
		s.copies.Save(last.SourceOffset)
		s.progress.returned(s.returned.place())
	} else if s.at.kind == transactionDone && !s.task.Checkpoints {
		return nil, s.progress.alive(s.at.commit, false, true) // only other tables have changed
	}
	return records, nil
}

// reached is where to go on. That is not what was read last while the beginning of a transaction is passed over, which was done before this connection.
func (s *source) reached() position {
	at := s.at
	if st := s.stream; st != nil && st.inside && st.resume.txID != 0 {
		at.lsn, at.events, at.kind = st.resume.lsn, st.resume.events, st.resume.kind
	}
	return at
}

func (s *source) poll(ctx context.Context) ([]connect.Record, error) {
	if s.db == nil { // the answer before was an error
		s.known = !s.at.snapshot
		if err := s.begin(ctx); err != nil {
			return nil, err
		}
	}
	if s.snapshot != nil && s.snapshot.removals != nil {
		if records, err := s.pollRemovals(ctx); err != nil || len(records) > 0 || s.snapshot.removals != nil {
			s.copies.Stamp(records)
			return records, err
		}
	}
	if s.snapshot != nil {
		return s.pollSnapshot(ctx)
	}
	if s.idle {
		<-ctx.Done()
		return nil, nil
	}
	if s.interim {
		return nil, s.keepSlot(ctx)
	}
	if s.stream == nil {
		if err := s.follow(ctx); err != nil {
			return nil, err
		}
	}
	return s.pollStream(ctx)
}

func (s *source) pollSnapshot(ctx context.Context) ([]connect.Record, error) {
	var out []connect.Record
	limit := int(s.task.Config.Int("max.batch.size"))
	for len(out) < limit {
		records, more, err := s.nextRow(ctx, out)
		if err != nil {
			return nil, err
		}
		if out = records; !more {
			s.at.snapshot, s.at.snapshotLast, s.snapshot = false, true, nil
			s.idle = debezium.SnapshotMode(s.task.Config) == "initial_only"
			s.task.Log.Info("the snapshot is complete")
			return s.copies.StampSnapshot(out, ""), nil
		}
		if size := len(s.snapshot.text); size > debezium.BatchBytes/limit && len(out)*size > debezium.BatchBytes {
			break
		}
	}
	return s.copies.StampSnapshot(out, s.snapshot.marker.Holds()), nil
}

// Stop ends the connections; the slot stays, for the next start, unless slot.drop.on.stop.
func (s *source) Stop() {
	s.disconnect()
	if s.signals != nil {
		s.signals.client.Close()
	}
	if s.task.Config.Bool("slot.drop.on.stop") {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		db, err := dial(ctx, s.task.Config)
		if err == nil {
			err = dropSlot(ctx, db, s.task.Config.Text("slot.name"))
			db.Close(ctx)
		}
		if err != nil {
			s.task.Log.Warn("cannot drop the slot", "error", err)
		}
	}
}

func (s *source) disconnect() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if s.stream != nil {
		s.progress.detach()
		s.stream.close()
	}
	if s.db != nil {
		s.db.Close(ctx)
	}
	if s.snapshot != nil && s.snapshot.removals != nil {
		s.snapshot.removals.db.Close(ctx)
	}
	s.stream, s.db, s.snapshot, s.piece = nil, nil, nil, nil
}

// place says where in the log an event is from.
func (s *source) place(source []any, as string) {
	source[debezium.SourceSequence] = sequence(s.at.commit, s.at.lsn)
	if as != debezium.FromSignal {
		source[sourceTxID], source[sourceLSN] = s.txID, int64(s.at.lsn)
	}
}

// since has events be of a transaction, which is 0 for none.
func (s *source) since(txID uint32) {
	s.run.At(time.UnixMicro(s.at.micros))
	if s.txID = nil; txID != 0 {
		s.txID = int64(txID)
	}
}

// sequence orders events: the end of the transaction before, and the place of the event.
func sequence(commit, lsn pglogrepl.LSN) string {
	b := make([]byte, 0, 48)
	if commit == 0 {
		b = append(b, `[null,"`...)
	} else {
		b = append(strconv.AppendUint(append(b, `["`...), uint64(commit), 10), `","`...)
	}
	return string(append(strconv.AppendUint(b, uint64(lsn), 10), `"]`...))
}
