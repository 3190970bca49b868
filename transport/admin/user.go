package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/scramusers"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// User is one credential of a user. What a user logs in with is never shown: nobody but the user has it.
type User struct {
	User       string `json:"user"`
	Mechanism  string `json:"mechanism" doc:"SCRAM-SHA-256 or SCRAM-SHA-512"`
	Iterations int32  `json:"iterations" doc:"SCRAM iterations"`
}

type Users []User

// ListUsers returns one row for each SCRAM credential.
func (c *Client) ListUsers(ctx context.Context) (Users, error) {
	users, err := scramusers.List(ctx, c.Client)
	rows := Users{}
	for _, u := range users {
		rows = append(rows, User{u.User, u.Mechanism.String(), u.Iterations})
	}
	return rows, err
}

// UserOptions describe SCRAM credentials.
type UserOptions struct {
	Password   string
	Mechanisms []kadm.ScramMechanism // nil: those of the replaced user, else SCRAM-SHA-256
	Iterations int32                 // 0: those of the replaced user, else 4096
	Replace    bool                  // an existing user is no error
}

// CreateUser creates a user's SCRAM credentials, or replaces them.
func (c *Client) CreateUser(ctx context.Context, name string, o UserOptions) (_ Users, err error) {
	mechanisms := o.Mechanisms
	if mechanisms == nil {
		mechanisms = []kadm.ScramMechanism{kadm.ScramSha256}
	}
	var has map[kadm.ScramMechanism]int32
	if o.Replace {
		has, err = iterationsOf(ctx, c, name)
	} else {
		err = newUser(ctx, c, name, mechanisms)
	}
	if err != nil {
		return nil, err
	}
	if len(has) > 0 && o.Mechanisms == nil { // by one that is left out the old password would still count
		mechanisms = slices.Sorted(maps.Keys(has))
	}
	if !o.Replace {
		if granted, _ := c.grantsOf(ctx, name); len(granted) > 0 { // only a warning depends on it
			c.warn("warning: User:%s already has %s: see 'troupe acl list'", name, display.Count(len(granted), "ACL"))
		}
	}
	var wanted []kadm.UpsertSCRAM
	for _, m := range mechanisms {
		one := kadm.UpsertSCRAM{User: name, Mechanism: m, Iterations: cmp.Or(o.Iterations, 4096), Password: o.Password}
		if has[m] > 0 && o.Iterations == 0 {
			one.Iterations = has[m]
		}
		wanted = append(wanted, one)
	}
	return setPasswords(ctx, c, wanted)
}

func ParseSCRAMMechanisms(names []string) (out []kadm.ScramMechanism, _ error) {
	for _, name := range names {
		switch m := strings.ToUpper(name); m {
		case kadm.ScramSha256.String():
			out = append(out, kadm.ScramSha256)
		case kadm.ScramSha512.String():
			out = append(out, kadm.ScramSha512)
		default:
			return nil, problem.Usage("--mechanism SCRAM-SHA-256|SCRAM-SHA-512", "no SCRAM mechanism %q", name)
		}
	}
	return out, nil
}

// newUser refuses one that has a password already.
func newUser(ctx context.Context, c *Client, name string, mechanisms []kadm.ScramMechanism) error {
	rows, err := c.ListUsers(ctx)
	for _, m := range mechanisms {
		if slices.ContainsFunc(rows, func(r User) bool { return r.User == name && r.Mechanism == m.String() }) {
			return &problem.Error{What: fmt.Sprintf("user %q has a password for %s already", name, m), Next: "--replace gives it another one"}
		}
	}
	return err
}

// iterationsOf has the mechanisms of a user, and what a guess costs by each.
func iterationsOf(ctx context.Context, c *Client, name string) (map[kadm.ScramMechanism]int32, error) {
	rows, err := c.ListUsers(ctx)
	out := map[kadm.ScramMechanism]int32{}
	for _, r := range rows {
		if m, _ := ParseSCRAMMechanisms([]string{r.Mechanism}); r.User == name && len(m) == 1 {
			out[m[0]] = r.Iterations
		}
	}
	return out, err
}

// setPasswords sets one mechanism after the other: a request may name a user once.
func setPasswords(ctx context.Context, c *Client, wanted []kadm.UpsertSCRAM) (rows Users, _ error) {
	for _, one := range wanted {
		done, err := c.Admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{one})
		if err == nil {
			err = userError(done[one.User])
		}
		if err != nil {
			return rows, fmt.Errorf("user %q: %w", one.User, err)
		}
		rows = append(rows, User{one.User, one.Mechanism.String(), one.Iterations})
	}
	return rows, nil
}

func userError(r kadm.AlteredUserSCRAM) error {
	if r.Err != nil && r.ErrMessage != "" {
		return &problem.BrokerError{Code: r.Err, Message: r.ErrMessage}
	}
	return r.Err
}

// DeleteUsers deletes the credentials of a plan. For the users' ACLs, see PlanDeleteGrants.
func (c *Client) DeleteUsers(ctx context.Context, doomed []kadm.DeleteSCRAM) (rows Changes, _ error) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	var bad failed
	for _, d := range doomed {
		done, err := c.Admin.AlterUserSCRAMs(ctx, []kadm.DeleteSCRAM{d}, nil)
		if err == nil {
			err = done[d.User].Err
		}
		if err != nil {
			rows = append(rows, bad.addOf("user", d.User, err, done[d.User].ErrMessage))
			continue
		}
		rows = append(rows, Change{Name: d.User, Done: "deleted: " + d.Mechanism.String()})
	}
	return rows, bad.err()
}

// DeleteGrants deletes the ACLs of a plan, with a row for each.
func (c *Client) DeleteGrants(ctx context.Context, grants []protocol.ACL) (rows Changes, _ error) {
	if len(grants) == 0 {
		return nil, nil
	}
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	var bad failed
	results, err := c.DeleteEachACL(ctx, grants)
	for i, failure := range results {
		user := strings.TrimPrefix(grants[i].Principal, "User:")
		if failure != nil {
			rows = append(rows, bad.addOf("user", user, failure, ""))
		} else {
			rows = append(rows, Change{Name: user, Done: "deleted: " + grants[i].String()})
		}
	}
	return rows, cmp.Or(err, bad.err())
}

// PlanDeleteGrants returns the ALLOW rules and role memberships of users, which the next user of the same name would
// get.
func (c *Client) PlanDeleteGrants(ctx context.Context, users ...string) ([]protocol.ACL, error) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	granted, err := c.grantsOf(ctx, users...)
	if err != nil || len(granted) == 0 {
		return nil, err
	}
	if policy, err := policyOf(ctx, c); err != nil || policy.Open { // a resource's last ACL may keep all others out
		c.warn("warning: the ACLs stay, since allow.everyone.if.no.acl.found may be true: see 'troupe acl list'")
		return nil, nil
	}
	return granted, nil
}

// grantsOf returns the ALLOW rules and role memberships of users; none without an authorizer.
func (c *Client) grantsOf(ctx context.Context, users ...string) ([]protocol.ACL, error) {
	rules, err := c.ListACLs(ctx)
	if errors.Is(err, kerr.SecurityDisabled) {
		return nil, nil
	}
	return slices.DeleteFunc(rules, func(r protocol.ACL) bool {
		user, ok := strings.CutPrefix(r.Principal, "User:")
		return !ok || r.Permission != protocol.ACLAllow || !slices.Contains(users, user)
	}), err
}

// PlanDeleteUsers returns the credentials a delete is about; every user has one at least.
func (c *Client) PlanDeleteUsers(ctx context.Context, users []string, mechanisms []kadm.ScramMechanism) (out []kadm.DeleteSCRAM, _ error) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	rows, err := c.ListUsers(ctx)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, user := range users {
		before := len(out)
		for _, r := range rows {
			names = append(names, r.User)
			m, _ := ParseSCRAMMechanisms([]string{r.Mechanism})
			if r.User == user && len(m) == 1 && (len(mechanisms) == 0 || slices.Contains(mechanisms, m[0])) {
				out = append(out, kadm.DeleteSCRAM{User: user, Mechanism: m[0]})
			}
		}
		if len(out) > before {
			continue
		}
		p := &problem.Error{What: fmt.Sprintf("no user %q", user), Next: "troupe user list", Kind: problem.NotFound, Cause: kerr.ResourceNotFound}
		if slices.Contains(names, user) {
			p.What = fmt.Sprintf("user %q has no credentials for that mechanism", user)
		} else if near := display.Nearest(user, names); near != "" {
			p.Next = fmt.Sprintf("did you mean %q? 'troupe user list' shows all", near)
		}
		return nil, p
	}
	return out, nil
}
