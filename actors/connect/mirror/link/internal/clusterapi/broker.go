package clusterapi

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/extension"
	"github.com/troupe-broker/troupe/actors/record"
)

// The broker settings that a link reads.
const (
	AllowEveryone   = "allow.everyone.if.no.acl.found"
	AuditTopic      = "audit.topic"
	BackupEnable    = "backup.enable"
	ConnectEnable   = "connect.enable"
	RemoteNewTopics = "remote.storage.new.topics"
	RemoteURL       = "remote.storage.url"
	SecretTopics    = "backup.secret.topics"
)

// brokerSettingsAge is how long they are cached. They change only at a restart.
const brokerSettingsAge = 30 * time.Second

type brokerCache struct {
	mu       sync.Mutex
	time     time.Time
	settings Settings
}

// BrokerSettings returns the settings of the first broker that responds. They are empty if it refuses the request,
// or does not run troupe.
func (c *Cluster) BrokerSettings(ctx context.Context, m *Metadata) (Settings, error) {
	c.cache.mu.Lock()
	defer c.cache.mu.Unlock()
	if time.Since(c.cache.time) < brokerSettingsAge {
		return c.cache.settings, nil
	}
	if troupe, err := extension.Supported(ctx, c.Client); err != nil {
		return nil, c.Wrap("describing the cluster", err)
	} else if !troupe {
		c.cache.time = time.Now()
		return nil, nil
	}
	keys := []string{AllowEveryone, AuditTopic, BackupEnable, ConnectEnable, RemoteNewTopics, RemoteURL, SecretTopics}
	var failures error
	for _, id := range m.Brokers {
		ctx, cancel := context.WithTimeout(ctx, LeaderWait)
		err := DescribeConfigs(ctx, c.Broker(int(id)), kmsg.ConfigResourceTypeBroker, []string{strconv.Itoa(int(id))},
			keys, func(_ string, all Settings, _ error) { c.cache.settings = all })
		cancel()
		if err == nil {
			c.cache.time = time.Now()
			return c.cache.settings, nil
		}
		failures = errors.Join(failures, err)
	}
	return nil, c.Wrap("describing broker settings", failures)
}

// Lists reports whether a setting is a list with this element.
func (all Settings) Lists(key, element string) bool {
	return slices.ContainsFunc(strings.Split(all.Value(key), ","), func(one string) bool {
		return strings.TrimSpace(one) == element
	})
}

// SecretAmong returns the topics that a cluster treats as secret, or would if they existed. Only the broker knows all
// reasons for that. One of an earlier release does not say, so its settings stand in.
func (c *Cluster) SecretAmong(ctx context.Context, broker Settings, topics []string) (secret []string, _ error) {
	if len(broker) == 0 {
		return nil, nil
	}
	for chunk := range slices.Chunk(topics, ResourcesPerRequest) {
		req := kmsg.NewPtrDescribeConfigsRequest()
		for _, name := range chunk {
			r := kmsg.DescribeConfigsRequestResource{
				ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name, ConfigNames: []string{RemoteEnable},
			}
			r.UnknownTags.Set(record.SecretTag, nil)
			req.Resources = append(req.Resources, r)
		}
		resp, err := req.RequestWith(ctx, c)
		if err != nil {
			return nil, c.Wrap("finding its secret topics", err)
		}
		for _, r := range resp.Resources {
			found := broker.Lists(SecretTopics, r.ResourceName) || r.ResourceName == "connect-configs"
			r.UnknownTags.Each(func(key uint32, _ []byte) { found = found || key == record.SecretTag })
			if found {
				secret = append(secret, r.ResourceName)
			}
		}
	}
	return secret, nil
}
