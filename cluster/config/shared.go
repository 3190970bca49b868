package config

import (
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// sharing says what applies while nodes have different static values of a setting that belongs to the cluster.
type sharing uint8

const (
	// eachOwn: each node uses its own value.
	eachOwn sharing = iota + 1
	// guarding is eachOwn for a setting whose default lets more clients in, so a node may not drop it silently.
	guarding
	// unanimous: the earlier value, until all nodes have the new one. See Agreed.
	unanimous
	// largest: the largest number, of which a negative one is unlimited.
	largest
	// fewest: the items that all lists have.
	fewest
	// anyFalse: false, if any node has that.
	anyFalse
)

// sharedKeys decide which data is stored and how long, who may read it, or how clients reach it.
var sharedKeys = map[string]sharing{
	"default.replication.factor": unanimous, "log.durability": unanimous, "min.insync.replicas": unanimous,
	"unclean.leader.election.enable": unanimous,

	"log.retention.ms": largest, "log.retention.bytes": largest, "log.cleaner.delete.retention.ms": largest,
	"log.cleaner.min.compaction.lag.ms": largest, "log.cleaner.max.compaction.lag.ms": largest,
	"offsets.retention.minutes": largest, "transactional.id.expiration.ms": largest,
	"producer.id.expiration.ms": largest, "backup.retention.ms": largest,
	"log.cleanup.policy": fewest, "delete.topic.enable": anyFalse, "log.cleaner.enable": anyFalse,

	"authorizer.class.name": guarding, "ssl.client.auth": guarding, "ssl.principal.mapping.rules": guarding,
	"sasl.kerberos.principal.to.local.rules": guarding, "sasl.oauthbearer.expected.audience": guarding,
	"sasl.oauthbearer.expected.issuer": guarding, "sasl.oauthbearer.groups.claim.name": guarding,
	"sasl.oauthbearer.sub.claim.name": guarding,

	"super.users": eachOwn, "allow.everyone.if.no.acl.found": eachOwn, "protected.mode": eachOwn,
	"sasl.enabled.mechanisms": eachOwn, "sasl.oauthbearer.jwks.endpoint.url": eachOwn,
	"listeners": eachOwn, "native.clients.enable": eachOwn,

	"log.message.timestamp.type": eachOwn, "log.message.timestamp.before.max.ms": eachOwn,
	"log.message.timestamp.after.max.ms": eachOwn, "message.max.bytes": eachOwn,
}

// Shared reports whether the setting belongs to the cluster: a node with another static value cannot join.
func (k *Key) Shared() bool {
	return slices.ContainsFunc(k.group(), func(name string) bool { return sharedKeys[name] != 0 })
}

// Profile is a node's static values of the shared settings, in a form that compares equal if the meaning does. It is
// sorted by key and lacks the settings that are not set. For listeners it has only their names and protocols.
type Profile []protocol.ConfigEntry

// ProfileOf returns that of valid settings.
func ProfileOf(static []protocol.ConfigEntry) Profile {
	b, err := NewBroker(Values{Static: static})
	invariant.Check(err == nil, "unchecked settings: %v", err)
	var listeners []string
	for _, l := range b.Listeners {
		listeners = append(listeners, l.Name+":"+l.Protocol)
	}
	var p Profile
	for _, e := range static {
		k, known := BrokerKey(e.Key)
		if !known || !k.Shared() || e.Null {
			continue
		}
		listener, _, ofListener := cutListener(e.Key)
		switch {
		case !ofListener:
			p = append(p, protocol.ConfigEntry{Key: k.group()[0], Value: b.values.canonical(k.group()[0])})
		case slices.ContainsFunc(b.Listeners, func(l Listener) bool { return strings.EqualFold(l.Name, listener) }):
			v, _ := k.parse(e.Value) // checked
			p = append(p, protocol.ConfigEntry{Key: e.Key, Value: k.canonical(v)})
		}
	}
	slices.Sort(listeners)
	return Sort(append(p, protocol.ConfigEntry{Key: "listeners", Value: strings.Join(listeners, ",")}))
}

// canonical is the value of a key, or of its synonyms in the key's unit.
func (v *Values) canonical(name string) string {
	k, _ := BrokerKey(name)
	f, ok := v.lookup(k.group()...)
	if !ok {
		return ""
	}
	parsed, _ := f.key.parse(f.text) // checked
	if f.key != k && parsed.number > 0 {
		parsed.number = multiply(parsed.number, scale(f.key.Name))
	}
	return k.canonical(parsed)
}

func (k *Key) canonical(v value) string {
	switch {
	case k.Type == Boolean:
		return strconv.FormatBool(v.truth)
	case k.Type == Int, k.Type == Short, k.Type == Long:
		return strconv.FormatInt(max(v.number, -1), 10)
	case k.Name == "super.users":
		names, _ := parsePrincipals(v.text) // checked
		return strings.Join(slices.Sorted(slices.Values(names)), ";")
	case k.Type == List && !strings.HasSuffix(k.Name, ".rules"): // the first rule that matches applies
		return strings.Join(slices.Sorted(slices.Values(v.list)), ",")
	case k.Name == sslClientAuth:
		return strings.ToLower(v.text)
	}
	return k.Shown(v.text)
}

// Value returns that of a key, which may be its default, or for one listener the value for all.
func (p Profile) Value(key string) string {
	if text, ok := Find(p, key); ok {
		return text
	}
	k, known := BrokerKey(key)
	switch {
	case !known: // of a later release
		return ""
	case k.Name != key:
		return p.Value(k.Name)
	}
	return new(Values).canonical(key)
}

// Differences returns the keys in which profiles differ, without those that a cluster-wide dynamic setting overrides.
func Differences(dynamic []protocol.ConfigEntry, profiles ...Profile) (keys []string) {
	overriding := Values{Default: dynamic}
	for _, e := range Sort(slices.Concat(profiles...)) {
		k, known := BrokerKey(e.Key)
		if !known {
			continue
		}
		f, _ := overriding.lookup(k.group()...)
		differs := func(p Profile) bool { return p.Value(e.Key) != e.Value }
		if f.source != DynamicDefaultSource && slices.ContainsFunc(profiles, differs) {
			keys = append(keys, e.Key)
		}
	}
	return keys
}

// Unguarded returns the settings that kept clients out in an earlier profile of a node, and that p does not mention.
func (p Profile) Unguarded(earlier Profile) []protocol.ConfigEntry {
	return slices.DeleteFunc(p.dropped(earlier), func(e protocol.ConfigEntry) bool {
		k, known := BrokerKey(e.Key)
		listener, _, ofListener := cutListener(e.Key)
		closed := ofListener && !strings.Contains(","+p.Value("listeners"), ","+strings.ToUpper(listener)+":")
		return !known || sharedKeys[k.Name] != guarding || closed
	})
}

// Unkept returns the settings that kept data in an earlier profile of a node, that p does not mention, and for which no
// cluster-wide dynamic setting and none of the other profiles stands in.
func (p Profile) Unkept(earlier Profile, dynamic []protocol.ConfigEntry, others []Profile) []protocol.ConfigEntry {
	now := Values{Static: Safest(p, others)}
	return slices.DeleteFunc(p.dropped(earlier), func(e protocol.ConfigEntry) bool {
		rule := sharedKeys[e.Key]
		if _, overridden := Find(dynamic, e.Key); overridden || rule < largest {
			return true
		}
		value := now.canonical(e.Key)
		return rule.safer(value, e.Value) == value
	})
}

// dropped returns the entries of an earlier profile that have another value because p lacks them.
func (p Profile) dropped(earlier Profile) []protocol.ConfigEntry {
	return slices.DeleteFunc(slices.Clone(earlier), func(e protocol.ConfigEntry) bool {
		_, set := Find(p, e.Key)
		return set || p.Value(e.Key) == e.Value
	})
}

// Under returns the values that a node has with its dynamic settings: the cluster's, and its own.
func (p Profile) Under(defaults, own []protocol.ConfigEntry) Profile {
	values := Values{Static: p, Default: defaults, Dynamic: own}
	out := slices.Clone(p)
	for _, e := range slices.Concat(defaults, own) {
		if IsShared(e) {
			out = append(out, protocol.ConfigEntry{Key: e.Key, Value: values.canonical(e.Key)})
		}
	}
	return Sort(out)
}

// IsShared reports whether a dynamic setting is a shared one.
func IsShared(e protocol.ConfigEntry) bool { return sharedKeys[e.Key] != 0 }

// Safest returns static settings by which a node deletes nothing that a node with one of the profiles would keep.
func Safest(static []protocol.ConfigEntry, profiles []Profile) []protocol.ConfigEntry {
	own := Values{Static: static}
	return own.withSafest(static, profiles)
}

// SafestDynamic is Safest for profiles with dynamic settings. It returns what replaces v.Dynamic.
func (v Values) SafestDynamic(profiles []Profile) []protocol.ConfigEntry {
	return v.withSafest(v.Dynamic, profiles)
}

// withSafest adds to one layer of v the values of the profiles that keep more.
func (v *Values) withSafest(layer []protocol.ConfigEntry, profiles []Profile) []protocol.ConfigEntry {
	var safer []protocol.ConfigEntry
	for key, rule := range sharedKeys { // in any order: the result is sorted
		if rule < largest {
			continue
		}
		configured := v.canonical(key)
		safest := configured
		for _, p := range profiles {
			safest = rule.safer(safest, p.Value(key))
		}
		if safest != configured {
			safer = append(safer, protocol.ConfigEntry{Key: key, Value: safest})
		}
	}
	if len(safer) == 0 {
		return layer
	}
	return Sort(slices.Concat(layer, safer))
}

// safer chooses between canonical values.
func (s sharing) safer(a, b string) string {
	switch s {
	case anyFalse:
		return strconv.FormatBool(a == "true" && b == "true")
	case fewest:
		others := SplitList(b)
		missing := func(item string) bool { return !slices.Contains(others, item) }
		return strings.Join(slices.DeleteFunc(SplitList(a), missing), ",")
	}
	x, _ := strconv.ParseInt(a, 10, 64)
	y, _ := strconv.ParseInt(b, 10, 64)
	if x >= 0 && (y < 0 || y > x) {
		return b
	}
	return a
}
