package mysql

import (
	"cmp"
	"context"
	"errors"
	"hash/crc32"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
	"github.com/troupe-broker/troupe/actors/connect/internal/refresh"
)

// source is the one task of a connector.
type source struct {
	task         connect.SourceTask
	run          *debezium.Run
	forms        forms
	wanted       selection
	sourceSchema *connect.Schema
	id           uint32 // as a replica

	db       *connection // for the catalog and for snapshots; nil: it was lost
	charsets map[uint64]string
	snapshot *snapshot // nil: none is being taken
	stream   *stream   // nil: the log is not being read

	at       position // of what was read last; without a file: nothing was
	returned position // at, when Poll returned
	written  string   // the file of the last offset that a record had
	from     from

	stored   position // the last offset that a record had
	storedAt time.Time

	copies     *refresh.Tracker
	altered    bool // DDL has been read since the tables were listed
	cascades   map[tableName][]cascade
	chunkRows  int // see chunkSetting
	chunkLimit int // rows of the next chunk; 0 is the default
}

// Start connects, and finds out where to begin.
func (s *source) Start(ctx context.Context, task connect.SourceTask) (err error) {
	if err := s.configure(task); err != nil {
		return err
	}
	config := task.Config
	if s.at, err = newPosition(task.Offset(s.run.Partition)); err != nil {
		return err
	}
	s.at.snapshot = s.at.snapshot || s.at.file != "" && debezium.SnapshotMode(config) == "always"
	s.written = s.at.file
	return s.begin(ctx)
}

// configure reads the settings.
func (s *source) configure(task connect.SourceTask) (err error) {
	config, name := task.Config, "mysql"
	if strings.Contains(config.Text("connector.class"), "MariaDb") { // by the class, not the server: readers of events know the one that they were made for
		name = "mariadb"
	}
	s.task, s.forms, s.sourceSchema = task, newForms(config), debezium.SourceSchema(name, sourceFields)
	s.id = cmp.Or(uint32(config.Int("database.server.id")), crc32.ChecksumIEEE([]byte(task.Connector+" "+config.Text("topic.prefix")))|1<<31)
	log := debezium.Log{Connector: name, Place: s.place, Transaction: s.transactionID, Source: s.sourceOf}
	if s.run, err = debezium.NewRun(task, log); err != nil {
		return err
	}
	s.chunkRows = chunkRowsOf(task)
	s.copies = refresh.New(task, s.run)
	s.wanted, err = newSelection(config)
	return err
}

// begin connects, and begins a snapshot if the log does not have everything that is wanted.
func (s *source) begin(ctx context.Context) (err error) {
	defer func() { s.returned = s.at }() // the next Poll may fail, too
	if s.db, err = dial(ctx, s.task.Config); err != nil {
		return err
	}
	if err := s.db.checkServer(ctx); err != nil {
		return err
	}
	if s.charsets, err = s.db.charsets(ctx); err != nil {
		return err
	}
	if err := s.checkComplete(ctx, s.at.file == "" || s.at.snapshot); err != nil {
		return err
	}
	if err := s.capture(ctx); err != nil {
		return err
	}
	switch mode := debezium.SnapshotMode(s.task.Config); {
	case s.at.file != "" && !s.at.snapshot:
	case mode == "no_data":
		s.at, err = s.db.endOfLog(ctx)
	case mode == "never":
		var files []position
		if files, err = s.db.logFiles(ctx); err == nil {
			s.at = position{file: files[0].file, pos: firstEvent}
		}
	default:
		err = s.beginSnapshot(ctx)
	}
	return err
}

// Poll returns rows of the snapshot, and then changes from the log. What belongs to one event of the log is never in two answers.
func (s *source) Poll(ctx context.Context) ([]connect.Record, error) {
	records, err := s.poll(ctx)
	if err != nil {
		s.Stop()
		s.copies.Rollback()
		if s.at = s.returned; ctx.Err() != nil {
			err = nil
		}
		return nil, err
	}
	due := s.at != s.stored && time.Since(s.storedAt) >= time.Second || s.copies.Unsaved() && s.at.file != ""
	if len(records) == 0 && s.task.Checkpoints && due {
		records = append(records, debezium.Checkpoint())
	}
	if s.returned = s.at; len(records) > 0 {
		s.stored, s.storedAt = s.at, time.Now()
		last := &records[len(records)-1]
		last.SourcePartition, last.SourceOffset, s.written = s.run.Partition, s.at.offset(), s.at.file
		s.copies.Save(last.SourceOffset)
	}
	return records, nil
}

func (s *source) poll(ctx context.Context) (records []connect.Record, err error) {
	if s.db == nil { // the answer before was an error
		if err := s.begin(ctx); err != nil {
			return nil, err
		}
	}
	mode := debezium.SnapshotMode(s.task.Config)
	switch {
	case s.snapshot != nil && s.snapshot.removing:
		return s.pollRemovals(ctx)
	case s.snapshot != nil:
		return s.pollSnapshot(ctx)
	case mode == "initial_only":
		<-ctx.Done()
		return nil, nil
	case s.stream != nil:
		records, err = s.pollStream(ctx)
	default:
		if err = s.follow(ctx); err == nil {
			s.task.Log.Info("reading the binlog", "from", s.at.String())
		}
	}
	if errors.Is(err, errLost) && (mode == "when_needed" || mode == "always") {
		s.run.DeletesLost(err)
		return nil, s.beginSnapshot(ctx)
	}
	return records, err
}

// Stop ends the connections.
func (s *source) Stop() {
	if s.stream != nil {
		s.stream.log.close()
	}
	if s.db != nil {
		s.db.close()
	}
	if s.snapshot != nil && s.snapshot.stop != nil {
		s.snapshot.stop()
	}
	s.stream, s.db, s.snapshot = nil, nil, nil
}
