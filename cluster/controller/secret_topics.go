package controller

import (
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
)

// IsSecret is the definition of a secret topic, which need not exist. Backups encrypt its records, and neither tiered
// storage nor an Iceberg table gets them. A topic is secret if its name says so on any node, since a worker may run on
// only one, or if it was restored from a secret topic.
func IsSecret(img *image.Image, static []protocol.ConfigEntry, topic string) bool {
	named := config.NamedSecretTopics(static)
	for _, e := range img.Notes(image.SecretTopicsResource) {
		named = append(named, config.SplitList(e.Value)...)
	}
	if config.IsSecretName(topic, named) {
		return true
	}
	t, exists := img.Topic(topic)
	return exists && SettingsOf(img, t).secret
}

// noteSecretTopics records those that a registering node names. They outlast its removal, as their records do.
func noteSecretTopics(img *image.Image, r *protocol.Registration) []image.Record {
	node, names := image.BrokerResource(r.Node), strings.Join(r.SecretTopics, ",")
	if noted, _ := config.Find(img.Notes(image.SecretTopicsResource), node); noted == names {
		return nil
	}
	return []image.Record{&image.ConfigChanged{
		Resource: protocol.ResourceBroker, Name: image.SecretTopicsResource, Key: node, Value: names, Null: names == "",
	}}
}
