package live

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	"golang.org/x/sync/errgroup"

	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/manifest"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/plan"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// inFlight is the most logins or HTTP requests at a time.
const inFlight = 4

var mechanisms = map[string]kadm.ScramMechanism{manifest.SHA256: kadm.ScramSha256, manifest.SHA512: kadm.ScramSha512}

func (c *Cluster) readUsers(ctx context.Context, q Query, s *plan.State) error {
	bounded, cancel := c.Kafka.WithTimeout(ctx)
	defer cancel()
	rows, err := c.Kafka.ListUsers(bounded)
	if err != nil {
		return err
	}
	s.Users = map[string]map[string]plan.Credential{}
	for _, r := range rows {
		if s.Users[r.User] == nil {
			s.Users[r.User] = map[string]plan.Credential{}
		}
		s.Users[r.User][r.Mechanism] = plan.Credential{Iterations: int(r.Iterations)}
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(inFlight)
	for _, u := range q.Want.Users {
		if u.Password.Missing == "" {
			group.Go(func() error { return c.tryPassword(ctx, u, s.Users[u.Name]) })
		}
	}
	return group.Wait()
}

// tryPassword authenticates as a user on the caller's listener, since no API returns a credential.
func (c *Cluster) tryPassword(ctx context.Context, u manifest.User, credentials map[string]plan.Credential) error {
	for _, mechanism := range slices.Sorted(maps.Keys(credentials)) {
		if len(u.Mechanisms) > 0 && !slices.Contains(u.Mechanisms, mechanism) {
			continue
		}
		credential, err := credentials[mechanism], error(kerr.IllegalSaslState)
		if c.Caller.Mechanism != "" {
			err = c.authenticate(ctx, u.Name, mechanism, u.Password.Text)
		}
		switch {
		case errors.Is(err, kerr.SaslAuthenticationFailed):
			credential.Differs = true
		case errors.Is(err, kerr.IllegalSaslState), errors.Is(err, kerr.UnsupportedSaslMechanism):
			credential.Unchecked = "this listener does not offer " + mechanism
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil:
			credential.Unchecked = problem.Explain(err).Error()
		}
		credentials[mechanism] = credential
	}
	return nil
}

func (c *Cluster) authenticate(ctx context.Context, user, mechanism, password string) error {
	cfg, auth := c.Kafka.Config(), scram.Auth{User: user, Pass: password}
	cfg.User, cfg.SASL = user, auth.AsSha256Mechanism()
	if mechanism == manifest.SHA512 {
		cfg.SASL = auth.AsSha512Mechanism()
	}
	_, err := cfg.ClientOptions(ctx)
	return err
}

// alterCredentials sends a request for each change, because a request may name a user only once.
func (c *Cluster) alterCredentials(ctx context.Context, change plan.Change, dry bool) error {
	if dry {
		return c.mayAlterCluster()
	}
	var set []kadm.UpsertSCRAM
	var remove []kadm.DeleteSCRAM
	switch op := change.Op.(type) {
	case plan.SetCredential:
		set = append(set, kadm.UpsertSCRAM{
			User: change.Name, Mechanism: mechanisms[op.Mechanism], Iterations: int32(op.Iterations),
			Password: op.Password,
		})
	case plan.DeleteCredential:
		remove = append(remove, kadm.DeleteSCRAM{User: change.Name, Mechanism: mechanisms[op.Mechanism]})
	}
	ctx, cancel := c.Kafka.WithTimeout(ctx)
	defer cancel()
	results, err := c.Kafka.Admin.AlterUserSCRAMs(ctx, remove, set)
	r, ok := results[change.Name]
	switch {
	case err != nil:
		return c.Kafka.Explain(err)
	case !ok:
		return errNoResult
	case r.Err != nil && r.ErrMessage != "":
		return &problem.BrokerError{Code: r.Err, Message: r.ErrMessage}
	}
	return r.Err
}
