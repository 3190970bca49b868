package redrive

import (
	"maps"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// FuzzLetter has a header in each line, as KEY=VALUE.
func FuzzLetter(f *testing.F) {
	for _, prefix := range []string{queuePrefix, connectPrefix, streamsPrefix} {
		f.Add(strings.ReplaceAll("own=1\n~topic=t\n~partition=1\n~offset=7\n~group=g\n~copy=full", "~", prefix), true)
	}
	fuzztest.Run(f, func(t *testing.T, headers string, hasCopy bool) {
		r := &kgo.Record{}
		if hasCopy {
			r.Value = []byte("v")
		}
		for line := range strings.SplitSeq(headers, "\n") {
			key, value, _ := strings.Cut(line, "=")
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: key, Value: []byte(value)})
		}
		l := parseLetter(r)
		if l.invalid != "" {
			return
		}
		back, _, err := l.restore(&kgo.Record{}, false)
		if err != nil {
			t.Fatal(err)
		}
		if back.Topic == "" || back.Partition < 0 || l.source.offset < 0 || len(back.Headers) > len(r.Headers)-3 {
			t.Errorf("the record from %v is sent back as %+v", l.source, back)
		}
	})
}

func FuzzProgress(f *testing.F) {
	seed := &progress{all: 3, groups: map[string]int64{"a": 5, "b": 9}}
	f.Add(seed.all, seed.metadata(), "a", int64(7))
	f.Add(seed.all, "null", "", int64(7))
	fuzztest.Run(f, func(t *testing.T, committed int64, metadata, group string, offset int64) {
		p := parseProgress(committed, metadata)
		again := parseProgress(committed, p.metadata())
		if !maps.Equal(again.groups, p.groups) {
			t.Errorf("%v is read again as %v", p.groups, again.groups)
		}
		want := max(p.next(group), offset)
		p.advance(group, offset)
		if offset >= 0 && p.next(group) != want {
			t.Errorf("group %q is at offset %d, want %d", group, p.next(group), want)
		}
	})
}
