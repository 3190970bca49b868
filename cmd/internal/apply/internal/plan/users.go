package plan

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/manifest"
)

const defaultIterations = 4096

func userID(name string) manifest.ID { return manifest.ID{Kind: manifest.KindUser, Name: name} }

func (p *planner) isCaller(user string) bool { return "User:"+user == p.have.Caller.Principal }

func (p *planner) users() {
	prunes := p.Prunes(p.want, manifest.KindUser)
	for _, u := range p.want.Users {
		now, mechanisms := p.have.Users[u.Name], slices.Clone(u.Mechanisms)
		if len(mechanisms) == 0 {
			mechanisms = sortedKeys(now)
			if len(now) == 0 {
				mechanisms = []string{manifest.SHA256, manifest.SHA512}
			}
		}
		if p.isCaller(u.Name) && mechanisms[0] == p.have.Caller.Mechanism {
			slices.Reverse(mechanisms) // so that the other one can still be set
		}
		p.credentials(u, mechanisms, now)
		for _, mechanism := range sortedKeys(now) {
			switch {
			case slices.Contains(mechanisms, mechanism):
			case p.isCaller(u.Name):
				p.warn(u.At, "user %s keeps its password for %s: it is your own", u.Name, mechanism)
			case prunes && p.InScope(u.Name):
				p.deleteCredential(u.Name, mechanism)
			default:
				p.warn(u.At, "user %s also has a password for %s; --prune deletes it", u.Name, mechanism)
			}
		}
	}
	for _, name := range sortedKeys(p.have.Users) {
		switch {
		case !p.orphan(userID(name), prunes, name):
		case p.isCaller(name) || p.have.SuperUsers["User:"+name]:
			p.warn(manifest.Pos{}, "user %s is not pruned: it is your own, or a super user", name)
		default:
			p.pruned[userID(name)] = true
			for _, mechanism := range sortedKeys(p.have.Users[name]) {
				p.deleteCredential(name, mechanism)
			}
		}
	}
}

func (p *planner) credentials(u manifest.User, mechanisms []string, now map[string]Credential) {
	// What one mechanism shows of the password is taken to hold for those that could not be tried.
	differs := slices.ContainsFunc(mechanisms, func(m string) bool { return now[m].Differs })
	tried := u.Password.Missing == "" && slices.ContainsFunc(mechanisms, func(m string) bool {
		old, exists := now[m]
		return exists && old.Unchecked == ""
	})
	before := len(p.out.Changes)
	for _, mechanism := range mechanisms {
		old, exists := now[mechanism]
		op := SetCredential{mechanism, u.Password.Text, cmp.Or(u.Iterations, old.Iterations, defaultIterations)}
		c := Change{Step: stepUsers, Action: Update, ID: userID(u.Name), At: u.At, Op: op}
		password := Field{mechanism + " password", new(connect.Hidden), new(connect.Hidden)}
		switch unchecked := cmp.Or(u.Password.Missing, old.Unchecked); {
		case !exists:
			c.Action, password.Old = Create, nil
			c.Fields = append(c.Fields, password)
		case old.Differs || unchecked != "" && u.Password.Missing == "" && (differs || p.UpdateSecrets):
			c.Fields = append(c.Fields, password)
		case unchecked != "" && !tried:
			tried = true // once for the user
			p.unchecked(c.ID, "password", unchecked)
		}
		if exists && op.Iterations != old.Iterations {
			c.Fields = append(c.Fields,
				Field{mechanism + " iterations", new(strconv.Itoa(old.Iterations)), new(strconv.Itoa(op.Iterations))})
		}
		if len(c.Fields) == 0 {
			continue
		}
		if p.isCaller(u.Name) && exists {
			c.Step, c.Risks = stepOwnPassword, []string{"this is your own credential, so it changes last"}
		}
		p.add(c)
	}
	if len(p.out.Changes) > before && u.Password.Missing != "" && u.Password.Optional {
		p.refuse(u.Password.At, "user %s needs a password: %s", u.Name, u.Password.Missing)
	}
}

func (p *planner) deleteCredential(name, mechanism string) {
	p.add(Change{
		Step: stepDeleteUsers, Action: Delete, ID: userID(name), Op: DeleteCredential{mechanism},
		Fields: []Field{{Field: mechanism + " password", Old: new(connect.Hidden)}},
	})
}

// SortedEntities returns the entities that have quotas, in order.
func (s *State) SortedEntities() []manifest.Entity {
	return slices.SortedFunc(maps.Keys(s.Quotas), func(a, b manifest.Entity) int {
		return cmp.Or(cmp.Compare(a.IP, b.IP), cmp.Compare(a.User, b.User), cmp.Compare(a.Client, b.Client))
	})
}

func (p *planner) quotas() {
	for _, q := range p.want.Quotas {
		if c := quotaChange(q, p.have.Quotas[q.Entity]); len(c.Fields) > 0 {
			p.add(c)
		}
	}
	prunes := p.Prunes(p.want, manifest.KindQuota)
	for _, e := range p.have.SortedEntities() {
		c := quotaChange(manifest.Quota{Entity: e}, p.have.Quotas[e])
		if p.orphan(c.ID, prunes, e.User, e.Client, e.IP) {
			c.Step, c.Action, p.pruned[c.ID] = stepDeleteQuotas, Delete, true
			p.add(c)
		} else if !p.Prune && p.want.Implied[c.ID] && !p.want.Declares(c.ID) {
			p.out.Surplus = true
			p.warn(manifest.Pos{}, "%v is not in its KafkaUser; --prune deletes it", c.ID)
		}
	}
}

func quotaChange(q manifest.Quota, now map[string]float64) Change {
	op := AlterQuota{Entity: q.Entity, Set: map[string]float64{}}
	c := Change{Step: stepQuotas, Action: Update, At: q.At}
	c.Kind, c.Name = manifest.KindQuota, q.Entity.String()
	if len(now) == 0 {
		c.Action = Create
	}
	for _, key := range sortedKeys(q.Limits) {
		f := Field{Field: key, New: new(formatFloat(q.Limits[key]))}
		if old, ok := now[key]; ok && old == q.Limits[key] {
			continue
		} else if ok {
			f.Old = new(formatFloat(old))
		}
		op.Set[key], c.Fields = q.Limits[key], append(c.Fields, f)
	}
	for _, key := range sortedKeys(now) {
		if _, declared := q.Limits[key]; !declared {
			op.Unset = append(op.Unset, key)
			c.Fields = append(c.Fields, Field{Field: key, Old: new(formatFloat(now[key]))})
		}
	}
	c.Op = op
	return c
}
