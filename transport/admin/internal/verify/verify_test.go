package verify

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/record"
)

// chunk serves one batch of a log that has one character per offset: a letter is a key, in upper case a tombstone;
// "." is a gap, "_" is below the log start, "!" has a wrong CRC, and "?" cannot be read.
func chunk(t *testing.T, log string, offset int64) (Chunk, error) {
	out := Chunk{Start: int64(strings.Count(log, "_")), HighWatermark: int64(len(log))}
	for i := max(offset, out.Start); i < out.HighWatermark; i++ {
		switch log[i] {
		case '.':
			continue
		case '?':
			return out, errors.New("offline")
		}
		r := record.Record{Key: []byte(strings.ToLower(log[i : i+1]))}
		if r.Key[0] == log[i] {
			r.Value = r.Key
		}
		builder := record.NewBuilder(record.Options{})
		builder.Append(1, r.Key, r.Value, nil)
		b, err := builder.Build()
		if err != nil {
			t.Fatal(err)
		}
		b.SetBaseOffset(i)
		if log[i] == '!' {
			b[len(b)-1]++
		}
		out.Batches = b
		break
	}
	return out, nil
}

func TestFindingsNameReplicaAndOffsets(t *testing.T) {
	for name, c := range map[string]struct{ logs, want string }{ // "x>y" is x for the first fetch, then y
		"equal":                      {"abc abc abc", ""},
		"load":                       {"abc>abcde ab>abcd a>abc", ""},
		"retention":                  {"abcd __cd abcd>___d", ""},
		"lag":                        {"abcd ab", "1 skipped 2 3"},
		"gap":                        {"aaaa a..a aaaa", "1 missing 1 2"},
		"gap at the end":             {"ab.. abcd", "0 missing 2 3"},
		"minority":                   {"axyd abcd abcd", "0 differs 1 2"},
		"tie":                        {"ab ax", "0 differs 1 1, 1 differs 1 1"},
		"corruption":                 {"a!cd abc!", "0 corrupt 1 1, 1 corrupt 3 3"},
		"offline":                    {"abc a?c", "1 unreadable 1 -1"},
		"compacted":                  {"abaBc ..aBc ..a.c", ""},
		"compacted meanwhile":        {"abc>abcb abc>a.cb", ""},
		"compacted tombstone":        {"abAc>.b.c .b.c", "1 skipped 0 0"},
		"compacted, holder behind":   {"ab .b.c", "0 skipped 2 3, 1 skipped 0 0"},
		"compacted, newest is lost":  {"abac ..ac", "1 missing 1 1"},
		"compacted, records diverge": {"ab ab aB", "2 differs 1 1"},
	} {
		logs := strings.Fields(c.logs)
		read := func(node int32, offset int64) (Chunk, error) {
			now, later, changes := strings.Cut(logs[node], ">")
			if changes {
				logs[node] = later
			}
			return chunk(t, now, offset)
		}
		var got []string
		for _, f := range Partition([]int32{0, 1, 2}[:len(logs)], strings.HasPrefix(name, "compacted"), read) {
			got = append(got, fmt.Sprintf("%d %s %d %d", f.Node, f.Kind, f.First, f.Last))
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
