package api

import (
	"errors"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/audit"
)

const (
	// traceTopicsMax bounds the topics that a trace names.
	traceTopicsMax = 8
	// traceUnpackMax bounds what is unpacked of a batch to find the application's trace, in bytes.
	traceUnpackMax = 1 << 20
	// traceParentLen is the length of a traceparent of version 0.
	traceParentLen = 55
)

// Tracing says which requests are traced: tracing.client.ids and tracing.sample.ratio.
type Tracing struct {
	Clients []string // all requests of these
	Ratio   float64  // of the others
}

// Trace is the way of one request through the broker. It holds no record and nothing of a login but the principal.
type Trace struct {
	Request   string
	Version   int16
	Client    string
	Principal string
	Peer      Peer
	Bytes     int // of the request's body
	Topics    []string
	Codes     []protocol.Code // of the answer, each once
	// Parent is the header traceparent (W3C Trace Context) of the first record of a Produce, as it was sent; empty if it has none.
	Parent string

	// Began is when the last byte of the request was there. From then on:
	Began    time.Time
	Prepared time.Duration // until it was decoded and its batches were checked, where that is done beforehand
	Handled  time.Duration // until its handler had asked whom it takes
	Answered time.Duration // until they had all answered
	Left     time.Duration // until the answers before it had left
}

// beginTrace lets a call be traced, if somebody wants that.
func (c *Call) beginTrace(t *Tracing) {
	if c.Conn.Traces == nil || !slices.Contains(t.Clients, c.Client) && (t.Ratio == 0 || float64(c.Conn.Rand.Uint64()>>11) >= t.Ratio*(1<<53)) {
		return
	}
	c.trace = &Trace{
		Request: c.Row.Name, Version: c.Version, Client: audit.Legible(c.Client), Principal: c.by.Principal, Peer: c.Conn.Peer, Bytes: len(c.Body), Began: c.Conn.Clock.Now(),
	}
}

// since is how long the call has been here.
func (c *Call) since() time.Duration { return c.Conn.Clock.Mono() - c.Arrived }

// Left ends the trace of a call whose answer is on its way, or whose connection has ended.
func (c *Call) Left() {
	if t := c.trace; t != nil {
		t.Answered = max(t.Answered, t.Handled) // who answers at once does so in the handler
		t.Left, c.trace = c.since(), nil
		c.Conn.Traces(t)
	}
}

// coded notes an error of the answer; t may be nil.
func (t *Trace) coded(code protocol.Code) {
	if t != nil && code != protocol.None && !slices.Contains(t.Codes, code) {
		t.Codes = append(t.Codes, code)
	}
}

var errFirstRecord = errors.New("that was the first record")

// produced notes a batch that was found to be sound; t may be nil.
func (t *Trace) produced(topic string, b record.Batch) {
	if t == nil || len(t.Topics) == traceTopicsMax || slices.Contains(t.Topics, topic) {
		return
	}
	if t.Topics = append(t.Topics, topic); len(t.Topics) > 1 {
		return
	}
	_ = b.Each(&record.Decoder{Limit: traceUnpackMax}, func(r record.Record) error { // a larger batch has a trace of its own
		for _, h := range r.Headers {
			if h.Key == "traceparent" && len(h.Value) == traceParentLen {
				t.Parent = string(h.Value)
			}
		}
		return errFirstRecord
	})
}
