package protocol

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/codec"
)

// MonitorRouter takes Vitals and ProbeLink.
const MonitorRouter = "monitor"

func ofMonitors() []codec.Entry {
	return []codec.Entry{
		{ID: 108, Message: &Vitals{}},
		{ID: 109, Message: &ProbeLink{}},
		{ID: 110, Message: &LinkProbed{}},
	}
}

// Vitals are a node's measurements of its own progress. It sends them to every other node twice a second. A latency is
// the second lowest of the last five samples, so that a single pause does not show in it.
type Vitals struct {
	Node NodeID
	Dirs []DirVitals
	// Links are the worst few of those that are stalled or slow, or lose packets.
	Links []LinkVitals
	// FastLinkRate is the most bytes per second that arrive over one link that is not slow.
	FastLinkRate int64
	// Delay is how late the node's timers are handled, or the length of its latest pause if it keeps pausing.
	Delay time.Duration
}

// DirVitals describe one directory.
type DirVitals struct {
	Path           string
	Logs, Metadata bool // what it holds
	// OldestIO is the age of the oldest unfinished probe, or flush for which a client waits.
	OldestIO time.Duration
	// Probe is the latency of a small durable write. Flush is that of commits, or 0 without any.
	Probe, Flush time.Duration
	Rate         int64  // appended bytes per second
	Error        string // of the last probes, if they all failed
}

// LinkVitals describe the connection on which a node fetches records from a peer.
type LinkVitals struct {
	Peer NodeID
	// Stalled is how long neither records nor the response to a probe have arrived.
	Stalled time.Duration
	// RoundTrip is the latency of probes, and Best the lowest that the link has had.
	RoundTrip, Best time.Duration
	Rate            int64 // received bytes per second
	// Loss is how many of 1,000 packets to the peer are lost, on any connection.
	Loss int64
}

// ProbeLink requests a response on the connection that carries replicated records.
type ProbeLink struct {
	Head
	// Padded asks for a response of several full packets, which a link with a wrong MTU loses.
	Padded bool
}

// Refused implements actors.Refusable.
func (m *ProbeLink) Refused(actors.Refusal) (actors.PID, any) {
	return m.ReplyTo, &LinkProbed{Answer: Answer{m.ID}}
}

// LinkProbed is the response to ProbeLink.
type LinkProbed struct {
	Answer
	Reached bool
	Padding []byte
}

// Size implements actors.Sized.
func (m *LinkProbed) Size() int { return len(m.Padding) }

// SymptomKind says what is wrong with a node. The values are labels of metrics.
type SymptomKind string

// The kinds of symptoms.
const (
	DiskStalled SymptomKind = "disk_stalled"
	LinkStalled SymptomKind = "link_stalled"
	NodeStarved SymptomKind = "starved"
	DiskSlow    SymptomKind = "disk_slow"
	LinkSlow    SymptomKind = "link_slow"
	DiskFailing SymptomKind = "disk_failing"
)

// SymptomKinds lists the kinds, the most serious first.
func SymptomKinds() []SymptomKind {
	return []SymptomKind{DiskStalled, LinkStalled, NodeStarved, DiskSlow, LinkSlow, DiskFailing}
}

// Stalls reports whether the kind means that nothing progresses.
func (k SymptomKind) Stalls() bool { return k == DiskStalled || k == LinkStalled }

// Symptom is one thing that is wrong with a running node.
type Symptom struct {
	Node  NodeID
	Kind  SymptomKind
	Dir   string   // of a disk
	Peers []NodeID // at the other end of links
	Error string   // of DiskFailing
	// Measured is the duration of a stall, or a latency. Typical is the latency that it was compared with, or 0.
	Measured, Typical time.Duration
	// Loss is how many of 1,000 packets are lost, if that is why a link is slow.
	Loss int64
	// Outlier says that most other nodes do not have the symptom, so that moving work to them helps.
	Outlier bool
}

// String describes the symptom without naming the node.
func (s Symptom) String() string {
	measured := roundLatency(s.Measured)
	switch s.Kind {
	case DiskStalled:
		return fmt.Sprintf("I/O in %s has not completed for %v", s.Dir, measured)
	case LinkStalled:
		return fmt.Sprintf("replication with %s has been stalled for %v", nodeList(s.Peers), measured)
	case NodeStarved:
		return fmt.Sprintf("it is short of CPU or memory, or keeps pausing: timers are %v late%s", measured,
			s.comparison("other nodes"))
	case DiskSlow:
		return fmt.Sprintf("%s is slow: a flush takes %v%s", s.Dir, measured, s.comparison("other nodes"))
	case LinkSlow:
		if s.Loss > 0 {
			return fmt.Sprintf("replication with %s is slow: at least %d %% of the packets are lost",
				nodeList(s.Peers), s.Loss/10)
		}
		return fmt.Sprintf("replication with %s is slow: a round trip takes %v%s", nodeList(s.Peers), measured,
			s.comparison("at best"))
	case DiskFailing:
		return fmt.Sprintf("writes to %s fail: %s", s.Dir, s.Error)
	}
	return string(s.Kind)
}

func (s Symptom) comparison(with string) string {
	if s.Typical == 0 {
		return ""
	}
	return fmt.Sprintf(" (%s: %v)", with, roundLatency(s.Typical))
}

func roundLatency(d time.Duration) time.Duration {
	switch {
	case d >= time.Second:
		return d.Round(100 * time.Millisecond)
	case d >= time.Millisecond:
		return d.Round(time.Millisecond)
	}
	return d.Round(time.Microsecond)
}

func nodeList(nodes []NodeID) string {
	var ids []string
	for _, id := range nodes {
		ids = append(ids, strconv.Itoa(int(id)))
	}
	if len(ids) == 1 {
		return "node " + ids[0]
	}
	return "nodes " + strings.Join(ids, ", ")
}

// Demotion takes the leaderships and the controller role from a node.
type Demotion struct {
	Node NodeID
	// LeavesISR also takes it out of every ISR that can do without it.
	LeavesISR bool
	// Kind and Reason describe the symptom that began the demotion.
	Kind   SymptomKind
	Reason string
}
