package migrate

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
)

// service is a product with the Kafka API and state of its own.
type service struct {
	name string // as in link.ServiceOf
	// signs matches a broker's host, the cluster ID, or the client's SASL mechanism or user.
	signs *regexp.Regexp
	rules string // the access rules that the Kafka API does not show
}

var services = []service{{
	name:  "Amazon MSK",
	signs: regexp.MustCompile(`\.kafka(-serverless)?\.[a-z0-9-]+\.(amazonaws\.|api\.aws$)|^AWS_MSK_IAM$`),
	rules: "IAM policies and the SCRAM users in Secrets Manager",
}, {
	name:  "Confluent",
	signs: regexp.MustCompile(`\.confluent\.cloud$|^lkc-[a-z0-9]+$`),
	rules: "role bindings (RBAC) and API keys",
}, {
	name:  "Azure Event Hubs",
	signs: regexp.MustCompile(`\.servicebus\.(windows\.net|usgovcloudapi\.net|chinacloudapi\.cn)$|^\$ConnectionString`),
	rules: "Azure role assignments and shared access policies",
}, {
	name:  "Aiven",
	signs: regexp.MustCompile(`\.aivencloud\.com$`),
	rules: "Aiven ACLs and service users",
}, {
	name:  "Redpanda",
	signs: regexp.MustCompile(`\.redpanda\.com$|^redpanda\.[0-9a-f-]{36}$`),
	rules: "role memberships (RBAC)",
}}

func (s service) owns(topic string) bool { return link.ServiceOf(topic) == s.name }

// serviceGroup returns why a group is left out, or "".
func serviceGroup(name string) string {
	if strings.HasPrefix(name, "amazon.msk.canary.group.") {
		return "internal to Amazon MSK"
	}
	return ""
}

// hiddenRules names the access rules of the source that a migration cannot read.
func (m *Migration) hiddenRules(ctx context.Context) (out link.Items) {
	metadata, err := m.config.Source.Admin.Metadata(ctx)
	if err != nil {
		return unchecked("access rules outside ACLs", err)
	}
	client := m.config.Source.Config()
	signs := []string{m.clusters.Source, client.User}
	if client.SASL != nil {
		signs = append(signs, client.SASL.Name())
	}
	for _, address := range client.Brokers {
		host, _, _ := strings.Cut(address, ":")
		signs = append(signs, host)
	}
	for _, b := range metadata.Brokers {
		signs = append(signs, b.Host)
	}
	topics := metadata.Topics.Names()
	for _, s := range services {
		if slices.ContainsFunc(signs, s.signs.MatchString) || slices.ContainsFunc(topics, s.owns) {
			out = append(out, clusterItem("access rules of "+s.name, link.LeftOut, "%s cannot be read, so they are "+
				"neither copied nor compared; create users and ACLs for them on the target", s.rules)...)
		}
	}
	return out
}

// skipAdvice names the flag for the parts that could not be listed at all, or returns "".
func skipAdvice(differences link.Items) string {
	var parts []string
	for _, kind := range []link.Kind{link.KindACL, link.KindQuota, link.KindUser} {
		part := string(kind) + "s"
		if slices.ContainsFunc(differences, func(i link.Item) bool {
			return i.Kind == kind && strings.Contains(strings.ToLower(i.Reason), "describing "+part)
		}) {
			parts = append(parts, part)
		}
	}
	if len(parts) == 0 {
		return ""
	}
	return "if the source lacks these APIs, as Event Hubs does, give plan and start --skip " +
		strings.Join(parts, ",") + "; otherwise "
}
