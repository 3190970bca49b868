package restore

import (
	"github.com/troupe-broker/troupe/actors/env/objectstore"
	"github.com/troupe-broker/troupe/cluster/config"
)

// OpenStore opens the backup at a URL. It makes no request.
func OpenStore(s *config.Broker, url string) (*objectstore.Store, error) {
	return objectstore.Open(BackupStoreConfig(s, url))
}

// StoreConfig says how a broker reaches tiered storage at url.
func StoreConfig(s *config.Broker, url string) objectstore.Config {
	return objectstore.Config{URL: url, Connection: s.Connection(config.TieredConnection)}
}

// BackupStoreConfig says how a broker reaches a backup at url, also if that is the URL of tiered storage.
func BackupStoreConfig(s *config.Broker, url string) objectstore.Config {
	return objectstore.Config{URL: url, Connection: s.Connection(config.BackupConnection)}
}

// PreviousStoreConfig says how a broker reaches the store at url from which tiered storage moves.
func PreviousStoreConfig(s *config.Broker, url string) objectstore.Config {
	return objectstore.Config{URL: url, Connection: s.Connection(config.PreviousConnection)}
}

// TablesStoreConfig says how a broker reaches Iceberg tables.
func TablesStoreConfig(s *config.Broker) objectstore.Config {
	return objectstore.Config{Connection: s.Connection(config.TablesConnection)}
}
