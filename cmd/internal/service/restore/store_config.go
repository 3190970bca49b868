package restore

import (
	"github.com/troupe-broker/troupe/actors/env/objectstore"
	"github.com/troupe-broker/troupe/cluster/config"
)

// OpenStore opens the store of a URL with a broker's endpoint and credentials. It makes no request.
func OpenStore(s *config.Broker, url string) (*objectstore.Store, error) {
	return objectstore.Open(StoreConfig(s, url))
}

// StoreConfig returns the broker's endpoint and credentials for the store at url.
func StoreConfig(s *config.Broker, url string) objectstore.Config {
	setting := func(name string) string { return s.String("remote.storage." + name) }
	return objectstore.Config{
		URL: url, Endpoint: setting("endpoint"), Region: setting("region"),
		AccessKeyID: setting("access.key.id"), SecretAccessKey: setting("secret.access.key"),
		SessionToken: setting("session.token"), RoleARN: setting("role.arn"),
		ExternalID: setting("role.external.id"), STSEndpoint: setting("sts.endpoint"),
	}
}
