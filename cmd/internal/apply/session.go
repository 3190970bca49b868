package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/env/sleep"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/live"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/manifest"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/plan"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// session is one run of apply or diff, once it has a plan.
type session struct {
	*flags
	app     *shell.App
	cluster *live.Cluster
	query   live.Query
	options plan.Options
	have    *plan.State
	plan    plan.Plan
	report  *Report
}

// run reads the input and the cluster, makes the plan, and calls then. writes says that the secrets are needed.
func (f *flags) run(ctx context.Context, a *shell.App, writes bool, then func(*session, context.Context) error,
) (_ *Report, err error) {
	s := &session{flags: f, app: a}
	s.options, err = f.options()
	if err != nil {
		return nil, err
	}
	want, err := f.readManifest(a)
	if want == nil {
		return nil, err
	}
	defer func() { err = presentable(err, want) }()
	s.warn(want.Warnings)
	if err == nil && writes {
		err = missingSecrets(want)
	}
	if err != nil {
		return nil, err
	}
	s.query = live.Query{Want: want, All: map[manifest.Kind]bool{}, InScope: s.options.InScope}
	for _, kind := range manifest.Kinds {
		s.query.All[kind] = s.options.Prunes(want, kind) && !isGlobal(kind)
	}
	var disconnect func()
	s.cluster, disconnect, err = f.connect(ctx, a, s.query)
	if err != nil {
		return nil, err
	}
	defer disconnect()
	s.cluster.Warn = func(message string) { a.Say("warning: %s", redact(message, want)) }
	s.have, err = s.cluster.Read(ctx, s.query)
	if err != nil {
		return nil, err
	}
	s.plan = plan.Make(want, s.have, s.options)
	s.report = newReport(want, s.plan)
	s.warn(s.plan.Warnings)
	if n := len(s.plan.Unchecked); n > 0 {
		a.Say("warning: not compared: %s; 'troupe apply --update-secrets' writes those that have a value\n  %s",
			display.Count(n, "secret"), strings.Join(s.plan.Unchecked[:min(n, uncheckedMax)], "\n  "))
		if n > uncheckedMax {
			a.Say("  and %d more; -o json lists all", n-uncheckedMax)
		}
	}
	return s.report, then(s, ctx)
}

func (s *session) warn(warnings []string) {
	for _, w := range warnings {
		s.app.Say("warning: %s", w)
	}
}

func missingSecrets(want *manifest.Manifest) error {
	var errs []error
	for _, v := range want.Secrets {
		if v.Missing != "" && !v.Optional {
			errs = append(errs, v.At.Errorf("cannot read a secret: %s", v.Missing))
		}
	}
	return errors.Join(errs...)
}

func (s *session) diff(context.Context) error {
	for _, refusal := range s.plan.Refusals {
		s.app.Say("warning: apply would refuse: %v", refusal)
	}
	switch {
	case len(s.plan.Errors) > 0:
		return errors.Join(s.plan.Errors...)
	case len(s.plan.Changes) > 0:
		return &problem.Error{What: "the cluster differs from the input", Kind: problem.Unhealthy}
	case s.plan.Surplus:
		return &problem.Error{
			What: "a KafkaUser has permissions or quotas that the input lacks", Kind: problem.Unhealthy,
			Next: "add --prune to list them, and to delete them with 'troupe apply'",
		}
	}
	return nil
}

func (s *session) apply(ctx context.Context) error {
	changes := s.plan.Changes
	err := errors.Join(slices.Concat(s.plan.Errors, s.plan.Refusals)...)
	if err == nil {
		err = s.cluster.Validate(ctx, s.query.Want, s.have, changes)
	}
	if err != nil {
		return errors.Join(err, errors.New("nothing was changed"))
	}
	if s.dryRun {
		s.app.Say(shell.DryRunNote)
		return nil
	}
	if err := s.confirm(); err != nil {
		return err
	}
	// The changes that may end the caller's access come after the check, which needs that access.
	safe := slices.IndexFunc(changes, func(c plan.Change) bool { return c.Step >= plan.StepLockout })
	if safe < 0 {
		safe = len(changes)
	}
	results := s.cluster.Apply(ctx, changes[:safe])
	if errors.Join(results...) == nil && len(results) == safe {
		s.await(ctx, changes[:safe])
		results = append(results, s.cluster.Apply(ctx, changes[safe:])...)
	}
	s.report.record(results, s.query.Want)
	if err := errors.Join(append(results, ctx.Err())...); err != nil {
		return errors.Join(err, errors.New("the plan was applied only in part; apply again to continue"))
	}
	return nil
}

// deletedNouns say what one deletion of each kind removes.
var deletedNouns = map[manifest.Kind]string{
	manifest.KindTopic: "topic", manifest.KindGroup: "group configuration", manifest.KindSchema: "subject",
	manifest.KindQuota: "quota", manifest.KindUser: "credential", manifest.KindRole: "role member",
	manifest.KindACL: "ACL", manifest.KindConnector: "connector",
}

func (s *session) confirm() error {
	deleted, resets := map[string]int{}, 0
	for _, c := range s.plan.Changes {
		if c.Action == plan.Delete {
			deleted[deletedNouns[c.Kind]]++
		} else if c.Confirm {
			resets++
		}
	}
	var parts []string
	for _, noun := range slices.Sorted(maps.Keys(deleted)) {
		parts = append(parts, "delete "+display.Count(deleted[noun], noun))
	}
	if resets > 0 {
		parts = append(parts, "make risky changes to the settings of "+display.Count(resets, "resource"))
	}
	if len(parts) == 0 {
		return nil
	}
	if !s.yes && s.app.InTTY && s.app.ErrTTY {
		if err := shell.WriteTable(s.app.Err, s.report); err != nil {
			return err
		}
	}
	return s.app.Confirm(s.yes, strings.Join(parts, ", "))
}

// await plans again until the servers show the changes, so that the next command finds them. Brokers can lag far
// behind the controller, which has accepted the changes, so a timeout without progress is only a warning.
func (s *session) await(ctx context.Context, changes []plan.Change) {
	changed := map[manifest.ID]bool{}
	for _, c := range changes {
		changed[c.ID] = true
	}
	want, q, options := *s.query.Want, s.query, s.options
	want.Users = slices.DeleteFunc(slices.Clone(want.Users), func(u manifest.User) bool {
		return !changed[manifest.ID{Kind: manifest.KindUser, Name: u.Name}]
	})
	q.Want, options.UpdateSecrets, s.cluster.Warn = &want, false, func(string) {}
	deadline, fewest := time.Now().Add(s.app.Timeout), len(changes)
	for delay := 50 * time.Millisecond; fewest > 0; delay = min(2*delay, 2*time.Second) {
		late := time.Now().After(deadline)
		have, err := s.cluster.Read(ctx, q)
		var left []string
		if err == nil {
			for _, c := range plan.Make(&want, have, options).Changes {
				if changed[c.ID] && c.Step < plan.StepLockout {
					left = append(left, c.String())
				}
			}
		}
		switch {
		case err == nil && len(left) < fewest:
			deadline, fewest = time.Now().Add(s.app.Timeout), len(left)
		case err == nil && late:
			s.lateWarning("the servers do not show these yet; check them with 'troupe diff': " + plan.Some(left))
			return
		case err != nil && (late || problem.Explain(err).Kind == problem.Auth):
			s.lateWarning("they cannot be read back: " + redact(err.Error(), &want))
			return
		}
		if fewest > 0 && !sleep.For(ctx, delay) {
			return
		}
	}
}

func (s *session) lateWarning(text string) {
	text = "the changes were accepted, but " + text
	s.report.Warnings = append(s.report.Warnings, text)
	s.warn([]string{text})
}

// The most errors and uncompared secrets that are printed.
const errorsMax, uncheckedMax = 30, 10

// presentable removes secrets from errors, which servers may quote, and limits their number.
func presentable(err error, want *manifest.Manifest) error {
	if err == nil {
		return nil
	}
	all := problem.Split(err)
	var out []error
	for _, one := range all[:min(len(all), errorsMax)] {
		p := *problem.Explain(one)
		p.What, p.Why, p.Cause = redact(p.What, want), redact(p.Why, want), one
		out = append(out, &p)
	}
	if len(all) > errorsMax {
		out = append(out, fmt.Errorf("and %d more", len(all)-errorsMax))
	}
	return errors.Join(out...)
}

// secretMin is the length below which a value would match by chance, as a line number does.
const secretMin = 4

// redact hides the secrets in a message.
func redact(message string, want *manifest.Manifest) string {
	secrets := slices.Clone(want.Quotable)
	slices.SortFunc(secrets, func(a, b string) int { return cmp.Compare(len(b), len(a)) })
	for _, secret := range secrets {
		if secret = strings.TrimSpace(secret); len(secret) >= secretMin {
			message = strings.ReplaceAll(message, secret, connect.Hidden)
		}
	}
	return message
}
