package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/transport/internal/tagged"
)

// Refusals is what brokers refuse although the metadata shows no problem.
type Refusals struct {
	// Writes has, by the operating system's error, the partitions whose leader's last write has failed in the last
	// 30 s. Apache Kafka reports none.
	Writes map[string][]TopicPartition
	// Logins describes the listeners that no client can use: a SASL mechanism lacks keys, or a certificate expired.
	Logins []string
	// IgnoredGroups describes the OAuth listeners on which DENY rules of groups have no effect.
	IgnoredGroups []string
}

// Refusals asks every broker. Those that are down need not respond.
func (c *Client) Refusals(ctx context.Context, down ...int32) (out Refusals, _ error) {
	list := c.describeBrokersHedged(ctx)
	if list.err != nil {
		return out, list.err
	}
	var request kmsg.Tags
	tagged.RefusalsRequest.Set(&request, struct{}{})
	responses, missing := c.probeBrokers(ctx, list, request)
	out.Writes = map[string][]TopicPartition{}
	var errs []error
	for node, tags := range responses {
		refusals, err := tagged.RefusalsResponse.Get(tags)
		errs = append(errs, err)
		if refusals != nil {
			for _, r := range *refusals {
				out.Writes[r.Reason] = append(out.Writes[r.Reason], TopicPartition{r.Topic, r.Partition})
			}
		}
		logins, err := tagged.BrokenLoginsResponse.Get(tags)
		errs = append(errs, err)
		if logins != nil {
			for _, text := range *logins {
				out.Logins = append(out.Logins, fmt.Sprintf("node %d: %s", node, text))
			}
		}
		listeners, err := tagged.IgnoredGroupsResponse.Get(tags)
		errs = append(errs, err)
		if listeners != nil {
			for _, name := range *listeners {
				out.IgnoredGroups = append(out.IgnoredGroups, fmt.Sprintf(
					"node %d: listener %s reads no groups from tokens, so DENY rules of groups do not apply", node,
					name))
			}
		}
	}
	slices.Sort(out.IgnoredGroups)
	slices.Sort(out.Logins)
	for _, n := range missing {
		if !slices.Contains(down, n.ID) {
			errs = append(errs, fmt.Errorf("node %d: %s", n.ID, n.Error))
		}
	}
	return out, errors.Join(errs...)
}
