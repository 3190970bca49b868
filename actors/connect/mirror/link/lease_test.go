package link

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/groupoffsets"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/testkit"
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
	copied, err := l.target.Topic(ctx, "a")
	noError(t, err)
	at := clusterapi.Positions{0: {Offset: 1}}
	noError(t, l.target.Commit(ctx, "g", copied, at))
	onTarget := func() map[string]*clusterapi.Group {
		groups, err := l.target.Groups(ctx, nil, l.wantsGroup)
		noError(t, err)
		return groups
	}
	for _, want := range []clusterapi.Positions{at, nil} {
		g := &groupTopic{group: &clusterapi.Group{Name: "g"}}
		g.Target = at
		g.Decision = groupoffsets.Decision{State: Copied, Follow: true, Want: want}
		l.deleteGroups(ctx, []*groupTopic{g}, onTarget())
		if kept := onTarget()["g"] != nil; kept != (want != nil) {
			t.Fatalf("with the offsets %v on the source, the group is kept: %v", want, kept)
		}
	}
}

func fakeCluster(t *testing.T) *clusterapi.Cluster {
	fake := kfake.MustCluster(kfake.Ports(testkit.Port(t)), kfake.SeedTopics(1, "a", "b"))
	t.Cleanup(fake.Close)
	cl, err := kgo.NewClient(kgo.SeedBrokers(fake.ListenAddrs()...), kgo.MetadataMinAge(10*time.Millisecond))
	noError(t, err)
	t.Cleanup(cl.Close)
	return clusterapi.New("fake", cl)
}
