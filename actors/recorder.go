package actors

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"
)

// recorder is the flight recorder: which actor got which type of message when, for the last Config.Recorded deliveries of a system. Messages of one type that
// follow each other in a turn are one delivery, so a busy actor costs a few entries a turn. What is in a message is never kept.
//
// One ring for all, not one for each actor: the order among actors is what explains a failure, and a hundred thousand idle ones cost nothing.
type recorder struct {
	mu   sync.Mutex
	ring []delivery // guarded by mu; grows to max
	next int        // guarded by mu: the oldest, once the ring is full
	max  int
}

type delivery struct {
	at    time.Duration // monotonic
	actor string
	kind  reflect.Type
}

// record notes a message that an actor is about to get, unless the one before it in the turn was of its type.
func (c *cell) record(msg any) {
	kind := reflect.TypeOf(msg)
	if c.unended > 0 && kind == c.lastKind {
		return
	}
	c.lastKind = kind
	r, d := &c.sys.recorder, delivery{c.sys.clock.Mono(), c.self.ID(), kind}
	r.mu.Lock()
	if len(r.ring) < r.max {
		r.ring = append(r.ring, d)
	} else {
		r.ring[r.next], r.next = d, (r.next+1)%r.max
	}
	r.mu.Unlock()
}

// Recording is what the flight recorder had at one moment.
type Recording struct {
	deliveries []delivery // oldest first
	wall       time.Time
	mono       time.Duration
}

// Recording copies what the flight recorder has; nothing if Config.Recorded is 0. On any thread.
func (s *System) Recording() Recording {
	r := &s.recorder
	r.mu.Lock()
	defer r.mu.Unlock()
	return Recording{slices.Concat(r.ring[r.next:], r.ring[:r.next]), s.clock.Now(), s.clock.Mono()}
}

// String has a line for each delivery, the oldest first: the time in UTC, the actor, the type.
func (r Recording) String() string {
	var b strings.Builder
	for _, d := range r.deliveries {
		fmt.Fprintf(&b, "%s %s %v\n", r.wall.Add(d.at-r.mono).UTC().Format("2006-01-02T15:04:05.000000Z"), d.actor, d.kind)
	}
	return b.String()
}

// last are the types of the last n deliveries to an actor, the oldest first.
func (r *recorder) last(actor PID, n int) (out []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := len(r.ring) - 1; i >= 0 && len(out) < n; i-- {
		if d := &r.ring[(r.next+i)%len(r.ring)]; d.actor == actor.ID() {
			out = append(out, fmt.Sprint(d.kind))
		}
	}
	slices.Reverse(out)
	return out
}
