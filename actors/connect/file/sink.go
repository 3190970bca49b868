package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/convert"
	"github.com/troupe-broker/troupe/actors/env/osenv"
)

type sink struct {
	path   string
	json   connect.Converter // nil: lines are text
	file   *os.File
	buffer []byte
}

func (s *sink) Start(_ context.Context, task connect.SinkTask) error {
	s.path = task.Config.Text("file")
	if task.Config.Text("format") == "json" {
		s.json = convert.PlainJSON()
	}
	return s.open()
}

// open goes on behind what is there. A last line that did not end, since somebody was killed, gets its end: its record comes again.
func (s *sink) open() (err error) {
	s.Stop()
	if s.file, err = os.OpenFile(s.path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o644); err != nil {
		return err
	}
	info, err := s.file.Stat()
	if err != nil || !info.Mode().IsRegular() || info.Size() == 0 {
		return err
	}
	if _, err := osenv.RepairFailedWrites(s.path); err != nil {
		return err
	}
	last := make([]byte, 1)
	if _, err = s.file.ReadAt(last, info.Size()-1); err == nil && last[0] != '\n' {
		_, err = s.file.WriteString("\n")
	}
	return err
}

func (s *sink) Stop() {
	if s.file != nil {
		s.file.Close()
		s.file = nil
	}
}

func (s *sink) Open(context.Context, []connect.Partition) (map[connect.Partition]int64, error) {
	return nil, nil
}

func (s *sink) Close(context.Context, []connect.Partition) error { return nil }

func (s *sink) Put(ctx context.Context, records []connect.Record) error {
	if len(records) == 0 {
		return nil
	}
	s.buffer = s.buffer[:0]
	for _, r := range records {
		if s.json == nil {
			s.buffer = connect.AppendText(s.buffer, r.Value.Value)
		} else {
			b, err := s.json.Write(r.Topic, r.Value)
			if err != nil {
				return &connect.RecordError{Record: r, Err: err}
			}
			if b == nil {
				b = []byte("null")
			}
			s.buffer = append(s.buffer, b...)
		}
		s.buffer = append(s.buffer, '\n')
	}
	return s.write(ctx)
}

// write appends all of the buffer or nothing.
func (s *sink) write(ctx context.Context) error {
	info, err := s.current()
	if errors.Is(err, errUnwritten) {
		return err
	} else if err != nil {
		return connect.Retriable(err)
	}
	file := s.file
	file.SetWriteDeadline(time.Time{}) // only pipes have one, which take nothing more when nobody reads
	defer context.AfterFunc(ctx, func() { file.SetWriteDeadline(time.Now()) })()
	if _, err = file.Write(s.buffer); err == nil {
		return nil
	}
	if info.Mode().IsRegular() {
		if cut := s.file.Truncate(info.Size()); cut != nil {
			return fmt.Errorf("%w; cannot roll back the partial write: %w", err, cut)
		}
	}
	return connect.Retriable(err)
}

// current has the file open that bears the name, which somebody may have moved away.
func (s *sink) current() (fs.FileInfo, error) {
	if s.file != nil {
		info, err := s.file.Stat()
		if err != nil {
			return nil, err
		}
		if named, err := os.Stat(s.path); err == nil && os.SameFile(info, named) {
			return info, nil
		}
		if _, err := s.Flush(context.Background()); err != nil {
			return nil, err
		}
	}
	if err := s.open(); err != nil {
		return nil, err
	}
	return s.file.Stat()
}

func (s *sink) Flush(context.Context) (map[connect.Partition]int64, error) {
	if s.file == nil { // what was put was flushed when it was moved away
		return nil, nil
	}
	info, err := s.file.Stat()
	if err != nil {
		return nil, connect.Retriable(err)
	}
	if info.Mode().IsRegular() {
		if err := s.file.Sync(); err != nil {
			return nil, fmt.Errorf("%w: %w", err, errUnwritten)
		}
	}
	return nil, nil
}

// errUnwritten ends the task, so that records come again. Another try would not do: Linux forgets what it could not write, and the next fsync succeeds.
var errUnwritten = errors.New("lines may not have been flushed to disk")
