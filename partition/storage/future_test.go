package storage

import (
	"errors"
	"io/fs"
	"testing"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// What somebody has copied ahead of a move would be taken for the log once the real one is condemned.
func TestAFutureDoesNotBeginBesideAnotherDirectoryOfItsLog(t *testing.T) {
	tp := protocol.TopicPartition{Topic: protocol.TopicID{1}}
	for _, there := range []string{DirName(tp), WholeDirName(tp)} {
		from, err1 := osenv.New().OpenFS(t.TempDir())
		to, err2 := osenv.New().OpenFS(t.TempDir())
		if err := errors.Join(err1, err2); err != nil {
			t.Fatal(err)
		}
		log, err := Create(Options{Dir: DirName(tp), FS: from, Files: NewFiles(from, 0)})
		if err = errors.Join(err, to.Mkdir(there)); err != nil {
			t.Fatal(err)
		}
		if _, err := NewFuture(to, tp).Extend(log.View(), 1); !errors.Is(err, fs.ErrExist) {
			t.Errorf("beside %s: %v", there, err)
		}
		if err := errors.Join(from.Close(), to.Close()); err != nil {
			t.Error(err)
		}
	}
}
