package ledger

import (
	"errors"
	"strings"
	"testing"
	"time"
)

var first, second = Partition{"orders", 0}, Partition{"payments", 0}

// send returns the entry of a record that was acknowledged at an offset.
func send(l *Ledger, p Partition, transaction int, offset int64) Entry {
	s := l.Begin(1, transaction, func(int64) Partition { return p })
	l.End(s, offset, nil)
	return Entry{Offset: offset, ID: s.ID}
}

func end(l *Ledger, transaction int, commit bool) {
	_ = l.EndTransaction(1, transaction, commit, func() error { return nil })
}

func plain(entries ...Entry) Log {
	log := Log{All: entries, Committed: entries}
	for _, e := range entries {
		log.End = e.Offset + 1
	}
	return log
}

func expect(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestSettleJudgesTheLog(t *testing.T) {
	for want, log := range map[string]func(a, b Entry) Log{
		"":           func(a, b Entry) Log { return plain(a, b) },
		"lost-write": func(_, b Entry) Log { return plain(b) },
		"unseen":     func(a, _ Entry) Log { return plain(a) },
		"duplicate":  func(a, b Entry) Log { return plain(a, b, Entry{2, b.ID}) },
		"phantom":    func(a, b Entry) Log { return plain(a, b, Entry{2, -1}) },
	} {
		l := New()
		_, err := l.Settle(map[Partition]Log{first: log(send(l, first, 0, 0), send(l, first, 0, 1))})
		expect(t, err, want)
	}
}

func TestSettleJudgesTransactions(t *testing.T) {
	for _, commit := range []bool{true, false} {
		l := New()
		a, b := send(l, first, 7, 0), send(l, second, 7, 0)
		end(l, 7, commit)
		_, err := l.Settle(map[Partition]Log{first: plain(a), second: {End: 1, All: []Entry{b}}})
		expect(t, err, "torn-transaction")
		if !commit {
			expect(t, err, "aborted-read")
		}
	}
}

func TestASendWithoutAResponseMayArriveLater(t *testing.T) {
	l := New()
	s := l.Begin(1, 0, func(int64) Partition { return first })
	l.End(s, -1, errors.New("timed out"))
	_, err := l.Settle(map[Partition]Log{first: {}})
	expect(t, err, "")
	committed, err := l.Settle(map[Partition]Log{first: plain(Entry{0, s.ID})})
	expect(t, err, "")
	if len(committed["orders"]) != 1 {
		t.Errorf("committed %v", committed)
	}
}

func TestARestoreMayLoseOnlyLaterRecordsAndWholeTransactions(t *testing.T) {
	for want, restored := range map[string]func(early, late, other Entry) (Log, Log){
		"":                 func(early, _, _ Entry) (Log, Log) { return plain(early), Log{} },
		"unseen":           func(_, _, _ Entry) (Log, Log) { return Log{}, Log{} },
		"torn-transaction": func(early, late, _ Entry) (Log, Log) { return plain(early, late), Log{} },
	} {
		l := New()
		early := send(l, first, 0, 0)
		instant := l.Number()
		late, other := send(l, first, 7, 1), send(l, second, 7, 0)
		end(l, 7, true)
		logs := map[Partition]Log{}
		logs[first], logs[second] = restored(early, late, other)
		l.Rewind(instant, logs)
		_, err := l.Settle(logs)
		expect(t, err, want)
	}
}

func TestCompareAllowsOnlyAnExpiredPrefixToBeMissing(t *testing.T) {
	l := New()
	a, b, c := send(l, first, 0, 0), send(l, first, 0, 1), send(l, first, 0, 2)
	_, err := l.Settle(map[Partition]Log{first: plain(a, b, c)})
	expect(t, err, "")
	never, all := time.Time{}, time.Now().Add(time.Hour)
	for _, test := range []struct {
		copied  []Entry
		expired time.Time
		want    string
	}{
		{[]Entry{c, a, b}, never, ""},
		{[]Entry{b, c}, all, ""},
		{nil, all, ""},
		{nil, never, "offset 0 is missing"},
		{[]Entry{a, c}, all, "offset 1 is missing"},
		{[]Entry{a, b}, all, "offset 2 is missing"},
		{[]Entry{a, b, b, c}, all, "duplicate"},
		{[]Entry{a, b, c, {3, 99}}, all, "not committed"},
		{[]Entry{a, {1, c.ID}, c}, all, "offset 1 has record"},
	} {
		expect(t, l.Compare("orders", map[int32][]Entry{0: test.copied}, test.expired), test.want)
	}
}
