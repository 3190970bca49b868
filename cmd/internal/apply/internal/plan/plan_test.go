package plan

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/manifest"
)

// transcript has a line for each change and each message of a plan.
func transcript(p Plan) string {
	var lines []string
	for _, c := range p.Changes {
		line := fmt.Sprint(c.Action, " ", c.ID)
		for _, f := range c.Fields {
			if f.Field == "rule" || f.Field == "member" {
				line += " " + *map[bool]*string{true: f.Old, false: f.New}[f.New == nil]
			} else {
				line += " " + f.Field
			}
		}
		if len(c.Risks) > 0 {
			line += map[bool]string{false: " !", true: " !!"}[c.Confirm]
		}
		lines = append(lines, line)
	}
	if p.Surplus {
		lines = append(lines, "surplus")
	}
	for _, err := range append(p.Errors, p.Refusals...) {
		lines = append(lines, "error: "+err.Error())
	}
	for _, w := range append(p.Warnings, p.Unchecked...) {
		lines = append(lines, "warning: "+w)
	}
	return strings.Join(lines, "\n")
}

func topicsNamed(names string) (text string) {
	for name := range strings.FieldsSeq(names) {
		text += "\n- {kind: Topic, name: " + name + "}"
	}
	return text
}

var (
	prune    = Options{Prune: true}
	pruneAll = Options{Prune: true, Scope: func(string) bool { return true }}
	asOps    = func(s *State) { s.Caller = Caller{Principal: "User:ops", Mechanism: "SCRAM-SHA-256"} }
)

func backedUp(s *State) {
	s.Settings[manifest.ID{Kind: manifest.KindCluster}] = Config{"backup.series": {Value: "own"}}
}

const opsByRole = `
- {kind: Role, name: admin, members: [ops, other], rules: {allow: alter, cluster: true}}
- {kind: ACL, principal: ops, rules: {allow: read, topic: t}}
- {kind: User, name: ops, password: {env: A}}`

const twoRoles = `
- {kind: Role, name: a, members: u, rules: {allow: write, topic: t}}
- {kind: Role, name: b, members: v, rules: {allow: read, topic: t}}
- {kind: ACL, principal: app, rules: {allow: read, topic: t}}`

// Each line of want is the start of a line of the transcript. "!" is a risk, and "!!" one that needs confirmation.
var cases = []struct {
	name, have, input string
	tweak             func(*State)
	options           Options
	want              string
}{
	{name: "order", options: pruneAll, have: `
- {kind: ACL, principal: old, rules: [{deny: read, topic: t}, {allow: read, topic: "*"}]}
- {kind: Schema, subject: p, schema: x}
- {kind: Schema, subject: q, schema: x, references: {name: n, subject: p}}
- {kind: Connector, name: old, config: {connector.class: c}}
- {kind: Topic, name: old}`, input: `
- {kind: Connector, name: c, config: {connector.class: c}}
- {kind: User, name: u, password: {env: A}, mechanisms: SCRAM-SHA-512}
- {kind: Role, name: r, members: u, rules: [{allow: read, topic: "*"}, {deny: read, topic: t}]}
- {kind: ACL, principal: u}
- {kind: Schema, subject: a, schema: x, references: {name: n, subject: b}}
- {kind: Schema, subject: b, schema: x, compatibility: FULL}
- {kind: Topic, name: t}`, want: `create Topic t
update Schema b compatibility
create Schema b
create Schema a
create ACL Role:r deny
create Role r User:u
create ACL Role:r allow
create User u
create Connector c
delete Connector old
delete Schema q
delete Schema p
delete Topic old !!
delete ACL User:old allow
delete ACL User:old deny read on topic t !!`},
	{name: "risks", have: `
- {kind: Topic, name: a, replication: 3, config: {cleanup.policy: compact}}
- {kind: Topic, name: b, config: {retention.ms: -1}}
- {kind: Topic, name: c, config: {retention.ms: 5, leader.replication.throttled.replicas: "*"}}
- {kind: Topic, name: d}`, input: `
- {kind: Topic, name: a, partitions: 2, replication: 2, config: {cleanup.policy: compact}}
- {kind: Topic, name: b}
- {kind: Topic, name: d, config: {retention.bytes: 1}}
- {kind: Topic, name: c}`, want: `update Topic b retention.ms !!
update Topic c retention.ms
update Topic d retention.bytes !!
update Topic a partitions !
update Topic a replication !`},
	{name: "risks", have: `
- {kind: Topic, name: a, config: {max.message.bytes: 8000000}}
- {kind: Topic, name: b, config: {iceberg.enable: true}}
- {kind: Topic, name: c, config: {delete.retention.ms: 999999999}}
- {kind: Topic, name: d, config: {retention.ms: 5000}}
- {kind: Topic, name: e}`, input: topicsNamed("a b c d") + `
- {kind: Topic, name: e, config: {max.message.bytes: 5}}
- {kind: ClusterConfig, config: {log.retention.ms: 5s}}`, want: `update ClusterConfig log.retention.ms !!
update Topic a max.message.bytes !!
update Topic b iceberg.enable !!
update Topic c delete.retention.ms
update Topic d retention.ms
update Topic e max.message.bytes !`},
	{name: "the backup series stays", tweak: backedUp, input: "{kind: ClusterConfig}"},
	{name: "the backup series of an earlier export", tweak: backedUp,
		input: "{kind: ClusterConfig, config: {backup.series: other}}",
		want:  "warning: f: line 1: backup.series is ignored"},
	{name: "tiering by default stays", tweak: func(s *State) { s.TiersNewTopics = true },
		have: "{kind: Topic, name: t, config: {remote.storage.enable: true}}", input: topicsNamed("t")},
	{name: "a KafkaUser that lost a rule", have: "{kind: ACL, principal: u, rules: {allow: read, topic: t}}",
		input: "{apiVersion: kafka.strimzi.io/v1, kind: KafkaUser, metadata: {name: u}}",
		want:  "surplus\nwarning: ACL User:u has 1 binding"},
	{name: "topics of components", options: pruneAll, tweak: func(s *State) { s.Reserved["audit"] = true },
		have: topicsNamed("_schemas _x audit connect-configs my_connect_offsets cdc.config cdc.offsets cdc.status " +
			"app-store-changelog app-x-repartition mm2-offset-syncs.b.internal order-status t"),
		input: topicsNamed("t") + "\n- {kind: Topic, name: _x, absent: true}",
		want:  "delete Topic _x\ndelete Topic order-status\nwarning: topics of other components"},
	{name: "a partial input", options: prune, have: topicsNamed("a b c"), input: topicsNamed("a"),
		want: "delete Topic b\ndelete Topic c\nerror: --prune would delete 2 resources of kind Topic"},
	{name: "an absent topic does not prune its kind", options: prune, have: topicsNamed("a b"),
		input: "{kind: Topic, name: a, absent: true}", want: "delete Topic a"},
	{name: "unknown reserved topics", options: prune, tweak: func(s *State) { s.Reserved = nil },
		have: topicsNamed("a b"), input: topicsNamed("a"), want: "delete Topic b\nerror: the brokers' settings"},
	{name: "a paused topic", options: pruneAll, have: topicsNamed("a b"), input: topicsNamed("a") + `
- {apiVersion: kafka.strimzi.io/v1, kind: KafkaTopic,
   metadata: {name: b, annotations: {strimzi.io/pause-reconciliation: "true"}}}`},
	{name: "a KafkaUser without rules", options: prune, have: `
- {kind: ACL, principal: u, rules: {allow: read, topic: t}}
- {kind: ACL, principal: v, rules: {allow: read, topic: t}}
- {kind: Quota, user: u, limits: {producer_byte_rate: 1}}`,
		input: "{apiVersion: kafka.strimzi.io/v1, kind: KafkaUser, metadata: {name: u}}",
		want:  "delete Quota user:u\ndelete ACL User:u\ndelete ACL User:v"},
	{name: "a removed rule without prune", have: opsByRole, input: "{kind: ACL, principal: ops}",
		want: "warning: ACL User:ops has 1 binding that the input lacks"},
	{name: "a role that lost its rules", have: twoRoles, input: "{kind: Role, name: a, members: u}",
		want: "warning: ACL Role:a has 1 binding that the input lacks"},
	{name: "roles are pruned with their rules, and without other ACLs", options: prune, have: twoRoles,
		input: "{kind: Role, name: a, members: u}",
		want:  "delete ACL Role:a\ndelete ACL Role:b\ndelete Role b User:v"},
	{name: "the rules of a role do not select the kind ACL", options: prune, have: twoRoles,
		input: "{kind: Role, name: a, members: u, rules: {allow: write, topic: t}}",
		want:  "delete ACL Role:b\ndelete Role b User:v"},
	{name: "a scope selects roles by name", have: twoRoles, input: "{kind: Role, name: a, members: u}",
		options: Options{Prune: true, Scope: func(name string) bool { return name == "t" || name == "b" }},
		want:    "delete ACL Role:b\ndelete Role b User:v"},
	{name: "a reassignment that adds replicas", have: "{kind: Topic, name: t, replication: 3}",
		input: "{kind: Topic, name: t, replication: 3}", want: "update Topic t replication !",
		tweak: func(s *State) { s.Topics["t"] = Topic{Replication: 3, Before: 1, Moving: true} }},
	{name: "a throttle without a reassignment", input: "{kind: Topic, name: t}",
		have: "{kind: Topic, name: t, config: {leader.replication.throttled.replicas: '0:1'}}",
		want: "warning: f: line 1: topic t has a replication throttle"},
	{name: "the rebuild of a table continues", input: "{kind: Topic, name: t}",
		have: "{kind: Topic, name: t, config: {iceberg.rebuild.id: 7, iceberg.rebuild.accept.loss: 7}}"},
	{name: "a topic setting for the brokers", input: "{kind: ClusterConfig, config: {segment.ms: 1}}",
		want: "update ClusterConfig\nerror: f: line 1: segment.ms is a topic setting"},
	{name: "own access is kept", options: pruneAll, tweak: asOps, have: opsByRole, input: `
- {kind: Role, name: admin, rules: []}
- {kind: ACL, principal: ops}
- {kind: User, name: u, password: {env: A}, mechanisms: SCRAM-SHA-512}`, want: `create User u
delete Role admin User:other
warning: user ops is not pruned
warning: ACL Role:admin keeps
warning: ACL User:ops keeps
warning: Role admin keeps`},
	{name: "an unknown caller", options: pruneAll, tweak: func(s *State) { s.Caller = Caller{} }, have: opsByRole,
		input: "- {kind: Role, name: admin, rules: []}\n- {kind: ACL, principal: x}",
		want: `delete ACL User:ops allow read
warning: ACL Role:admin keeps 1 binding: they may be your own access
warning: Role admin keeps 2`},
	{name: "a deny for the caller", tweak: asOps, have: opsByRole,
		input: "{kind: ACL, principal: 'Role:admin', rules: {deny: all, cluster: true}}",
		want:  "create ACL Role:admin\nerror: f: line 1: after these ACLs, User:ops could no longer\nwarning:"},
	{name: "the first ACL of an open cluster", tweak: func(s *State) { asOps(s); s.Open = true },
		input: "{kind: ACL, principal: a, rules: {allow: describe, cluster: true}}",
		want:  "create ACL User:a\nerror: f: line 1: after these ACLs"},
	{name: "own access first, own password last", tweak: func(s *State) { asOps(s); s.Open = true },
		have: "{kind: User, name: ops, password: {env: A}}", input: `
- {kind: ACL, principal: a, rules: {deny: describe, cluster: true}}
- {kind: User, name: ops, password: {env: B}}
- {kind: Connector, name: c, config: {connector.class: c}}
- {kind: ACL, principal: ops, rules: {allow: all, cluster: true}}`, want: `create ACL User:ops
create ACL User:a
create Connector c
update User ops SCRAM-SHA-512 password !
update User ops SCRAM-SHA-256 password !`},
	{name: "a Strimzi user is gone, and only one with a certificate is left", options: prune, have: `
- {kind: User, name: gone, password: {env: A}, mechanisms: SCRAM-SHA-512}
- {kind: Quota, user: gone, limits: {producer_byte_rate: 1}}
- {kind: Quota, user: "*", limits: {producer_byte_rate: 1}}
- {kind: ACL, principal: gone, rules: {allow: read, topic: t}}
- {kind: ACL, principal: "*", rules: {allow: read, topic: t}}`, input: `
{apiVersion: kafka.strimzi.io/v1, kind: KafkaUser, metadata: {name: u}, spec: {authentication: {type: tls-external}}}`,
		want: "delete User gone\ndelete Quota user:gone\ndelete ACL User:gone"},
	{name: "a host name", input: "{kind: ACL, principal: a, rules: {deny: read, topic: t, host: db}}",
		want: "create ACL User:a\nerror: f: line 1: a new rule needs an IP address"},
	{name: "an unknown retention to fall back to", have: "{kind: Topic, name: t, config: {retention.ms: 5}}",
		tweak: func(s *State) { clear(s.Topics["t"].Inherited) }, input: topicsNamed("t"),
		want: "update Topic t retention.ms !!"},
	{name: "the last ACL of an open cluster", options: prune, tweak: func(s *State) { s.Open = true },
		have: "{kind: ACL, principal: a, rules: {allow: read, topic: t}}", input: "{kind: ACL, principal: a}",
		want: "delete ACL User:a allow read on topic t !!"},
	{name: "too few replicas", input: "{kind: Topic, name: t, replication: 1, config: {min.insync.replicas: 2}}",
		want: "create Topic t\nwarning: f: line 1: topic t has fewer replicas"},
	{name: "a deny for all roles", tweak: asOps, have: opsByRole,
		input: "{kind: ACL, principal: 'Role:*', rules: {deny: alter, cluster: true}}",
		want:  "create ACL Role:*\nerror: f: line 1: after these ACLs"},
	{name: "roles in Apache Kafka", tweak: func(s *State) { s.Level = 0 },
		input: "{kind: Role, name: r, members: a}", want: "create Role r\nerror: f: line 1: Role r: cannot use roles"},
	{name: "a used subject stays", options: pruneAll, have: "{kind: Schema, subject: p, schema: x}",
		input: "{kind: Schema, subject: q, schema: x, references: {name: n, subject: p}}",
		want:  "create Schema q\nwarning: subjects that other schemas refer to are not pruned: p"},
	{name: "a secret becomes a provider reference",
		have:  "{kind: Connector, name: c, config: {connector.class: c, password: {env: A}}}",
		input: "{kind: Connector, name: c, config: {connector.class: c, password: '${env:A}'}}",
		want:  "update Connector c password"},
}

func TestPlans(t *testing.T) {
	for _, c := range cases {
		m := newModel()
		if c.have != "" {
			m.apply(m.plan(parse(t, c.have), Options{}).Changes)
		}
		if c.tweak != nil {
			c.tweak(&m.State)
		}
		got := transcript(m.plan(parse(t, c.input), c.options))
		lines, wants := strings.Split(got, "\n"), strings.Split(c.want, "\n")
		matches := len(lines) == len(wants) && (got == "") == (c.want == "")
		for i := 0; matches && i < len(wants); i++ {
			matches = strings.HasPrefix(lines[i], wants[i]) &&
				(c.name != "risks" || lines[i] == wants[i])
		}
		if !matches {
			t.Errorf("%s: got\n%s\nwant\n%s", c.name, got, c.want)
		}
	}
}
