package refresh

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/copymark"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

var orders = Name{"public", "orders"}

// pipeline is a table of numbers, its connector, and a copy that follows the rules of package copymark.
type pipeline struct {
	*Tracker
	settings connect.Config
	hasCopy  bool
	topicID  [16]byte
	offset   connect.Position
	shape    *debezium.Table

	rows map[int]int // the table
	job  *Job
	held Chunk

	copied         map[int][2]int64 // value and epoch
	opened, swept  int64
	reads, request int64
}

func newPipeline(settings connect.Config) *pipeline {
	p := &pipeline{settings: settings, hasCopy: true, rows: map[int]int{}, copied: map[int][2]int64{}}
	p.restart()
	return p
}

func (p *pipeline) restart() {
	task := connect.SourceTask{
		Config: debezium.Settings.Filled(p.settings), Log: slog.New(slog.DiscardHandler),
		Offset: func(connect.Position) connect.Position { return p.offset },
	}
	task.Copies = func(_ context.Context, topics []string) (map[string]connect.Copy, error) {
		if !p.hasCopy {
			return nil, nil
		}
		return map[string]connect.Copy{topics[0]: {Exists: true, Refresh: p.request}}, nil
	}
	task.TopicIDs = func(_ context.Context, topics []string) (map[string][16]byte, error) {
		return map[string][16]byte{topics[0]: p.topicID}, nil
	}
	var run *debezium.Run
	source := func(string, string) *connect.Struct { return run.Source(debezium.SourceSchema("test", nil), "db") }
	run, _ = debezium.NewRun(task, debezium.Log{Place: func([]any, string) {}, Source: source})
	columns := []debezium.Column{{Codec: debezium.Int64, Name: "id"}, {Codec: debezium.Int64, Name: "v"}}
	p.shape = run.Table(orders.Schema, orders.Table, columns, []string{"id"}, source("", ""))
	p.Tracker, p.job = New(task, run), nil
	p.Capture(context.Background(), []Name{orders})
	p.Described(orders, p.shape)
}

func cells(id, v int) []debezium.Cell {
	return []debezium.Cell{
		{Text: strconv.Itoa(id), Kind: debezium.IsText}, {Text: strconv.Itoa(v), Kind: debezium.IsText},
	}
}

func idOf(r connect.Record) int { return int(r.Key.Value.(*connect.Struct).Values[0].(int64)) }

// send commits records with the offset, and applies them to the copy.
func (p *pipeline) send(records []connect.Record) {
	p.offset = connect.Position{}
	p.Save(p.offset)
	for _, r := range records {
		var m copymark.Mark
		if last := r.Headers[len(r.Headers)-1]; last.Key == copymark.Header {
			m = copymark.Parse(last.Value.Value.(string))
		}
		event, ok := r.Value.Value.(*connect.Struct)
		if ok && event.Get("after") != nil {
			p.copied[idOf(r)] = [2]int64{event.Get("after").(*connect.Struct).Get("v").(int64), m.Epoch}
		} else {
			delete(p.copied, idOf(r)) // also for a void record, as other consumers do
		}
		if ok && event.Get("source").(*connect.Struct).Get("ts_ms") == nil {
			panic("an event has no time, which Avro refuses")
		}
		p.opened = max(p.opened, m.Generation)
		if m.Phase == copymark.Ended && m.Generation > p.swept {
			p.swept = m.Generation
			maps.DeleteFunc(p.copied, func(_ int, row [2]int64) bool { return row[1] < m.Generation })
		}
	}
}

// change sets a row, or deletes it if v is 0.
func (p *pipeline) change(id, v int) {
	c := &debezium.Change{Op: debezium.OpCreate, After: cells(id, v)}
	p.rows[id] = v
	if v == 0 {
		c = &debezium.Change{Op: debezium.OpDelete, Before: cells(id, v)}
		delete(p.rows, id)
	}
	for i, r := range p.held.Rows {
		if idOf(r) == id {
			p.held.Rows[i].Topic = ""
		}
	}
	events, _ := p.run.Change(nil, p.shape, c)
	p.Stamp(events)
	p.send(events)
}

// work releases the chunk that is held, or reads one of two rows.
func (p *pipeline) work() {
	if job := p.job; job != nil {
		p.job = nil
		p.send(p.Done(nil, job, p.held))
		return
	}
	time.Sleep(lookupEvery)
	p.Look(context.Background())
	synctest.Wait()
	p.Look(context.Background())
	p.job, p.held = p.Next(), Chunk{Shape: p.shape}
	for _, id := range slices.Sorted(maps.Keys(p.rows)) {
		if p.job == nil || p.held.Last != nil || p.job.After != nil && strconv.Itoa(id) <= p.job.After[0] {
			continue
		}
		r, _ := p.run.Row(p.shape, cells(id, p.rows[id]), debezium.FromSignal)
		p.held.Rows, p.reads = append(p.held.Rows, r), p.reads+1
		if len(p.held.Rows) == 2 || p.job.Probe {
			p.held.Last = []string{strconv.Itoa(id)}
		}
	}
}

func (p *pipeline) settle() {
	for range 40 {
		time.Sleep(time.Minute)
		p.work()
	}
}

func (p *pipeline) difference() error {
	same := func(v int, row [2]int64) bool { return row[0] == int64(v) }
	if p.opened > p.swept || !maps.EqualFunc(p.rows, p.copied, same) {
		return fmt.Errorf("%v after generation %d of %d, want %v", p.copied, p.swept, p.opened, p.rows)
	}
	return nil
}

func TestACopyEndsUpEqualToItsTable(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		steps := rapid.SliceOfN(rapid.IntRange(0, 12*8*3-1), 0, 60).Draw(r, "steps")
		var err error
		synctest.Test(t, func(*testing.T) {
			p := newPipeline(connect.Config{})
			for _, n := range steps {
				p.step(n%12, n/12%8, n/96)
			}
			p.hasCopy = true
			p.settle()
			err = p.difference()
		})
		if err != nil {
			r.Fatal(err)
		}
	})
}

func (p *pipeline) step(kind, id, v int) {
	switch kind {
	case 0, 1, 2:
		p.change(id, v)
	case 3: // DDL
		delete(p.rows, id)
		p.rows[7-id] = 9
		p.Changed(orders)
		p.send(nil)
	case 4: // a cascade
		delete(p.rows, id)
		p.Diverged(orders)
		p.send(nil)
	case 5:
		clear(p.rows)
		p.send(p.Truncated(nil, orders))
	case 6:
		p.hasCopy = v > 0
		p.restart()
	case 7: // the topic is created again, and gets a new table
		p.send(nil)
		p.topicID[0]++
		clear(p.copied)
	default:
		p.work()
	}
}

func TestRowsAreReadOnlyWhereTheyAreWanted(t *testing.T) {
	for setting, want := range map[[2]string]int64{
		{"snapshot.mode", "initial"}: 5, {"snapshot.mode", "no_data"}: 1, {debezium.RefreshMode, "never"}: 1,
		{"snapshot.include.collection.list", "public.other"}: 1, {"skipped.operations", "d"}: 0,
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newPipeline(connect.Config{setting[0]: setting[1]})
			for id := range 5 {
				p.change(id, 1)
			}
			p.Changed(orders)
			p.settle()
			if incomplete := p.opened > p.swept; p.reads != want || incomplete != (want == 1) {
				t.Errorf("%v: %d rows were read, and incomplete is %t", setting, p.reads, incomplete)
			}
		})
	}
}

func TestARequestIsServedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPipeline(connect.Config{})
		p.rows[1], p.request = 1, time.Now().Add(time.Hour).UnixMilli() // the broker's clock is ahead
		p.settle()
		p.restart()
		p.settle()
		if err := p.difference(); err != nil || p.swept < p.request || p.reads != 1 {
			t.Errorf("generation %d for %d, after %d reads: %v", p.swept, p.request, p.reads, err)
		}
	})
}

func TestTheCopyHearsOfATableThatWasDroppedWhileTheTaskWasStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPipeline(connect.Config{})
		p.change(1, 1)
		p.Tracker = New(p.task, p.run)
		p.Capture(t.Context(), nil)
		out := p.Done(nil, p.Next(), Chunk{})
		want := p.run.DeleteOfNothing(p.shape)[0]
		if len(out) != 2 || out[0].Key.Schema.Name != want.Key.Schema.Name {
			t.Fatalf("records: %v", out)
		}
		if got := out[0].Value.Schema.Name; got != want.Value.Schema.Name { // or transforms would drop it
			t.Errorf("the first record is a %s", got)
		}
		p.send(out)
		if p.opened <= p.swept || len(p.copied) != 1 || p.Next() != nil {
			t.Errorf("generation %d of %d, rows %v", p.swept, p.opened, p.copied)
		}
	})
}

func TestMoreTablesThanAreTrackedGiveAWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPipeline(connect.Config{"topic.prefix": "db"})
		var log strings.Builder
		p.task.Log = slog.New(slog.NewTextHandler(&log, nil))
		for _, tables := range []int{capturedMax, capturedMax + 1} {
			names := []Name{orders}
			for i := range tables - 1 {
				names = append(names, Name{"public", fmt.Sprint("t", i)})
			}
			p.Capture(t.Context(), names)
			for range 3 {
				time.Sleep(lookupEvery)
				p.Look(t.Context())
			}
			synctest.Wait()
			if warned := strings.Contains(log.String(), tooManyTables); warned != (tables > capturedMax) {
				t.Errorf("%d tables: warned %v", tables, warned)
			}
		}
	})
}
