package server

import (
	"cmp"
	"os"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
)

// anyPeerListener stands for the one that each node adds to a shared settings file. Nothing listens on it.
var anyPeerListener = protocol.ConfigEntry{Key: "peer.listeners", Value: "127.0.0.1:9095"}

// readShared is readFirst for a command that starts no node, and may be given the file that all nodes share.
func (o *startOptions) readShared() (*config.Broker, error) {
	assumed := []protocol.ConfigEntry{anyPeerListener}
	if o.secure {
		assumed = append(assumed, assumedBySecure()...)
	}
	return readSettings(hostOf(os.Environ()), o.file, os.Environ(), o.set, &o.deployment, assumed...)
}

// readStoreOnly reads only the file's settings of object stores. The others may need a node's own flags and files.
// failure is the result if the file cannot be parsed.
func (o *startOptions) readStoreOnly(failure error) (*config.Broker, error) {
	host := hostOf(os.Environ())
	text, err := os.ReadFile(cmp.Or(o.file, cmp.Or(host.ConfigFiles()...), os.DevNull))
	if err != nil {
		return nil, failure
	}
	entries, err := config.ParseProperties(string(text))
	if err != nil {
		return nil, failure
	}
	entries = slices.DeleteFunc(entries, func(e protocol.ConfigEntry) bool {
		return !slices.ContainsFunc([]string{"backup.", "remote.storage.", "config.providers"}, func(p string) bool {
			return strings.HasPrefix(e.Key, p)
		})
	})
	return readSettings(host, os.DevNull, os.Environ(), o.set, &o.deployment, append(entries, anyPeerListener)...)
}
