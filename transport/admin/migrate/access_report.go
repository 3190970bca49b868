package migrate

import (
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/internal/accessdiff"
)

// The names of the items about access decisions are one of these and a principal.
const (
	accessPrefix    = "access/"
	ownTopicsPrefix = "target-topics/"
)

// resourcesShown bounds the resources that an item names.
const resourcesShown = 5

func accessItem(name string, state link.State, format string, args ...any) link.Item {
	return link.Item{Kind: link.KindACL, Name: name, State: state, Reason: fmt.Sprintf(format, args...)}
}

// accessReport merges the differences of each principal.
type accessReport struct {
	prefix, before, after string
	advice                string // for a failure
	rows                  map[accessKey]*accessRow
}

type accessKey struct {
	principal     string
	gains, blocks bool
}

type accessRow struct {
	example   accessdiff.Difference
	resources []accessdiff.Resource
}

func (r *accessReport) add(d accessdiff.Difference, blocks bool) {
	key := accessKey{principalOf(d), d.After.Allowed, blocks}
	if r.rows == nil {
		r.rows = map[accessKey]*accessRow{}
	}
	on := accessdiff.Resource{Type: d.Action.Resource, Name: d.Action.Name}
	switch row := r.rows[key]; {
	case row == nil:
		r.rows[key] = &accessRow{d, []accessdiff.Resource{on}}
	case row.resources[len(row.resources)-1] != on:
		row.resources = append(row.resources, on)
	}
}

// principalOf returns the group through which a rule applies to an unnamed user, or else the user.
func principalOf(d accessdiff.Difference) string {
	for _, name := range []string{d.Before.Via, d.Before.Rule.Principal, d.After.Via, d.After.Rule.Principal} {
		if d.Client.Principal == accessdiff.Unnamed && strings.HasPrefix(name, acl.GroupPrefix) {
			return name
		}
	}
	return d.Client.Principal
}

func (r *accessReport) items() (out link.Items) {
	for key, row := range r.rows {
		d, verb, was, is := row.example, "loses", "allowed", "denied"
		if key.gains {
			verb, was, is = "gains", is, was
		}
		request := d.Action.Operation.String() + " on " + resourceList(row.resources[:1])
		if d.Client.Address.IsValid() {
			request += " from " + d.Client.Address.String()
		}
		i := accessItem(r.prefix+key.principal, link.Changed, "%s access to %s: %s is %s %s (%s), but %s %s (%s)",
			verb, resourceList(row.resources), request, was, r.before, d.Before.Why(), is, r.after, d.After.Why())
		if key.blocks {
			i.State = link.Failed
			i.Reason += r.advice
		}
		out = append(out, i)
	}
	return out.Sorted()
}

func resourceList(resources []accessdiff.Resource) string {
	var names []string
	for _, r := range resources[:min(len(resources), resourcesShown)] {
		names = append(names, admin.ResourceText(protocol.ACL{Resource: r.Type, Name: r.Name}))
	}
	if more := len(resources) - len(names); more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), more)
	}
	return strings.Join(names, ", ")
}
