package peer

import (
	"bytes"
	"encoding/binary"
	"errors"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/simulations/sim"
)

const budget, messageLargest = 4 << 20, 2 << 20 // bytes

// house is a node that serves clients at n2:8, with one Memory for all.
type house struct {
	*node
	*testing.T
	w          *sim.World
	app        *sim.Host // of the hostile one
	open       int       // connections of clients
	held, peak int64
}

func newHouse(t *testing.T) *house {
	h := &house{T: t, w: sim.NewWorld(1, nil)}
	h.node = start(t, h.w, 2, nil)
	serve, err := serveSwitched(h.sys, Config{
		Self: h.self, Table: protocol.Table(), applications: h.router, Metrics: &h.metrics,
	})
	if err != nil {
		t.Fatal(err)
	}
	login := &Login{Advertised: func(protocol.NodeID) string { return "n2:8" }}
	_, err = h.Process().Env().Net.Listen("n2:8", func(conn env.Conn) {
		h.open++
		ending := func(*EndError) { h.open-- }
		serve(&Switched{Conn: conn, Login: login, Memory: h, MessageMax: messageLargest, Ending: ending})
	})
	if err != nil {
		t.Fatal(err)
	}
	return h
}

func (h *house) Take(n int64) { h.held += n; h.peak = max(h.peak, h.held) }
func (h *house) Give(n int64) { h.held -= n }
func (h *house) Full() bool   { return h.held >= budget }

func application(c *Config) {
	c.Self, c.Address, c.Secret = Identity{Node: protocol.NoNode, Directory: "app", Incarnation: [16]byte{8}, Client: true}, "", ""
}

// honest is an application with links.
func (h *house) honest() *node {
	app := start(h.T, h.w, 8, application)
	app.links.Connect(2, "n2:8")
	h.w.RunFor(time.Second)
	return app
}

// hostile is one that says this on a lane, and from then on nothing but a ping now and then: it gives no credit.
func (h *house) hostile(lane Lane, says []byte) *forger {
	var c Config
	application(&c)
	f := &forger{says: says, cut: cutter{max: messageMax}, greeting: &greeting{self: &c.Self, dialed: true, wanted: 2}}
	h.app = h.w.NewHost("app")
	h.app.Boot().Env().Net.Dial("n2:8", time.Second, func(conn env.Conn, _ error) {
		f.conn = conn
		conn.Receive(f)
		f.greeting.begin(lane)
		f.speak([]byte(preface))
	})
	h.w.RunFor(time.Second)
	return f
}

func (h *house) pings(f *forger, d time.Duration) {
	for ; d > 0 && !f.closed; d -= time.Second {
		f.conn.Write(numbered(nil, kindPing, 1))
		h.w.RunFor(time.Second)
	}
}

// asking is the frame of a message for the router of clients.
func asking(t testing.TB, number uint64, msg any) []byte {
	frame := append(binary.BigEndian.AppendUint64(begin(nil, kindMessage), number), byte(len(protocol.ClientsRouter)))
	frame, err := protocol.Table().Encode(append(frame, protocol.ClientsRouter...), msg, 0)
	if err != nil {
		t.Fatal(err)
	}
	return finish(frame, 0)
}

// Batches that nobody answers fill the memory. Those behind them are lost, not the link; small messages pass, and all is given back.
func TestWhatFindsNoMemoryIsPassedOver(t *testing.T) {
	h := newHouse(t)
	var kept []*protocol.Produce
	h.route = func(ctx *actors.Context, msg any) {
		if m, ok := msg.(*protocol.Produce); ok {
			kept = append(kept, m)
		}
		describe(ctx, msg)
	}
	app, codes := h.honest(), map[protocol.Code]int{}
	ask := func(m actors.Command) {
		app.sys.Ask(h.self.Router(protocol.ClientsRouter), m, 0, func(reply any, _ error) { codes[codeOf(t, &[]any{reply})]++ })
		h.w.RunFor(100 * time.Millisecond)
	}
	for i := range 40 { // more than a window
		ask(&protocol.Produce{Batch: make([]byte, []int{1 << 20, 100}[i%2])})
	}
	ask(&protocol.DescribeGroup{})
	if len(kept) != 7 || codes[protocol.RequestTimedOut] != 33 || codes[protocol.None] != 1 {
		t.Errorf("%d are with the router, %d bytes; the others: %v", len(kept), h.held, codes)
	}
	for _, m := range kept {
		h.sys.Send(m.ReplyTo, &protocol.Produced{Answer: protocol.Answer{ID: m.ID}})
	}
	if h.w.RunFor(time.Second); h.held != 0 || codes[protocol.None] != 1+len(kept) || app.metrics.Lost.Load() != 0 {
		t.Errorf("%d bytes are held; answers: %v; %+v", h.held, codes, app.changes)
	}
	ask(&protocol.Produce{Batch: make([]byte, 1<<20)})
	app.Process().Kill()
	if h.w.RunFor(time.Second); len(kept) != 8 || h.held != 0 || h.open != 0 {
		t.Errorf("after its end: %d batches, %d bytes, %d connections", len(kept), h.held, h.open)
	}
}

func TestWhatAHostileApplicationHoldsIsBoundedAndEnds(t *testing.T) {
	part := finish(append(begin(nil, kindPart), make([]byte, partMax)...), 0)
	for name, c := range map[string]struct {
		lane Lane
		says []byte
		end  End
	}{
		"records that it does not take":       {Bulk, bytes.Repeat(asking(t, 1, &protocol.FetchRecords{}), 100), EndedSilent},
		"large answers that it does not take": {Control, bytes.Repeat(asking(t, 1, &protocol.DescribeGroup{}), 100), EndedSilent},
		"a message that is too large":         {Bulk, []byte("\x07\xff\xff\xff\x01"), EndedMalformed},
		"too many parts":                      {Control, bytes.Repeat(part, messageLargest/partMax+1), EndedMalformed},
		"a part and no more":                  {Control, part, EndedSilent},
	} {
		t.Run(name, func(t *testing.T) {
			h, records := newHouse(t), make([]byte, 1<<20)
			text, late := string(records), time.Duration(0)
			h.route = func(ctx *actors.Context, msg any) {
				switch m := msg.(type) {
				case *protocol.FetchRecords:
					late += time.Millisecond // so that the first are written before the others come
					ctx.After(late, func() {
						ctx.Send(m.ReplyTo, &protocol.RecordsFetched{Answer: protocol.Answer{ID: m.ID}, Batches: records})
					})
				case *protocol.DescribeGroup:
					ctx.Send(m.ReplyTo, &protocol.GroupDescribed{Answer: protocol.Answer{ID: m.ID}, State: text})
				case func():
					m()
				}
			}
			f := h.hostile(c.lane, c.says)
			h.pings(f, 2*patience)
			if !f.closed || h.metrics.Ended(c.end) != 1 || h.peak > budget+messageLargest || h.held != 0 || h.open != 0 {
				t.Errorf("closed: %v; %d bytes at most, %d now; %d connections\n%s", f.closed, h.peak, h.held, h.open, &h.log)
			}
		})
	}
}

// What wants no answer is asked all the same.
func TestAnApplicationPaysForWhatItOnlyTells(t *testing.T) {
	h, told := newHouse(t), 0
	h.route = func(_ *actors.Context, msg any) {
		if _, ok := msg.(*protocol.Produce); ok {
			told++
		}
	}
	h.hostile(Bulk, bytes.Repeat(asking(t, 0, &protocol.Produce{Batch: make([]byte, 1<<20)}), 8))
	if told != budget>>20 {
		t.Errorf("the router has %d MiB", told)
	}
}

func TestPongsDoNotPileUp(t *testing.T) {
	h := newHouse(t)
	f := h.hostile(Control, numbered(nil, kindPing, 1))
	h.w.Wire(h.Host, h.app).Cut = true
	for range 40 {
		f.conn.Write(bytes.Repeat(numbered(nil, kindPing, 1), 10_000))
		if h.w.RunFor(100 * time.Millisecond); h.open == 0 {
			return
		}
	}
	t.Error("5 MB of them wait")
}

// Pings pass every window, and frames every mailbox.
func TestAnApplicationCannotRunAheadOfItsActor(t *testing.T) {
	in := &inlet{greeted: true, tab: &tab{MessageMax: messageLargest}, cut: cutter{begun: true}}
	in.believed.Store(true)
	if _, err := in.understand(bytes.Repeat(numbered(nil, kindPing, 1), aheadMax+1)); !errors.Is(err, errAhead) {
		t.Error(err)
	}
}
