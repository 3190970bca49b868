package config

import (
	"cmp"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// PreviousRemoteURL is the broker setting that names the object store which tiered storage moves away from.
const PreviousRemoteURL = "remote.storage.previous.url"

// StoreLocations returns the object stores for tiered storage that a broker's sorted static settings name.
func StoreLocations(static []protocol.ConfigEntry) protocol.StoreLocations {
	get := func(key string) string {
		value, _ := Find(static, key)
		return strings.TrimRight(strings.TrimSpace(value), "/")
	}
	endpoint := get("remote.storage.endpoint")
	return protocol.StoreLocations{
		Own:      location(get(RemoteURL), endpoint),
		Previous: location(get(PreviousRemoteURL), cmp.Or(get("remote.storage.previous.endpoint"), endpoint)),
	}
}

func location(url, endpoint string) string {
	if url == "" || endpoint == "" || strings.HasPrefix(url, "file:") {
		return url
	}
	return url + " at " + endpoint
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
