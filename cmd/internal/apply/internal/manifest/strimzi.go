package manifest

import (
	"cmp"
	"encoding/base64"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/troupe-broker/troupe/actors/protocol"
)

const strimziGroup = "kafka.strimzi.io/"

var (
	strimziVersions = []string{"v1", "v1beta2", "v1beta1", "v1alpha1"}
	strimziKinds    = []string{
		"KafkaTopic", "KafkaUser", "Kafka", "KafkaNodePool", "KafkaConnect", "KafkaConnector", "KafkaBridge",
		"KafkaMirrorMaker", "KafkaMirrorMaker2", "KafkaRebalance",
	}
	objectMetadata = []string{
		"name", "namespace", "labels", "annotations", "generateName", "uid", "resourceVersion", "generation",
		"creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds", "finalizers", "ownerReferences",
		"managedFields", "selfLink",
	}
)

func (p *parser) strimzi(n *node, kind, apiVersion string) {
	version, ok := strings.CutPrefix(apiVersion, strimziGroup)
	switch {
	case !slices.Contains(strimziKinds, kind): // to skip a misspelt topic would let --prune delete it
		p.fail(n.get("kind").at, "unknown Strimzi kind %q; %s", kind, suggest(kind, strimziKinds))
		return
	case kind != "KafkaTopic" && kind != "KafkaUser":
		p.skip(n, kind)
		return
	case !ok || !slices.Contains(strimziVersions, version):
		p.fail(n.at, "%s needs apiVersion %sv1 or v1beta2, not %q", kind, strimziGroup, apiVersion)
		return
	}
	p.fields(n, kind, "apiVersion", "kind", "metadata", "spec", "status")
	metadata := p.required(n, "metadata", "a "+kind)
	p.fields(metadata, "metadata", objectMetadata...)
	if p.required(metadata, "name", "metadata") == nil || !p.selected(metadata) {
		return
	}
	p.resources++
	if kind == "KafkaTopic" {
		p.kafkaTopic(n)
	} else {
		p.kafkaUser(n)
	}
}

// selected reports whether a resource belongs to the Strimzi cluster that is applied.
func (p *parser) selected(metadata *node) bool {
	label := metadata.get("labels").get("strimzi.io/cluster")
	switch {
	case p.StrimziCluster != "":
		if label.str() != p.StrimziCluster {
			p.warn(metadata.at, "skipped %q: its cluster label is %q", metadata.get("name").str(), label.str())
			return false
		}
	case label == nil:
	case p.strimziCluster == nil:
		p.strimziCluster = label
	case p.strimziCluster.text != label.text:
		p.fail(label.at, "the cluster label is %q, but %q at %v; choose one with --strimzi-cluster",
			label.text, p.strimziCluster.text, p.strimziCluster.at)
	}
	return true
}

// unmanaged reports whether an annotation tells the operator to leave a resource alone, and then protects ids.
func (p *parser) unmanaged(n *node, ids ...ID) bool {
	const managed, pause = "strimzi.io/managed", "strimzi.io/pause-reconciliation"
	annotations, why := n.get("metadata").get("annotations"), ""
	if value := annotations.get(managed); value != nil && !p.boolean(value, managed) {
		why = managed + " is false"
	} else if p.boolean(annotations.get(pause), pause) {
		why = pause + " is true"
	} else {
		return false
	}
	p.warn(n.at, "%v is left as it is: %s", ids[0], why)
	for _, id := range ids {
		p.out.Unmanaged[id] = true
	}
	return true
}

func (p *parser) kafkaTopic(n *node) {
	spec := n.get("spec")
	p.fields(spec, "spec", "topicName", "partitions", "replicas", "config")
	name := p.topicName(cmp.Or(spec.get("topicName"), n.get("metadata").get("name")))
	if p.unmanaged(n, ID{KindTopic, name}) {
		return
	}
	p.addTopic(Topic{
		At: n.at, Name: name, Config: p.config(spec.get("config"), KindTopic),
		Partitions:  p.count(spec.get("partitions"), "partitions", 1, math.MaxInt32),
		Replication: p.count(spec.get("replicas"), "replicas", 1, math.MaxInt16),
	})
}

func (p *parser) kafkaUser(n *node) {
	spec, name := n.get("spec"), p.name(n.get("metadata").get("name"), "name")
	p.fields(spec, "spec", "authentication", "authorization", "quotas", "template")
	login := spec.get("authentication")
	p.fields(login, "authentication", "type", "password", "validityDays", "renewalDays")
	method := p.word(p.required(login, "type", "authentication"), "type", "scram-sha-512", "tls", "tls-external")
	if strings.HasPrefix(method, "tls") {
		name = "CN=" + name
	}
	rules, quota := ID{KindACL, "User:" + name}, ID{KindQuota, Entity{User: name}.String()}
	if p.unmanaged(n, ID{KindUser, name}, rules, quota) {
		return
	}
	user, earlier := User{At: n.at, Name: name}, len(p.out.ACLs)
	switch {
	case method == "scram-sha-512":
		user.Mechanisms = []string{SHA512}
		user.Password = p.strimziPassword(n, login.get("password"))
	case login.get("password") != nil:
		p.fail(login.at, "a password needs the type scram-sha-512")
	}
	if method == "tls" {
		p.warn(login.at, "no certificate is issued for %s; keep the existing one, or use 'troupe cert issue'", name)
	}
	if template := spec.get("template"); template != nil {
		p.warn(template.at, "template has no effect: no Kubernetes Secret is written")
	}
	p.out.Implied[rules], p.out.Implied[quota] = true, true
	if limits := spec.get("quotas"); limits != nil {
		p.addQuota(limits.at, Entity{User: name}, limits,
			[]string{"producerByteRate", "consumerByteRate", "requestPercentage", "controllerMutationRate"})
	}
	if authorization := spec.get("authorization"); authorization != nil {
		p.fields(authorization, "authorization", "type", "acls")
		p.word(p.required(authorization, "type", "authorization"), "type", "simple")
		p.out.Declared[rules] = authorization.at
		for _, rule := range list(authorization.get("acls")) {
			p.strimziRule(rule, rules.Name)
		}
	}
	// A user without a password is declared too, so that pruning covers users.
	content := []any{user.content(), bindingSet(p.out.ACLs[earlier:]), spec.get("quotas") != nil}
	first := p.declare(ID{KindUser, name}, n.at, content)
	if !first {
		return
	}
	p.out.KafkaUsers++
	if user.Mechanisms != nil {
		p.out.Users = append(p.out.Users, user)
	}
}

func (p *parser) strimziRule(n *node, principal string) {
	p.fields(n, "an ACL rule", "resource", "operation", "operations", "host", "type")
	resource := p.required(n, "resource", "an ACL rule")
	p.fields(resource, "resource", "type", "name", "patternType")
	rule := protocol.ACL{
		Principal: principal, Host: p.host(n.get("host")), Permission: protocol.ACLAllow, Pattern: protocol.ACLLiteral,
	}
	if p.word(n.get("type"), "type", "allow", "deny") == "deny" {
		rule.Permission = protocol.ACLDeny
	}
	rule.Resource = map[string]protocol.ACLResource{
		"topic": protocol.ACLTopic, "group": protocol.ACLGroup, "cluster": protocol.ACLCluster,
		"transactionalId": protocol.ACLTransaction,
	}[p.word(p.required(resource, "type", "resource"), "type", "topic", "group", "cluster", "transactionalId")]
	rule.Name = protocol.ACLClusterName
	if rule.Resource != protocol.ACLCluster {
		rule.Name = p.requiredName(resource, "name", "resource")
		if p.word(resource.get("patternType"), "patternType", "literal", "prefix") == "prefix" {
			rule.Pattern = protocol.ACLPrefixed
		}
	}
	if strings.Contains(rule.Name, "*") && (rule.Name != "*" || rule.Pattern == protocol.ACLPrefixed) {
		p.warn(resource.at, "the * in %q is not a wildcard here; use patternType: prefix without it, or a literal *",
			rule.Name)
	}
	old, current := list(n.get("operation")), list(n.get("operations"))
	if (len(old) == 0) == (len(current) == 0) {
		p.fail(n.at, "an ACL rule needs either operations or operation")
	}
	p.addRules(n.at, []protocol.ACL{rule}, slices.Concat(old, current))
}

// strimziPassword resolves a secretKeyRef. Without one, Strimzi generates a password and stores it in a Secret with
// the user's name, so that Secret is used if it is there.
func (p *parser) strimziPassword(user, password *node) Value {
	metadata := user.get("metadata")
	v, name, key := Value{At: user.at, Secret: true, Optional: true}, metadata.get("name").str(), "password"
	if password != nil {
		ref := password.get("valueFrom").get("secretKeyRef")
		if ref == nil {
			p.fail(password.at, "password must be valueFrom.secretKeyRef; secrets are never written inline")
			return v
		}
		p.fields(password, "password", "valueFrom")
		p.fields(ref, "secretKeyRef", "name", "key", "optional")
		name, key = p.requiredName(ref, "name", "secretKeyRef"), p.requiredName(ref, "key", "secretKeyRef")
		v.At, v.Optional = ref.at, p.boolean(ref.get("optional"), "optional")
	}
	p.usedSecrets[name] = true
	namespace := metadata.get("namespace").str()
	found := slices.DeleteFunc(slices.Clone(p.secrets[name]), func(secret *node) bool {
		own := secret.get("metadata").get("namespace").str()
		return own != "" && namespace != "" && own != namespace
	})
	switch {
	case len(found) > 0:
		v.Text, v.Missing = p.secretKey(found[0], name, key)
		for _, other := range found[1:] {
			text, _ := p.secretKey(other, name, key)
			if text != v.Text {
				p.fail(other.at, "Secret %s is declared twice with different content, first at %v", name, found[0].at)
			}
		}
	case p.SecretsDir != "" && filepath.IsLocal(name) && filepath.IsLocal(key):
		v.Text, v.Missing = p.secretFile(filepath.Join(p.SecretsDir, name, key))
	default:
		v.Missing = "there is no Secret " + name + " with the key " + key + "; add it with -f, or use --secrets-dir"
	}
	p.out.Secrets = append(p.out.Secrets, v)
	return v
}

// secretKey returns a value of a Secret document, or why there is none.
func (p *parser) secretKey(secret *node, name, key string) (text, missing string) {
	clear, encoded := secret.get("stringData").get(key), secret.get("data").get(key)
	n := cmp.Or(clear, encoded)
	if text = n.str(); text == "" || n.kind != yaml.ScalarNode {
		return "", "Secret " + name + " has no value for the key " + key
	}
	if strings.HasPrefix(text, "ENC[") {
		return "", "Secret " + name + " is encrypted; decrypt it first"
	}
	if clear == nil {
		data, err := base64.StdEncoding.DecodeString(text)
		if text = string(data); err != nil || text == "" {
			return "", "the key " + key + " in the data of Secret " + name + " is not base64; clear text is stringData"
		}
	}
	if strings.HasSuffix(text, "\n") {
		p.warn(n.at, "the password in Secret %s ends with a line break, which is part of it", name)
	}
	return text, ""
}
