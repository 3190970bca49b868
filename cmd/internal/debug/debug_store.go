package debug

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/env/objectstore"
	"github.com/troupe-broker/troupe/partition/remotelog"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// remoteStore is the object store of a command, as a remotelog.Store.
type remoteStore struct {
	config objectstore.Config
	store  *objectstore.Store
	clusterChoice
}

func addStoreFlags(cmd *cobra.Command) *remoteStore {
	s := &remoteStore{}
	s.config.Connection = addConnectionFlags(cmd)
	return s
}

// open reads the catalog, and returns the logs of some topics, or of all. After a success the caller calls close.
func (s *remoteStore) open(ctx context.Context, url string, topics []string) (
	_ *remotelog.Reader, _ []remotelog.Log, err error,
) {
	s.config.URL = url
	if err := checkConnectionFlags(s.config); err != nil {
		return nil, nil, err
	}
	s.store, err = objectstore.Open(s.config)
	if err != nil {
		return nil, nil, problem.Usage("", "%v", err)
	}
	context.AfterFunc(ctx, s.close)
	r, err := s.openCatalog()
	if errors.Is(err, remotelog.ErrNoCatalog) {
		err = &problem.Error{What: err.Error(), Next: "check the URL and its prefix", Kind: problem.NotFound}
	}
	if err != nil {
		s.close()
		return nil, nil, err
	}
	r.UseBackups(s)
	logs, err := selectLogs(r.Logs(), topics)
	if err != nil {
		s.close()
	}
	return r, logs, err
}

// selectLogs returns the logs of topics, which are names or IDs, ordered by name.
func selectLogs(logs []remotelog.Log, topics []string) ([]remotelog.Log, error) {
	is := func(l remotelog.Log, topic string) bool {
		return l.Topic == topic || l.Partition.Topic.String() == topic
	}
	for _, topic := range topics {
		if !slices.ContainsFunc(logs, func(l remotelog.Log) bool { return is(l, topic) }) {
			return nil, &problem.Error{What: "the store has no topic " + topic, Kind: problem.NotFound}
		}
	}
	slices.SortStableFunc(logs, func(a, b remotelog.Log) int { return cmp.Compare(a.Topic, b.Topic) })
	return slices.DeleteFunc(logs, func(l remotelog.Log) bool {
		return len(topics) > 0 && !slices.ContainsFunc(topics, func(topic string) bool { return is(l, topic) })
	}), nil
}

func (s *remoteStore) close() {
	s.store.Close()
	s.closeBackups()
}

// await returns the result of a call that passes it to done.
func await[T any](call func(done func(T, error))) (result T, err error) {
	finished := make(chan struct{})
	call(func(r T, failure error) {
		result, err = r, failure
		close(finished)
	})
	<-finished
	return result, err
}

// Read implements remotelog.Store.
func (s *remoteStore) Read(key string, limit int64) ([]byte, error) {
	return await(func(done func([]byte, error)) { s.store.Read(key, limit, done) })
}

// ReadAt implements remotelog.Store.
func (s *remoteStore) ReadAt(key string, offset int64, into []byte) error {
	result := make(chan error, 1)
	s.store.ReadAt(key, offset, into, func(err error) { result <- err })
	return <-result
}

// List implements remotelog.Store.
func (s *remoteStore) List(prefix, after string, limit int) ([]env.Object, error) {
	return await(func(done func([]env.Object, error)) { s.store.List(prefix, after, limit, done) })
}
