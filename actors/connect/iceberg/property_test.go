package iceberg

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/catalog"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/columns"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
)

// faultyCatalog fails commits in the ways of a network.
type faultyCatalog struct {
	catalog.Catalog
	faults []string // of the next commits
	calls  int
	late   []func() // commits that were reported as failed and are still in flight
	during func()   // runs within the commit with the fault "overtaken"
}

func (c *faultyCatalog) Commit(ctx context.Context, name catalog.Name, base catalog.Version, change format.Change,
) (catalog.Version, error) {
	commit := func() (catalog.Version, error) {
		c.calls++
		return c.Catalog.Commit(ctx, name, base, change)
	}
	if len(c.faults) == 0 {
		return commit()
	}
	fault := c.faults[0]
	c.faults = c.faults[1:]
	switch fault {
	case "none":
		return commit()
	case "overtaken":
		c.faults = nil
		c.during()
		return commit()
	case "response lost":
		_, _ = commit()
	case "retried": // the first attempt makes the second conflict
		_, _ = commit()
		return commit()
	case "late":
		c.late = append(c.late, func() { _, _ = commit() })
	}
	return catalog.Version{}, connect.Retriable(errors.New(fault))
}

// scenario runs several writers of one table, none of which knows of the others.
type scenario struct {
	*world
	catalog *faultyCatalog
	upsert  bool
	encode  []func(string) []byte
	drivers [3]*driver
}

func (s *scenario) produceSome(t *rapid.T) {
	for range rapid.IntRange(1, 4).Draw(t, "records") {
		key := rapid.IntRange(0, 5).Draw(t, "key")
		partition := int32(key % 2)
		switch kind := rapid.IntRange(0, 9).Draw(t, "kind"); kind {
		case 0:
			s.ranges[partition].End++ // a marker, or an aborted record
		case 1:
			s.produce(partition, fmt.Sprint(key), []byte("junk"))
		case 2:
			s.produce(partition, fmt.Sprint(key), nil)
		default:
			if kind == 3 {
				s.clock += 3_600_000
			}
			s.produce(partition, fmt.Sprint(key), s.encode[kind%2](fmt.Sprintf(`{"n":%d}`, (s.clock+1)%1e9)))
		}
	}
}

// step runs a call of one writer, and replaces the writer as a worker would.
func (s *scenario) step(t *rapid.T, call func(*driver) error) {
	i := rapid.IntRange(0, len(s.drivers)-1).Draw(t, "writer")
	var err error
	if s.drivers[i] == nil {
		partitions := [][]int32{nil, {0}, {1}}[i]
		s.drivers[i], err = s.start(partitions...)
	}
	if err == nil {
		err = call(s.drivers[i])
	}
	if errors.Is(err, connect.ErrRedeliver) {
		s.drivers[i] = nil
	} else if !errors.Is(err, connect.ErrRetriable) {
		s.check(err)
	}
}

// want returns the rows and dead letters for the records before the offsets.
func (s *scenario) want(next func(partition int32) int64) (rows, dead []string) {
	latest := map[string]string{}
	for partition, log := range s.logs {
		for _, r := range log {
			if r.Offset >= next(int32(partition)) {
				break
			}
			place, n := fmt.Sprint(partition, " ", r.Offset), "null"
			if text(r.Value.Value) == "junk" {
				dead = append(dead, place)
				continue
			} else if r.Value.Value != nil {
				n = fmt.Sprint(r.Timestamp % 1e9)
			}
			if key := text(r.Key.Value); !s.upsert {
				latest[place] = place + " " + n
			} else {
				delete(latest, key)
				if n != "null" {
					latest[key] = place + " " + n
				}
			}
		}
	}
	for _, row := range latest {
		rows = append(rows, row)
	}
	slices.Sort(rows)
	slices.Sort(dead)
	return rows, dead
}

// verify checks that the table has exactly the records before its offsets, and that its snapshots can be read.
func (s *scenario) verify(complete bool) {
	t, err := s.open("kafka")
	if errors.Is(err, catalog.ErrNoTable) && (!complete || len(s.logs[0])+len(s.logs[1]) == 0) {
		return
	}
	s.check(err)
	rows, dead := s.want(func(p int32) int64 {
		if complete {
			return s.ranges[p].End
		}
		return t.Checkpoint.Offsets[p].Next
	})
	if got := s.scan("kafka", columns.Partition, columns.Offset, "n"); !slices.Equal(got, rows) {
		s.t.Fatalf("rows %q, want %q", got, rows)
	}
	got := s.scan("kafka_dlq", columns.Partition, columns.Offset)
	if complete && !slices.Equal(got, dead) || len(slices.Compact(slices.Clone(got))) != len(got) ||
		slices.ContainsFunc(got, func(place string) bool { return !slices.Contains(dead, place) }) {
		s.t.Fatalf("dead letters %q, want %q", got, dead)
	}
}

func TestEveryRecordIsInTheTableOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := &scenario{upsert: rapid.Bool().Draw(t, "upsert")}
		s.world = newWorld(t, 2, "iceberg.snapshot.retention.ms=-1000", "iceberg.commit.interval.ms=-1000",
			"iceberg.value.format=schema",
			"iceberg.mode="+map[bool]string{false: appendMode, true: upsertMode}[s.upsert])
		s.encode = []func(string) []byte{
			s.avro(`{"name":"n","type":"int"}`),
			s.avro(`{"name":"n","type":"long"},{"name":"more","type":"string","default":""}`),
		}
		s.catalog = &faultyCatalog{Catalog: s.lake.catalog, during: func() { _ = s.try() }}
		s.lake.catalog = s.catalog
		faults := rapid.SampledFrom(strings.Split("none,request lost,response lost,retried,late,overtaken", ","))
		t.Repeat(map[string]func(*rapid.T){
			"": func(*rapid.T) {
				if s.catalog.calls > 0 {
					s.catalog.calls = 0
					s.verify(false)
				}
			},
			"produce": s.produceSome,
			"read":    func(t *rapid.T) { s.step(t, (*driver).read) },
			"flush":   func(t *rapid.T) { s.step(t, (*driver).flush) },
			"write with faults": func(t *rapid.T) {
				s.produceSome(t)
				s.catalog.faults = rapid.SliceOfN(faults, 0, 4).Draw(t, "faults")
				s.step(t, (*driver).sync)
				s.catalog.faults = nil
			},
			"crash": func(t *rapid.T) { s.drivers[rapid.IntRange(0, 2).Draw(t, "writer")] = nil },
			"late commit": func(*rapid.T) {
				if late := s.catalog.late; len(late) > 0 {
					late[0]()
					s.catalog.late = late[1:]
				}
			},
			"another engine": func(*rapid.T) {
				if _, err := s.open("kafka"); err == nil {
					s.foreign(replaceAndExpire)
				}
			},
		})
		s.sync()
		for _, commit := range s.catalog.late {
			commit()
		}
		s.verify(true)
	})
}
