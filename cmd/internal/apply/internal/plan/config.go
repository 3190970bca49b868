package plan

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/configrules"
	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/manifest"
)

const mirrorSource, minISR = "mirror.source", "min.insync.replicas"

// ignored reports whether a setting stays although the input lacks it.
func (p *planner) ignored(kind manifest.Kind, key string) bool {
	// With eligible leader replicas, Kafka sets the cluster's min.insync.replicas itself and refuses to remove it.
	kafkas := p.have.Level == 0 && kind == manifest.KindCluster && key == minISR
	byDefault := p.have.TiersNewTopics && kind == manifest.KindTopic && key == config.RemoteEnable
	return kafkas || byDefault || ruleOf(kind, key).Owner != configrules.OwnerUser || p.Ignore != nil && p.Ignore(key)
}

func (p *planner) settings() {
	steps := map[manifest.Kind]Step{
		manifest.KindCluster: stepCluster, manifest.KindBroker: stepBrokers, manifest.KindGroup: stepGroups,
	}
	for _, s := range p.want.Settings {
		p.checkTopicKeys(s)
		op, fields := p.compare(s.ID, s.Config, p.have.Settings[s.ID])
		if len(fields) == 0 {
			continue
		}
		c := Change{Step: steps[s.Kind], Action: Update, ID: s.ID, At: s.At, Fields: fields, Op: op}
		c.Risks, c.Confirm = p.risks(s.Kind, op, p.have.Settings[s.ID], p.have.Inherited[s.ID])
		if s.Kind != manifest.KindGroup && len(op.Unset) > 0 { // their files can differ
			c.Confirm = true
			c.Risks = append(c.Risks,
				"brokers fall back to their own file or the default for "+strings.Join(op.Unset, ", "))
		}
		p.add(c)
	}
	prunes := p.Prunes(p.want, manifest.KindGroup)
	byName := func(a, b manifest.ID) int { return cmp.Compare(a.Name, b.Name) }
	for _, id := range slices.SortedFunc(maps.Keys(p.have.Settings), byName) {
		if id.Kind != manifest.KindGroup || !p.orphan(id, prunes, id.Name) {
			continue
		}
		if op, fields := p.compare(id, nil, p.have.Settings[id]); len(fields) > 0 {
			p.pruned[id] = true
			p.add(Change{Step: stepDeleteGroups, Action: Delete, ID: id, Fields: fields, Op: op})
		}
	}
}

// checkTopicKeys finds topic settings among those of brokers. Apache Kafka stores them without effect.
func (p *planner) checkTopicKeys(s manifest.Settings) {
	for _, key := range sortedKeys(s.Config) {
		k, ofTopic := config.TopicKey(key)
		if s.Kind == manifest.KindGroup || !ofTopic || config.Known(key) || len(k.Synonyms) == 0 {
			continue
		}
		report := p.fail
		if _, stored := p.have.Settings[s.ID][key]; stored {
			report = p.warn
		}
		report(s.Config[key].At, "%s is a topic setting; set its default with %s", key, k.Synonyms[0])
	}
}

// compare returns what makes have equal to want.
func (p *planner) compare(id manifest.ID, want manifest.Config, have Config) (op AlterConfig, fields []Field) {
	for _, key := range sortedKeys(want) {
		value := want[key]
		if ruleOf(id.Kind, key).Finding {
			p.warn(value.At, "%s is ignored, because the brokers set it; remove it from the file", key)
			continue
		}
		now, exists := have[key]
		if exists && !p.differs(id, key, value, now) {
			continue
		}
		if value.Missing != "" && value.Optional { // apply refuses the others before it plans
			p.refuse(value.At, "%v needs a value for %s: %s", id, key, value.Missing)
		}
		if op.Set == nil {
			op.Set = manifest.Config{}
		}
		op.Set[key] = value
		secret := value.Secret || now.Secret
		f := Field{Field: key, New: shown(id.Kind, key, value.Text, secret && !onlyRefers(value))}
		if exists {
			f.Old = shown(id.Kind, key, now.Value, secret)
		}
		fields = append(fields, f)
	}
	for _, key := range sortedKeys(have) {
		if _, declared := want[key]; !declared && !p.ignored(id.Kind, key) {
			op.Unset = append(op.Unset, key)
			fields = append(fields, Field{Field: key, Old: shown(id.Kind, key, have[key].Value, have[key].Secret)})
		}
	}
	return op, fields
}

// differs reports whether an existing setting is to be written.
func (p *planner) differs(id manifest.ID, key string, want manifest.Value, have Setting) bool {
	ofConnector := id.Kind == manifest.KindConnector
	switch {
	case want.Missing != "":
		p.unchecked(id, key, want.Missing)
		return false
	case have.Value == connect.Hidden:
		if ofConnector && onlyRefers(want) { // a worker would show that
			return true
		}
	case strings.Contains(have.Value, connect.Hidden): // the password in a URL
		if *shown(id.Kind, key, want.Text, false) != have.Value {
			return true
		}
	case ofConnector:
		return want.Text != have.Value
	case normal(key, want.Text, have.Type) == normal(key, have.Value, have.Type):
		return false
	case !manifest.UsesProvider(want.Text): // else the broker shows what the reference resolves to
		return true
	}
	if !p.UpdateSecrets {
		p.unchecked(id, key, "the server does not show it")
	}
	return p.UpdateSecrets
}

// normal returns one spelling for all that a broker reads as the same value.
func normal(key, text string, t config.Type) string {
	text = strings.TrimSpace(text)
	switch t {
	case config.Boolean:
		return strings.ToLower(text)
	case config.Short, config.Int, config.Long:
		if n, err := strconv.ParseInt(text, 10, 64); err == nil {
			return strconv.FormatInt(n, 10)
		}
	case config.Double:
		if f, err := strconv.ParseFloat(text, 64); err == nil {
			return formatFloat(f)
		}
	case config.List:
		var items []string
		for item := range strings.SplitSeq(text, ",") {
			if item = strings.TrimSpace(item); !slices.Contains(items, item) {
				items = append(items, item)
			}
		}
		if strings.HasSuffix(key, "cleanup.policy") {
			slices.Sort(items)
		}
		return strings.Join(items, ",")
	}
	return text
}

func formatFloat(f float64) string { return strconv.FormatFloat(f, 'f', -1, 64) }
