package delivery

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// text shows a share-partition: "5 [5-6 a x1] [7-7 +1] [8-9 done] 10".
func (p *Partition) text() string {
	var out strings.Builder
	fmt.Fprintf(&out, "%d", p.start)
	for _, r := range p.runs {
		fmt.Fprintf(&out, " [%d-%d", r.first, r.last)
		if r.behind {
			out.WriteString(" behind")
		}
		switch r.fate {
		case resting:
			fmt.Fprintf(&out, " +%d at %d]", r.count, r.until)
		case dead:
			fmt.Fprintf(&out, " dead %d x%d]", r.cause, r.count)
		case available:
			fmt.Fprintf(&out, " +%d]", r.count)
		case acquired:
			fmt.Fprintf(&out, " %s x%d]", r.member, r.count)
		default:
			out.WriteString(" done]")
		}
	}
	fmt.Fprintf(&out, " %d", p.end)
	return out.String()
}

// log is batches of records from offset 0 on: "3" is three records, "-3" three offsets without any, "!3" a control batch or an aborted one.
func log(from int64, sizes ...string) *Part {
	p, at := &Part{From: from}, int64(0)
	for _, s := range sizes {
		n := int64(s[len(s)-1] - '0')
		if last := at + n - 1; s[0] != '-' && last >= from {
			p.Batches = append(p.Batches, Batch{First: at, Last: last, Nothing: s[0] == '!'})
		}
		at += n
	}
	p.Next = at
	return p
}

func TestWhatBecomesOfRecords(t *testing.T) {
	cfg := &Config{LocksMax: 10, DeliveriesMax: 3, Lock: 10}
	ack := func(first, last int64, types ...protocol.AckType) []protocol.Acknowledgement {
		return []protocol.Acknowledgement{{First: first, Last: last, Types: types}}
	}
	batches, exact := Wanted{Records: 4}, Wanted{Records: 4, Exact: true}
	type step struct {
		do   func(p *Partition) any
		want any
		then string
	}
	acquire := func(now time.Duration, who string, part *Part, w Wanted) func(*Partition) any {
		return func(p *Partition) any { return fmt.Sprint(p.Acquire(cfg, now, who, part, w)) }
	}
	say := func(who string, acks []protocol.Acknowledgement) func(*Partition) any {
		return func(p *Partition) any {
			changed, code := p.Acknowledge(cfg, 5, who, acks)
			return fmt.Sprint(changed, " ", code.Name())
		}
	}
	for name, steps := range map[string][]step{
		"whole batches": {
			{acquire(0, "a", log(0, "3", "3", "3"), batches), "[{0 5 1}]", "0 [0-5 a x1] 6"},
			{acquire(0, "b", log(6, "3", "3", "3"), batches), "[{6 8 1}]", "0 [0-5 a x1] [6-8 b x1] 9"},
			{say("a", ack(0, 5, protocol.AckAccept)), "true NONE", "6 [6-8 b x1] 9"},
		},
		"exactly as many records": {
			{acquire(0, "a", log(0, "3", "3"), exact), "[{0 3 1}]", "0 [0-3 a x1] [4-5 +0] 6"},
			{acquire(0, "b", log(4, "3", "3"), exact), "[{4 5 1}]", "0 [0-3 a x1] [4-5 b x1] 6"},
		},
		"gaps, control batches and aborted records are done": {
			{acquire(0, "a", log(0, "!2", "1", "-2", "1", "!1"), batches), "[{2 2 1} {5 5 1}]", "2 [2-2 a x1] [3-4 done] [5-5 a x1] [6-6 done] 7"},
			{say("a", ack(2, 2, protocol.AckAccept)), "true NONE", "5 [5-5 a x1] [6-6 done] 7"},
			{say("a", ack(5, 5, protocol.AckAccept)), "true NONE", "7 7"},
		},
		"a type for each record": {
			{acquire(0, "a", log(0, "5"), batches), "[{0 4 1}]", "0 [0-4 a x1] 5"},
			{say("a", ack(0, 4, 1, 2, 3, 0, 4)), "true NONE", "1 [1-1 +1] [2-3 done] [4-4 a x1] 5"},
			{acquire(1, "b", log(1, "5"), batches), "[{1 1 2}]", "1 [1-1 b x2] [2-3 done] [4-4 a x1] 5"},
		},
		"a lock ends": {
			{acquire(0, "a", log(0, "2"), batches), "[{0 1 1}]", "0 [0-1 a x1] 2"},
			{func(p *Partition) any { return p.Expire(cfg, 9) }, false, "0 [0-1 a x1] 2"},
			{func(p *Partition) any { return p.Deadline() }, time.Duration(10), "0 [0-1 a x1] 2"},
			{func(p *Partition) any { return p.Expire(cfg, 10) }, true, "0 [0-1 +1] 2"},
			{say("a", ack(0, 1, protocol.AckAccept)), "false INVALID_RECORD_STATE", "0 [0-1 +1] 2"},
		},
		"renewed": {
			{acquire(0, "a", log(0, "2"), batches), "[{0 1 1}]", "0 [0-1 a x1] 2"},
			{say("a", ack(0, 0, protocol.AckRenew)), "false NONE", "0 [0-0 a x1] [1-1 a x1] 2"},
			{func(p *Partition) any { return p.Expire(cfg, 10) }, true, "0 [0-0 a x1] [1-1 +1] 2"},
		},
		"delivered too often": {
			{acquire(0, "a", log(0, "1"), batches), "[{0 0 1}]", "0 [0-0 a x1] 1"},
			{func(p *Partition) any { return p.Release(cfg, 0, "a") }, true, "0 [0-0 +1] 1"},
			{acquire(0, "a", log(0, "1"), batches), "[{0 0 2}]", "0 [0-0 a x2] 1"},
			{say("a", ack(0, 0, protocol.AckRelease)), "true NONE", "0 [0-0 +2] 1"},
			{acquire(0, "b", log(0, "1"), batches), "[{0 0 3}]", "0 [0-0 b x3] 1"},
			{say("b", ack(0, 0, protocol.AckRelease)), "true NONE", "1 1"},
		},
		"as many as may be in flight": {
			{acquire(0, "a", log(0, "9", "3", "1"), Wanted{Records: 100}), "[{0 11 1}]", "0 [0-11 a x1] 12"},
			{func(p *Partition) any { _, ok := p.Next(cfg, 99); return ok }, false, "0 [0-11 a x1] 12"},
			{say("a", ack(11, 11, protocol.AckRelease)), "true NONE", "0 [0-10 a x1] [11-11 +1] 12"},
			{func(p *Partition) any { at, ok := p.Next(cfg, 99); return fmt.Sprint(at.From, ok) }, "11 true", "0 [0-10 a x1] [11-11 +1] 12"},
		},
		"a batch of more records than may be in flight": {
			{acquire(0, "a", &Part{Next: 25, Batches: []Batch{{Last: 24}}}, batches), "[{0 9 1}]", "0 [0-9 a x1] 10"},
			{func(p *Partition) any { _, ok := p.Next(cfg, 99); return ok }, false, "0 [0-9 a x1] 10"},
			{say("a", ack(0, 9, protocol.AckAccept)), "true NONE", "10 10"},
			{acquire(0, "a", &Part{From: 10, Next: 25, Batches: []Batch{{Last: 24}}}, batches), "[{10 19 1}]", "10 [10-19 a x1] 20"},
		},
		"in rows of so many": {
			{acquire(0, "a", log(0, "3", "1", "1"), Wanted{Records: 9, Batch: 2}),
				"[{0 2 1} {3 4 1}]", "0 [0-4 a x1] 5"},
		},
		"an in-flight batch is redelivered whole": {
			{acquire(0, "a", log(0, "1", "1", "1"), Wanted{Records: 3, Batch: 2}),
				"[{0 1 1} {2 2 1}]", "0 [0-2 a x1] 3"},
			{say("a", ack(0, 2, protocol.AckRelease)), "true NONE", "0 [0-2 +1] 3"},
			{acquire(0, "a", log(0, "1", "1", "1"), Wanted{Records: 1, Batch: 9}),
				"[{0 1 2}]", "0 [0-1 a x2] [2-2 +1] 3"},
		},
		"nothing is in flight": {
			{say("a", ack(0, 1, protocol.AckAccept)), "false INVALID_RECORD_STATE", "0 0"},
		},
		"malformed comes before not held": {
			{acquire(0, "a", log(0, "5"), batches), "[{0 4 1}]", "0 [0-4 a x1] 5"},
			{say("b", append(ack(0, 1, 1), ack(2, 2, 9)...)), "false INVALID_REQUEST", "0 [0-4 a x1] 5"},
		},
		"who has no say": {
			{acquire(0, "a", log(0, "5"), batches), "[{0 4 1}]", "0 [0-4 a x1] 5"},
			{say("b", ack(0, 1, protocol.AckAccept)), "false INVALID_RECORD_STATE", "0 [0-4 a x1] 5"},
			{say("a", ack(0, 5, protocol.AckAccept)), "false INVALID_REQUEST", "0 [0-4 a x1] 5"},
			{say("a", ack(0, 1, 1, 1, 1)), "false INVALID_REQUEST", "0 [0-4 a x1] 5"},
			{say("a", ack(1, 0, protocol.AckAccept)), "false INVALID_REQUEST", "0 [0-4 a x1] 5"},
			{say("a", ack(0, 1, 1, 9)), "false INVALID_REQUEST", "0 [0-4 a x1] 5"},
		},
		"what retention removed": {
			{acquire(0, "a", log(0, "5"), batches), "[{0 4 1}]", "0 [0-4 a x1] 5"},
			{say("a", ack(0, 1, protocol.AckRelease)), "true NONE", "0 [0-1 +1] [2-4 a x1] 5"},
			{func(p *Partition) any { return p.Advance(3) }, true, "2 [2-4 a x1] 5"},
			{func(p *Partition) any { return p.Advance(3) }, false, "2 [2-4 a x1] 5"},
			{say("a", ack(0, 4, protocol.AckAccept)), "true NONE", "5 5"},
			{func(p *Partition) any { return p.Advance(8) }, true, "8 8"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := New(cfg, 0, &protocol.ShareState{})
			for i, s := range steps {
				if got := s.do(p); got != s.want || p.text() != s.then {
					t.Fatalf("step %d gave %v, then %s; want %v, then %s", i, got, p.text(), s.want, s.then)
				}
			}
		})
	}
}

// fared is how a record fares, as the simplest model has it: one by one.
type fared struct {
	member string
	count  int16
	done   bool
	until  time.Duration
}

// TestRecordsFareAsOneByOne holds a share-partition against a model that knows each record by itself, through any history, restarts included.
func TestRecordsFareAsOneByOne(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		cfg := &Config{LocksMax: 12, DeliveriesMax: 3, Lock: 5}
		model := make([]fared, 64)
		for i := range model { // every batch has two offsets; some hold nothing
			model[i].done = i/2%5 == 3
		}
		p, now := New(cfg, 0, &protocol.ShareState{}), time.Duration(0)
		looked := int64(0)
		back := func(f *fared) { f.member, f.done = "", f.done || f.count >= cfg.DeliveriesMax }
		who := rapid.SampledFrom([]string{"a", "b"})
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			switch rapid.IntRange(0, 5).Draw(t, "what") {
			case 0, 1:
				next, ok := p.Next(cfg, 99)
				from := next.From
				if !ok || from >= int64(len(model)) {
					continue
				}
				part := &Part{From: from, Next: min(from&^1+2*rapid.Int64Range(1, 4).Draw(t, "batches"), int64(len(model)))}
				for at := from &^ 1; at < part.Next; at += 2 {
					part.Batches = append(part.Batches, Batch{First: at, Last: at + 1, Nothing: at/2%5 == 3})
				}
				m, w := who.Draw(t, "who"), Wanted{Records: rapid.Int64Range(1, 6).Draw(t, "records"), Exact: rapid.Bool().Draw(t, "exact")}
				given := int64(0)
				rows := p.Acquire(cfg, now, m, part, w)
				if rapid.IntRange(0, 3).Draw(t, "unsent") == 0 { // the model does not change
					p.Withdraw(cfg, m, rows, now+cfg.Lock)
					for _, row := range rows {
						looked = max(looked, row.Last+1)
					}
					break
				}
				for _, row := range rows {
					for at := row.First; at <= row.Last; at++ {
						f := &model[at]
						if f.done || f.member != "" || f.count+1 != row.Count {
							t.Fatalf("%d was given with count %d, and is %+v", at, row.Count, *f)
						}
						*f, given, looked = fared{member: m, count: row.Count, until: now + cfg.Lock}, given+1, max(looked, at+1)
					}
				}
				if w.Exact && given > w.Records || given > w.Records+1 {
					t.Fatalf("%d records for %+v", given, w)
				}
			case 2:
				if looked == 0 {
					continue
				}
				first := rapid.Int64Range(0, looked-1).Draw(t, "first")
				b := protocol.Acknowledgement{First: first, Last: rapid.Int64Range(first, looked-1).Draw(t, "last")}
				m, ok := who.Draw(t, "who"), true
				for at := b.First; at <= b.Last; at++ {
					b.Types = append(b.Types, protocol.AckType(rapid.IntRange(0, 4).Draw(t, "type")))
					ok = ok && (at < p.Start() || model[at].member == m)
				}
				if _, code := p.Acknowledge(cfg, now, m, []protocol.Acknowledgement{b}); (code == protocol.None) != ok {
					t.Fatalf("%s says %+v: %s, want success %v", m, b, code.Name(), ok)
				}
				for i, kind := range b.Types {
					switch f := &model[b.First+int64(i)]; {
					case !ok || f.member != m:
					case kind == protocol.AckRelease:
						back(f)
					case kind == protocol.AckRenew:
						f.until = now + cfg.Lock
					default:
						f.member, f.done = "", true
					}
				}
			case 3:
				now += time.Duration(rapid.IntRange(1, 4).Draw(t, "time"))
				p.Expire(cfg, now)
				for i := range model {
					if model[i].member != "" && model[i].until <= now {
						back(&model[i])
					}
				}
			case 4:
				m := who.Draw(t, "who")
				p.Release(cfg, now, m)
				for i := range model {
					if model[i].member == m {
						back(&model[i])
					}
				}
			case 5: // another leader goes on with what was stored
				s := p.State()
				p = New(cfg, now, &s)
				for i := range model {
					if f := &model[i]; f.member != "" { // an interrupted last delivery is repeated
						f.member, f.done = "", f.count >= 2*cfg.DeliveriesMax-1
					}
				}
			}
			for at := p.start; at < min(p.end, int64(len(model))); at++ {
				for _, r := range p.runs {
					if f := model[at]; at >= r.first && at <= r.last && (f.done != (r.fate == done) || f.member != r.member || !f.done && f.count != r.count) {
						t.Fatalf("%d is %+v, and not as in %s", at, f, p.text())
					}
				}
			}
			for at := range p.start {
				if !model[at].done {
					t.Fatalf("%d is not done, and before %s", at, p.text())
				}
			}
			p.check(t)
		}
	})
}

// check holds the invariants of the package.
func (p *Partition) check(t interface{ Fatalf(string, ...any) }) {
	at := p.start
	for i, r := range p.runs {
		if r.first != at || r.last < r.first || i == 0 && r.fate == done || i > 0 && len(join([]run{p.runs[i-1]}, r)) == 1 {
			t.Fatalf("not in order: %s", p.text())
		}
		at = r.last + 1
	}
	if at != p.end {
		t.Fatalf("the end is not where the runs end: %s", p.text())
	}
}
