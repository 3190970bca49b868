package browse

import (
	"context"
	"errors"
	"math"
	"slices"
	"sort"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/transport/admin"
)

const (
	pageSizeMax   = 4 << 20  // bytes of records in a page, unless it has only one
	windowSizeMax = 32 << 20 // bytes fetched for one attempt at a backward step
	liveSizeMax   = 1 << 20  // bytes fetched after which a page of a live tail skips the rest
	stepFetches   = 16       // in one forward step
)

// scan fills one page. It advances the partitions in turn and keeps only the best matches, so its memory does not grow
// with their number. A match that is displaced returns to its span, for the next page.
type scan struct {
	cursor
	reader
	query    Query
	filter   *filter
	best     []*match // by rank
	size     int      // of best
	deadline time.Time
	deleted  int64 // offsets
	failed   map[int32]error
}

func (s *scan) run(ctx context.Context) error {
	defer s.takeAhead()
	s.deadline = time.Now().Add(s.query.Budget)
	var active []*span
	for i := range s.spans {
		s.spans[i].rank, s.spans[i].window = math.MinInt64, int64(s.query.Limit)+1
		active = append(active, &s.spans[i])
	}
	first := max(0, slices.IndexFunc(s.spans, func(p span) bool { return uint64(p.partition) >= s.turn }))
	for active = slices.Concat(active[first:], active[:first]); len(active) > 0; {
		p := active[0]
		active = active[1:]
		if p.size() == 0 || p.full || s.failed[p.partition] != nil {
			continue
		}
		if err := s.step(ctx, p); errors.Is(err, kerr.TopicAuthorizationFailed) || ctx.Err() != nil {
			return errors.Join(err, ctx.Err())
		} else if err != nil {
			s.failed[p.partition] = err
			continue
		}
		if s.spent() || s.query.Unordered && p.full {
			s.turn = uint64(p.partition) + 1
			break
		}
		active = append(active, p)
	}
	// Only a fetch checks the READ permission, so even an idle tail needs one.
	available := slices.IndexFunc(s.spans, func(p span) bool { return s.failed[p.partition] == nil })
	if len(s.uncommitted) == 0 && available >= 0 {
		p := s.spans[available]
		p.from = p.to
		if _, err := s.fetch(ctx, p); errors.Is(err, kerr.TopicAuthorizationFailed) {
			return err
		}
	}
	return nil
}

// spent reports whether the page has used up its time or, in a live tail, its bytes.
func (s *scan) spent() bool {
	sizeMax := liveSizeMax
	if len(s.best) == s.query.Limit {
		sizeMax /= 8 // more would only replace one sample with another
	}
	return time.Now().After(s.deadline) || s.mode == live && s.fetched >= sizeMax
}

// step shrinks p or finds it full.
func (s *scan) step(ctx context.Context, p *span) error {
	step := s.stepBackward
	if s.isForward() {
		step = s.stepForward
	}
	err := step(ctx, p)
	if !errors.Is(err, kerr.OffsetOutOfRange) {
		return err
	}
	one := s.topic
	one.Partitions = kadm.PartitionDetails{p.partition: s.topic.Partitions[p.partition]}
	now, _ := s.client.ResolveAvailable(ctx, one, admin.OffsetRange{}, true)
	if len(now) == 0 || now[0].Start <= p.from {
		return err
	}
	start := min(now[0].Start, p.to)
	p.from, s.deleted = start, s.deleted+start-p.from
	return nil
}

func (s *scan) stepForward(ctx context.Context, p *span) error {
	offer := func(r record.Record) error {
		if s.excludes(r.Timestamp) {
			return ctx.Err()
		}
		if m := s.filter.match(p.partition, r); m != nil {
			m.rank = m.Timestamp.UnixMilli()
			p.from = r.Offset + 1
			if !s.offer(p, m) {
				return errEnough
			}
		}
		return ctx.Err()
	}
	for i := range stepFetches {
		next, err := s.read(ctx, *p, 0 < i && i < stepFetches-1, offer) // the first fetch often fills the page
		if p.full {
			break
		}
		p.from = max(p.from, next)
		if err != nil || p.size() == 0 || s.spent() {
			return err
		}
	}
	return nil
}

// stepBackward scans a window at the end of p. A log can only be read forward, and the offsets do not tell how many
// bytes a window has: one that proves small grows for the next step, and one that proves too large is halved.
func (s *scan) stepBackward(ctx context.Context, p *span) error {
	sizeMax := windowSizeMax
	if s.mode == live {
		sizeMax = liveSizeMax
	}
	var last []*match // the matches from start on
	start, size, before := p.to-min(p.window, p.size()), 0, s.fetched
	keep := func(r record.Record) error {
		if m := s.filter.match(p.partition, r); m != nil {
			last, size = append(last, m), size+m.size
			for s.overflows(len(last)-1, size) {
				start, size = last[0].Offset+1, size-last[0].size
				last[0], last = nil, last[1:]
			}
		}
		return ctx.Err()
	}
	for rest := (span{partition: p.partition, from: start, to: p.to}); rest.size() > 0; {
		if s.fetched-before > sizeMax {
			rest.from += rest.size() / 2
			last, start, size, before = nil, rest.from, 0, s.fetched
		}
		var err error
		rest.from, err = s.read(ctx, rest, s.mode != live, keep)
		if err != nil {
			return err
		}
	}
	p.window = p.to - start
	if s.fetched-before < sizeMax/8 {
		p.window = min(p.window, math.MaxInt64/4) * 4
	}
	// A record counts as no older than those before it, or one that was replayed would hold back its partition.
	newest := int64(-math.MaxInt64)
	for _, m := range last {
		newest = max(newest, m.Timestamp.UnixMilli())
		m.rank = -newest
	}
	for _, m := range slices.Backward(last) {
		if !s.offer(p, m) {
			return nil
		}
	}
	p.to = start
	return nil
}

func (s *scan) overflows(count, size int) bool {
	return count > s.query.Limit || count > 1 && size > pageSizeMax
}

// offer adds the next match of p to the page, and reports whether p may have more for it. Ranks follow timestamps but
// never decrease within a partition, so a page holds an unbroken run of each partition's matches.
func (s *scan) offer(p *span, m *match) bool {
	if !s.query.Unordered {
		p.rank = max(p.rank, m.rank)
	}
	m.span, m.rank, m.Partition = p, p.rank, p.partition
	at := sort.Search(len(s.best), func(i int) bool { return s.best[i].rank > m.rank })
	s.best, s.size = slices.Insert(s.best, at, m), s.size+m.size
	for n := len(s.best); s.overflows(n, s.size); n-- {
		worst := s.best[n-1]
		s.best, s.size, worst.span.full = slices.Delete(s.best, n-1, n), s.size-worst.size, true
		if s.isForward() {
			worst.span.from = worst.Offset
		} else {
			worst.span.to = worst.Offset + 1
		}
	}
	return !p.full
}
