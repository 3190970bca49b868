package format

import (
	"errors"
	"fmt"
	"sort"
	"strconv"
	"strings"
)

// Epoch is where a leader epoch begins in a log.
type Epoch struct {
	Epoch       int32
	StartOffset int64
}

// Epochs is the history of leader epochs of one log, oldest first. It is immutable: changes return a new value.
//
// Invariant: Epoch and StartOffset both increase strictly. Source: LeaderEpochFileCache, KIP-101.
type Epochs struct{ list []Epoch }

// EpochsOf returns the history of a list that keeps the invariant, and owns the list.
func EpochsOf(list []Epoch) Epochs { return Epochs{list} }

// NoEpoch and NoOffset are Kafka's UNDEFINED_EPOCH and UNDEFINED_EPOCH_OFFSET.
const (
	NoEpoch  int32 = -1
	NoOffset int64 = -1
)

// Last is the newest epoch, or NoEpoch.
func (e Epochs) Last() int32 {
	if len(e.list) == 0 {
		return NoEpoch
	}
	return e.list[len(e.list)-1].Epoch
}

// All lists the epochs, oldest first. The caller must not change it.
func (e Epochs) All() []Epoch { return e.list }

// At is the epoch that offset was appended in, or NoEpoch.
func (e Epochs) At(offset int64) int32 {
	n := sort.Search(len(e.list), func(i int) bool { return e.list[i].StartOffset > offset })
	if n == 0 {
		return NoEpoch
	}
	return e.list[n-1].Epoch
}

// End answers OffsetForLeaderEpoch: the largest epoch that is at most the asked one, and the offset at which it ends. An epoch
// before the first one known ends where that begins, as its data is gone; an unknown later one gives (NoEpoch, NoOffset).
// Source: LeaderEpochFileCache.endOffsetFor.
func (e Epochs) End(epoch int32, logEnd int64) (int32, int64) {
	if epoch == NoEpoch || len(e.list) == 0 {
		return NoEpoch, NoOffset
	}
	if epoch == e.Last() {
		return epoch, logEnd
	}
	higher := sort.Search(len(e.list), func(i int) bool { return e.list[i].Epoch > epoch })
	switch higher {
	case len(e.list):
		return NoEpoch, NoOffset
	case 0:
		return epoch, e.list[0].StartOffset
	}
	return e.list[higher-1].Epoch, e.list[higher].StartOffset
}

// Assign adds an epoch. Entries that contradict it, being newer or starting at or after it, go; ok is false if it says nothing new.
// Source: LeaderEpochFileCache.assign.
func (e Epochs) Assign(epoch int32, start int64) (_ Epochs, ok bool) {
	if epoch < 0 || start < 0 {
		return e, false
	}
	if n := len(e.list); n > 0 && e.list[n-1].Epoch == epoch && start >= e.list[n-1].StartOffset {
		return e, false
	}
	n := len(e.list)
	for n > 0 && (e.list[n-1].Epoch >= epoch || e.list[n-1].StartOffset >= start) {
		n--
	}
	return Epochs{append(e.list[:n:n], Epoch{epoch, start})}, true
}

// Before keeps the epochs that start below end. Source: LeaderEpochFileCache.truncateFromEnd.
func (e Epochs) Before(end int64) Epochs {
	n := sort.Search(len(e.list), func(i int) bool { return e.list[i].StartOffset >= end })
	return Epochs{e.list[:n:n]}
}

// From forgets the epochs that ended at or below start; the one start lies in begins there from now on.
// Source: LeaderEpochFileCache.truncateFromStart.
func (e Epochs) From(start int64) Epochs {
	n := sort.Search(len(e.list), func(i int) bool { return e.list[i].StartOffset > start })
	if n == 0 || (n == 1 && e.list[0].StartOffset == start) {
		return e
	}
	list := append([]Epoch{{e.list[n-1].Epoch, start}}, e.list[n:]...)
	return Epochs{list}
}

// Encode is Kafka's LeaderEpochCheckpointFile: a version, the number of entries, an entry a line.
func (e Epochs) Encode() []byte {
	b := []byte("0\n")
	b = strconv.AppendInt(b, int64(len(e.list)), 10)
	b = append(b, '\n')
	for _, entry := range e.list {
		b = strconv.AppendInt(b, int64(entry.Epoch), 10)
		b = append(b, ' ')
		b = strconv.AppendInt(b, entry.StartOffset, 10)
		b = append(b, '\n')
	}
	return b
}

// ParseEpochs reads what Encode writes. An error if it does not hold together; nothing of it is used then.
func ParseEpochs(b []byte) (Epochs, error) {
	lines := strings.Split(strings.TrimSuffix(string(b), "\n"), "\n")
	if len(lines) < 2 || lines[0] != "0" {
		return Epochs{}, errors.New("version is not 0")
	}
	if n, err := strconv.Atoi(lines[1]); err != nil || n != len(lines)-2 {
		return Epochs{}, fmt.Errorf("found %d entries, but the header says %q", len(lines)-2, lines[1])
	}
	var e Epochs
	for _, line := range lines[2:] {
		first, second, ok := strings.Cut(line, " ")
		epoch, err1 := strconv.ParseInt(first, 10, 32)
		start, err2 := strconv.ParseInt(second, 10, 64)
		if !ok || err1 != nil || err2 != nil || epoch < 0 || start < 0 {
			return Epochs{}, fmt.Errorf("entry %q", line)
		}
		if n := len(e.list); n > 0 && (int32(epoch) <= e.list[n-1].Epoch || start <= e.list[n-1].StartOffset) {
			return Epochs{}, fmt.Errorf("entry %q does not increase", line)
		}
		e.list = append(e.list, Epoch{int32(epoch), start})
	}
	return e, nil
}
