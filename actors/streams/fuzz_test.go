package streams

import (
	"bytes"
	"encoding/binary"
	"errors"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/streams/state"
)

// comesBack holds that what a serde reads it writes so that it is read the same.
func comesBack[T any](t *testing.T, s Serde[T], b []byte) {
	v, err := s.Parse(b)
	if err != nil {
		return
	}
	written, err := s.Append(nil, v)
	if again, wrong := s.Parse(written); err != nil || wrong != nil || !reflect.DeepEqual(v, again) {
		t.Errorf("%x is %+v, written as %x, which is %+v: %v, %v", b, v, written, again, err, wrong)
	}
	if s.partition != nil && !bytes.HasPrefix(b, s.partition(written)) {
		t.Errorf("%x is partitioned by %x", b, s.partition(written))
	}
}

// FuzzFormats has a key or a value of a topic that an application keeps for itself, or the metadata of an offset.
func FuzzFormats(f *testing.F) {
	id := [16]byte{1}
	for _, b := range []string{"key and sixteen more", "\x03\x08-eight---and more", "\x01k\x01value", "\x03\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01", NoteEnd("AQAA", id, 7)} {
		f.Add([]byte(b))
	}
	fuzztest.Run(f, func(t *testing.T, b []byte) {
		comesBack(t, TimeWindowed(String, time.Hour), b)
		comesBack(t, SessionWindowed(Int32), b)
		comesBack(t, changes(Int64), b)
		comesBack(t, references(String), b)
		if NotedEnd(string(b), id) == 0 && !bytes.Contains(b, []byte(endOf(id))) && NotedEnd(NoteEnd(string(b), id, 9), id) != 9 {
			t.Errorf("behind %q an end is not found", b)
		}
	})
}

// script is records, each of a byte that says where it goes, a timestamp (varint), and a key and a value behind a byte for their lengths; 255 is null.
type script []byte

func (s script) with(where byte, timestamp int64, key, value []byte) script {
	s = binary.AppendVarint(append(s, where), timestamp)
	for _, b := range [][]byte{key, value} {
		if s = append(append(s, byte(len(b))), b...); b == nil {
			s[len(s)-1] = 255
		}
	}
	return s
}

func (s script) next() (where int, in Input, rest script) {
	timestamp, n := binary.Varint(s[1:])
	where, in.Timestamp, rest = int(s[0]), timestamp, s[1+max(n, 0):]
	for _, b := range []*[]byte{&in.Key, &in.Value} {
		if len(rest) > 0 && rest[0] == 255 {
			rest = rest[1:]
		} else if len(rest) > 0 {
			end := min(len(rest), 1+int(rest[0]))
			*b, rest = rest[1:end:end], rest[end:]
		}
	}
	return where, in, rest
}

// FuzzChangelogs has a task restore whatever its changelogs have, and take records then. It may fail, but with an error that says why.
func FuzzChangelogs(f *testing.F) { fuzzChangelogs(f, everything()) }

func FuzzJoinBuffer(f *testing.F) {
	b := NewBuilder("app")
	table := VersionedTableFrom(b, rights, "t", time.Hour)
	join := func(_, v string, row *string) (string, error) { return show(&v, row), nil }
	To(JoinTableWith(From(b, lefts), table, "j", TableJoin{Left: true, Grace: 5 * time.Millisecond}, join), results)
	fuzzChangelogs(f, b)
}

func fuzzChangelogs(f *testing.F, b *Builder) {
	topology, err := b.Build()
	if err != nil {
		f.Fatal(err)
	}
	part := topology.Parts[0]
	var records, changelogs script
	task, _ := part.NewTask(state.NewMemory(), nil)
	for i, key := range []string{"a", "b", "a"} {
		records = records.with(byte(i), int64(20+7*i), []byte(key), []byte("v"))
		task.Step(0, &Input{Topic: part.Sources[0], Timestamp: int64(10 + i), Key: []byte(key), Value: []byte("w")})
	}
	for i, spec := range part.Stores {
		var own script
		for _, c := range slices.SortedFunc(task.Stores()[spec.Name].Changes(), func(a, b state.Change) int { return bytes.Compare(a.Key, b.Key) }) {
			own = own.with(byte(i), c.Timestamp, c.Key, c.Value)
		}
		changelogs = append(changelogs, own...)
		f.Add([]byte(own), []byte(records))
		if spec.Kind == state.KeyValue { // rows of joins and suppressions that are none
			for _, key := range []string{"\x00", "\x00\x00\x00\x00\x00\x00\x00\x00\x00\x02--------", "t", "ka"} {
				f.Add([]byte(script{}.with(byte(i), 0, []byte(key), []byte{1})), []byte(records))
			}
		}
	}
	f.Add([]byte(changelogs), []byte(records))
	// A record can be four bytes, and goes through three kinds of windows and a join; with sliding windows and joins it meets all before it.
	const recordsMax = 16
	fuzztest.Budget{Fixed: 2 << 20, PerByte: 8 << 10}.Run(f, func(t *testing.T, changelogs, records []byte) {
		backend := state.NewMemory()
		task, _ := part.NewTask(backend, nil)
		for s := script(changelogs); len(s) > 0; {
			where, in, rest := s.next()
			if s = rest; task.Stores()[part.Stores[where%len(part.Stores)].Name].Restore(in.Key, in.Value, in.Timestamp) != nil {
				return
			}
		}
		if err := task.Commit(nil); err != nil {
			t.Fatal(err)
		}
		task, _ = part.NewTask(backend, nil)
		for i, s := 0, script(records); i < recordsMax && len(s) > 0; i++ {
			where, in, rest := s.next()
			s, in.Topic = rest, part.Sources[where%len(part.Sources)]
			_, err := task.Step(0, &in)
			if failed, _ := errors.AsType[*RecordError](err); failed != nil && failed.Stack != nil {
				t.Fatalf("%v\n%s", err, failed.Stack)
			} else if failed != nil && !failed.Unread {
				return
			}
		}
	})
}
