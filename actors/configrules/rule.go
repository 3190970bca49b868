// Package configrules is the part of the table of settings that clients need too: who owns each key, which changes
// of its value can delete or reject data, and how durations and sizes are written. Package cluster/config has the
// types, defaults and valid values. It is pure.
//
// A key without a row, such as one of another vendor, belongs to the user and has no risk.
package configrules

import (
	"slices"
	"strings"
)

// Owner says who decides the value of a setting.
type Owner uint8

const (
	// OwnerUser is for the settings that define a resource. Only these are exported, reset by apply and mirrored.
	OwnerUser Owner = iota
	// OwnerReassignment is for replication throttles. As in Kafka, a non-incremental AlterConfigs that omits one
	// removes it, which is how older tools end a throttle.
	OwnerReassignment
	// OwnerBroker is for the state of the cluster. It changes only by a request that names the key.
	OwnerBroker
)

func (o Owner) String() string { return [...]string{"user", "reassignment", "broker"}[o] }

// Feature names what a cluster must have for a user's setting to make sense there.
type Feature uint8

// The features.
const (
	Portable Feature = iota
	Tiering
	Tables
)

// Rule is what the table says about one key.
type Rule struct {
	Key     string
	Owner   Owner
	Feature Feature
	// Finding says that the value is something that a broker has observed. No file or backup can supply it.
	Finding bool
	// Retention says that the key decides which records stay in a topic.
	Retention bool
	// Restored says that a restored topic keeps the value that it inherited from its original brokers.
	Restored bool
	// Default is the dynamic broker setting from which a topic inherits the value, if there is one.
	Default string

	hazards []hazard
	// matters reports whether the key has an effect beside a resource's other values. nil means always.
	matters func(Values) bool
}

// Topic returns the rule of a topic setting.
func Topic(key string) Rule {
	r := find(topicRules, key)
	switch {
	case strings.HasPrefix(key, "remote."), strings.HasPrefix(key, "local.retention."):
		r.Feature = Tiering
	case strings.HasPrefix(key, "iceberg."):
		r.Feature = Tables
	}
	return r
}

// Broker returns the rule of a setting of one broker. The default of a topic setting has the risks of that setting.
func Broker(key string) Rule {
	for _, r := range topicRules {
		if r.Default == key && key != "" {
			return Rule{Key: key, hazards: r.hazards}
		}
	}
	return find(brokerRules, key)
}

// Cluster returns the rule of a default for all brokers. Reassignments throttle single brokers, so a throttle for all
// is the user's.
func Cluster(key string) Rule {
	r := Broker(key)
	if r.Owner == OwnerReassignment {
		r.Owner = OwnerUser
	}
	return r
}

// Group returns the rule of a group setting.
func Group(key string) Rule { return find(groupRules, key) }

func find(rules []Rule, key string) Rule {
	if i := slices.IndexFunc(rules, func(r Rule) bool { return r.Key == key }); i >= 0 {
		return rules[i]
	}
	return Rule{Key: key}
}
