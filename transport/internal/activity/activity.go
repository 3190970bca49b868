// Package activity records what each open client connection has last requested, fetched and committed. It lets
// `troupe why` tell whether a client makes progress without watching it for several commit intervals.
//
// Each connection has a lock of its own, which only a query contends for. A record ends with its connection. Times are
// those of the broker's monotonic clock.
package activity

import (
	"slices"
	"sync"
	"time"
)

const (
	// positionsMax bounds the positions of a connection. At the bound, it forgets them and starts again.
	positionsMax = 20_000
	// connectionsMax and resultPositionsMax bound the result of a query.
	connectionsMax, resultPositionsMax = 2000, 50_000
)

// Log has the open connections of a broker. The zero value is ready, and safe for concurrent use.
type Log struct{ open sync.Map }

// Connection is the record of one connection.
type Connection struct {
	mu            sync.Mutex
	who           Identity
	opened        time.Duration
	api           string
	requested     time.Duration
	fetching      bool // a Fetch request waits for its response
	fetches       int  // in flight on a native connection
	fetched       time.Duration
	positions     map[Partition]*position
	commitsGroups bool
}

// Identity is the client of a connection.
type Identity struct {
	Client, User string
	// Host is the address as groups show it for their members.
	Host string
}

// Partition is where a position is. Group is empty for a fetch position.
type Partition struct {
	Group     string `json:",omitempty"`
	Topic     string
	Partition int32
}

type position struct {
	offset, step int64
	moved, took  time.Duration
	seenMoving   bool
}

// Open starts the record of a connection.
func (l *Log) Open(now time.Duration) *Connection {
	c := &Connection{opened: now, fetched: now}
	l.open.Store(c, nil)
	return c
}

// Close ends the record.
func (l *Log) Close(c *Connection) { l.open.Delete(c) }

// Requested notes a request.
func (c *Connection) Requested(who Identity, api string, fetch bool, now time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.who, c.api, c.requested = who, api, now
	c.fetching = c.fetching || fetch
}

// Fetched notes the response to a Fetch request.
func (c *Connection) Fetched(now time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.fetching, c.fetched = false, now
}

// AddFetches notes the start (1) or end (-1) of a fetch on a native connection, which has one for each partition.
func (c *Connection) AddFetches(n int, now time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.fetches += n
	c.fetched = now
}

// Reached notes the next offset that the client will fetch, or that its group has committed.
func (c *Connection) Reached(at Partition, offset int64, now time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.positions[at]
	if p == nil {
		if c.positions == nil || len(c.positions) >= positionsMax {
			c.positions = map[Partition]*position{}
		}
		c.positions[at] = &position{offset: offset, moved: now}
		c.commitsGroups = c.commitsGroups || at.Group != ""
		return
	}
	if offset == p.offset {
		return
	}
	if p.seenMoving { // the time of the first observation is not that of a move
		p.step, p.took = offset-p.offset, now-p.moved
	}
	p.offset, p.moved, p.seenMoving = offset, now, true
}

// Query selects connections.
type Query struct {
	// Name selects by client.id, user or address, without positions.
	Name string `json:",omitempty"`
	// Group selects the connections that have committed for it, with those commits. Clients selects by client.id, with
	// the fetch positions in Topics.
	Group           string   `json:",omitempty"`
	Clients, Topics []string `json:",omitempty"`
}

// Result is the response to a Query.
type Result struct {
	Connections []Seen
	// Truncated says that connections were left out.
	Truncated bool `json:",omitempty"`
}

// Seen is a connection, with ages in place of times.
type Seen struct {
	Identity
	Age time.Duration
	// API is that of the last request, and Idle its age.
	API  string
	Idle time.Duration
	// FetchIdle is how long no Fetch request has been in flight.
	FetchIdle time.Duration
	Positions []Position `json:",omitempty"`
}

// Position is an offset that a client has fetched up to, or committed.
type Position struct {
	Partition
	Offset int64
	// Still is how long the offset is known not to have changed.
	Still time.Duration
	// Step is its last change, and Took the time between that and the one before. Both are zero until then.
	Step int64
	Took time.Duration
}

// Find returns the connections that match. isNamed says whether Query.Name stands for a client.
func (l *Log) Find(q Query, isNamed func(Identity) bool, now time.Duration) (out Result) {
	slices.Sort(q.Clients)
	slices.Sort(q.Topics)
	positions := 0
	for key := range l.open.Range {
		seen, matches := key.(*Connection).describe(q, isNamed, now)
		if !matches {
			continue
		}
		positions += len(seen.Positions)
		if len(out.Connections) == connectionsMax || positions > resultPositionsMax {
			out.Truncated = true
			break
		}
		out.Connections = append(out.Connections, seen)
	}
	return out
}

func (c *Connection) describe(q Query, isNamed func(Identity) bool, now time.Duration) (_ Seen, matches bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	seen := Seen{Identity: c.who, Age: now - c.opened, API: c.api, Idle: now - c.requested}
	if !c.fetching && c.fetches == 0 {
		seen.FetchIdle = now - c.fetched
	}
	_, member := slices.BinarySearch(q.Clients, c.who.Client)
	if member || q.Group != "" && c.commitsGroups {
		for at, p := range c.positions {
			_, wanted := slices.BinarySearch(q.Topics, at.Topic)
			if wanted && (at.Group == q.Group || at.Group == "" && member) {
				seen.Positions = append(seen.Positions, Position{at, p.offset, now - p.moved, p.step, p.took})
			}
		}
	}
	return seen, member || len(seen.Positions) > 0 || q.Name != "" && isNamed(c.who)
}
