package link

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The broker settings that a link reads.
const (
	allowEveryone   = "allow.everyone.if.no.acl.found"
	auditTopic      = "audit.topic"
	backupEnable    = "backup.enable"
	connectEnable   = "connect.enable"
	remoteNewTopics = "remote.storage.new.topics"
	remoteURL       = "remote.storage.url"
	secretTopics    = "backup.secret.topics"
)

// brokerSettingsAge is how long they are cached. They change only at a restart.
const brokerSettingsAge = 30 * time.Second

type brokerCache struct {
	mu       sync.Mutex
	time     time.Time
	settings settings
}

// brokerSettings returns the settings of the first broker that responds. They are empty if it refuses the request,
// or does not run troupe.
func (c *cluster) brokerSettings(ctx context.Context, m *metadata) (settings, error) {
	c.cache.mu.Lock()
	defer c.cache.mu.Unlock()
	if time.Since(c.cache.time) < brokerSettingsAge {
		return c.cache.settings, nil
	}
	if troupe, err := extSupported(ctx, c.Client); err != nil {
		return nil, c.wrap("describing the cluster", err)
	} else if !troupe {
		c.cache.time = time.Now()
		return nil, nil
	}
	keys := []string{allowEveryone, auditTopic, backupEnable, connectEnable, remoteNewTopics, remoteURL, secretTopics}
	var failures error
	for _, id := range m.brokers {
		ctx, cancel := context.WithTimeout(ctx, leaderWait)
		err := describeConfigs(ctx, c.Broker(int(id)), kmsg.ConfigResourceTypeBroker, []string{strconv.Itoa(int(id))},
			keys, func(_ string, all settings, _ error) { c.cache.settings = all })
		cancel()
		if err == nil {
			c.cache.time = time.Now()
			return c.cache.settings, nil
		}
		failures = errors.Join(failures, err)
	}
	return nil, c.wrap("describing broker settings", failures)
}

// lists reports whether a setting is a list with this element.
func (all settings) lists(key, element string) bool {
	return slices.ContainsFunc(strings.Split(all.value(key), ","), func(one string) bool {
		return strings.TrimSpace(one) == element
	})
}

// brokerOwns reports whether a topic exists on a cluster that no application uses yet. Connect's topics do not count,
// because a copied ACL could reveal the secrets of connectors.
func brokerOwns(broker settings, topic string) bool {
	return topic == broker.value(auditTopic) || topic == SchemasTopic
}

// brokerWrites reports whether a broker needs to produce to a topic at any time.
func brokerWrites(broker settings, topic string) bool {
	return topic == broker.value(auditTopic) || broker.value(connectEnable) == "true" &&
		slices.Contains([]string{"connect-configs", "connect-offsets", "connect-status"}, topic)
}
