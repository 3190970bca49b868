package plan

import (
	"github.com/troupe-broker/troupe/actors/configrules"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/manifest"
)

// State is what a cluster, its registry and its Connect workers have. Kinds that a plan does not need are left out.
type State struct {
	// Level is troupe's feature level, and 0 for any other Kafka.
	Level  int16
	Caller Caller
	// SuperUsers holds principals. It is nil if the brokers do not show them, as Apache Kafka's do not.
	SuperUsers map[string]bool
	// Open says that resources without ACLs are, or may be, open to everyone.
	Open bool
	// Reserved are the topics that the brokers' settings name. It is nil if those may not be read.
	Reserved map[string]bool
	// TiersNewTopics says that the brokers set remote.storage.enable themselves, or may do so.
	TiersNewTopics bool
	// Inherited has the values that the resources in Settings have without their own, as far as they are known.
	Inherited map[manifest.ID]configrules.Values

	Topics     map[string]Topic
	Settings   map[manifest.ID]Config
	ACLs       []protocol.ACL
	Quotas     map[manifest.Entity]map[string]float64
	Users      map[string]map[string]Credential // by name and mechanism
	Subjects   map[string]Subject               // the empty name is the registry
	Connectors map[string]Connector
}

// Caller is the client that applies the plan.
type Caller struct {
	// Principal is empty if only the brokers know it, as with a certificate or a token.
	Principal string
	// Mechanism is its SASL mechanism, if any.
	Mechanism string
	// MayHaveGroups says that ACLs of Group: principals may apply to it.
	MayHaveGroups bool
}

// Config holds settings by key.
type Config map[string]Setting

// Setting is a value that a resource has.
type Setting struct {
	// Value is what the server returned. It holds connect.Hidden where the server keeps a secret.
	Value string
	Type  config.Type // 0 if unknown
	// Secret says that Value must not be shown.
	Secret bool
}

// Topic is an existing topic.
type Topic struct {
	Internal    bool
	Partitions  int
	Replication int // that reassignments in progress lead to; 0 if partitions differ
	// Moving says that a reassignment is in progress. If it changes the replication factor, Before is the old one.
	Moving bool
	Before int
	// Config has the topic's own settings. It is nil if they were not read.
	Config Config
	// Inherited has the values that apply without the topic's own, as far as they are known.
	Inherited configrules.Values
}

// Credential is a user's credential for one mechanism.
type Credential struct {
	Iterations int
	// Differs says that the broker refused the declared password.
	Differs bool
	// Unchecked says why the declared password could not be tried.
	Unchecked string
}

// Subject is a subject that has versions or a compatibility level.
type Subject struct {
	Compatibility string // its own
	Latest        int    // 0 without versions
	// Found has, for each declared version, the registry's number of it, or 0.
	Found []int
	// Text is the latest schema. It is read only if a declared version is not found.
	Text string

	// The rest is read only for pruning and exporting.
	Versions    []manifest.VersionDocument
	Uses        []string // the subjects that the versions refer to
	HasContract bool     // a version has metadata or rules
}

// Connector is an existing connector.
type Connector struct {
	Config Config // without name
	State  string // in lower case
}
