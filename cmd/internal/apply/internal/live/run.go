package live

import (
	"context"
	"errors"
	"reflect"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/env/sleep"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/manifest"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/plan"
)

var errNoResult = errors.New("the broker's response has no result for it")

// partitionsMax is the most new partitions in one request. Kafka refuses more than 10,000 records at once.
const partitionsMax = 1000

// Validate has the servers check all changes without making them, as far as their APIs allow.
func (c *Cluster) Validate(ctx context.Context, want *manifest.Manifest, have *plan.State, changes []plan.Change,
) error {
	var errs []error
	if c.Registry != nil {
		errs = append(errs, c.validateSchemas(ctx, want, have, changes))
	}
	for len(changes) > 0 && ctx.Err() == nil {
		batch := nextBatch(changes)
		for _, err := range c.send(ctx, batch, true) {
			if !errors.Is(err, kerr.ThrottlingQuotaExceeded) { // Apply waits for the quota
				errs = append(errs, err)
			}
		}
		changes = changes[len(batch):]
	}
	return errors.Join(append(errs, ctx.Err())...)
}

// Apply makes changes in their order, and returns the error of each that it tried. It ends with the step in which one
// fails, since later steps rely on earlier ones.
func (c *Cluster) Apply(ctx context.Context, changes []plan.Change) (results []error) {
	failed := false
	for done := 0; done < len(changes) && ctx.Err() == nil; done = len(results) {
		if failed && changes[done].Step != changes[done-1].Step {
			break
		}
		errs := c.sendPatiently(ctx, nextBatch(changes[done:]))
		failed, results = failed || errors.Join(errs...) != nil, append(results, errs...)
	}
	return results
}

// sendPatiently repeats the changes that a controller mutation quota rejects. The broker delays each response.
func (c *Cluster) sendPatiently(ctx context.Context, batch []plan.Change) []error {
	errs := c.send(ctx, batch, false)
	for ctx.Err() == nil {
		var again []plan.Change
		var places []int
		for i, err := range errs {
			if errors.Is(err, kerr.ThrottlingQuotaExceeded) {
				again, places = append(again, batch[i]), append(places, i)
			}
		}
		if len(again) == 0 || !sleep.For(ctx, time.Second) {
			break
		}
		c.Kafka.Config().Info("waiting for the controller mutation quota")
		for i, err := range c.send(ctx, again, false) {
			errs[places[i]] = err
		}
	}
	return errs
}

// nextBatch returns the first changes that fit in one request.
func nextBatch(changes []plan.Change) []plan.Change {
	first, partitions := changes[0], 0
	for i, change := range changes {
		same := change.Step == first.Step && reflect.TypeOf(change.Op) == reflect.TypeOf(first.Op)
		switch op := change.Op.(type) {
		case plan.CreateTopic:
			partitions += op.Partitions
		case plan.AddPartitions:
			partitions += op.Total
		case plan.Replicate:
			same = same && op == first.Op
		case plan.AlterConfig, plan.AlterQuota, plan.CreateACL, plan.DeleteACL, plan.DeleteTopic:
		default:
			same = false
		}
		if i > 0 && (!same || i == batchMax || partitions > partitionsMax) {
			return changes[:i]
		}
	}
	return changes
}

// send returns the error of each change of a batch.
func (c *Cluster) send(ctx context.Context, batch []plan.Change, dry bool) (errs []error) {
	switch first := batch[0]; first.Op.(type) {
	case plan.CreateTopic:
		errs = c.createTopics(ctx, batch, dry)
	case plan.AddPartitions:
		errs = c.addPartitions(ctx, batch, dry)
	case plan.Replicate:
		errs = c.replicate(ctx, batch, dry)
	case plan.DeleteTopic:
		errs = c.deleteTopics(ctx, batch, dry)
	case plan.AlterConfig:
		errs = c.alterConfigs(ctx, batch, dry)
	case plan.CreateACL:
		errs = c.createACLs(ctx, batch, dry)
	case plan.DeleteACL:
		errs = c.deleteACLs(ctx, batch, dry)
	case plan.AlterQuota:
		errs = c.alterQuotas(ctx, batch, dry)
	case plan.SetCredential, plan.DeleteCredential:
		errs = all(batch, c.alterCredentials(ctx, first, dry))
	case plan.PutConnector, plan.DeleteConnector:
		errs = all(batch, c.alterConnector(ctx, first, dry))
	default:
		errs = all(batch, nil)
		if !dry {
			errs[0] = c.alterSubject(ctx, first)
		}
	}
	for i, change := range batch {
		errs[i] = about(change.At, change.ID, errs[i])
	}
	return errs
}

// all gives every change the same result.
func all(changes []plan.Change, err error) []error {
	errs := make([]error, len(changes))
	for i := range errs {
		errs[i] = err
	}
	return errs
}

func byName(changes []plan.Change, results map[string]error) []error {
	errs := all(changes, errNoResult)
	for i, change := range changes {
		if err, ok := results[change.Name]; ok {
			errs[i] = err
		}
	}
	return errs
}
