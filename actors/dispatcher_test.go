package actors

import (
	"testing"
	"testing/synctest"
	"time"
)

// sleepers are two actors whose turns take as long as their message says. They report when a turn begins.
func sleepers(t *testing.T, s *System) (a, b PID, began chan time.Time) {
	began = make(chan time.Time, 100)
	receive := func(_ *Context, msg any) {
		if d, ok := msg.(time.Duration); ok {
			began <- time.Now()
			time.Sleep(d)
		}
	}
	a, b = mustSpawn(t, s, spec("a", receive)), mustSpawn(t, s, spec("b", receive))
	time.Sleep(time.Second)
	return a, b, began
}

func TestAnUnexpectedlyLongTurnDelaysOthersOnlyBriefly(t *testing.T) {
	for gap, want := range map[time.Duration]time.Duration{0: watchdogDelay, 2 * backlogPerWorker: 0} {
		synctest.Test(t, func(t *testing.T) {
			s := NewSystem(Config{Env: newRealEnv(), Workers: 2})
			defer shutdown(t, s)
			a, b, began := sleepers(t, s)
			s.Send(a, time.Second)
			<-began
			time.Sleep(gap)
			sent := time.Now()
			s.Send(b, time.Duration(0))
			if waited := (<-began).Sub(sent); waited != want {
				t.Errorf("%v into a long turn, another actor waited %v, want %v", gap, waited, want)
			}
		})
	}
}

func TestActorsWithLongTurnsRunInParallel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewSystem(Config{Env: newRealEnv(), Workers: 2})
		defer shutdown(t, s)
		a, b, began := sleepers(t, s)
		var apart time.Duration
		for range 3 {
			s.Send(a, time.Millisecond)
			s.Send(b, time.Millisecond)
			first := <-began
			apart = (<-began).Sub(first)
			time.Sleep(time.Second)
		}
		s.pool.mu.Lock()
		defer s.pool.mu.Unlock()
		if apart != 0 || s.pool.expected != 0 || s.pool.running != 0 {
			t.Errorf("turns began %v apart; at rest %d workers expect %v", apart, s.pool.running, s.pool.expected)
		}
	})
}

func TestASystemIsBlockedWhileNoWorkerTakesAWaitingActor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewSystem(Config{Env: newRealEnv(), Workers: 1})
		defer shutdown(t, s)
		a, b, began := sleepers(t, s)
		s.Send(a, time.Minute)
		<-began
		time.Sleep(time.Second)
		if s.Blocked() != 0 {
			t.Errorf("blocked for %v, but no actor waits", s.Blocked())
		}
		s.Send(b, time.Duration(0))
		if s.Blocked() != time.Second {
			t.Errorf("blocked for %v, want 1s", s.Blocked())
		}
		<-began
		if s.Blocked() != 0 {
			t.Errorf("blocked for %v after the turn", s.Blocked())
		}
	})
}
