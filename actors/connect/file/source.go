package file

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/convert"
	"github.com/troupe-broker/troupe/actors/textfile"
)

const (
	// idle is how often a file is looked at that has nothing new.
	idle = 250 * time.Millisecond
	// pollBytes is when no more lines are read at a time, however few they are.
	pollBytes = 8 << 20
)

type source struct {
	tail      tail
	partition connect.Position
	topic     string
	batch     int
	json      connect.Converter // nil: lines are text
	tolerant  bool
	log       *slog.Logger
}

func (s *source) Start(_ context.Context, task connect.SourceTask) error {
	config := task.Config
	s.tail.path, s.topic, s.batch, s.log = config.Text("file"), config.Text("topic"), int(config.Int("batch.size")), task.Log
	s.partition, s.tolerant = connect.Position{filenameField: s.tail.path}, config.Text("errors.tolerance") == "all"
	if config.Text("format") == "json" {
		s.json = convert.PlainJSON()
	}
	s.tail.raw = config.Text("format") == "raw"
	offset := task.Offset(s.partition)
	if offset == nil {
		return nil
	}
	position, err := positionOf(offset)
	if err != nil {
		return err
	}
	sum, _ := offset[headField].(string)
	if nanos, err := strconv.ParseInt(fmt.Sprint(offset[writtenField]), 10, 64); err == nil {
		s.tail.written = time.Unix(0, nanos)
	}
	found, err := s.tail.resume(position, sum)
	if err == nil && !found {
		s.log.Warn("possible data loss: the file being read no longer exists; any unread lines are lost", "file", s.tail.path, "position", position,
			connect.StatusAttribute, true)
	}
	return err
}

func (s *source) Stop() { s.tail.close() }

func (s *source) Poll(ctx context.Context) (records []connect.Record, err error) {
	if cut, err := s.tail.cut(); err != nil {
		return nil, err
	} else if cut {
		s.log.Warn("file was truncated; reading the rest of its rotated copy, if any, then the file from the start", "file", s.tail.path)
	}
	began := s.tail.at
	for len(records) < s.batch && s.tail.at-began < pollBytes {
		line, ok, err := s.tail.line()
		if err != nil {
			return nil, err
		}
		if !ok {
			break
		}
		if records, err = s.add(records, line); err != nil {
			return nil, err
		}
	}
	if s.tail.at != began { // also if all lines were left out: the file may have more
		return records, nil
	}
	if next := s.tail.successor(time.Now()); next != "" {
		return s.goOn(next)
	}
	select {
	case <-ctx.Done():
	case <-time.After(idle):
	}
	return nil, nil
}

// goOn turns to the next file. The last line of this one has no end, and never will.
func (s *source) goOn(next string) (records []connect.Record, err error) {
	if last := s.tail.last(); len(last) > 0 {
		if records, err = s.add(nil, last); err != nil {
			return nil, err
		}
	}
	s.log.Info("file was rotated", "file", s.tail.path, "next", next)
	if err = s.tail.open(next); errors.Is(err, fs.ErrNotExist) {
		err = nil // it will be back
	}
	return records, err
}

// add has one record more, of the line that was read last, unless nobody wants it.
func (s *source) add(records []connect.Record, line []byte) ([]connect.Record, error) {
	r := connect.Record{
		Topic: s.topic, Partition: connect.NoPartition, SourcePartition: s.partition,
		SourceOffset: connect.Position{positionField: s.tail.at, headField: s.tail.head.sum(s.tail.at), writtenField: s.tail.written.UnixNano()},
	}
	value, skip, err := s.value(line)
	switch r.Value = value; {
	case skip:
	case err == nil:
		records = append(records, r)
	case s.tolerant:
		s.log.Warn("skipped a line", "file", s.tail.path, "end", s.tail.at, "error", err)
		connect.Warn(s.log, "invalid lines of %s were skipped; the worker's log lists them", s.tail.path)
	default:
		return nil, textfile.Errorf(s.tail.file.Name(), s.tail.lineNumber(),
			"%w (the line ends at byte %d); errors.tolerance=all skips such lines, and format=raw keeps their bytes",
			err, s.tail.at)
	}
	return records, nil
}

// value decodes a line. Blank lines between JSON values are skipped.
func (s *source) value(line []byte) (value connect.Data, skip bool, err error) {
	if s.tail.raw {
		return connect.Data{Schema: connect.BytesSchema, Value: bytes.Clone(line)}, false, nil
	}
	if line, err = s.tail.split.Encoding.Line(line); err != nil || s.json == nil {
		return connect.Data{Schema: connect.StringSchema, Value: string(line)}, false, err
	}
	if line, err = textfile.JSONLine(line); err == nil {
		value, err = s.json.Read(s.topic, line)
	}
	if err != nil {
		return value, false, fmt.Errorf("not valid JSON: %w", err)
	}
	return value, len(line) == 0, nil
}
