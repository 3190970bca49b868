package actors

import "testing"

// TestMessagesAbroadGoToTheirCarrier: a PID of another node is sent to and asked like any other, and what has no carrier is refused.
func TestMessagesAbroadGoToTheirCarrier(t *testing.T) {
	s := newStage(t, Config{Address: "1.a"})
	carrier := s.actor("carrier", func(ctx *Context, msg any) {
		if p, ok := msg.(*Parcel); ok {
			s.note("to %v: %s", p.To, text(p.Msg))
			answer(ctx, p.Msg)
		}
	})
	s.Carry(func(to PID, _ any) PID {
		if to.Address() == "2.b" {
			return carrier
		}
		return PID{}
	})
	s.actor("asker", func(ctx *Context, msg any) {
		if _, ok := msg.(Started); ok {
			ctx.Request(NewPID("2.b", "router"), &command{text: "near", size: 7}, 0)
			ctx.Request(NewPID("3.c", "router"), &command{text: "far"}, 0)
			ctx.Watch(NewPID("2.b", "router"))
		}
	})
	s.settle()
	seen := map[string]int{}
	for _, line := range s.log {
		seen[line]++
	}
	for _, want := range []string{"to 2.b/router: near", "asker:near done", "asker:far refused 2", "asker:terminated(router, cannot watch an actor on another node)"} {
		if seen[want] != 1 {
			t.Errorf("%q was seen %d times in %q", want, seen[want], s.log)
		}
	}
}

// TestAParcelIsRefusedAsItsMessage: a carrier that is full, or gone, answers for what it did not take.
func TestAParcelIsRefusedAsItsMessage(t *testing.T) {
	s := newStage(t, Config{Address: "1.a"})
	spec := s.spec("carrier", nil)
	spec.Bytes = 10
	carrier := mustSpawn(t, s.System, spec)
	s.Carry(func(PID, any) PID { return carrier })
	asker, router := s.edge("asker"), NewPID("2.b", "router")
	for _, size := range []int{8, 8} {
		c := &command{text: "c", size: size}
		c.SetHead(asker, 1)
		s.Send(router, c)
	}
	s.expect("asker<-c refused 0")
	s.Send(router, "no command")
	s.Stop(carrier)
	s.settle()
	s.log = nil
	c := &command{text: "late"}
	c.SetHead(asker, 2)
	s.Send(router, c)
	s.expect("asker<-late refused 2")
}
