package config

import (
	"cmp"
	"strings"

	"github.com/troupe-broker/troupe/actors/env/objectstore/connection"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// PreviousRemoteURL is the broker setting that names the object store which tiered storage moves away from.
const PreviousRemoteURL = "remote.storage.previous.url"

// StoreLocations returns the object stores for tiered storage that a broker's sorted static settings name.
func StoreLocations(static []protocol.ConfigEntry) protocol.StoreLocations {
	family := func(prefix string, parent *connection.Family) *connection.Family {
		get := func(name string) string {
			value, _ := Find(static, prefix+name)
			return strings.TrimRight(strings.TrimSpace(value), "/")
		}
		return &connection.Family{Key: func(name string) string { return prefix + name }, Get: get, Parent: parent}
	}
	own := family(TieredConnection, nil)
	return protocol.StoreLocations{Own: location(own), Previous: location(family(PreviousConnection, own))}
}

func location(f *connection.Family) string {
	url := f.Get(connection.URL)
	values := f.Resolve(url)
	if server := cmp.Or(values[connection.Endpoint].Text, values[connection.AzureAccount].Text); server != "" {
		return url + " at " + server
	}
	return url
}

// checkStoreMove refuses a move that has no destination, or that would leave the backup behind.
func (b *Broker) checkStoreMove() error {
	var reason string
	switch stores := StoreLocations(b.values.Static); {
	case stores.Previous == "":
		return nil
	case stores.Own == "":
		reason = " requires " + RemoteURL + ", the store to move to"
	case stores.Own == stores.Previous:
		reason = " names the same store as " + RemoteURL + ", which must be the store to move to"
	case b.Bool(BackupEnable) && b.String(backupURL) == "":
		reason = " does not move the backup: set " + backupURL + " to the store that has it"
	default:
		return nil
	}
	return &Invalid{Key: PreviousRemoteURL, Conflict: true, Reason: PreviousRemoteURL + reason}
}
