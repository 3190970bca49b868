package isolation

import "testing"

func nobody() bool { return false }

func TestLowerNodeWinsCrossingClaims(t *testing.T) {
	low, high := NewMember("m"), NewMember("m")
	if low.Claim(0, true) != Ask || high.Claim(0, true) != Ask {
		t.Fatal("a broker does not ask")
	}
	lowRound, highRound := low.Asked(0, 1), high.Asked(0, 1)
	toHigh, toLow := low.Reserve(0, 1, 2, Lease), high.Reserve(0, 2, 1, Lease)
	low.Answered(0, lowRound, toLow)
	high.Answered(0, highRound, toHigh)
	if !low.MayTakeLast(0, nobody) || high.MayTakeLast(0, nobody) || high.Claim(0, true) != Cancel {
		t.Fatalf("the lower broker has %+v, the higher %+v", low, high)
	}
	if low.Claim(1, false) != Cancel {
		t.Fatal("a claim outlasts its last delivery")
	}
	high.Reserve(1, 2, 1, 0)
	if high.Claim(1, true) != Ask {
		t.Error("the higher broker does not get its turn")
	}
}

func TestClaimNeedsAllResponsesOfItsRoundAndEndsBeforeTheLeases(t *testing.T) {
	m := NewMember("m")
	m.Claim(0, true)
	stale := m.Asked(0, 2)
	m.Claim(0, false)
	m.Claim(0, true)
	round := m.Asked(0, 2)
	m.Answered(0, stale, Idle)
	m.Answered(0, round, Idle)
	if m.MayTakeLast(0, nobody) || !m.Undecided() {
		t.Error("one response of two confirms the claim")
	}
	m.Answered(0, round, Idle)
	if !m.MayTakeLast(0, nobody) || m.MayTakeLast(Lease-1, nobody) {
		t.Errorf("the claim is %+v", m.claim)
	}
}
