package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// The topics.
const (
	orders   = "orders"   // tiered, mirrored, a table, and the input of all applications
	payments = "payments" // only on the brokers' disks, and mirrored
	totals   = "totals"   // the output of Streams
	balances = "balances" // the output of the durable actors
	items    = "shop.public.items"
	canary   = "canary"
	cards    = "cards" // secret
)

// The users, apart from admin.
const appUser, probeUser, intruder = "app", "probe", "intruder"

const connector = "shop"

type topic struct {
	partitions int
	config     map[string]string
}

// manifest is the operator's YAML file.
type manifest struct {
	topics  map[string]*topic
	cluster map[string]string
	quotas  map[string]int // producer_byte_rate by user
	// guest has an ACL, and is replaced to give --prune something to delete.
	guest     string
	schema    int // the number in the name of the last field
	connector map[string]string
}

func (w *world) newManifest() *manifest {
	kept := fmt.Sprint(retention.Milliseconds())
	compacted := map[string]string{
		"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.1", "remote.storage.enable": "true",
	}
	return &manifest{
		topics: map[string]*topic{
			orders: {partitions, map[string]string{
				"retention.ms": kept, "remote.storage.enable": "true", "local.retention.ms": "10000",
				"iceberg.enable": "true", "iceberg.table.name": "orders_0", "iceberg.snapshot.retention.ms": "20000",
				"confluent.value.schema.validation": "true",
			}},
			payments: {partitions, map[string]string{
				"retention.ms": kept, "remote.storage.enable": "false", "remote.log.delete.on.disable": "true",
			}},
			items: {2, map[string]string{
				"cleanup.policy": "compact", "iceberg.enable": "true", "iceberg.table.name": "items_0",
				"iceberg.snapshot.retention.ms": "20000", "remote.storage.enable": "true",
			}},
			canary: {canaryPartitions, map[string]string{
				"retention.ms": "30000", "remote.storage.enable": "true", "local.retention.ms": "5000",
			}},
			totals:   {2, maps.Clone(compacted)},
			balances: {2, maps.Clone(compacted)},
			cards:    {1, map[string]string{}},
		},
		cluster: map[string]string{"message.max.bytes": "2000000"},
		quotas:  map[string]int{appUser: 4 << 20, probeUser: 1 << 20},
		guest:   "guest0",
		schema:  1,
		connector: map[string]string{
			"connector.class": "postgres-cdc", "topic.prefix": "shop", "table.include.list": "public.items",
			"database.hostname": w.site.Hosts[0].Addr.String(), "database.port": fmt.Sprint(databasePort),
			"database.dbname": "postgres", "database.user": databaseUser, "snapshot.mode": "when_needed",
		},
	}
}

// rule is an ACL for each of some operations on each of some resources. A name that ends in * is a prefix.
type rule struct{ user, effect, operations, kind, names string }

func (m *manifest) rules() []rule {
	return []rule{
		{appUser, "allow", "read write", "topic", "orders payments totals balances"},
		{appUser, "allow", "all", "topic", "tally-* bank-*"},
		{appUser, "allow", "read", "group", "java librdkafka workers tally bank"},
		{appUser, "allow", "write", "transaction", "checkout tally-* bank-*"},
		{probeUser, "allow", "read write", "topic", "canary cards"},
		{intruder, "allow", "read", "topic", "*"},
		{intruder, "deny", "read", "topic", "orders"},
		{m.guest, "allow", "describe", "topic", "canary"},
	}
}

type document = map[string]any

func passwordOf(name string) document { return document{"file": name + ".password"} }

func (m *manifest) yaml() (string, error) {
	documents := []document{
		{"kind": "ClusterConfig", "config": m.cluster},
		{"kind": "Schema", "subject": orders + "-value", "schema": schemaText(m.schema)},
	}
	for _, name := range slices.Sorted(maps.Keys(m.topics)) {
		t := m.topics[name]
		documents = append(documents, document{
			"kind": "Topic", "name": name, "partitions": t.partitions, "replication": 3, "config": t.config,
		})
	}
	for _, name := range []string{appUser, probeUser, intruder} {
		documents = append(documents, document{
			"kind": "User", "name": name, "password": passwordOf(name), "mechanisms": []string{"SCRAM-SHA-256"},
		})
	}
	for _, name := range slices.Sorted(maps.Keys(m.quotas)) {
		limits := document{"producer_byte_rate": m.quotas[name]}
		documents = append(documents, document{"kind": "Quota", "user": name, "limits": limits})
	}
	for _, r := range m.rules() {
		declared := document{r.effect: strings.Fields(r.operations), r.kind: strings.Fields(r.names)}
		documents = append(documents, document{"kind": "ACL", "principal": "User:" + r.user, "rules": []any{declared}})
	}
	config := document{"database.password": passwordOf(databaseUser)}
	for key, value := range m.connector {
		config[key] = value
	}
	documents = append(documents, document{"kind": "Connector", "name": connector, "config": config})
	text, err := yaml.Marshal(documents)
	return string(text), err
}

// expect makes the declared resources of a state equal to the manifest.
func (m *manifest) expect(s state) {
	for name, t := range m.topics {
		s["topic/"+name] = shape(t.partitions, 3)
		s.replace("config/"+name+"/", t.config)
	}
	s.replace("cluster/", m.cluster)
	s.replace("quota/", nil)
	for name, rate := range m.quotas {
		s["quota/"+name+"/producer_byte_rate"] = fmt.Sprint(rate)
	}
	s.replace("acl/", nil)
	for _, r := range m.rules() {
		for operation := range strings.FieldsSeq(r.operations) {
			for name := range strings.FieldsSeq(r.names) {
				s[aclKey("User:"+r.user, operation, r.kind, name)] = r.effect
			}
		}
	}
	s["schema/"+orders+"-value"] = fmt.Sprint(m.schema)
	s.replace("connector/config/", m.connector)
}

// apply writes the manifest and applies it with some flags. Afterwards diff must find nothing.
func (w *world) apply(flags string) {
	text, err := w.declared.yaml()
	w.must(err)
	w.write("cluster.yaml", text)
	w.prod.troupe("apply -f cluster.yaml --registry %s %s %s", w.prod.registry(), w.applyFlags, flags)
	w.prod.troupe("diff -f cluster.yaml --registry %s %s", w.prod.registry(), w.applyFlags)
	w.declared.expect(w.expected)
}
