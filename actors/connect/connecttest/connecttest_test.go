package connecttest

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

// judged runs a test that may fail, and has what it said.
func judged(t *testing.T, test func(testing.TB)) (said string) {
	t.Helper()
	j := &judge{TB: t}
	defer func() {
		if r := recover(); r != nil && r != any(j) {
			panic(r)
		}
		said = strings.Join(j.said, "\n")
	}()
	test(j)
	return ""
}

type judge struct {
	testing.TB
	said []string
}

func (j *judge) Errorf(format string, args ...any) {
	j.said = append(j.said, fmt.Sprintf(format, args...))
}
func (j *judge) Fatalf(format string, args ...any) { j.Errorf(format, args...); panic(j) }

// letters is a source of the letters of a setting.
type letters struct {
	spoil string
	text  string
	next  int
}

func lettersPlugin(spoil string) connect.Plugin {
	return connect.Plugin{
		Settings: connect.Settings{{Name: "text", Type: connect.Text, Required: true}},
		Source:   func() connect.Source { return &letters{spoil: spoil} },
	}
}

func (l *letters) Start(_ context.Context, t connect.SourceTask) error {
	l.text = t.Config.Text("text")
	if at := t.Offset(connect.Position{"is": "text"}); at != nil {
		n, err := at["next"].(json.Number).Int64()
		l.next = int(n)
		return err
	}
	return nil
}

func (l *letters) Poll(ctx context.Context) ([]connect.Record, error) {
	if l.next == len(l.text) {
		<-ctx.Done()
		if l.spoil == "deaf" {
			time.Sleep(soon + soon/10)
		}
		return nil, nil
	}
	r := connect.Record{
		Topic: "letters", Value: connect.Data{Schema: connect.StringSchema, Value: l.text[l.next : l.next+1]},
		SourcePartition: connect.Position{"is": "text"}, SourceOffset: connect.Position{"next": l.next + 1},
	}
	l.next++
	switch l.spoil {
	case "offset of the record itself":
		r.SourceOffset = connect.Position{"next": l.next - 1}
	case "no offset":
		r.SourceOffset = nil
	case "type":
		r.Value.Value = 'x'
	case "topic":
		r.Topic = ""
	}
	return []connect.Record{r}, nil
}

func (l *letters) Stop() {}

func TestSourcesThatBreakTheContractAreFound(t *testing.T) {
	for spoil, want := range map[string]string{
		"":                            "",
		"offset of the record itself": "after a restart following record 1 of 5",
		"no offset":                   "set both or neither",
		"type":                        "Go type int32 does not match schema string",
		"topic":                       "has no Topic",
	} {
		said := judged(t, func(t testing.TB) { ResumesAnywhere(t, lettersPlugin(spoil), connect.Config{"text": "hello"}, 5) })
		if !strings.Contains(said, want) || (said == "") != (want == "") {
			t.Errorf("%q: %s", spoil, said)
		}
	}
	said := judged(t, func(t testing.TB) {
		s := StartSource(t, lettersPlugin("deaf"), connect.Config{"text": ""})
		s.Rest(10 * time.Millisecond)
		s.Crash()
	})
	if !strings.Contains(said, "it must return promptly") {
		t.Errorf("a Poll that does not return: %s", said)
	}
	if said := judged(t, func(t testing.TB) { StartSource(t, lettersPlugin(""), nil) }); !strings.Contains(said, `Missing required configuration "text"`) {
		t.Errorf("a setting that is missing: %s", said)
	}
}

func TestSourceBeginsWhereItWasCommitted(t *testing.T) {
	s := StartSource(t, lettersPlugin(""), connect.Config{"text": "abcdef"})
	text := func(all []connect.Record) (out string) {
		for _, r := range all {
			out += r.Value.Value.(string)
		}
		return out
	}
	got := text(s.Read(2))
	s.Restart()
	got += " " + text(s.Read(2))
	s.Crash()
	got += " " + text(s.Rest(10*time.Millisecond))
	if got != "ab cd cdef" {
		t.Error(got)
	}
}

// store is a sink that has rows by their keys, and keeps its offsets beside them.
type store struct {
	spoil string
	rows  map[string]string
	kept  map[connect.Partition]int64
	next  map[connect.Partition]int64
	fresh map[string]string
}

func (s *store) Start(context.Context, connect.SinkTask) error {
	s.fresh, s.next = map[string]string{}, map[connect.Partition]int64{}
	return nil
}

func (s *store) Open(context.Context, []connect.Partition) (map[connect.Partition]int64, error) {
	if s.spoil == "forgets where it is" {
		return nil, nil
	}
	return maps.Clone(s.kept), nil
}

func (s *store) Put(_ context.Context, records []connect.Record) error {
	for _, r := range records {
		key := fmt.Sprint(r.Key.Value)
		s.fresh[key] += fmt.Sprint(r.Value.Value)
		s.next[r.Original] = r.Offset + 1
	}
	return nil
}

func (s *store) Flush(context.Context) (map[connect.Partition]int64, error) {
	for key, text := range s.fresh {
		s.rows[key] += text
	}
	clear(s.fresh)
	maps.Copy(s.kept, s.next)
	if s.spoil == "too far" {
		for p := range s.next {
			return map[connect.Partition]int64{p: s.next[p] + 1}, nil
		}
	}
	return nil, nil
}

func (s *store) Close(context.Context, []connect.Partition) error { return nil }
func (s *store) Stop()                                            {}

func TestSinksThatBreakTheContractAreFound(t *testing.T) {
	var records []connect.Record
	for i, letter := range "abcdefgh" {
		records = append(records, connect.Record{Topic: "in", Partition: int32(i % 2), Key: connect.Data{Value: fmt.Sprint(i % 3)}, Value: connect.Data{Value: string(letter)}})
	}
	for spoil, want := range map[string]string{
		"":                    "",
		"forgets where it is": ", the target has\nmap[0:aadg",
		"too far":             "Flush commits offset 3",
	} {
		said := judged(t, func(t testing.TB) {
			OnceThroughCrashes(t, records, func(testing.TB) Target {
				s := &store{spoil: spoil, rows: map[string]string{}, kept: map[connect.Partition]int64{}}
				return Target{connect.Plugin{Sink: func() connect.Sink { return s }}, nil, func() any { return s.rows }}
			})
		})
		if !strings.Contains(said, want) || (said == "") != (want == "") {
			t.Errorf("%q: %s", spoil, said)
		}
	}
}
