package admin

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/cluster/condition"
	"github.com/troupe-broker/troupe/transport/internal/tagged"
)

// ConditionReport is what the brokers detect by themselves.
type ConditionReport struct {
	// Found has a condition once, even if several brokers report it.
	Found []condition.Found
	// Unstable are the partitions in which an open transaction holds the last stable offset.
	Unstable []Selection
	// Checked counts the brokers that have reported. Apache Kafka does not.
	Checked int
	Missing []MissingNode
}

// DescribeConditions asks every broker for the conditions that it detects by itself.
func (c *Client) DescribeConditions(ctx context.Context) (out ConditionReport, _ error) {
	list := c.describeBrokersHedged(ctx)
	if list.err != nil {
		return out, list.err
	}
	var request kmsg.Tags
	tagged.ConditionsRequest.Set(&request, struct{}{})
	responses, missing := c.probeBrokers(ctx, list, request)
	out.Missing = missing
	seen := map[[3]string]bool{}
	for _, node := range slices.Sorted(maps.Keys(responses)) {
		result, err := tagged.ConditionsResponse.Get(responses[node])
		if err != nil {
			out.Missing = append(out.Missing, MissingNode{node, err.Error()})
		}
		if result == nil {
			continue
		}
		out.Checked++
		for _, f := range result.Found {
			key := [3]string{f.Condition, f.Subject.String(), f.Detail}
			if !seen[key] {
				seen[key] = true
				out.Found = append(out.Found, f)
			}
		}
		for topic, partitions := range result.Unstable {
			out.Unstable = append(out.Unstable, Selection{topic, partitions})
		}
	}
	return out, nil
}
