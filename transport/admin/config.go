package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// Resource names what settings belong to.
type Resource struct {
	Topic   string // or
	Group   string // or
	Broker  int32  // or
	Cluster bool
}

const ResourceUsage = "topic/NAME, group/NAME, broker/ID or cluster"

// ParseResource reads topic/NAME, group/NAME, broker/ID or cluster.
func ParseResource(text string) (Resource, error) {
	kind, name, _ := strings.Cut(text, "/")
	switch {
	case text == "cluster":
		return Resource{Cluster: true}, nil
	case kind == "topic" && name != "":
		return Resource{Topic: name}, nil
	case kind == "group" && name != "":
		return Resource{Group: name}, nil
	case kind == "broker":
		if id, err := strconv.ParseInt(name, 10, 32); err == nil && id >= 0 {
			return Resource{Broker: int32(id)}, nil
		}
	}
	return Resource{}, problem.Usage(resourceMeant(text), "%q is not a configurable resource", text)
}

// resourceMeant is the resource that might have been meant, or those there are.
func resourceMeant(text string) string {
	kind, name, slash := strings.Cut(text, "/")
	kind = strings.TrimSuffix(strings.ToLower(kind), "s")
	switch {
	case kind == "user":
		return "'troupe user list'; users have no settings"
	case kind == "cluster", kind == "broker" && (name == "" || strings.Trim(name, "<>") == "default"), kind == "default":
		return "cluster, for the defaults of all brokers"
	case slash && name != "" && slices.Contains([]string{"topic", "group"}, kind):
		return kind + "/" + name
	case slash && kind == "broker" && name != "":
		if _, err := strconv.ParseUint(name, 10, 31); err == nil {
			return "broker/" + name
		}
	case !slash && text != "":
		return "topic/" + text + " or group/" + text + ", if that is one; else " + ResourceUsage
	}
	return ResourceUsage
}

// reachable checks that the broker that r names, if it is one, is there: the client library only says that it does not know it.
func (r Resource) reachable(ctx context.Context, c *Client) error {
	if r.Cluster || r.Topic != "" || r.Group != "" {
		return nil
	}
	brokers, err := c.Admin.ListBrokers(ctx)
	if err != nil || slices.Contains(brokers.NodeIDs(), r.Broker) {
		return err
	}
	return &problem.Error{What: fmt.Sprintf("no broker %d", r.Broker), Next: fmt.Sprintf("one of the brokers %s, or cluster for all of them", display.List(brokers.NodeIDs())), Kind: problem.NotFound}
}

// ResourceConfigs is what config describe prints of one resource.
type ResourceConfigs struct {
	Resource string    `json:"resource"`
	Configs  []Setting `json:"configs"`
}

type ResourceList []ResourceConfigs

// DescribeConfigs returns the settings of resources, which ParseResource reads. all includes defaults.
func (c *Client) DescribeConfigs(ctx context.Context, resources []string, all bool) (ResourceList, error) {
	var out ResourceList
	for _, arg := range resources {
		r, err := ParseResource(arg)
		if err != nil {
			return nil, err
		}
		if err := r.reachable(ctx, c); err != nil {
			return out, err
		}
		got, err := r.describe(ctx, c)
		if err != nil {
			return out, fmt.Errorf("%s: %w", arg, problem.ShardError(err))
		}
		out = append(out, ResourceConfigs{arg, configRows(got.Configs, all)})
	}
	return out, nil
}

func (r Resource) describe(ctx context.Context, c *Client) (kadm.ResourceConfig, error) {
	var got kadm.ResourceConfigs
	var err error
	switch {
	case r.Topic != "":
		got, err = c.Admin.DescribeTopicConfigs(ctx, r.Topic)
	case r.Group != "":
		got, err = describeGroupConfigs(ctx, c, r.Group)
	case r.Cluster:
		got, err = c.Admin.DescribeBrokerConfigs(ctx)
	default:
		got, err = c.Admin.DescribeBrokerConfigs(ctx, r.Broker)
	}
	if err != nil {
		return kadm.ResourceConfig{}, err
	}
	if len(got) == 0 {
		return kadm.ResourceConfig{}, errors.New("the broker sent an empty response")
	}
	return got[0], got[0].Err
}

// AlterConfigs changes the settings of a resource, which ParseResource reads. dry only validates.
func (c *Client) AlterConfigs(ctx context.Context, name string, configs []kadm.AlterConfig, dry bool,
) (Changes, error) {
	r, err := ParseResource(name)
	if err != nil {
		return nil, err
	}
	if err := r.reachable(ctx, c); err != nil {
		return nil, err
	}
	got, err := r.alter(ctx, c, configs, dry)
	if err == nil && len(got) > 0 {
		if err = got[0].Err; err != nil && got[0].ErrMessage != "" {
			err = &problem.BrokerError{Code: err, Message: got[0].ErrMessage}
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, problem.ShardError(err))
	}
	row := Change{Name: name, Done: "altered: " + describeAlterations(configs), DryRun: dry}
	if dry {
		kind, id := r.inRequests()
		row.Risk, row.Deletes = c.risks(ctx, kind, id, configs)
	}
	return Changes{row}, nil
}

// inRequests returns the type and the name of the resource in the Kafka protocol.
func (r Resource) inRequests() (kmsg.ConfigResourceType, string) {
	switch {
	case r.Topic != "":
		return kmsg.ConfigResourceTypeTopic, r.Topic
	case r.Group != "":
		return kmsg.ConfigResourceTypeGroupConfig, r.Group
	case r.Cluster:
		return kmsg.ConfigResourceTypeBroker, ""
	}
	return kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(r.Broker))
}

func (r Resource) alter(ctx context.Context, c *Client, configs []kadm.AlterConfig, dry bool) (kadm.AlterConfigsResponses, error) {
	topics, brokers := c.Admin.AlterTopicConfigs, c.Admin.AlterBrokerConfigs
	if dry {
		topics, brokers = c.Admin.ValidateAlterTopicConfigs, c.Admin.ValidateAlterBrokerConfigs
	}
	switch {
	case r.Topic != "":
		return topics(ctx, configs, r.Topic)
	case r.Group != "":
		return alterGroupConfigs(ctx, c, configs, dry, r.Group)
	case r.Cluster:
		return brokers(ctx, configs)
	}
	return brokers(ctx, configs, r.Broker)
}
