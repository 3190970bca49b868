package debug

import (
	"sync"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/env/objectstore"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/partition/remotelog"
)

// clusterChoice selects one of the clusters in a store, and has the backups from which that borrows objects.
type clusterChoice struct {
	app     *shell.App
	cluster string

	mu      sync.Mutex              // an interrupt closes the backups
	backups map[string]*remoteStore // by URL
}

// addClusterFlags is addStoreFlags with --restore.
func addClusterFlags(a *shell.App, cmd *cobra.Command) *remoteStore {
	s := addStoreFlags(cmd)
	s.clusterChoice = clusterChoice{app: a, backups: map[string]*remoteStore{}}
	cmd.Flags().StringVar(&s.cluster, "restore", "",
		"read the cluster of the restore with this `ID`, or \""+remotelog.Original+"\", if the store has several")
	return s
}

// openCatalog says which cluster it reads, if there is a choice.
func (s *remoteStore) openCatalog() (*remotelog.Reader, error) {
	if s.cluster != "" {
		return remotelog.OpenCluster(s, s.cluster)
	}
	all, err := remotelog.Clusters(s)
	if err != nil {
		return nil, err
	}
	name, err := remotelog.Current(s, all)
	if err != nil {
		return nil, err
	}
	if len(all) > 1 {
		s.app.Say("reading %s of the clusters %v; --restore chooses another", name, all)
	}
	return remotelog.OpenCluster(s, name)
}

// OpenBackup implements remotelog.Backups.
func (s *remoteStore) OpenBackup(url string) (remotelog.Store, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.backups[url] == nil {
		c := s.config
		c.URL = url
		store, err := objectstore.Open(c)
		if err != nil {
			return nil, err
		}
		s.backups[url] = &remoteStore{store: store}
	}
	return s.backups[url], nil
}

func (c *clusterChoice) closeBackups() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, b := range c.backups {
		b.close()
	}
}
