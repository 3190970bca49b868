package admin

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// DescribeResources returns the settings of resources with their synonyms, in the order of the names. Each resource
// has its own error code.
func (c *Client) DescribeResources(ctx context.Context, kind kmsg.ConfigResourceType, names ...string,
) ([]kmsg.DescribeConfigsResponseResource, error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.IncludeSynonyms = true
	for _, name := range names {
		resource := kmsg.DescribeConfigsRequestResource{ResourceType: kind, ResourceName: name}
		req.Resources = append(req.Resources, resource)
	}
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return nil, err
	}
	byName := map[string]kmsg.DescribeConfigsResponseResource{}
	for _, r := range resp.Resources {
		byName[r.ResourceName] = r
	}
	var out []kmsg.DescribeConfigsResponseResource
	for _, name := range names {
		r, ok := byName[name]
		if !ok {
			return nil, fmt.Errorf("the broker's response omits the settings of %q", name)
		}
		out = append(out, r)
	}
	return out, nil
}

// ResourceChange is the changes to the settings of one resource. Any operation but kadm.DeleteConfig sets its key.
type ResourceChange struct {
	Kind    kmsg.ConfigResourceType
	Name    string
	Configs []kadm.AlterConfig
}

// AlterResources changes the settings of several resources, each of which can fail alone. dry only validates.
func (c *Client) AlterResources(ctx context.Context, changes []ResourceChange, dry bool,
) (kadm.AlterConfigsResponses, error) {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.ValidateOnly = dry
	for _, change := range changes {
		r := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: change.Kind, ResourceName: change.Name}
		for _, setting := range change.Configs {
			one := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: setting.Name, Value: setting.Value}
			if setting.Op == kadm.DeleteConfig {
				one.Op = kmsg.IncrementalAlterConfigOpDelete
			}
			r.Configs = append(r.Configs, one)
		}
		req.Resources = append(req.Resources, r)
	}
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return nil, err
	}
	var out kadm.AlterConfigsResponses
	for _, r := range resp.Resources {
		out = append(out, kadm.AlterConfigsResponse{
			Name: r.ResourceName, Err: kerr.ErrorForCode(r.ErrorCode), ErrMessage: display.OrEmpty(r.ErrorMessage),
		})
	}
	return out, nil
}

// ListResources names the resources of a kind that may have settings (KIP-1142). Before Kafka 4.1 the error is
// errors.ErrUnsupported.
func (c *Client) ListResources(ctx context.Context, kind kmsg.ConfigResourceType) (names []string, _ error) {
	req := kmsg.NewPtrListConfigResourcesRequest()
	req.ResourceTypes = []int8{int8(kind)}
	resp, err := req.RequestWith(ctx, c)
	switch {
	case err != nil && !problem.IsUnsupported(err):
		return nil, err
	case err != nil || resp.Version == 0: // that version lists only client metrics
		return nil, errors.ErrUnsupported
	}
	for _, r := range resp.ConfigResources {
		names = append(names, r.Name)
	}
	return names, kerr.ErrorForCode(resp.ErrorCode)
}
