// Package tables runs the Iceberg sink in a broker, for each topic with iceberg.enable=true whose partition 0 the
// broker leads. It reads through the nodes' reader actors, so it needs no credentials, consumer group or Connect
// worker. While leadership moves, two brokers may write a table; the sink's commits are fenced.
package tables

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/env/sleep"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cmd/internal/service/restore"
	"github.com/troupe-broker/troupe/cmd/node"
	"github.com/troupe-broker/troupe/partition"
)

// metadataInterval is how soon a change of the metadata starts or stops a writer.
const metadataInterval = 250 * time.Millisecond

const partitionBy = "iceberg.partition.by"

// Service has the writers of one broker. It is safe for concurrent use.
type Service struct {
	settings *config.Broker
	clock    env.Clock // the node's
	log      *slog.Logger
	turns    *turns

	mu       sync.Mutex
	node     *node.Node    // nil before Run
	lake     *iceberg.Lake // nil until its location is known
	tiered   string        // the URL of the tiered storage that lake is in, or empty
	previous bool          // that was remote.storage.previous.url
	runners  map[protocol.TopicID]*runner
}

// New returns a service that does nothing until Run.
func New(settings *config.Broker, clock env.Clock, log *slog.Logger) *Service {
	return &Service{
		settings: settings, clock: clock, log: log, turns: newTurns(), runners: map[protocol.TopicID]*runner{},
	}
}

// Run writes tables until ctx ends. What is not committed then is read again.
func (s *Service) Run(ctx context.Context, n *node.Node) {
	s.mu.Lock()
	s.node = n
	s.mu.Unlock()
	var running sync.WaitGroup
	for seen := (*image.Image)(nil); ctx.Err() == nil; sleep.For(ctx, metadataInterval) {
		s.turns.tick(time.Now())
		if img := n.Images().Load(); img != seen {
			s.reconcile(ctx, img, &running)
			seen = img
		}
	}
	running.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lake != nil {
		s.lake.Close()
	}
}

// reconcile starts and stops runners, and restarts those whose settings have changed.
func (s *Service) reconcile(ctx context.Context, img *image.Image, running *sync.WaitGroup) {
	s.mu.Lock()
	defer s.mu.Unlock()
	stale := s.runners
	s.runners = map[protocol.TopicID]*runner{}
	for t := range img.EachTopic {
		if p, ok := t.Partition(0); !ok || p.Leader != s.node.ID() || !config.IsIceberg(t.Config) {
			continue
		}
		if s.node.IsSecretTopic(t.Name) { // the node reports the table as stopped
			continue
		}
		settings := connect.Config(s.node.TableSettings(t))
		if _, set := config.Find(t.Config, partitionBy); !set {
			delete(settings, partitionBy) // the default depends on the table
		}
		r := stale[t.ID]
		if r != nil && maps.Equal(r.settings, settings) {
			delete(stale, t.ID)
		} else {
			r = newRunner(s, t, settings)
			ctx, cancel := context.WithCancel(ctx)
			r.cancel = cancel
			running.Go(func() { r.run(ctx) })
		}
		s.runners[t.ID] = r
	}
	for _, r := range stale {
		r.cancel()
	}
}

var errStarting = connect.Retriable(errors.New("the broker does not know the location of the tables yet"))

func (s *Service) openLake() (*iceberg.Lake, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lake != nil && s.tiered != "" && s.previous != s.inPreviousStore() { // the store has moved
		s.lake.Close()
		s.lake = nil
	}
	if s.lake != nil {
		return s.lake, nil
	} else if s.node == nil {
		return nil, errStarting
	}
	b, settings := s.settings, connect.Config{}
	for _, key := range []string{
		"storage.url", "namespace", "rest.url", "rest.warehouse", "rest.token", "rest.credential", "rest.oauth2.url",
		"rest.scope", "rest.prefix", "rest.sigv4.service", "schema.registry.basic.auth.user.info",
		"rest.vended.credentials",
	} {
		settings[config.IcebergPrefix+key] = b.String(config.IcebergPrefix + key)
	}
	settings["iceberg.schema.registry.url"] = strings.Join(b.List("iceberg.schema.registry.url"), ",")
	if settings[config.IcebergURL]+settings[config.IcebergRESTURL] == "" {
		s.tiered = s.node.TieredStorageURL()
		if s.tiered == "" {
			return nil, errStarting
		}
		settings[config.IcebergURL] = strings.TrimSuffix(s.tiered, "/") + "/iceberg"
	}
	c := iceberg.LakeConfig{Settings: settings, Registry: newRegistry(s.node, s.log)}
	settings["iceberg.memory.bytes"] = fmt.Sprint(b.Int("iceberg.memory.bytes"))
	c.MemoryLimit = b.Int("memory.limit.bytes")
	c.Store = restore.TablesStoreConfig(b)
	if s.tiered != "" && s.inPreviousStore() {
		c.Store = restore.PreviousStoreConfig(b, "")
	}
	s.previous = s.inPreviousStore()
	if r := s.node.Images().Load().ClusterRestore(); r != nil {
		c.Restore = r.ID
	}
	c.Owner = owner{s.node.Images().Load}
	lake, err := iceberg.NewLake(c)
	if err == nil {
		s.lake = lake
	}
	return lake, err
}

// inPreviousStore reports whether tiered storage has yet to move away from remote.storage.previous.url.
func (s *Service) inPreviousStore() bool {
	return s.node.Images().Load().UsesPreviousStore(config.StoreLocations(s.settings.Values().Static))
}

// checkStore fails while the tables are in tiered storage that is not this cluster's, or not its active store.
func (s *Service) checkStore() error {
	if s.settings.String(config.IcebergURL)+s.settings.String(config.IcebergRESTURL) != "" {
		return nil
	}
	switch err := s.node.RemoteStorage().CheckOwned(); {
	case errors.Is(err, partition.ErrCatalogWaits):
		return errStarting
	case err != nil:
		return connect.Retriable(fmt.Errorf("tiered storage, which has the table: %w", err))
	}
	return nil
}

// Statuses implements node.Config.Tables.
func (s *Service) Statuses() (all []protocol.TableStatus) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.runners {
		all = append(all, r.report.status())
	}
	return all
}

// Metadata returns the URL and the content of a table's current metadata file. The error may be fs.ErrNotExist.
func (s *Service) Metadata(ctx context.Context, namespace, name string) (string, []byte, error) {
	lake, err := s.openLake()
	if err != nil {
		return "", nil, err
	}
	return lake.Metadata(ctx, namespace, name)
}

// Tables returns names that include those of all tables of a namespace.
func (s *Service) Tables(ctx context.Context, namespace string) ([]string, error) {
	lake, err := s.openLake()
	if err != nil {
		return nil, err
	}
	return lake.Tables(ctx, namespace)
}
