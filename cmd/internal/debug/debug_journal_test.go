package debug

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/storage"
)

func TestToolsShowRecordsThatOnlyTheJournalHas(t *testing.T) {
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	dir, name := t.TempDir(), storage.DirName(protocol.TopicPartition{Topic: protocol.TopicID{1}})
	files, err := osenv.New().OpenFS(dir)
	must(err)
	log, err := storage.Create(storage.Options{
		Dir: name, FS: files, Files: storage.NewFiles(files, 0),
		Config: protocol.LogConfig{Durability: protocol.DurabilityDisk},
	})
	journal := storage.NewJournal(files, 0, &storage.JournalContent{})
	must(err, journal.Begin())
	defer journal.Close()
	for offset := range int64(3) {
		builder := record.NewBuilder(record.Options{})
		builder.Append(1, nil, []byte("value"), nil)
		b, err := builder.Build()
		must(err)
		b.SetBaseOffset(offset)
		must(log.Append([]record.Batch{b}))
		if task := log.CommitTask(); task != nil {
			must(log.Flushed(task, journal.Write([]*storage.FlushTask{task})))
		} else {
			must(storage.FlushNow(files, log)...)
		}
	}
	must(os.Truncate(filepath.Join(dir, name, "00000000000000000000.log"), log.Size()/2))

	all, problems := dumpAll(t, filepath.Join(dir, name), dumpOptions{journals: journals{}})
	const want = "3 records in 3 batches, offsets 0 to 2; from offset 1 in the flush journal"
	if len(problems) > 0 || all[0].Summary != want || !all[0].Batches[2].Journaled {
		t.Errorf("the dump is %+v", all[0])
	}
	if rows, err := listDir(dir, nil); err != nil || rows[0].End != 3 {
		t.Errorf("the directories are %+v: %v", rows, err)
	}
}
