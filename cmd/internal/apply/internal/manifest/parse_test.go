package manifest

import (
	"fmt"
	"io/fs"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const password = "hunter2"

// parse reads texts as the files a.yaml, b.yaml and so on.
func parse(texts ...string) (*Manifest, error) {
	var files []File
	for i, text := range texts {
		files = append(files, File{Name: fmt.Sprintf("%c.yaml", 'a'+i), Dir: "dir", Data: []byte(text)})
	}
	known := map[string]string{
		"PASSWORD": password, "dir/password": password + "\r\n", "secrets/mounted/key": password,
		"dir/s.avsc": `"string"`, "dir/s.json": "{}", "dir/two": "a\nb\n",
	}
	return Parse(files, Source{
		Getenv: func(name string) string { return known[name] }, SecretsDir: "secrets",
		ReadFile: func(path string) ([]byte, error) {
			if text, ok := known[path]; ok {
				return []byte(text), nil
			}
			return nil, fmt.Errorf("%s: %w", path, fs.ErrNotExist)
		},
	})
}

func mustParse(t *testing.T, texts ...string) *Manifest {
	t.Helper()
	m, err := parse(texts...)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

const (
	topicConfig = "kind: Topic\nname: t\nconfig:\n  "
	kafkaTopic  = "apiVersion: kafka.strimzi.io/v1beta2\nkind: KafkaTopic\n"
	kafkaUser   = "apiVersion: kafka.strimzi.io/v1\nkind: KafkaUser\nmetadata: {name: u, namespace: n}\nspec:\n  "
	strimziACL  = kafkaUser + "authorization:\n    type: simple\n    acls:\n    - "
	scram       = kafkaUser + "authentication: {type: scram-sha-512"
)

func aliasBomb() string {
	text := "x-0: &a0 [x, x, x, x, x, x, x, x, x]\n"
	for i := 1; i < 30; i++ {
		text += fmt.Sprintf("x-%d: &a%[1]d [%s]\n", i, strings.Repeat(fmt.Sprintf("*a%d,", i-1), 9))
	}
	return text
}

var invalid = []struct{ text, want string }{
	{"", "declares no resources"},
	{"apiVersion: apps/v1\nkind: Deployment", "declares no resources"},
	{"name: t", `line 1: a resource needs the field "kind"`},
	{"kind: topic", `line 1: unknown kind "topic"; did you mean "Topic"?`},
	{"kind: Topic\nname: t\npartitons: 3", `line 3: unknown field "partitons" in Topic; did you mean "partitions"?`},
	{"kind: Topic\nname: t\nreplicas: 3", `did you mean "replication"?`},
	{"kind: Topic\nname: a b", "line 2: invalid topic name"},
	{"kind: Topic\nname: t\nkind: Topic", "line 3: kind is also on line 1; separate documents with ---"},
	{"kind: Topic\nname: t\npartitions: 0", "line 3: partitions must be from 1"},
	{"kind: Topic\nname: t\npartitions: 010", "line 3: partitions: 010 is octal"},
	{"kind: Topic\nname: t\nconfig:\n\ta: b", "line 4: invalid YAML"},
	{"kind: Topic\nname: t\nconfig:\n  a: b\n  c: d\n e: f", "line 6: invalid YAML"},
	{"kind: Topic\nname: {{ .Values.name }}", "line 2: a key must be text; if this is a template"},
	{"kind: Topic\nname: !Ref t", "line 2: YAML tags"},
	{"apiVersion: cluster.redpanda.com/v1alpha2\nkind: Topic", "line 1: kind Topic of cluster.redpanda.com"},
	{topicConfig + "retention.ms: 9223372036854775808", "line 4: retention.ms: 9223372036854775808 does not fit"},
	{topicConfig + "retention.ms: 9.223372036854776e+18", "may have lost digits"},
	{topicConfig + "retention.ms: 7GB", `line 4: retention.ms: "7GB" is not a duration`},
	{topicConfig + "retention.ms: 0x10", "must be a decimal number"},
	{topicConfig + "retention.ms: 600.000", "without separators"},
	{topicConfig + "retention.ms: 1.5", "whole number"},
	{topicConfig + "retention.ms:", "line 4: retention.ms has no value"},
	{topicConfig + "retention:\n    ms: 1", "line 4: retention must be a value"},
	{topicConfig + "retention.ms=1", "line 4: config must be a mapping"},
	{topicConfig + "\u00a0retention.ms: 1", `line 4: the key "\u00a0retention.ms" has a space`},
	{topicConfig + "a:\u00a01\n  b: 2", "no-break space"},
	{topicConfig + "preallocate: 1", "must be true or false"},
	{topicConfig + "a: 1\n  a: 2", `line 5: duplicate key "a", also on line 4`},
	{topicConfig + "<<: x", "line 4: << can only merge mappings"},
	{"x-a: &a [*a]", "line 1: an alias refers to the node that contains it"},
	{aliasBomb(), "aliases expand this file too much"},
	{"kind: User\nname: u\npassword: " + password, "line 3: password must be {env: NAME} or {file: PATH}"},
	{"kind: User\nname: u\npassword: *" + password, "line 3: invalid YAML: an alias has no anchor"},
	{"kind: User\nname: u\npassword: {" + password + "}", "line 3: password must be"},
	{"kind: User\nname: u\npassword: {file: two}", "must be one line"},
	{"kind: ClusterConfig\nconfig: {listener.name.a.ssl.key.password: " + password + "}", "is a secret"},
	{"kind: ACL\nprincipal: u\nrules:\n- allow: read\n  topic: *", `line 5: invalid YAML`},
	{"kind: ACL\nprincipal: u\nrules:\n- {allow: raed, topic: t}", `line 4: invalid operation "raed"; did you`},
	{"kind: ACL\nprincipal: u\nrules:\n- {allow: read, deny: write, topic: t}", "either allow or deny"},
	{"kind: ACL\nprincipal: u\nrules:\n- {deny: read}", "needs a resource"},
	{"kind: ACL\nprincipal: u\nrules:\n- {deny: read, topic: a*, pattern: prefixed}", "remove the *"},
	{"kind: Role\nname: r\nmembers:\n- Role:other", "line 4: the member \"Role:other\" is neither"},
	{"kind: Quota\nuser: u\nip: 10.0.0.1", "a Quota needs"},
	{"kind: Quota\nuser: u\nlimits: {producer_byte_rate: 0}", "greater than 0"},
	{"kind: Schema\nsubject: s\nfile: none.avsc", "line 3: dir/none.avsc"},
	{"kind: Schema\nsubject: s\nfile: s.json", "add type"},
	{"kind: Schema\nsubject: s\nschema: {type: string}", "schema must be text"},
	{"kind: Schema\nsubject: s\nfile: s.avsc\nreferences: {name: n, subject: s}", "line 4: the reference to s makes"},
	{"kind: Connector\nname: c\nconfig: {connector.class: x, name: d}", "differs from the connector's name"},
	{"apiVersion: kafka.strimzi.io/v1\nkind: KafkaTopc", `line 2: unknown Strimzi kind "KafkaTopc"`},
	{"apiVersion: kafka.jikkou.io/v1beta2\nkind: KafkaTopic", "needs apiVersion kafka.strimzi.io/v1"},
	{kafkaTopic + "metadata: {name: t}\nspec: {partition: 1}", `line 4: unknown field "partition" in spec`},
	{kafkaTopic + "metadata: {name: a, labels: {strimzi.io/cluster: x}}\n---\n" +
		kafkaTopic + "metadata: {name: b, labels: {strimzi.io/cluster: y}}", "line 7: the cluster label is"},
	{kafkaUser + "authentication: {type: oauth}", "line 5: invalid type"},
	{scram + ", password: " + password + "}", "never written inline"},
	{strimziACL + "{resource: {type: topic}, operations: [Read]}", `line 8: resource needs the field "name"`},
	{strimziACL + "{resource: {type: cluster}, operation: Read, operations: [All]}", "either operations or"},
}

func TestErrorsNameFileAndLine(t *testing.T) {
	for _, c := range invalid {
		_, err := parse(c.text)
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), password) ||
			problem.Explain(err).Kind != problem.Invalid {
			t.Errorf("%s\ngot %v, want %q", c.text, err, c.want)
		}
	}
	_, err := parse("\nkind: Topic\nname: A_b", kafkaTopic+"metadata: {name: x}\nspec: {topicName: A_b, replicas: 2}")
	want := "b.yaml: line 1: Topic A_b is declared twice with different content, first at a.yaml: line 2"
	if fmt.Sprint(err) != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestScalarsMeanWhatWasTyped(t *testing.T) {
	for text, want := range map[string]string{
		"retention.ms: 1e9": "1000000000", "retention.ms: 6.048e+08": "604800000", "retention.ms: 1_000": "1000",
		"retention.ms: 9223372036854775807": "9223372036854775807", `retention.ms: " -1"`: "-1",
		"preallocate: no": "false", "preallocate: True": "true", "min.cleanable.dirty.ratio: .50": "0.5",
		"cleanup.policy: [compact, delete]": "compact,delete", "cleanup.policy: []": "", "other: no": "no",
		"other: 010": "010", "other: 1.10": "1.10", "other: 2024-01-01": "2024-01-01", "other: 0:1": "0:1",
		"other: {file: password}": password, "<<: [{other: a}, {other: b}]": "a", "{<<: {other: a}, other: b}": "b",
	} {
		config := mustParse(t, "\ufeff"+strings.ReplaceAll(topicConfig+text, "\n", "\r\n")).Topics[0].Config
		for _, value := range config {
			if value.Text != want {
				t.Errorf("%s is %q, want %q", text, value.Text, want)
			}
		}
		if len(config) != 1 {
			t.Errorf("%s has %d settings", text, len(config))
		}
	}
}

func bindings(m *Manifest) (out []string) {
	for _, a := range m.ACLs {
		out = append(out, a.String())
	}
	return out
}

func TestRules(t *testing.T) {
	got := bindings(mustParse(t, `
- {kind: Role, name: r, members: [u, "Group:g"], rules: {deny: Describe-Configs, topic: [a*, "*"], host: "::1"}}
- {kind: ACL, principal: u, rules: [{allow: read, subject: "*"}, {allow: all, group: g*, pattern: literal}]}`,
		strimziACL+"{resource: {type: cluster}, operation: IdempotentWrite}\n"+
			"    - {resource: {type: transactionalId, name: x, patternType: prefix},\n"+
			"       operations: [Write], type: deny}\n"+
			"  authentication: {type: tls-external}"))
	want := []string{
		`ALLOW User:u from * to ALL LITERAL USER "Role:r"`,
		`ALLOW Group:g from * to ALL LITERAL USER "Role:r"`,
		`DENY Role:r from ::1 to DESCRIBE_CONFIGS PREFIXED TOPIC "a"`,
		`DENY Role:r from ::1 to DESCRIBE_CONFIGS LITERAL TOPIC "*"`,
		`ALLOW User:u from * to READ PREFIXED TOPIC "subject:"`,
		`ALLOW User:u from * to ALL LITERAL GROUP "g*"`,
		`ALLOW User:CN=u from * to IDEMPOTENT_WRITE LITERAL CLUSTER "kafka-cluster"`,
		`DENY User:CN=u from * to WRITE PREFIXED TRANSACTIONAL_ID "x"`,
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got\n%s", strings.Join(got, "\n"))
	}
}

func TestStrimziPasswords(t *testing.T) {
	ref := func(name string) string {
		return scram + ", password: {valueFrom: {secretKeyRef: {name: " + name + ", key: key}}}}"
	}
	const secrets = `
kind: List
items:
- {kind: Secret, metadata: {name: encoded, namespace: other}, data: {key: eA==}}
- {kind: Secret, metadata: {name: encoded, namespace: n}, data: {key: aHVudGVyMg==}}
- {kind: Secret, metadata: {name: u}, stringData: {password: hunter2}}
- {kind: Secret, metadata: {name: clear}, data: {key: hunter2}}
- {kind: Secret, metadata: {name: sops}, stringData: {key: "ENC[AES256_GCM,data:x]"}}`
	for user, missing := range map[string]string{
		ref("encoded"): "", ref("mounted"): "", scram + "}": "", ref("clear"): "not base64", ref("sops"): "encrypted",
		ref("u"): "no value", ref("none"): "secrets/none/key", ref("../dir"): "no Secret",
	} {
		got := mustParse(t, user, secrets).Users[0].Password
		if (got.Text == password) != (missing == "") || !strings.Contains(got.Missing, missing) {
			t.Errorf("%s: %+v", user, got)
		}
	}
}

func TestWhatIsNotAppliedIsReported(t *testing.T) {
	m := mustParse(t, kafkaTopic+`metadata: {name: a, annotations: {strimzi.io/managed: "false"}}`,
		kafkaTopic+`metadata: {name: b, annotations: {strimzi.io/pause-reconciliation: "true"}}`,
		kafkaUser+"authentication: {type: tls}\n  template: {secret: {}}", "# nothing",
		"apiVersion: kafka.strimzi.io/v1\nkind: Kafka", "apiVersion: rbac.authorization.k8s.io/v1\nkind: Role",
		"kind: Secret", "{kind: ClusterConfig, config: {log.retension.ms: 1}}")
	warnings := strings.Join(m.Warnings, "\n")
	for _, want := range []string{
		"a.yaml: line 1: Topic a is left", "Topic b is left", "no certificate is issued for CN=u", "template has no",
		"d.yaml is empty", "skipped Kafka", "skipped Role", "skipped Secret", "log.retension.ms looks misspelt",
	} {
		if !strings.Contains(warnings, want) {
			t.Errorf("no %q in\n%s", want, warnings)
		}
	}
	if m.Count(KindTopic)+m.Count(KindRole) != 0 || !m.Unmanaged[ID{KindTopic, "b"}] {
		t.Errorf("declared %v, unmanaged %v", m.Declared, m.Unmanaged)
	}
}

func FuzzParse(f *testing.F) {
	for _, c := range invalid {
		f.Add(c.text)
	}
	for _, name := range []string{"kafka.yaml", "strimzi.yaml", "schemas/subjects.yaml"} {
		text, err := os.ReadFile("../../testdata/shop/" + name)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(string(text))
	}
	fuzztest.Budget{Fixed: 8 << 20, PerByte: 32 << 10}.Run(f, func(t *testing.T, text string) {
		m, err := parse(text)
		if err == nil {
			if again, _ := parse(text); !reflect.DeepEqual(m, again) {
				t.Error("two results for one input")
			}
			return
		}
		for _, one := range problem.Split(err) {
			text := one.Error()
			if !strings.HasPrefix(text, "a.yaml: line ") && !strings.Contains(text, "no resources") {
				t.Errorf("an error without a line: %v", one)
			}
		}
	})
}

func TestADuplicateCountsOnceUnlessItDiffers(t *testing.T) {
	const user = "{apiVersion: kafka.strimzi.io/v1, kind: KafkaUser, metadata: {name: u}, spec: "
	count := func(m *Manifest) string {
		return fmt.Sprint(len(m.Topics), len(m.Settings), len(m.Quotas), len(m.Users), len(m.Schemas),
			len(m.Connectors), m.KafkaUsers, m.Count(KindACL))
	}
	for _, text := range []string{
		kafkaTopic + "metadata: {name: t}\nspec: {config: {retention.ms: 5000}}",
		"{kind: ClusterConfig, config: {log.retention.ms: 5000}}",
		"{kind: Quota, user: u, limits: {producer_byte_rate: 5000}}",
		"{kind: User, name: u, password: {env: PASSWORD}, iterations: 5000}",
		"{kind: Role, name: r, members: u, rules: {allow: read, topic: t5000}}",
		"{kind: Schema, subject: s, file: s.avsc, references: {name: n, subject: o, version: 5000}}",
		"{kind: Connector, name: c, config: {connector.class: c5000}}",
		user + "{quotas: {producerByteRate: 5000}}}",
		user + "{authorization: {type: simple, acls: {resource: {type: topic, name: t5000}, operation: Read}}}}",
		user + "{authentication: {type: scram-sha-512}}}\n---\n" +
			"{kind: Secret, metadata: {name: u}, stringData: {password: p5000}}",
	} {
		if once, twice := count(mustParse(t, text)), count(mustParse(t, text, "\n"+text)); once != twice {
			t.Errorf("%s: %s once, %s twice", text, once, twice)
		}
		_, err := parse(text, strings.ReplaceAll(text, "5000", "6000"))
		if !strings.Contains(fmt.Sprint(err), "declared twice with different content") {
			t.Errorf("%s: %v", text, err)
		}
	}
}
