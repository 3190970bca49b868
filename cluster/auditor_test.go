package cluster

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/audit"
)

// study is an auditor with its directory.
type study struct {
	*actortest.Harness
	t   *testing.T
	dir string
	fs  env.FS
}

func newStudy(t *testing.T) *study {
	s := &study{t: t, dir: t.TempDir()}
	fsys, err := osenv.New().OpenFS(s.dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = fsys.Close() })
	trail, _, err := audit.Open(fsys, 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	s.fs, s.Harness = fsys, actortest.New(t, NewAuditor(trail).New())
	return s
}

func (s *study) note(event, refused string, times int) {
	for range times {
		s.Deliver(&noted{Entry: audit.Entry{Time: s.Now(), Event: event, Refused: refused}})
	}
}

// run ends the turn, and all that follow from what it has the disk do.
func (s *study) run() (effects []actortest.Effect) {
	effects = s.EndTurn()
	for s.Offloads() > 0 {
		effects = append(append(effects, s.RunOffload()...), s.EndTurn()...)
	}
	return effects
}

// text is what the trail says, after it was found to be whole.
func (s *study) text() (text string, r audit.Report) {
	r, err := audit.Verify(s.fs, audit.Head{})
	if err != nil {
		s.t.Fatal(err)
	}
	raw, err := os.ReadFile(filepath.Join(s.dir, fmt.Sprintf("%020d.jsonl", 1)))
	if err != nil {
		s.t.Fatal(err)
	}
	return string(raw), r
}

// Who is refused thousands of times must not push out what others did.
func TestRefusalsWithoutEndAreCounted(t *testing.T) {
	s := newStudy(t)
	s.note("topic deleted", "", refusalsMax+1)
	s.note(audit.EventRequest, "mallory", refusalsMax+7)
	s.note(audit.EventRequest, "eve", refusalsMax)
	for n := range refusersMax + 50 {
		s.note(audit.EventLogin, fmt.Sprint("address ", n), 1)
	}
	s.run()
	s.Advance(refusalsEvery)
	s.run()
	s.note(audit.EventRequest, "mallory", 1)
	s.run()
	text, r := s.text()
	const want = refusalsMax + 1 + refusalsOfAll // each of the others is counted
	more := strings.Count(text, audit.EventMore)
	if more < 100 || !strings.Contains(text, `"of":"mallory","times":7`) || strings.Count(text, "topic deleted") != refusalsMax+1 || r.Last != want+uint64(more)+1 {
		t.Errorf("%d entries, %d of them sums, want %d\n%s", r.Last, more, want+more+1, text[max(0, len(text)-1000):])
	}
}

func TestALostEntryIsMissed(t *testing.T) {
	s := newStudy(t)
	size := (&audit.Entry{Event: "topic deleted"}).Size()
	fits := (auditPendingMax + size - 1) / size
	s.note("topic deleted", "", fits+3)
	m := &noted{auditor: s.Self()}
	if to, lost := m.Refused(actors.RefusedOverload); to != s.Self() || lost == nil {
		t.Fatalf("who is to count it? %v", to)
	}
	s.Deliver(missed{})
	s.run()
	if _, r := s.text(); r.Lost != 4 || r.Last != uint64(fits)+1 {
		t.Errorf("%+v", r)
	}
}

// heldTurns runs actors when it is told to.
type heldTurns struct{ due []actors.Runnable }

func (h *heldTurns) Schedule(a actors.Runnable) { h.due = append(h.due, a) }
func (h *heldTurns) Turn() int                  { return actors.TurnMessages }
func (h *heldTurns) Run(work func())            { work() }

func (h *heldTurns) all() {
	for len(h.due) > 0 {
		next := h.due[0]
		h.due = h.due[1:]
		next.Run()
	}
}

// Refusals can fill the mailbox, since they are summed up behind it. What finds no room then is in the count of the trail.
func TestWhatAFullMailboxTurnsAwayIsCounted(t *testing.T) {
	s, turns, e := newStudy(t), &heldTurns{}, osenv.New()
	e.Offload = turns
	trail, _, err := audit.Open(s.fs, 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	defer trail.Close()
	system := actors.NewSystem(actors.Config{Env: e, Dispatcher: turns})
	pid, err := system.Spawn(NewAuditor(trail))
	if err != nil {
		t.Fatal(err)
	}
	sink := AuditSink(system, pid)
	for range actors.MailboxMessages + 5 {
		sink(audit.Entry{Event: audit.EventRequest, Refused: "mallory"})
	}
	sink(audit.Entry{Event: "topic deleted"})
	turns.all()
	system.Stop(pid)
	turns.all()
	if _, r := s.text(); r.Lost != 6 {
		t.Errorf("%+v", r)
	}
}

func TestATrailThatWasNotEndedSaysSo(t *testing.T) {
	if _, answer := (&CloseAudit{}).Refused(actors.RefusedOverload); answer.(*AuditClosed).Err == nil {
		t.Error("all seems to be written")
	}
}

func TestATrailEndsWhenAllIsWritten(t *testing.T) {
	s := newStudy(t)
	s.note("topic deleted", "", 1)
	s.EndTurn()
	s.note(audit.EventStop, "", 1)
	s.Deliver(&CloseAudit{Head: protocol.Head{ReplyTo: s.Self(), ID: 9}})
	closed := actortest.Take[*AuditClosed](t, s.run())
	if text, _ := s.text(); closed.Err != nil || closed.ID != 9 || !strings.Contains(text, audit.EventStop) {
		t.Errorf("%+v\n%s", closed, text)
	}
}

// A full disk holds entries up and loses none.
func TestATrailThatCannotBeWrittenIsTriedAgain(t *testing.T) {
	s := newStudy(t)
	s.Log = slog.New(slog.DiscardHandler)
	full := fullDisk{s.fs, new(bool)}
	trail, _, err := audit.Open(full, 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	a := newAuditor(trail)
	s.Harness = actortest.New(t, a)
	*full.full = true
	s.note("first", "", 1)
	s.run()
	s.note("second", "", 1)
	s.run()
	*full.full = false
	s.Advance(auditAgain)
	s.run()
	if text, r := s.text(); r.Last != 2 || r.Lost != 0 || strings.Index(text, "second") < strings.Index(text, "first") {
		t.Errorf("%+v\n%s", r, text)
	}
}

type fullDisk struct {
	env.FS
	full *bool
}

type fullFile struct {
	env.File
	full *bool
}

func (f fullDisk) Open(name string, write bool) (env.File, error) {
	file, err := f.FS.Open(name, write)
	return fullFile{file, f.full}, err
}

func (f fullDisk) Create(name string) (env.File, error) {
	file, err := f.FS.Create(name)
	return fullFile{file, f.full}, err
}

func (f fullFile) WriteAt(b []byte, off int64) (int, error) {
	if *f.full {
		return 0, fmt.Errorf("no space")
	}
	return f.File.WriteAt(b, off)
}

// A client.id may have 32 KB, and be another one in each request.
func TestEntriesThatWaitHoldNoMoreThanTheyCountFor(t *testing.T) {
	heap := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	s, before := newStudy(t), heap()
	for range 3000 {
		by := protocol.Requester{Client: strings.Repeat("c", protocol.StringMax)}
		s.Deliver(&noted{Entry: audit.Request{Allowed: true, By: by}.Entry(s.Now())})
	}
	if held := heap() - before; held > 2*auditPendingMax {
		t.Errorf("%d bytes wait", held)
	}
	s.run()
	if text, r := s.text(); r.Last != 3000 || !strings.Contains(text, `"client":"`+strings.Repeat("c", 1024)+`..."`) {
		t.Errorf("%+v", r)
	}
}

// They come each minute, for as long as the disk is full.
func TestSumsOfRefusalsWaitWithinTheBound(t *testing.T) {
	s := newStudy(t)
	a := &auditor{refusals: map[string]tally{}}
	s.Harness = actortest.New(t, a)
	s.note(audit.EventLogin, "mallory", refusalsMax)
	a.busy, a.bytes = true, auditPendingMax
	s.note(audit.EventLogin, "mallory", 7)
	s.Advance(refusalsEvery)
	if a.bytes != auditPendingMax || a.lost != 7 {
		t.Errorf("%d bytes wait, %d entries are lost", a.bytes, a.lost)
	}
}
