package config

import (
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
)

const (
	// SecretTopics is the broker setting that names topics whose records reach no object store in clear.
	SecretTopics = "backup.secret.topics"
	// SecretSuffix makes the name of a secret topic's copy that is secret too. Anything may follow it.
	SecretSuffix = ".restored"
)

// workerConfigTopic matches the config topics of workers that may run elsewhere: Connect's default, that of
// MirrorMaker 2 and troupe mirror, and their copies under the alias of another cluster.
var workerConfigTopic = regexp.MustCompile(`(^|\.)(connect-configs|mm2-configs\..+\.internal)($|\.restored)`)

// NamedSecretTopics returns the secret topics that a broker's sorted static settings name.
func NamedSecretTopics(static []protocol.ConfigEntry) []string {
	listed, _ := Find(static, SecretTopics)
	ofWorker, _ := Find(static, WorkerPrefix+"config.storage.topic")
	return slices.DeleteFunc(SplitList(listed+","+ofWorker), func(name string) bool { return name == "" })
}

// IsSecretName reports whether a topic's name makes it secret, given the NamedSecretTopics.
func IsSecretName(topic string, named []string) bool {
	return strings.Contains(topic, "-configs") && workerConfigTopic.MatchString(topic) ||
		slices.ContainsFunc(named, func(name string) bool {
			return topic == name || strings.HasPrefix(topic, name+SecretSuffix)
		})
}
