package config

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/env/objectstore/connection"
)

// The prefixes of the families of settings that reach an object store.
const (
	// TieredConnection is for tiered storage. The others inherit from it.
	TieredConnection = "remote.storage."
	// BackupConnection is for every backup that a node writes or reads.
	BackupConnection = "backup."
	// PreviousConnection is for the store from which tiered storage moves.
	PreviousConnection = "remote.storage.previous."
	// TablesConnection is for Iceberg tables.
	TablesConnection = "iceberg.storage."
)

var connectionPrefixes = []string{TieredConnection, BackupConnection, PreviousConnection, TablesConnection}

func connectionKeys() (keys []Key) {
	for _, s := range connection.Settings {
		k := Key{Name: TieredConnection + s.Name, Type: String, Enforced: true, Doc: s.Doc}
		if s.Secret {
			k.Type, k.Null = Password, true
		}
		if s.Name == connection.Endpoint || s.Name == connection.STSEndpoint {
			k.Valid = webAddress
		}
		backup, previous, tables := k, k, k
		backup.Name, backup.Doc = BackupConnection+s.Name, "Replaces "+k.Name+" for backups and restores."
		previous.Name, previous.Doc = PreviousConnection+s.Name, "Replaces "+k.Name+" for the previous store."
		tables.Name, tables.Doc = TablesConnection+s.Name, "Replaces "+k.Name+" for Iceberg tables."
		keys = append(keys, k, backup, previous, tables)
	}
	return keys
}

// Connection returns the family of settings with one of those prefixes.
func (b *Broker) Connection(prefix string) *connection.Family {
	f := &connection.Family{Key: func(name string) string { return prefix + name }}
	f.Get = func(name string) string {
		if _, exists := BrokerKey(prefix + name); !exists {
			return ""
		}
		return b.String(prefix + name)
	}
	if prefix != TieredConnection {
		f.Parent = b.Connection(TieredConnection)
	}
	return f
}

// connectionWarning is for a connection setting that none of the broker's stores uses, and otherwise empty.
func (b *Broker) connectionWarning(key string) string {
	for _, s := range connection.Settings {
		member := slices.ContainsFunc(connectionPrefixes, func(prefix string) bool { return key == prefix+s.Name })
		if !member || b.String(key) == "" {
			continue
		}
		if !slices.ContainsFunc(b.stores(), func(v connection.Values) bool { return v[s.Name].Key == key }) {
			return fmt.Sprintf("%s has no effect on the configured stores: it applies to %surl or a restore with %s://",
				key, strings.TrimSuffix(key, s.Name), cmp.Or(s.Scheme, "s3://, azblob:// or gs"))
		}
	}
	return ""
}

// stores returns the settings of each store that the broker may write to.
func (b *Broker) stores() []connection.Values {
	tiered, previous := b.Connection(TieredConnection), b.Connection(PreviousConnection)
	tables := b.Connection(TablesConnection)
	stores := []connection.Values{
		tiered.Resolve(b.String(RemoteURL)), tables.Resolve(cmp.Or(b.String(IcebergURL), b.String(RemoteURL))),
		b.Connection(BackupConnection).Resolve(b.BackupURL()), previous.Resolve(previous.Get(connection.URL)),
	}
	if b.String(IcebergRESTURL) != "" { // the catalog chooses the cloud
		for _, scheme := range []string{connection.S3, connection.Azure, connection.Google} {
			stores = append(stores, tables.Resolve(scheme+"://"))
		}
	}
	return stores
}
