package config

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/pattern"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// clientMetricsKeys are settings of subscriptions to what clients measure (KIP-714). Source: ClientMetricsConfigs.
var clientMetricsKeys = []Key{
	{Name: "interval.ms", Type: Int, Default: "300000", Valid: between(100, 3_600_000), Enforced: true,
		Doc: "Interval between a client's metrics pushes, in milliseconds. The shortest interval among its subscriptions applies, at most five minutes."},
	{Name: "match", Type: List, Default: "", Enforced: true,
		Doc: "Client selectors such as client_id=REGEX, all of which must match. Empty matches every client."},
	{Name: "metrics", Type: List, Default: "", Enforced: true,
		Doc: "Name prefixes of the metrics to collect; * for all, empty for none."},
}

// ClientLabels are what subscriptions choose clients by. Source: ClientMetricsConfigs.ClientMatchPattern.
var ClientLabels = []string{"client_instance_id", "client_id", "client_software_name", "client_software_version", "client_source_address", "client_source_port"}

// ValidateClientMetrics checks all settings that a subscription would have. Source: ClientMetricsConfigs.validate.
func ValidateClientMetrics(entries []protocol.ConfigEntry) error {
	for _, e := range entries {
		k, ok := find(clientMetricsTable, e.Key)
		if !ok {
			return unknown("Unknown client metrics configuration: ", e.Key, clientMetricsTable)
		}
		if err := k.Check(e.Value); err != nil {
			return err
		}
		if e.Key != "match" {
			continue
		}
		for _, one := range SplitList(e.Value) {
			label, expression, ok := strings.Cut(one, "=")
			if !ok || pattern.Check(strings.TrimSpace(expression)) != nil || !slices.Contains(ClientLabels, strings.TrimSpace(label)) {
				return &Invalid{Key: "match", Reason: fmt.Sprintf("Illegal client matching pattern: %s; expected LABEL=REGEX with one of these labels: %s", one, strings.Join(ClientLabels, ", "))}
			}
		}
	}
	return nil
}

// Subscription is what is wanted of the metrics of a client.
type Subscription struct {
	Interval time.Duration
	Metrics  []string // beginnings of names, in order, each once; one that is empty stands for all, none for nothing
}

// Subscribe adds what one subscription, by its settings, wants of the client with these labels. s begins as NoSubscription, so no interval is longer than that one.
// Source: ClientMetricsManager.createClientInstance.
func (s *Subscription) Subscribe(entries []protocol.ConfigEntry, labels map[string]string) {
	get := func(name string) value {
		k, _ := find(clientMetricsTable, name)
		text, ok := Find(entries, name)
		if !ok {
			text = k.Default
		}
		v, _ := k.parse(text) // was checked
		return v
	}
	for _, one := range get("match").list {
		label, expression, _ := strings.Cut(one, "=")
		if re, err := pattern.Whole(strings.TrimSpace(expression)); err != nil || !re.MatchString(labels[strings.TrimSpace(label)]) {
			return
		}
	}
	s.Interval = min(s.Interval, time.Duration(get("interval.ms").number)*time.Millisecond)
	s.Metrics = append(s.Metrics, get("metrics").list...)
	slices.Sort(s.Metrics)
	if s.Metrics = slices.Compact(s.Metrics); slices.Contains(s.Metrics, "*") || slices.Contains(s.Metrics, "") {
		s.Metrics = []string{""}
	}
}

// NoSubscription is for a client of which nobody wants to know anything: it asks again after a while.
func NoSubscription() Subscription { return Subscription{Interval: 5 * time.Minute} }

// DescribeClientMetrics describes a subscription like DescribeTopic.
func DescribeClientMetrics(overrides []protocol.ConfigEntry, names []string) []Entry {
	var out []Entry
	for i := range clientMetricsTable {
		if k := &clientMetricsTable[i]; names == nil || slices.Contains(names, k.Name) {
			out = append(out, describeKey(Values{}, overrides, ClientMetricsSource, k))
		}
	}
	return out
}

// ClientMetricsKey finds a key of subscriptions.
func ClientMetricsKey(name string) (*Key, bool) { return find(clientMetricsTable, name) }
