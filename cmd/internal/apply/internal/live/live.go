// Package live reads the state of a cluster, its schema registry and its Connect workers, and validates and carries
// out the changes of a plan. It uses only the APIs that Apache Kafka and Confluent's registry have too.
package live

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/actors/configrules"
	"github.com/troupe-broker/troupe/actors/connect/rest"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/manifest"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/plan"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/connectors"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// Cluster is the connections of one run. Those that the run's kinds do not need may be missing.
type Cluster struct {
	Kafka    *admin.Client
	Registry *sr.Client
	Worker   connectors.Worker
	Caller   plan.Caller
	Throttle int64 // of reassignments, in bytes a second
	Warn     func(message string)

	brokers    []int32
	operations int32                      // that the caller may do on the cluster, as a bit field
	versions   map[string][]int           // the registry's numbers of the declared versions, by subject
	spelling   map[manifest.Entity]string // IP addresses as the brokers have them
	plugins    map[string][]rest.Setting  // by connector class
}

// Query says what to read.
type Query struct {
	// Want has the resources that are read in any case. Its passwords are tried.
	Want *manifest.Manifest
	// All are the kinds of which all resources that InScope accepts are read.
	All     map[manifest.Kind]bool
	InScope func(names ...string) bool
}

// Needs reports whether one of the kinds is read.
func (q Query) Needs(kinds ...manifest.Kind) bool {
	for id := range q.Want.Implied {
		if slices.Contains(kinds, id.Kind) {
			return true
		}
	}
	return slices.ContainsFunc(kinds, func(kind manifest.Kind) bool {
		return q.All[kind] || q.Want.Count(kind) > 0 || kind == manifest.KindTopic && len(q.Want.Topics) > 0
	})
}

// KafkaKinds are the kinds that brokers store.
var KafkaKinds = []manifest.Kind{
	manifest.KindCluster, manifest.KindBroker, manifest.KindTopic, manifest.KindGroup, manifest.KindQuota,
	manifest.KindUser, manifest.KindRole, manifest.KindACL,
}

// Read returns the state. What the caller may not see of a declared resource is an error, never absent.
func (c *Cluster) Read(ctx context.Context, q Query) (*plan.State, error) {
	s := &plan.State{
		Caller: c.Caller, Settings: map[manifest.ID]plan.Config{}, Inherited: map[manifest.ID]configrules.Values{},
	}
	for _, part := range []struct {
		what  string
		kinds []manifest.Kind
		read  func(context.Context, Query, *plan.State) error
	}{
		{"the cluster", KafkaKinds, c.readCluster},
		{"topics", []manifest.Kind{manifest.KindTopic}, c.readTopics},
		{"settings", []manifest.Kind{manifest.KindCluster, manifest.KindBroker, manifest.KindGroup}, c.readSettings},
		{"ACLs", []manifest.Kind{manifest.KindACL, manifest.KindRole}, c.readACLs},
		{"quotas", []manifest.Kind{manifest.KindQuota}, c.readQuotas},
		{"users", []manifest.Kind{manifest.KindUser}, c.readUsers},
		{"schemas", []manifest.Kind{manifest.KindSchema, manifest.KindRegistry}, c.readSubjects},
		{"connectors", []manifest.Kind{manifest.KindConnector}, c.readConnectors},
	} {
		if !q.Needs(part.kinds...) {
			continue
		}
		if err := part.read(ctx, q, s); err != nil {
			var all []error
			for _, one := range problem.Split(err) {
				if !errors.As(one, new(located)) {
					one = about(manifest.Pos{}, "cannot read "+part.what, one)
				}
				all = append(all, one)
			}
			return nil, errors.Join(all...)
		}
	}
	return s, nil
}

// located is an error that says which resource it is about.
type located struct{ error }

func (l located) Unwrap() error { return l.error }

// about puts a place and a subject before an error, and keeps its kind and hint.
func about(at manifest.Pos, subject any, err error) error {
	if err == nil || errors.As(err, new(located)) {
		return err
	}
	p := *problem.Explain(err)
	p.What, p.Cause = at.Sprintf("%v: %s", subject, p.What), err
	return located{&p}
}

// request sends a request within the timeout.
func request[R kmsg.Response](ctx context.Context, c *Cluster, req kmsg.Request) (none R, _ error) {
	ctx, cancel := c.Kafka.WithTimeout(ctx)
	defer cancel()
	resp, err := c.Kafka.Request(ctx, req)
	if err != nil {
		return none, c.Kafka.Explain(err)
	}
	return resp.(R), nil
}

func brokerError(code int16, message *string) error {
	return withMessage(kerr.ErrorForCode(code), display.OrEmpty(message))
}

func withMessage(err error, message string) error {
	if err != nil && message != "" {
		return &problem.BrokerError{Code: err, Message: message}
	}
	return err
}

func denied(err error) bool { return err != nil && problem.Explain(err).Kind == problem.Auth }

func (c *Cluster) readCluster(ctx context.Context, q Query, s *plan.State) error {
	versions := kmsg.NewPtrApiVersionsRequest()
	versions.ClientSoftwareName, versions.ClientSoftwareVersion = "troupe", c.Kafka.Config().Version
	features, err := request[*kmsg.ApiVersionsResponse](ctx, c, versions)
	if err != nil {
		return err
	}
	for _, f := range features.FinalizedFeatures {
		if f.Name == image.LevelFeature {
			s.Level = f.MaxVersionLevel
		}
	}
	describe := kmsg.NewPtrDescribeClusterRequest()
	describe.IncludeClusterAuthorizedOperations = true
	cluster, err := request[*kmsg.DescribeClusterResponse](ctx, c, describe)
	if err == nil {
		err = brokerError(cluster.ErrorCode, cluster.ErrorMessage)
	}
	if err != nil {
		return err
	}
	c.brokers, c.operations = nil, cluster.ClusterAuthorizedOperations
	for _, b := range cluster.Brokers {
		c.brokers = append(c.brokers, b.NodeID)
	}
	slices.Sort(c.brokers)
	guarded := q.All[manifest.KindTopic] || q.Needs(manifest.KindACL, manifest.KindRole, manifest.KindUser)
	if len(c.brokers) == 0 || !guarded {
		return nil
	}
	return c.readPolicy(ctx, s)
}

func (c *Cluster) anyBroker() manifest.ID {
	return manifest.ID{Kind: manifest.KindBroker, Name: strconv.Itoa(int(c.brokers[0]))}
}

// readPolicy takes from one broker's settings who is a super user, and which topics the brokers use.
func (c *Cluster) readPolicy(ctx context.Context, s *plan.State) error {
	described, err := c.describe(ctx, []manifest.ID{c.anyBroker()})
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(described[0].ErrorCode); denied(err) {
		s.Open = true
		if s.Level == 0 {
			s.Reserved = map[string]bool{} // Kafka's settings name no topics
		}
		return nil
	} else if err != nil {
		return err
	}
	s.Reserved = map[string]bool{}
	if s.Level > 0 {
		s.SuperUsers = map[string]bool{}
	}
	hiddenTopic := false
	for _, e := range described[0].Configs {
		switch value := strings.TrimSpace(*cmp.Or(e.Value, new(string))); {
		case e.Name == "allow.everyone.if.no.acl.found":
			s.Open = e.IsSensitive || strings.EqualFold(value, "true") // Kafka shows only that it is set
		case e.IsSensitive && e.Source == kmsg.ConfigSourceStaticBrokerConfig: // as from a config provider
			hiddenTopic = hiddenTopic || strings.HasSuffix(e.Name, ".topic")
			if e.Name == "super.users" {
				s.SuperUsers = nil
			}
		case value == "":
		case e.Name == "super.users":
			s.SuperUsers = map[string]bool{}
			for user := range strings.SplitSeq(value, ";") {
				if user = strings.TrimSpace(user); user != "" {
					s.SuperUsers[user] = true
				}
			}
		case strings.HasSuffix(e.Name, ".topic"):
			s.Reserved[value] = true
		}
	}
	if hiddenTopic && s.Level > 0 {
		s.Reserved = nil
	}
	return nil
}

// mayAlterCluster stands in for validation of ACLs, credentials and reassignments, whose requests have none.
func (c *Cluster) mayAlterCluster() error {
	if c.operations == math.MinInt32 || c.operations&(1<<kmsg.ACLOperationAlter) != 0 {
		return nil
	}
	return &problem.BrokerError{
		Code: kerr.ClusterAuthorizationFailed, Message: "this change needs ALTER on the cluster",
	}
}
