package generator

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

func start(t *testing.T, config connect.Config, offset connect.Position) *source {
	s := &source{}
	task := connect.SourceTask{Config: Source.Settings.Filled(config), Offset: func(connect.Position) connect.Position { return offset }}
	if err := s.Start(t.Context(), task); err != nil {
		t.Fatal(err)
	}
	return s
}

func poll(t *testing.T, s *source) []connect.Record {
	records, err := s.Poll(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return records
}

func TestRecordsGoOnAsIfNothingHadHappened(t *testing.T) {
	config := connect.Config{"topic": "t", "rate": "0", "count": "20", "key": "{{seq}}", "value": `{"n": {{seq}}, "name": "{{name}}", "x": {{int 1 1000000}}}`}
	all := poll(t, start(t, config, nil))
	if len(all) != 20 {
		t.Fatalf("%d records", len(all))
	}
	rest := poll(t, start(t, config, all[11].SourceOffset))
	for i, r := range rest {
		if want := connect.TextOf(all[12+i].Value.Value); connect.TextOf(r.Value.Value) != want || r.Key.Value != all[12+i].Key.Value {
			t.Errorf("%s, want %s", connect.TextOf(r.Value.Value), want)
		}
	}
	if n := all[4].Value.Value.(map[string]any)["n"]; len(rest) != 8 || n != int64(5) {
		t.Errorf("%d records after 12 of 20; the fifth has %v", len(rest), n)
	}
}

func TestRecordsComeAtTheirRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, n, begin := start(t, connect.Config{"topic": "t", "rate": "250", "value": "x"}, nil), 0, time.Now()
		for time.Since(begin) < 10*time.Second {
			n += len(poll(t, s))
		}
		if n < 2499 || n > 2501 {
			t.Errorf("%d records in 10 seconds at 250 a second", n)
		}
	})
}

func TestAnEndIsNoticedWhileNothingIsDue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := start(t, connect.Config{"topic": "t", "rate": "0.001"}, nil)
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		begin := time.Now()
		if records, err := s.Poll(ctx); err != nil || len(records) > 0 || time.Since(begin) > 100*time.Millisecond {
			t.Errorf("%d records, %v, after %v", len(records), err, time.Since(begin))
		}
	})
}

func TestWhatIsNoTemplateIsRefused(t *testing.T) {
	wrong := Source.Settings.Check(connect.Config{"topic": "t", "value": "{{nothing}}", "key": "{{seq"})
	if len(wrong["value"]) != 1 || len(wrong["key"]) != 1 {
		t.Errorf("%v", wrong)
	}
	s := start(t, connect.Config{"topic": "t", "rate": "0", "value": `{"a": {{name}}}`}, nil)
	if _, err := s.Poll(t.Context()); err == nil {
		t.Error("a name without quotes is no JSON")
	}
	for _, offset := range []connect.Position{{"count": "x"}, {"count": -1}, {}} {
		if Source.AlterOffsets(nil, []connect.SourceOffset{{Offset: offset}}) == nil {
			t.Errorf("%v is no offset", offset)
		}
	}
}

func BenchmarkPoll(b *testing.B) {
	s := &source{}
	task := connect.SourceTask{Config: Source.Settings.Filled(connect.Config{"topic": "t", "rate": "0"}), Offset: func(connect.Position) connect.Position { return nil }}
	if err := s.Start(b.Context(), task); err != nil {
		b.Fatal(err)
	}
	n := 0
	for b.Loop() {
		records, _ := s.Poll(b.Context())
		n += len(records)
	}
	b.ReportMetric(float64(n)/b.Elapsed().Seconds(), "records/s")
}

func TestASentenceHasItsWords(t *testing.T) {
	made := poll(t, start(t, connect.Config{"topic": "t", "rate": "0", "count": "1", "value": "{{sentence 40}}"}, nil))
	if text := connect.TextOf(made[0].Value.Value); len(strings.Fields(text)) != 40 {
		t.Error(text)
	}
}
