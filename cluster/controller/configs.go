package controller

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/configrules"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
)

// alterConfigs decides AlterConfigs and IncrementalAlterConfigs, each resource by itself. Source: ConfigAdminManager.preprocess,
// ConfigurationControlManager.
func (d *decider) alterConfigs(c *protocol.AlterConfigs) *protocol.ConfigsAltered {
	type resource struct {
		kind protocol.ResourceType
		name string
	}
	count := map[resource]int{}
	for _, r := range c.Resources {
		count[resource{r.Type, r.Name}]++
	}
	out := &protocol.ConfigsAltered{Answer: protocol.Answer{ID: c.ID}, Resources: make([]protocol.ResourceResult, len(c.Resources))}
	for i, r := range c.Resources {
		row := &out.Resources[i]
		row.Type, row.Name = r.Type, r.Name
		if count[resource{r.Type, r.Name}] > 1 {
			row.Fault = fault(protocol.InvalidRequest, "Each resource must appear at most once.")
			continue
		}
		var records []image.Record
		if records, row.Fault = d.alterResource(r, c.Replace); !row.Failed() && !c.ValidateOnly {
			d.add(records...)
		}
	}
	d.records = withNewDefaults(d.img, d.records)
	if slices.ContainsFunc(d.records, elective) {
		d.records = withSettled(d.img, d.now, d.records)
	}
	return out
}

// elective reports whether a record changes a setting by which leaders are elected. Who is eligible is so only while nothing is committed without them:
// under a smaller min.insync.replicas that may happen at once (KAFKA-16540).
func elective(r image.Record) bool {
	c, ok := r.(*image.ConfigChanged)
	return ok && (c.Key == "min.insync.replicas" || c.Key == "unclean.leader.election.enable")
}

func (d *decider) alterResource(r protocol.AlterResource, replace bool) ([]image.Record, protocol.Fault) {
	if f := checkOps(r.Ops); f.Failed() {
		return nil, f
	}
	has, f := d.settingsOf(r)
	if f.Failed() {
		return nil, f
	}
	will := slices.Clone(has)
	if replace {
		will = slices.DeleteFunc(will, func(e protocol.ConfigEntry) bool { return !d.keptOnReplace(r.Type, e.Key) })
	}
	byKey := func(a, b protocol.AlterOp) int { return strings.Compare(a.Key, b.Key) }
	for _, op := range slices.SortedFunc(slices.Values(r.Ops), byKey) { // so that none of a million has to make room for the next
		if will, f = alter(r.Type, will, op); f.Failed() {
			return nil, f
		}
	}
	if replace {
		if f := d.checkOmitted(r, has, will); f.Failed() {
			return nil, f
		}
	}
	if r.Type == protocol.ResourceTopic {
		return d.alterTopic(r, will)
	}
	if f := d.checkSettings(r, has, will); f.Failed() {
		return nil, f
	}
	records := difference(r, has, will)
	return records, checkLevel(d.img, records...)
}

// keptOnReplace reports whether a non-incremental AlterConfigs keeps a setting that it omits, because the client need
// not know of it. The broker's key of a group only signs the group's other settings, and goes with them.
func (d *decider) keptOnReplace(kind protocol.ResourceType, key string) bool {
	switch kind {
	case protocol.ResourceTopic:
		return configrules.Topic(key).Owner == configrules.OwnerBroker ||
			key == config.RemoteEnable && d.defaults().Bool(config.RemoteNewTopics)
	case protocol.ResourceBroker:
		return configrules.Broker(key).Owner == configrules.OwnerBroker
	}
	return false
}

// checkOps refuses requests that do not make sense whatever the resource.
func checkOps(ops []protocol.AlterOp) protocol.Fault {
	seen := map[string]bool{}
	var null []string
	for _, op := range ops {
		if seen[op.Key] {
			return fault(protocol.InvalidRequest, "Error due to duplicate config keys")
		}
		seen[op.Key] = true
		if op.Null && op.Op != protocol.ConfigDelete {
			null = append(null, op.Key)
		}
		if op.Op < protocol.ConfigSet || op.Op > protocol.ConfigSubtract {
			return fault(protocol.InvalidRequest, "Unknown operations type "+strconv.Itoa(int(op.Op)))
		}
	}
	if len(null) > 0 {
		return fault(protocol.InvalidRequest, "Null value not supported for : "+strings.Join(null, ", "))
	}
	return protocol.Fault{}
}

// settingsOf finds the resource and what is set on it.
func (d *decider) settingsOf(r protocol.AlterResource) ([]protocol.ConfigEntry, protocol.Fault) {
	switch r.Type {
	case protocol.ResourceTopic:
		if f := CheckTopicName(r.Name); f.Failed() {
			return nil, f
		}
		t, ok := d.img.Topic(r.Name)
		if !ok {
			return nil, fault(protocol.UnknownTopicOrPartition, "The topic '"+r.Name+"' does not exist.")
		}
		return SettingsOf(d.img, t).Own, protocol.Fault{}
	case protocol.ResourceBroker:
		if r.Name == "" {
			return d.img.DefaultBrokerConfig(), protocol.Fault{}
		}
		id, err := strconv.ParseInt(r.Name, 10, 32)
		if err != nil || strconv.FormatInt(id, 10) != r.Name {
			return nil, fault(protocol.InvalidRequest, "Node id must be an integer, but it is: "+r.Name)
		}
		if _, ok := d.img.Node(protocol.NodeID(id)); !ok {
			return nil, fault(protocol.BrokerIDNotRegistered, "No broker with id "+r.Name+" found.")
		}
		return d.img.BrokerConfig(protocol.NodeID(id)), protocol.Fault{}
	case protocol.ResourceMetrics:
		if r.Name == "" {
			return nil, fault(protocol.InvalidRequest, "Subscription name can't be empty")
		}
		return d.img.ClientMetricsConfig(r.Name), protocol.Fault{}
	case protocol.ResourceGroup:
		if r.Name == "" {
			return nil, fault(protocol.InvalidRequest, "Default group resources are not allowed.")
		}
		return d.img.GroupConfig(r.Name), protocol.Fault{}
	}
	return nil, fault(protocol.InvalidRequest, "Unknown resource type "+strconv.Itoa(int(r.Type)))
}

// alter carries out one operation on sorted entries, which it may change.
func alter(kind protocol.ResourceType, entries []protocol.ConfigEntry, op protocol.AlterOp) ([]protocol.ConfigEntry, protocol.Fault) {
	at, found := slices.BinarySearchFunc(entries, op.Key, func(e protocol.ConfigEntry, key string) int { return strings.Compare(e.Key, key) })
	value, err := configrules.Plain(op.Key, op.Value)
	switch op.Op {
	case protocol.ConfigSet:
		if err != nil {
			return nil, fault(protocol.InvalidConfig, err.Error())
		}
	case protocol.ConfigDelete:
		if found {
			entries = slices.Delete(entries, at, at+1)
		}
		return entries, protocol.Fault{}
	case protocol.ConfigAppend, protocol.ConfigSubtract:
		k, ok := keyOf(kind, op.Key)
		if !ok || k.Type != config.List {
			return nil, fault(protocol.InvalidConfig, "Can't "+opNames[op.Op]+" to key "+op.Key+" because its type is not LIST.")
		}
		before := k.Default
		if found {
			before = entries[at].Value
		}
		if value = alterList(before, op); op.Op == protocol.ConfigAppend && len(value) > protocol.StringMax {
			return nil, fault(protocol.InvalidConfig, "The configuration value cannot be added because it exceeds the maximum value size of "+strconv.Itoa(protocol.StringMax)+" bytes.")
		}
	}
	if !found {
		entries = slices.Insert(entries, at, protocol.ConfigEntry{Key: op.Key})
	}
	entries[at].Value = value
	return entries, protocol.Fault{}
}

var opNames = [...]string{protocol.ConfigSet: "SET", protocol.ConfigDelete: "DELETE", protocol.ConfigAppend: "APPEND", protocol.ConfigSubtract: "SUBTRACT"}

// alterList appends the items that are not there, or takes out the first one like each.
func alterList(before string, op protocol.AlterOp) string {
	list, items := config.SplitList(before), config.SplitList(op.Value)
	times := map[string]int{}
	if op.Op == protocol.ConfigSubtract {
		for _, item := range items {
			times[item]++
		}
		return strings.Join(slices.DeleteFunc(list, func(item string) bool { times[item]--; return times[item] >= 0 }), ",")
	}
	for _, item := range list {
		times[item]++
	}
	for _, item := range items {
		if times[item]++; times[item] == 1 {
			list = append(list, item)
		}
	}
	return strings.Join(list, ",")
}

func keyOf(kind protocol.ResourceType, name string) (*config.Key, bool) {
	switch kind {
	case protocol.ResourceTopic:
		return config.TopicKey(name)
	case protocol.ResourceGroup:
		return config.GroupKey(name)
	case protocol.ResourceMetrics:
		return config.ClientMetricsKey(name)
	}
	return config.BrokerKey(name)
}

// commitKeys are the settings of brokers by which a leader commits, and by which the controller knows who has all that is committed. With a smaller
// min.insync.replicas than the controller's a leader commits without those who stay eligible. Source: ConfigurationControlManager.isDisallowedBrokerMinIsrTransition.
var commitKeys = []string{"log.durability", "min.insync.replicas"}

// checkSettings checks what a resource other than a topic would have.
func (d *decider) checkSettings(r protocol.AlterResource, has, will []protocol.ConfigEntry) protocol.Fault {
	if r.Type == protocol.ResourceMetrics {
		if err := config.ValidateClientMetrics(will); err != nil {
			return fault(protocol.InvalidConfig, err.Error())
		}
		return protocol.Fault{}
	}
	if r.Type == protocol.ResourceGroup {
		if err := config.ValidateGroup(d.defaults(), will); err != nil {
			return fault(protocol.InvalidConfig, err.Error())
		}
		return protocol.Fault{}
	}
	for _, e := range will {
		if before, ok := config.Find(has, e.Key); ok && before == e.Value {
			continue // was right when it was made
		}
		if err := config.ValidateDynamicBroker(e.Key, e.Value, r.Name == ""); err != nil {
			return brokerFault(err)
		}
		if r.Name != "" && slices.Contains(commitKeys, e.Key) {
			return fault(protocol.InvalidConfig, e.Key+" cannot be set per broker, because leader elections and commits would use different values; "+
				"set it for the whole cluster, or for a topic")
		}
	}
	v := d.values()
	switch r.Name {
	case "":
		v.Default = will
	case image.BrokerResource(d.now.Self):
		v.Dynamic = will
	default: // that broker has checked them beside its static settings, which are not known here
		return protocol.Fault{}
	}
	b, err := config.NewBroker(v)
	if err == nil {
		err = b.CheckReachable()
	}
	if err != nil {
		return brokerFault(err)
	}
	return protocol.Fault{}
}

// brokerFault refuses a setting of a broker: as Kafka with INVALID_REQUEST, but what Kafka would take with INVALID_CONFIG.
// Source: ConfigAdminManager.validateBrokerConfigChange.
func brokerFault(err error) protocol.Fault {
	var invalid *config.Invalid
	if errors.As(err, &invalid) && invalid.Unhonoured {
		return fault(protocol.InvalidConfig, err.Error())
	}
	return fault(protocol.InvalidRequest, err.Error())
}

// difference is the records that lead from one set of settings to another, in order of key.
func difference(r protocol.AlterResource, has, will []protocol.ConfigEntry) []image.Record {
	var out []image.Record
	for _, e := range has {
		if _, stays := config.Find(will, e.Key); !stays {
			out = append(out, &image.ConfigChanged{Resource: r.Type, Name: r.Name, Key: e.Key, Null: true})
		}
	}
	for _, e := range will {
		if before, ok := config.Find(has, e.Key); !ok || before != e.Value {
			out = append(out, &image.ConfigChanged{Resource: r.Type, Name: r.Name, Key: e.Key, Value: e.Value})
		}
	}
	return out
}
