package plan

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/manifest"
)

func topicID(name string) manifest.ID { return manifest.ID{Kind: manifest.KindTopic, Name: name} }

func (p *planner) topics() {
	// Kafka refuses two topics that differ only in . and _, but validation does not compare those of one plan.
	colliding := map[string]string{}
	for _, name := range sortedKeys(p.have.Topics) {
		colliding[strings.ReplaceAll(name, ".", "_")] = name
	}
	absent := map[string]bool{}
	for _, t := range p.want.Topics {
		now, exists := p.have.Topics[t.Name]
		inSync, _ := strconv.Atoi(t.Config[minISR].Text)
		if factor := cmp.Or(t.Replication, now.Replication); factor > 0 && inSync > factor {
			p.warn(t.Config[minISR].At, "topic %s has fewer replicas than its %s", t.Name, minISR)
		}
		switch key := strings.ReplaceAll(t.Name, ".", "_"); {
		case t.Absent:
			absent[t.Name] = true
			if exists {
				p.absentTopic(t, now)
			}
		case exists:
			p.updateTopic(t, now)
		case colliding[key] != "":
			p.fail(t.At, "topic %s collides with %s: names cannot differ only in . and _", t.Name, colliding[key])
		default:
			colliding[key] = t.Name
			p.createTopic(t)
		}
	}
	if p.Prunes(p.want, manifest.KindTopic) {
		p.pruneTopics(absent)
	}
}

func (p *planner) createTopic(t manifest.Topic) {
	c := Change{Step: stepCreateTopics, Action: Create, ID: topicID(t.Name), At: t.At, Op: CreateTopic(t)}
	if t.Partitions > 0 {
		c.Fields = append(c.Fields, Field{Field: "partitions", New: new(strconv.Itoa(t.Partitions))})
	}
	if t.Replication > 0 {
		c.Fields = append(c.Fields, Field{Field: "replication", New: new(strconv.Itoa(t.Replication))})
	}
	_, settings := p.compare(c.ID, t.Config, nil)
	c.Fields = append(c.Fields, settings...)
	p.add(c)
}

func (p *planner) updateTopic(t manifest.Topic, now Topic) {
	change := func(step Step, op any, fields []Field) Change {
		return Change{Step: step, Action: Update, ID: topicID(t.Name), At: t.At, Op: op, Fields: fields}
	}
	if op, fields := p.compare(topicID(t.Name), t.Config, now.Config); len(fields) > 0 {
		c := change(stepTopicConfigs, op, fields)
		c.Risks, c.Confirm = p.risks(manifest.KindTopic, op, now.Config, now.Inherited)
		p.add(c)
	}
	switch {
	case t.Partitions == 0 || t.Partitions == now.Partitions:
	case t.Partitions < now.Partitions:
		p.fail(t.At, "topic %s has %d partitions, and they cannot be reduced to %d; declare %[2]d, or use a new topic",
			t.Name, now.Partitions, t.Partitions)
	default:
		fields := []Field{{"partitions", new(strconv.Itoa(now.Partitions)), new(strconv.Itoa(t.Partitions))}}
		c := change(stepPartitions, AddPartitions{t.Partitions}, fields)
		if strings.Contains(now.effective("cleanup.policy")+t.Config["cleanup.policy"].Text, "compact") {
			c.Risks = []string{"keys move to other partitions, so compaction keeps their old values in this topic"}
		}
		p.add(c)
	}
	p.updateReplication(t, now)
}

// updateReplication also plans the rest of a change that an earlier run has begun.
func (p *planner) updateReplication(t manifest.Topic, now Topic) {
	const throttle = "leader.replication.throttled.replicas"
	_, declared := t.Config[throttle]
	throttled := !declared && now.Config[throttle].Value != "" && (p.Ignore == nil || !p.Ignore(throttle))
	from := now.Replication
	if from == t.Replication {
		from = cmp.Or(now.Before, from)
	}
	if t.Replication == 0 || t.Replication == from {
		if throttled && !now.Moving && now.Config[throttle].Value != "*" { // no reassignment tool sets *
			p.warn(t.At, "topic %s has a replication throttle but no reassignment; with 'troupe config alter', unset "+
				"its *.replication.throttled.replicas and the brokers' *.replication.throttled.rate", t.Name)
		}
		return
	}
	old := strconv.Itoa(from)
	if from == 0 {
		old = "mixed"
	}
	c := Change{
		Step: stepMoreReplicas, Action: Update, ID: topicID(t.Name), At: t.At, Op: Replicate{t.Replication},
		Fields: []Field{{"replication", &old, new(strconv.Itoa(t.Replication))}},
		Risks:  []string{"the topic's data is copied between brokers"},
	}
	if t.Replication < from {
		c.Step, c.Risks = stepFewerReplicas, []string{"the topic tolerates fewer broker failures"}
	}
	if now.Moving {
		c.Risks = append(c.Risks, "a reassignment is in progress")
	}
	if throttled {
		c.Risks = append(c.Risks, "an earlier throttle applies; only --throttle replaces it and removes it at the end")
	}
	p.add(c)
}

func (t Topic) effective(key string) string {
	if own, ok := t.Config[key]; ok {
		return own.Value
	}
	return t.Inherited[key]
}

func (p *planner) absentTopic(t manifest.Topic, now Topic) {
	switch {
	case now.Internal:
		p.fail(t.At, "topic %s is internal to the brokers, and is never deleted", t.Name)
	case p.Prune && p.InScope(t.Name) && (len(p.PruneKinds) == 0 || p.Prunes(p.want, manifest.KindTopic)):
		p.deleteTopic(t.Name, t.At)
	default:
		p.warn(t.At, "topic %s is declared absent but exists; --prune deletes it", t.Name)
	}
}

func (p *planner) deleteTopic(name string, at manifest.Pos) {
	p.add(Change{
		Step: stepDeleteTopics, Action: Delete, ID: topicID(name), At: at, Op: DeleteTopic{},
		Risks: []string{"all its records are deleted"},
	})
}

func (p *planner) pruneTopics(absent map[string]bool) {
	var kept []string
	before := len(p.pruned)
	for _, name := range sortedKeys(p.have.Topics) {
		switch t := p.have.Topics[name]; {
		case absent[name] || t.Internal || !p.orphan(topicID(name), true, name):
		case t.Config == nil && !p.have.Protected(name):
			p.warn(manifest.Pos{}, "topic %s is not pruned: its settings may not be read", name)
		case p.have.Protected(name):
			kept = append(kept, name)
		default:
			p.pruned[topicID(name)] = true
			p.deleteTopic(name, manifest.Pos{})
		}
	}
	if len(kept) > 0 {
		p.warn(manifest.Pos{}, "topics of other components are pruned only with absent: true: %s", Some(kept))
	}
	if len(p.pruned) > before && p.have.Reserved == nil && p.Scope == nil {
		p.refuse(manifest.Pos{}, "the brokers' settings, which name the audit and Connect topics, may not be read; "+
			"say which topics may be deleted with --scope")
	}
}

// Some lists the first few names.
func Some(names []string) string {
	const most = 5
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
}

var (
	// componentTopic matches the default names of the registry, Streams, MirrorMaker, Connect and Debezium.
	componentTopic = regexp.MustCompile(`^_|-(changelog|repartition)$|-(?i:subscription-(registration|response))` +
		`(-\d+)?-topic$|\.internal$|(^|\.)heartbeats$|(?i:connect)([-_.].*)?[-_.]` + storage + `$|schema-?history`)
	storageTopic = regexp.MustCompile(`^(.*[-_.])` + storage + `$`)
)

const storage = `(configs?|offsets?|status|statuses)`

// Protected reports whether a topic belongs to the brokers or to a component that creates it for itself.
func (s *State) Protected(name string) bool {
	t := s.Topics[name]
	if t.Internal || s.Reserved[name] || t.Config[mirrorSource].Value != "" || componentTopic.MatchString(name) {
		return true
	}
	parts := storageTopic.FindStringSubmatch(name)
	if parts == nil {
		return false
	}
	has := func(word, plural string) bool {
		_, one := s.Topics[parts[1]+word]
		_, many := s.Topics[parts[1]+word+plural]
		return one || many
	}
	return has("config", "s") && has("offset", "s") && has("status", "es") // a Connect cluster of any name
}
