package archiver

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/partition/internal/backup/points"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
)

// exposureLoadsMax bounds the catalogs that a pass loads to find secrets in clear. The oldest come first.
const exposureLoadsMax = 8

// findExposed looks for restore points from before a topic was secret: the oldest, the latest, and those after which
// an encrypted log began.
func (s *sweep) findExposed(done func(error)) {
	if s.first == nil {
		done(nil)
		return
	}
	s.noteExposed(s.first)
	s.noteExposed(s.latest)
	var before []int64
	for _, l := range s.latest.Logs() {
		if l.Key != "" && l.Began-1 > s.first.Sequence {
			before = append(before, l.Began-1)
		}
	}
	slices.Sort(before)
	before = slices.Compact(before)
	bucket.Each(min(len(before), exposureLoadsMax), 1, func(i int, next func(error)) {
		s.Load(nil, before[i], func(c *points.Catalog, err error) {
			if err == nil { // the other steps report a store that fails
				s.noteExposed(c)
			}
			next(nil)
		})
	}, done)
}

func (s *sweep) noteExposed(c *points.Catalog) {
	for _, l := range c.Logs() {
		if l.Key == "" && l.Start < l.End && !slices.Contains(s.exposed, l.Topic) && s.encrypts(l.Topic) {
			s.exposed = append(s.exposed, l.Topic)
		}
	}
}

// warning is Status.Warning.
func (f *findings) warning() string {
	if len(f.exposed) == 0 {
		return ""
	}
	return fmt.Sprintf("until they expire, earlier restore points have the secret topics %v in clear: "+
		"rotate those secrets", f.exposed)
}
