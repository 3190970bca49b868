package admin

import "regexp"

var auxiliaryName = regexp.MustCompile(`^(_schemas|connect-(configs|offsets|status)|` +
	`mm2-.+\.internal|.+\.checkpoints\.internal|.+-.+-(changelog|repartition))$`)

// Auxiliary reports whether the topic has a default name of the schema registry, Connect, a mirror or Streams, and is
// healthy. Brokers do not mark these as internal. It is a guess, meant only to shorten listings for people.
func (t TopicInfo) Auxiliary() bool {
	return t.Error == "" && t.Leaderless+t.Lagging == 0 && auxiliaryName.MatchString(t.Topic)
}
