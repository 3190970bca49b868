package link

import "regexp"

// serviceTopics omits the topics of hosted connectors, ksqlDB and schema registries, which hold the customer's data.
var serviceTopics = map[string]*regexp.Regexp{
	"Amazon MSK": regexp.MustCompile(`^__amazon_msk_canary(_state)?$`),
	"Confluent": regexp.MustCompile(
		`^(_confluent-(metrics|telemetry-metrics|link-metadata)|_confluent_balancer_.+|__internal_confluent_only_.+)$`),
	"Redpanda": regexp.MustCompile(`^(__?redpanda_e2e_probe|_redpanda\.(audit_log|transform_logs)|__redpanda\..+)$`),
}

// ServiceOf names the managed service that writes to a topic for its own purposes, or returns "". Its customer cannot
// stop those writes. Only the name counts, so that all steps agree, also while the source is down.
func ServiceOf(topic string) string {
	for service, names := range serviceTopics {
		if names.MatchString(topic) {
			return service
		}
	}
	return ""
}

// excludesApplications reports whether an application may stay on the source with its topics.
func (v *view) excludesApplications() bool {
	for _, p := range v.in(excluded) {
		if ServiceOf(p.name) == "" {
			return true
		}
	}
	return false
}
