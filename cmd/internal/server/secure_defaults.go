package server

import (
	"cmp"
	"crypto/rand"
	"os"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
)

// pendingSecret stands in for peer.secret until the settings have told where its file is. No broker runs with it.
var pendingSecret = rand.Text()

// readFirst reads the settings before --secure adds its own. It assumes those that the user's settings can require:
// super.users needs an authorizer, and an authorizer needs a peer.secret.
func (o *startOptions) readFirst() (*config.Broker, error) {
	if !o.secure {
		return o.read()
	}
	return readSettings(hostOf(os.Environ()), o.file, os.Environ(), o.set, &o.deployment, assumedBySecure()...)
}

func assumedBySecure() []protocol.ConfigEntry {
	return []protocol.ConfigEntry{
		{Key: "authorizer.class.name", Value: config.StandardAuthorizer}, {Key: "peer.secret", Value: pendingSecret},
		{Key: "console.security.protocol", Value: "SSL"},
	}
}

// givenSettings returns the result of readFirst without what it assumed.
func givenSettings(b *config.Broker) []protocol.ConfigEntry {
	return slices.DeleteFunc(slices.Clone(b.Values().Static), func(e protocol.ConfigEntry) bool {
		return slices.Contains(assumedBySecure(), e)
	})
}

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
