package actors

import (
	"log/slog"
	"sync"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/eventstream"
	cmap "github.com/orcaman/concurrent-map"
)

// registryShards is the number of separately locked maps in the registry of a system.
const registryShards = 1024

// protoTemplate holds the read-only parts of a protoactor system: configuration, extensions and the logger, which only
// protoactor's constructor can set.
var protoTemplate = sync.OnceValue(func() actor.ActorSystem {
	silent := func(*actor.ActorSystem) *slog.Logger { return slog.New(slog.DiscardHandler) }
	t := *actor.NewActorSystem(actor.WithLoggerFactory(silent))
	t.ProcessRegistry, t.Root, t.Guardians, t.EventStream, t.DeadLetter = nil, nil, nil, nil, nil
	return t
})

// newProtoSystem creates a protoactor system with a small registry.
//
// protoactor's constructor allocates 1024 maps of cmap.SHARD_COUNT shards each, 2.8 MiB by default, so it runs only
// once. A library must not lower that variable instead: every existing map in the process would lose most of its keys.
func newProtoSystem(address string) *actor.ActorSystem {
	s := new(protoTemplate())
	buckets := make([]cmap.ConcurrentMap, max(1, registryShards/cmap.SHARD_COUNT))
	for i := range buckets {
		buckets[i] = cmap.New()
	}
	if address == "" {
		address = "nonhost" // protoactor's address of a local system
	}
	s.ProcessRegistry = &actor.ProcessRegistryValue{
		ActorSystem: s, Address: address, LocalPIDs: &actor.SliceMap{LocalPIDs: buckets},
	}
	s.Root = actor.NewRootContext(s, actor.EmptyMessageHeader)
	s.Guardians = actor.NewGuardians(s)
	s.EventStream = eventstream.NewEventStream()
	s.DeadLetter = actor.NewDeadLetter(s)
	// A new stream drops the handler that NewDeadLetter subscribed, which starts a goroutine and a timer per burst.
	s.EventStream = eventstream.NewEventStream()
	return s
}
