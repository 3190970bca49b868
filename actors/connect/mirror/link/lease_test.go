package link

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/invariant"
)

// fakeLink returns a link whose target has the topic a.
func fakeLink(t *testing.T) *Link {
	l, err := Open(t.Context(), Config{Target: fakeCluster(t).Client, Alias: "a"})
	noError(t, err)
	t.Cleanup(l.Close)
	return l
}

func TestDestructiveStepsAssertTheirProof(t *testing.T) {
	t.Parallel()
	l := fakeLink(t)
	held, unlock, err := l.store.Lock(t.Context())
	noError(t, err)
	defer unlock()
	frozen := &rollback{Link: l, stage: stageFrozen}
	for name, step := range map[string]func() error{
		"a commit without the lease":       func() error { return l.store.commit(t.Context(), nil) },
		"truncation of an open source":     func() error { return frozen.truncate(held, nil) },
		"a handover before records return": func() error { return frozen.finish(held) },
	} {
		t.Run(name, func(t *testing.T) {
			defer func() {
				if _, ok := recover().(invariant.Violation); !ok {
					t.Error("no invariant was violated")
				}
			}()
			noError(t, step())
		})
	}
}

func TestAGroupThatTheSourceDoesNotListKeepsItsCopiedOffsets(t *testing.T) {
	t.Parallel()
	l := fakeLink(t)
	ctx, unlock, err := l.store.Lock(t.Context())
	noError(t, err)
	defer unlock()
	copied, err := l.target.topic(ctx, "a")
	noError(t, err)
	at := positions{0: {Offset: 1}}
	noError(t, l.target.commit(ctx, "g", copied, at))
	onTarget := func() map[string]*group {
		groups, err := l.target.groups(ctx, nil, l.wantsGroup)
		noError(t, err)
		return groups
	}
	for _, want := range []positions{at, nil} {
		g := &groupTopic{group: &group{name: "g"}}
		g.target = at
		g.positionDecision = positionDecision{state: Copied, follow: true, want: want}
		l.deleteGroups(ctx, []*groupTopic{g}, onTarget())
		if kept := onTarget()["g"] != nil; kept != (want != nil) {
			t.Fatalf("with the offsets %v on the source, the group is kept: %v", want, kept)
		}
	}
}
