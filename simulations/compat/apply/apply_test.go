package apply

import (
	"strings"
	"testing"
)

var (
	shop  = " -f ../../../cmd/internal/apply/testdata/shop/"
	files = shop + "kafka.yaml" + shop + "strimzi.yaml"
	asOps = " -b " + saslAddr + " --sasl-mechanism SCRAM-SHA-512 --user ops"
	// ops administers without being a super user.
	ops = `
kind: User
name: ops
password: {env: OPS_PASSWORD}
mechanisms: SCRAM-SHA-512
---
kind: ACL
principal: ops
rules:
  - {allow: all, cluster: true, topic: "*", group: "*"}
  - {deny: all, topic: hidden}
`
)

func TestTheSameFilesOnTroupeAndKafka(t *testing.T) {
	binary := newCLI(t).binary
	for _, name := range []string{"troupe", "kafka"} {
		t.Run(name, func(t *testing.T) {
			c := cli{t, binary}
			c.start(name)
			c.expect(ops, "apply -f -", 0, "+ User ops")
			c.converges()
			c.refusesBeforeAnyChange()
			if name == "kafka" {
				c.hidesSecretSettings() // troupe refuses dynamic secrets
				c.expect("{kind: Role, name: r, members: [alice]}", "apply -f -", 2, "line 1: Role r", "not troupe")
			} else {
				c.grantsByRole()
			}
			c.reproducesAnExport()
			c.keepsTheCallersAccess()
		})
	}
}

func (c cli) converges() {
	c.expect("{kind: Topic, name: long, config: {retention.ms: 700000000}}", "apply -f -", 0)
	c.expect("{kind: Topic, name: long}", "diff -f -", 4, "falls from 700000000 to 604800000") // log.retention.hours
	c.expect("", "diff"+files+asOps, 4, "+ Topic orders", "+ Topic 010", "+ Topic shop.Events", "+ Quota user:bob")
	c.expect("", "apply --dry-run"+files+asOps, 0, "Plan:")
	c.expect("", "apply"+files+asOps, 0, "Applied:")
	c.expect("", "apply"+files+asOps, 0, "No changes")
	c.expect("", "diff"+files, 0, "No changes", "not compared: 2 secrets") // no SCRAM on this listener
	c.expect("", "diff"+files+asOps, 4, "ALICE_PASSWORD=new-hunter2", "~ User alice", "~ SCRAM-SHA-256 password")
	c.expect("", "apply"+files+asOps, 0, "ALICE_PASSWORD=new-hunter2", "1 updated", "~ SCRAM-SHA-512 password")
	c.expect("", "topic list"+strings.Replace(asOps, "ops", "alice", 1), 0, "TROUPE_PASSWORD=new-hunter2", "orders")

	const bare = "{kind: Topic, name: 010, partitions: 2}"
	c.expect("{kind: Topic, name: 010, config: {retention.ms: -1}}", "apply -f -", 0)
	c.expect(bare, "apply -f -", 2, "- retention.ms: -1", "falls from -1 to 864000000", "--yes")
	c.expect(bare, "apply -f - --yes", 0, "~ partitions: 1 -> 2")
	c.expect(bare, "diff -f -", 0)
}

func (c cli) refusesBeforeAnyChange() {
	const first = "{kind: Topic, name: first}\n---\n"
	c.expect("", "topic create hidden", 0)
	c.expect(first+"kind: Topic\nname: t\nconfig:\n  retension.ms: 1", "apply -f -", 2, "line 6", `"retention.ms"?`)
	c.expect(first+"{kind: Topic, name: t, replication: 3}", "apply -f -", 1, "line 3: Topic t")
	c.expect(first+"{kind: Topic, name: orders, partitions: 1}", "apply -f -", 2, "cannot be reduced")
	c.expect(first+"{kind: Topic, name: shop_Events}", "apply -f -", 2, "collides")
	c.expect(first+"{kind: Topic, name: hidden}", "apply -f -"+asOps, 5, "cannot tell whether topic hidden exists")
	c.expect(first+"{kind: BrokerConfig, broker: 7}", "apply -f -", 2, "broker 7 is not running")
	c.expect(first+"{kind: Quota, user: u, limits: {connection_creation_rate: 1}}", "apply -f -", 1, "line 3")
	c.expect("", "topic describe first", 3)
}

func (c cli) hidesSecretSettings() {
	const broker = "{kind: BrokerConfig, broker: 1, config: {message.max.bytes: 2000000,\n" +
		"listener.name.other.ssl.key.password: {env: OPS_PASSWORD}}}"
	c.expect(broker, "apply -f -", 0, "ssl.key.password: [hidden]")
	c.expect(broker, "apply -f -", 0, "No changes", "not compared: 1 secret")
	c.expect(broker, "apply -f - --update-secrets", 0, "1 updated")
}

func (c cli) grantsByRole() {
	var (
		role = "{kind: Role, name: r, members: [alice, 'Group:g'], rules: {allow: describe, topic: '010'}}"
		hers = "diff -f - -b " + saslAddr + " --sasl-mechanism SCRAM-SHA-512 --user alice"
	)
	c.expect("{kind: Topic, name: 010}", hers, 5, "TROUPE_PASSWORD=new-hunter2", "cannot tell whether")
	c.expect(role, "apply -f -", 0, "+ member: Group:g")
	c.expect(role, "apply -f -", 0, "No changes")
	c.expect("{kind: Topic, name: 010}", hers, 5, "TROUPE_PASSWORD=new-hunter2", "cannot read the settings")
	c.expect("", "export --kind role", 0, "kind: Role\nname: r\nmembers:\n    - Group:g\n    - User:alice\n")
}

func (c cli) reproducesAnExport() {
	exported := c.expect("", "export", 0, "env: PASSWORD_ALICE")
	c.expect(exported, "apply -f -", 0, "No changes")
	c.expect(exported, "diff -f - --prune", 0, "No changes")
	const wipe = "apply -f - --prune --prune-kind topic,user,acl,role,quota,groupconfig --yes"
	c.expect("kind: ClusterConfig", wipe, 2, "--scope")
	c.expect("kind: ClusterConfig", wipe+" --scope .*", 0, "- Topic orders", "- GroupConfig billing", "- User bob")
	c.expect(exported, "apply -f -", 2, "PASSWORD_ALICE is empty or not set", "nothing was changed")
	c.expect(exported, "apply -f -", 0, "PASSWORD_ALICE=a", "PASSWORD_BOB=b", "PASSWORD_OPS=ops-hunter2")
	if again := c.expect("", "export", 0); again != exported {
		c.Errorf("the export was\n%s\nand is now\n%s", exported, again)
	}
}

func (c cli) keepsTheCallersAccess() {
	c.expect("", "apply --prune --yes"+files+asOps, 0, "user ops is not pruned", "ACL User:ops keeps 3 bindings")
	c.expect("{kind: ACL, principal: 'User:*', rules: {deny: alter, cluster: true}}", "diff -f -"+asOps, 4,
		"no longer change ACLs")
	c.expect(ops, "apply -f -"+asOps, 0, "OPS_PASSWORD=next-hunter2", "changes last")
}

// BenchmarkPlanOf5000Topics times whole commands: the validated plan that creates the topics, and the diff once they
// exist.
func BenchmarkPlanOf5000Topics(b *testing.B) {
	binary, input := newCLI(b).binary, topics(5000)
	for _, name := range []string{"troupe", "kafka"} {
		b.Run(name, func(b *testing.B) {
			cli{b, binary}.start(name)
			measure := func(name, line, want string) {
				b.Run(name, func(b *testing.B) {
					for b.Loop() {
						cli{b, binary}.expect(input, line, 0, want)
					}
				})
			}
			measure("new", "apply -f - --dry-run", "5000 to create")
			cli{b, binary}.expect(input, "apply -f -", 0, "5000 created")
			cli{b, binary}.await(input, "diff -f -") // Kafka's broker creates the logs long after the response
			measure("existing", "diff -f - --prune", "No changes")
		})
	}
}
