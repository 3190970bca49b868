package task

import (
	"context"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
)

// copiesOf returns connect.SourceTask.Copies, which takes the topics before the connector's transforms.
func copiesOf(s Spec) func(context.Context, []string) (map[string]connect.Copy, error) {
	if s.Copies == nil || s.overrides("producer").Text("bootstrap.servers") != "" { // its topics are elsewhere
		return nil
	}
	return func(ctx context.Context, topics []string) (map[string]connect.Copy, error) {
		steps, err := stepsOf(&s)
		if err != nil {
			return nil, err
		}
		unchanged := !slices.ContainsFunc(steps, step.changesRows)
		dropsDeletes := slices.ContainsFunc(steps, step.dropsDeletes)
		byTarget := map[string][]string{}
		for _, topic := range topics {
			target, err := route(steps, topic)
			if err != nil {
				return nil, err
			}
			byTarget[target] = append(byTarget[target], topic)
		}
		found, err := s.Copies(ctx, slices.Collect(maps.Keys(byTarget)))
		copies := map[string]connect.Copy{}
		for target, c := range found {
			c.Unchanged, c.Alone = unchanged, len(byTarget[target]) == 1
			c.DropsDeletes = dropsDeletes
			for _, topic := range byTarget[target] {
				copies[topic] = c
			}
		}
		return copies, err
	}
}
