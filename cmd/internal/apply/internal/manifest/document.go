package manifest

import (
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Document is a resource as it is exported. Parse reads its JSON and YAML forms.
type Document struct {
	Kind          Kind               `json:"kind" doc:"says which of the other fields are there"`
	Name          string             `json:"name,omitempty"`
	Broker        *int               `json:"broker,omitempty"`
	Subject       string             `json:"subject,omitempty"`
	Principal     string             `json:"principal,omitempty"`
	User          string             `json:"user,omitempty"`
	Client        string             `json:"client,omitempty"`
	IP            string             `json:"ip,omitempty"`
	Partitions    int                `json:"partitions,omitempty"`
	Replication   int                `json:"replication,omitempty"`
	State         string             `json:"state,omitempty"`
	Config        map[string]any     `json:"config,omitempty" doc:"a secret is a reference like that of password"`
	Limits        map[string]float64 `json:"limits,omitempty"`
	Password      *Variable          `json:"password,omitempty"`
	Mechanisms    []string           `json:"mechanisms,omitempty"`
	Iterations    int                `json:"iterations,omitempty"`
	Members       []string           `json:"members,omitempty"`
	Rules         []Rule             `json:"rules,omitempty"`
	Compatibility string             `json:"compatibility,omitempty"`
	Versions      []VersionDocument  `json:"versions,omitempty"`
}

// Variable stands for a secret in a Document.
type Variable struct {
	Env      string `json:"env"`
	Optional bool   `json:"optional" doc:"an existing secret stays if the variable is not set"`
}

// VersionDocument is a version of a subject in a Document.
type VersionDocument struct {
	Version    int                 `json:"version"`
	Type       string              `json:"type"`
	References []ReferenceDocument `json:"references,omitempty"`
	Schema     string              `json:"schema"`
}

// ReferenceDocument is a reference of a VersionDocument.
type ReferenceDocument struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

// Rule is the bindings of a principal that differ only in their operation.
type Rule struct {
	Topic       string   `json:"topic,omitempty"`
	Group       string   `json:"group,omitempty"`
	Transaction string   `json:"transaction,omitempty"`
	Subject     string   `json:"subject,omitempty"`
	Token       string   `json:"token,omitempty"`
	User        string   `json:"user,omitempty"`
	Cluster     bool     `json:"cluster,omitempty"`
	Pattern     string   `json:"pattern,omitempty"`
	Host        string   `json:"host,omitempty"`
	Allow       []string `json:"allow,omitempty"`
	Deny        []string `json:"deny,omitempty"`
}

// Rules returns the rules for the bindings of one principal, in their order.
func Rules(bindings []protocol.ACL) (out []Rule) {
	index := map[protocol.ACL]int{}
	for _, a := range bindings {
		operation := strings.ToLower(a.Operation.String())
		a.Operation = 0
		i, ok := index[a]
		if !ok {
			i, index[a], out = len(out), len(out), append(out, ruleOf(a))
		}
		if a.Permission == protocol.ACLDeny {
			out[i].Deny = append(out[i].Deny, operation)
		} else {
			out[i].Allow = append(out[i].Allow, operation)
		}
	}
	return out
}

func ruleOf(a protocol.ACL) (r Rule) {
	if a.Host != "*" {
		r.Host = a.Host
	}
	prefixed := a.Pattern == protocol.ACLPrefixed
	r.Cluster = a.Resource == protocol.ACLCluster
	if r.Cluster && prefixed {
		r.Pattern = "prefixed"
	}
	fields := []*string{&r.Subject, &r.Topic, &r.Group, &r.Transaction, &r.Token, &r.User} // as resourceFields
	for i, f := range resourceFields {
		name, ok := strings.CutPrefix(a.Name, f.prefix)
		if f.resource != a.Resource || !ok || name == "" && !prefixed {
			continue
		}
		if prefixed {
			name += "*"
		} else if strings.HasSuffix(name, "*") && a.Name != "*" {
			r.Pattern = "literal"
		}
		*fields[i] = name
		break
	}
	return r
}
