package config

const noPeerClients = "peer.listeners serves only brokers; connect native clients to a Kafka listener as a user, " +
	"then delete this setting"

// retired has the broker settings that troupe has removed, each with its upgrade step. Any value stops the start.
var retired = map[string]string{
	"config.environment.format": "KAFKA_ variables are always Java properties text; if it was literal, rename each " +
		"one that has a backslash or a line break to its TROUPE_ form; then delete this setting",
	"peer.client.principal": noPeerClients,
	"peer.client.secret":    noPeerClients,
	"schema.registry.config.ignore.nulls": "a null in PUT /config always removes its setting; make clients omit the " +
		"fields that they want to keep, then delete this setting",
	"ssl.client.certificate.strict": "key usage and name constraints always apply; reissue the client certificates " +
		"that violate them, then delete this setting",
}

// refuseRetired returns an *Invalid for a retired setting, also with the prefix of a listener.
func refuseRetired(name string) error {
	base := name
	if _, rest, ok := cutListener(name); ok {
		base = rest
	}
	step, ok := retired[base]
	if !ok {
		return nil
	}
	return unhonoured(name, name+" was removed: "+step)
}
