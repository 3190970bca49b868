package migrate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/connectors"
)

// schemas lists the subjects in the source's _schemas topic, which keeps their IDs when it is copied.
func (m *Migration) schemas(ctx context.Context, items link.Items) (out link.Items) {
	const advice = "troupe schema import copies a registry with its IDs"
	all := link.Item{Kind: KindSchema, Name: "*", State: link.LeftOut}
	n := slices.IndexFunc(items, func(i link.Item) bool {
		return i.Kind == link.KindTopic && i.Name == link.SchemasTopic
	})
	if n < 0 {
		all.Reason = "the source has no _schemas topic; if schemas are stored elsewhere, " + advice
		return link.Items{all}
	}
	ctx, cancel := m.config.Source.WithTimeout(ctx)
	defer cancel()
	records, err := connectors.ReadStore(ctx, m.config.Source.Client, link.SchemasTopic)
	if err != nil {
		return unchecked("schemas", err)
	}
	ids := map[string][]int{}
	for key, value := range records {
		var r struct {
			Keytype, Subject string
			ID               int
		}
		if json.Unmarshal([]byte(key), &r) == nil && r.Keytype == "SCHEMA" && json.Unmarshal(value, &r) == nil {
			ids[r.Subject] = append(ids[r.Subject], r.ID)
		}
	}
	for subject, list := range ids {
		slices.Sort(list)
		i := link.Item{Kind: KindSchema, Name: subject, State: link.Copied, Detail: fmt.Sprint("IDs ", list)}
		if state := items[n].State; state != link.Copied && state != link.Changed {
			i.State, i.Reason = link.LeftOut, "_schemas is not copied; "+advice
		}
		out = append(out, i)
	}
	return out
}

// clientSettings are broker settings that applications notice.
var clientSettings = []string{
	"auto.create.topics.enable", "delete.topic.enable", "num.partitions", "default.replication.factor",
	"offsets.retention.minutes", "offset.metadata.max.bytes", "transaction.max.timeout.ms",
	"transactional.id.expiration.ms", "producer.id.expiration.ms", "socket.request.max.bytes",
	"create.topic.policy.class.name",
	"alter.config.policy.class.name", "replica.selector.class", "super.users", "allow.everyone.if.no.acl.found",
	"message.max.bytes", "min.insync.replicas", "compression.type", "log.cleanup.policy", "log.message.timestamp.type",
}

// identitySettings decide which principal and groups a client has, and so which of the copied ACLs apply to it. A
// listener can have its own.
var identitySettings = []string{
	"ssl.principal.mapping.rules", "principal.builder.class", "sasl.kerberos.principal.to.local.rules",
	"sasl.oauthbearer.sub.claim.name", "sasl.oauthbearer.groups.claim.name", "sasl.oauthbearer.groups.claim.delimiter",
}

func decidesIdentity(key string) bool {
	return slices.ContainsFunc(identitySettings, func(name string) bool { return strings.HasSuffix(key, name) })
}

func visibleToClients(key string) bool {
	return slices.Contains(clientSettings, key) || decidesIdentity(key) || strings.HasPrefix(key, "group.") ||
		strings.HasPrefix(key, "log.retention.")
}

// brokerWait bounds the wait for one broker.
const brokerWait = 5 * time.Second

// liveBroker returns a broker that responds. The metadata lists one that has failed until it is fenced.
func liveBroker(ctx context.Context, c *admin.Client) (int32, error) {
	brokers, err := c.Admin.ListBrokers(ctx)
	for _, b := range brokers {
		req := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}
		bounded, cancel := context.WithTimeout(ctx, brokerWait)
		_, err = req.RequestWith(bounded, c.Broker(int(b.NodeID)))
		cancel()
		if err == nil {
			return b.NodeID, nil
		}
	}
	return 0, errors.Join(errors.New("no broker responds"), err)
}

func brokerConfigs(ctx context.Context, c *admin.Client) (map[string]kadm.Config, error) {
	broker, err := liveBroker(ctx, c)
	if err != nil {
		return nil, err
	}
	described, err := c.Admin.DescribeBrokerConfigs(ctx, broker)
	out := map[string]kadm.Config{}
	for _, r := range described {
		err = errors.Join(err, r.Err)
		for _, s := range r.Configs {
			out[s.Key] = s
		}
	}
	return out, err
}

// brokerSettings lists the differing settings that are dynamic or that applications notice.
func (m *Migration) brokerSettings(ctx context.Context) (out link.Items) {
	source, err := brokerConfigs(ctx, m.config.Source)
	target, failure := brokerConfigs(ctx, m.config.Target)
	if err = errors.Join(err, failure); err != nil {
		return unchecked("broker settings", err)
	}
	const open = allowEveryone
	if s, has := source[open], target[open]; has.MaybeValue() == "true" && !s.Sensitive && s.MaybeValue() != "true" {
		if class := source["authorizer.class.name"]; class.MaybeValue() != "" {
			out = clusterItem(open, link.Failed, "only the target has it, so copies without ACLs are open to everyone")
		}
	}
	for key, s := range source {
		has, known := target[key]
		dynamic := s.Source == kmsg.ConfigSourceDynamicBrokerConfig ||
			s.Source == kmsg.ConfigSourceDynamicDefaultBrokerConfig
		set := s.Source != kmsg.ConfigSourceDefaultConfig || known && has.Source != kmsg.ConfigSourceDefaultConfig
		if !dynamic && (!set || !visibleToClients(key)) || !s.Sensitive && s.MaybeValue() == has.MaybeValue() {
			continue
		}
		value := fmt.Sprintf("%q", s.MaybeValue())
		if s.Sensitive {
			value = "hidden"
		}
		why := fmt.Sprintf("broker settings are not copied: %s on the source, %q on the target", value,
			has.MaybeValue())
		if key == open {
			why += "; it decides who may use resources without ACLs, so give it the same value on the target"
		} else if decidesIdentity(key) {
			why += "; it decides which ACLs, DENY rules included, apply to a client"
		}
		out = append(out, link.Item{Kind: link.KindSetting, Name: "broker/" + key, State: link.LeftOut, Reason: why})
	}
	return out
}

// notCopied lists the state that cannot be moved. A source that refuses these requests has the feature disabled.
func (m *Migration) notCopied(ctx context.Context) (out link.Items) {
	source := m.config.Source
	if ids, _ := source.Admin.ListTransactions(ctx, nil, nil); len(ids) > 0 {
		out = clusterItem("transactional IDs", link.LeftOut, "%d on the source; their producers register them again, "+
			"but cannot resume a transaction that was prepared on the source", len(ids))
	}
	if tokens, _ := source.Admin.DescribeDelegationTokens(ctx); len(tokens) > 0 {
		out = append(out, clusterItem("delegation tokens", link.LeftOut, "%d on the source; create new ones",
			len(tokens))...)
	}
	req := kmsg.NewPtrListConfigResourcesRequest()
	req.ResourceTypes = []int8{int8(kmsg.ConfigResourceTypeClientMetrics)}
	if resp, err := req.RequestWith(ctx, source); err == nil {
		for _, r := range resp.ConfigResources {
			out = append(out, link.Item{Kind: link.KindSetting, Name: "client-metrics/" + r.Name, State: link.LeftOut,
				Reason: "subscriptions to client metrics are not copied"})
		}
	}
	return out
}
