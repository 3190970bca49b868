package link

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
)

// Records in any topic can refer to schemas by ID. So a move of some topics depends on the registry's topic, and only
// one cluster may assign IDs.
const (
	// SchemasTopic is the log of a schema registry.
	SchemasTopic = "_schemas"
	// schemasReadOnly is a topic setting that keeps troupe's registry from writing.
	schemasReadOnly = "schema.registry.read.only"
)

// schemas returns the registry's topic if it does not move, but the moving topics may depend on it.
func (c *cutover) schemas(v *view) *pair {
	p := v.pairs[SchemasTopic]
	if p == nil || p.source == nil || p.remote != p.name || p.relation == excluded || c.scope.hasTopic(p.name) {
		return nil
	}
	return p
}

func schemasMissing(why string) Item {
	return item(KindTopic, SchemasTopic).with(Failed, "records may refer to its schemas, but %s", why)
}

// dependOnSchemas requires that the target has the source's schemas.
func (c *cutover) dependOnSchemas(v *view) Items {
	c.needed = nil
	switch p := c.schemas(v); {
	case p == nil:
	case p.relation == following:
		c.out.Mirrored, c.needed = collect.Union(c.out.Mirrored, []string{p.name}), []string{p.name}
	case p.serves() && p.target != nil:
		c.needed = []string{p.name} // for later writes to the source
	default:
		return Items{schemasMissing("the target has no current copy of it")}
	}
	return nil
}

// newSchemas reports schemas that the target has registered, if their topic does not return.
func (r *rollback) newSchemas(ctx context.Context, v *view, candidates map[string]*clusterapi.Topic) Items {
	t := candidates[SchemasTopic]
	if t == nil || len(r.topics) == 0 || slices.Contains(r.topics, SchemasTopic) {
		return nil
	}
	var transfer Transfer
	if p := v.pairs[SchemasTopic]; p != nil {
		transfer = p.transfer
	}
	b := r.target.Bounds(ctx, []*clusterapi.Topic{t})[Partition{Topic: SchemasTopic, Partition: 0}]
	if b.Err == nil && b.End <= transfer.end(0) {
		return nil
	}
	return Items{schemasMissing("it has changed on the target and would stay there; add it to --topics")}
}

// closeRegistry plans to keep the target's registry from assigning IDs while a producer copies the source's.
func closeRegistry(p *pair, target clusterapi.Settings, plan settingsPlan, refusal func(clusterapi.Setting) error,
) settingsPlan {
	s := clusterapi.Setting{Key: schemasReadOnly, Value: "true", Origin: kmsg.ConfigSourceDynamicTopicConfig}
	has, known := target.Find(s.Key)
	if p.remote != SchemasTopic || !known || has.Value == s.Value {
		return plan
	}
	if err := refusal(s); err != nil {
		plan.settled = append(plan.settled, item(KindSetting, p.name+"/"+s.Key).with(LeftOut,
			"register no schemas on the target before the promotion: %v", err))
	} else {
		plan.changes[s.Key] = &s.Value
	}
	return plan
}

// openRegistry undoes closeRegistry.
func openRegistry(ctx context.Context, c *clusterapi.Cluster) error {
	t := &clusterapi.Topic{}
	if err := c.Describe(ctx, map[string]*clusterapi.Topic{SchemasTopic: t}, schemasReadOnly); err != nil {
		return err
	}
	if t.Settings.Value(schemasReadOnly) == "true" {
		changes := map[string]map[string]*string{SchemasTopic: {schemasReadOnly: nil}}
		return c.AlterConfigs(ctx, kmsg.ConfigResourceTypeTopic, changes, false)[SchemasTopic]
	}
	if errors.Is(t.Err, kerr.UnknownTopicOrPartition) {
		return nil
	}
	return t.Err
}
