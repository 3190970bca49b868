package flushing

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/actortest"
)

// TestTranscripts: a log is a letter, or several with a number ("x24"); n/ in front of it says that its flush has n KiB for the journal, h/ that there is more to it.
func TestTranscripts(t *testing.T) {
	actortest.Transcripts(t, "testdata/*.transcript", func(*testing.T) func(string) string {
		s := &stage{journal: &fakeJournal{}}
		return func(command string) string { return s.do(strings.Fields(command)) }
	})
}

type stage struct {
	plan    Plan[*fakeFlush]
	journal *fakeJournal
	now     time.Duration
	begun   []Work[*fakeFlush]
}

type fakeFlush struct {
	name   string
	kib    int64
	more   bool
	framed bool
}

func (f *fakeFlush) JournalBytes() int64 { return f.kib << 10 }
func (f *fakeFlush) Journaled() bool     { return f.framed }
func (f *fakeFlush) Housekeeping() bool  { return f.more }

type fakeJournal struct {
	room       int64 // bytes of the file that takes frames
	full, kept bool  // the other file
}

func (j *fakeJournal) Fits(_ int, bytes int64) bool {
	if j.kept || bytes > j.room {
		return false
	}
	j.room -= bytes
	return true
}
func (j *fakeJournal) Drainable() bool { return j.full && !j.kept }
func (j *fakeJournal) Drained()        { j.full = false }
func (j *fakeJournal) Keep()           { j.kept = true }

var ways = [...]string{Frame: "frame", Sync: "sync", SyncAll: "syncfs", Drain: "drain"}

var outcomes = map[string]Outcome{"": Done, "refused": Refused, "unsupported": Unsupported, "failed": Failed}

// do runs one command and tells what was begun and what has ended.
func (s *stage) do(words []string) string {
	var out strings.Builder
	switch words[0] {
	case "journal":
		fmt.Sscanf(words[1], "%d", &s.journal.room)
		s.journal.room <<= 10
		s.plan.Use(s.journal)
	case "full":
		s.journal.full = true
	case "keep":
		s.plan.Keep()
	case "interval":
		s.plan.Interval = time.Millisecond
	case "wait":
		d, err := time.ParseDuration(words[1])
		if err != nil {
			return err.Error() + "\n"
		}
		s.now += d
	case "flush":
		for _, w := range words[1:] {
			for _, f := range flushes(w) {
				s.plan.Add(f)
			}
		}
	case "end": // the first of its way, or of its log: end sync b [failed|refused|unsupported|slow]
		s.end(&out, Way(slices.Index(ways[:], words[1])), words[2:])
	default:
		return "  unknown command\n"
	}
	var begun [len(ways)][]string
	s.plan.Next(s.now, func(w Work[*fakeFlush]) {
		s.begun = append(s.begun, w)
		begun[w.Way] = append(begun[w.Way], names(w.Logs)...)
		if w.Way == Drain {
			begun[Drain] = []string{"the full file"}
		}
	})
	for way, logs := range begun {
		if len(logs) > 0 {
			fmt.Fprintf(&out, "  begin %s: %s\n", ways[way], short(logs))
		}
	}
	if at, held := s.plan.HeldUntil(); held {
		fmt.Fprintf(&out, "  held for %v\n", at-s.now)
	}
	if s.journal.kept {
		out.WriteString("  the journal is kept\n")
	} else if s.journal.full {
		out.WriteString("  a file of the journal is full\n")
	}
	return out.String()
}

func (s *stage) end(out *strings.Builder, way Way, how []string) {
	at := slices.IndexFunc(s.begun, func(w Work[*fakeFlush]) bool {
		return w.Way == way && (way != Sync || len(how) == 0 || w.Logs[0].name == how[0])
	})
	if at < 0 {
		out.WriteString("  nothing of the kind is under way\n")
		return
	}
	w, word := s.begun[at], ""
	s.begun = slices.Delete(s.begun, at, at+1)
	if n := len(how); n > 0 {
		word = how[n-1]
	}
	for _, f := range w.Logs {
		f.framed = way == Frame && outcomes[word] == Done
	}
	took := time.Millisecond
	if word == "slow" {
		took = time.Second
	}
	var ended []*fakeFlush
	s.plan.Ended(s.now, w, took, outcomes[word], func(f *fakeFlush) { ended = append(ended, f) })
	if len(ended) > 0 {
		fmt.Fprintf(out, "  ended: %s\n", short(names(ended)))
	}
}

// flushes are those of a word: 3/a, h/a, a, 2/x30.
func flushes(word string) (out []*fakeFlush) {
	f := fakeFlush{name: word}
	if before, name, ok := strings.Cut(word, "/"); ok {
		f.name, f.more = name, before == "h"
		fmt.Sscanf(before, "%d", &f.kib)
	}
	var n int
	if fmt.Sscanf(f.name[1:], "%d", &n); n == 0 {
		return []*fakeFlush{&f}
	}
	for i := range n {
		one := f
		one.name = fmt.Sprintf("%c%d", f.name[0], i+1)
		out = append(out, &one)
	}
	return out
}

func names(logs []*fakeFlush) (out []string) {
	for _, f := range logs {
		out = append(out, f.name)
	}
	return out
}

// short lists few names, and of many how many there are.
func short(names []string) string {
	if len(names) > 5 {
		return fmt.Sprintf("%s to %s, %d logs", names[0], names[len(names)-1], len(names))
	}
	return strings.Join(names, " ")
}
