package network

import (
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/simulations/internal/check"
)

// story is what clients of a broker saw of one partition. Offsets 0 and 1 are plain records; 2 and 3 a committed transaction with its marker; 4 and 5 an aborted one;
// 6 was answered with an error; 7 was acknowledged to a client that is not told offsets.
type story struct {
	*book
	log []*kgo.Record // by offset
}

func tell() *story {
	s := &story{book: newBook()}
	s.topic(written, [16]byte{1})
	s.topic(copied, [16]byte{2})
	s.sent(s.add(0))
	s.sent(s.add(0))
	for _, commit := range []bool{true, false} {
		txn := s.next()
		s.sent(s.add(txn))
		end := s.ending(1, txn, commit)
		s.log = append(s.log, &kgo.Record{Topic: written, Offset: int64(len(s.log)), Attrs: kgo.NewRecordAttrs(kgo.RecordAttrsOpts{Transactional: true, Control: true})})
		s.ended(end, check.OK, nil)
	}
	unsure, offset, _ := s.add(0)
	s.sent(unsure, offset, errors.New("nobody answered"))
	untold, _, _ := s.add(0)
	s.sent(untold, -1, nil)
	return s
}

// add has a record sent and appended.
func (s *story) add(txn int) (*check.Op, int64, error) {
	op, r := s.send(1, written, 0, txn)
	r.Offset = int64(len(s.log))
	s.log = append(s.log, r)
	return op, r.Offset, nil
}

// shown is an answer with some records of the log.
func (s *story) shown(records ...*kgo.Record) kgo.FetchPartition {
	end := int64(len(s.log))
	return kgo.FetchPartition{Records: records, HighWatermark: end, LastStableOffset: end}
}

// final is what a reader from the beginning to the end is shown.
func (s *story) final(committed bool, records []*kgo.Record) {
	s.read(s.reader(committed, true), written, s.shown(records...))
	s.finish(written, 0, committed)
}

func (s *story) found() (out []check.Class) {
	for _, a := range s.rec.History().Check() {
		if !slices.Contains(out, a.Class) {
			out = append(out, a.Class)
		}
	}
	return out
}

// aborted is the offset that readers of committed records are not shown.
const aborted = 4

// TestWhatAFinalReadShows: a broker that lies is caught, whatever the lie; one that does not is not accused.
func TestWhatAFinalReadShows(t *testing.T) {
	without := func(offset int) func(*story) []*kgo.Record {
		return func(s *story) []*kgo.Record { return slices.Delete(slices.Clone(s.log), offset, offset+1) }
	}
	changed := func(offset int, change func(r *kgo.Record)) func(*story) []*kgo.Record {
		return func(s *story) []*kgo.Record {
			r := *s.log[offset]
			change(&r)
			return slices.Replace(slices.Clone(s.log), offset, offset+1, &r)
		}
	}
	for _, c := range []struct {
		name  string
		shown func(*story) []*kgo.Record
		want  []check.Class
	}{
		{"the log", func(s *story) []*kgo.Record { return s.log }, nil},
		{"not what was answered with an error", without(6), nil},
		{"not an acknowledged record", without(1), []check.Class{check.LostWrite, check.Unseen, check.IntPollSkip}},
		{"not the last one, whose offset nobody knows", without(7), []check.Class{check.Unseen}},
		{"another byte", changed(1, func(r *kgo.Record) { r.Value = append(slices.Clone(r.Value), '!') }), []check.Class{check.Damaged}},
		{"a record of another partition", changed(1, func(r *kgo.Record) { r.Value = []byte(textOf(readOf(r).Value, 5)) }), []check.Class{check.Damaged}},
		{"another record in its place", changed(1, func(r *kgo.Record) { r.Value = []byte(textOf(1000, 0)) }), []check.Class{check.InconsistentOffsets, check.Phantom, check.LostWrite, check.Unseen}},
		{"one record twice", func(s *story) []*kgo.Record {
			again := *s.log[7]
			again.Offset = 8
			s.log = append(s.log, &again)
			return s.log
		}, []check.Class{check.Duplicate}},
		{"two that changed places", func(s *story) []*kgo.Record {
			a, b := *s.log[6], *s.log[7]
			a.Offset, b.Offset = 7, 6
			return append(slices.Clone(s.log[:6]), &b, &a)
		}, []check.Class{check.NonmonotonicSend}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := tell()
			records := c.shown(s)
			s.final(false, records)
			if got := s.found(); !slices.Equal(got, c.want) {
				t.Errorf("want %v, got %v: %v", c.want, got, s.rec.History().Check())
			}
		})
	}
}

// TestWhatACommittedReadShows: transactions are there as a whole, or not at all.
func TestWhatACommittedReadShows(t *testing.T) {
	for _, c := range []struct {
		name    string
		missing []int
		want    []check.Class
	}{
		{"all but the aborted one", []int{aborted}, nil},
		{"the aborted one", nil, []check.Class{check.AbortedRead}},
		{"not the committed one", []int{2, aborted}, []check.Class{check.IntPollSkip, check.TornTransaction}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := tell()
			s.final(false, s.log)
			s.final(true, slices.DeleteFunc(slices.Clone(s.log), func(r *kgo.Record) bool { return slices.Contains(c.missing, int(r.Offset)) }))
			if got := s.found(); !slices.Equal(got, c.want) {
				t.Errorf("want %v, got %v: %v", c.want, got, s.rec.History().Check())
			}
		})
	}
}

// TestWhatATailShows: a reader goes on where it was.
func TestWhatATailShows(t *testing.T) {
	for _, c := range []struct {
		name string
		next int // behind offset 0
		want []check.Class
	}{
		{"what follows", 1, nil},
		{"what it was shown", 0, []check.Class{check.NonmonotonicPoll}},
		{"not what follows", 2, []check.Class{check.PollSkip}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := tell()
			r := s.reader(false, false)
			s.read(r, written, s.shown(s.log[0]))
			s.read(r, written, s.shown(s.log[c.next]))
			if got := s.found(); !slices.Equal(got, c.want) {
				t.Errorf("want %v, got %v: %v", c.want, got, s.rec.History().Check())
			}
		})
	}
}

// TestWhatACopyHolds: one copy of each record that a reader of committed ones sees, in its order, up to where the group is.
func TestWhatACopyHolds(t *testing.T) {
	for _, c := range []struct {
		name   string
		copies []int // offsets
		want   []check.Class
	}{
		{"everything", []int{0, 1, 2, 6, 7}, nil},
		{"not all", []int{0, 1, 6, 7}, []check.Class{check.CopyMissing}},
		{"one twice", []int{0, 1, 1, 2, 6, 7}, []check.Class{check.CopyTwice}},
		{"another order", []int{1, 0, 2, 6, 7}, []check.Class{check.CopyMissing}},
		{"the aborted one", []int{0, 1, 2, aborted, 6, 7}, []check.Class{check.CopyTwice}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := tell()
			var copies []*kgo.Record
			for i, offset := range c.copies {
				op, r := s.send(2, copied, 0, 0)
				s.copyOf(op, s.log[offset])
				r.Offset = int64(i)
				s.sent(op, r.Offset, nil)
				copies = append(copies, r)
			}
			s.final(true, slices.Concat(s.log[:aborted], s.log[aborted+1:]))
			s.read(s.reader(true, true), copied, s.shown(copies...))
			s.finish(copied, 0, true)
			s.rec.History().Copied = map[protocol.TopicPartition]int64{{Topic: s.topics[written]}: int64(len(s.log))}
			if got := s.found(); !slices.Equal(got, c.want) {
				t.Errorf("want %v, got %v: %v", c.want, got, s.rec.History().Check())
			}
		})
	}
}

// TestWhatACoordinatorRecalls: the offset that was committed last, by whomever it is asked.
func TestWhatACoordinatorRecalls(t *testing.T) {
	for _, c := range []struct {
		name   string
		number int64 // of the commit that is seen after the second of two
		want   []check.Class
	}{
		{"the last", 2, nil},
		{"one before", 1, []check.Class{check.LostOffset}},
		{"none", 0, []check.Class{check.LostOffset}},
		{"one that nobody committed", 3, []check.Class{check.WrongOffset}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := tell()
			for n := range int64(2) {
				op := s.offsetOp(check.CommitOffset, 0)
				op.Number, op.Offset = n+1, 10*(n+1)
				s.offsetDone(op, nil)
			}
			op := s.offsetOp(check.FetchOffset, 0)
			op.Number, op.Offset = c.number, 10*c.number
			s.offsetDone(op, nil)
			if got := s.found(); !slices.Equal(got, c.want) {
				t.Errorf("want %v, got %v: %v", c.want, got, s.rec.History().Check())
			}
		})
	}
}
