package schemaregistry

import (
	"cmp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/transport/schemaregistry/state"
)

// prefix returns "subjectPrefix". The default is the base URL's context, or else every context.
func (r *request) prefix() string {
	prefix := r.query.Get("subjectPrefix")
	if r.http.PathValue("context") != "" {
		prefix = strings.TrimPrefix(prefix, ":*:")
	} else if prefix == "" {
		prefix = ":*:"
	}
	return state.Qualify(r.context, prefix)
}

func listSubjects(r *request) any {
	var newest []*state.Version // of each subject; soft-deleted only if all its versions are
	for v := range r.state.WithPrefix(r.prefix()) {
		if last := len(newest) - 1; last < 0 || newest[last].Subject != v.Subject {
			newest = append(newest, v)
		} else if !v.Deleted {
			newest[last] = v
		}
	}
	var subjects []string
	for _, v := range newest {
		if r.query.selects(v.Deleted) && r.allowed(v) {
			subjects = append(subjects, v.Subject)
		}
	}
	return page(r.query, subjects)
}

// withAliases returns the versions with the prefix. If "aliases" is set, it also returns the aliases with the prefix
// that the caller may read, by their targets, and adds the versions of these.
func (r *request) withAliases() (versions []*state.Version, aliases map[string][]string) {
	versions = slices.Collect(r.state.WithPrefix(r.prefix()))
	if !r.query.is("aliases") {
		return versions, nil
	}
	aliases = r.state.Aliases(r.prefix())
	for target, names := range aliases {
		aliases[target] = slices.DeleteFunc(names, func(name string) bool {
			return !r.caller.Allowed(r.route.op, name)
		})
		if more, _ := r.state.Versions(target, true); len(aliases[target]) > 0 {
			versions = append(versions, more...)
		}
	}
	slices.SortFunc(versions, func(a, b *state.Version) int {
		return cmp.Or(strings.Compare(a.Subject, b.Subject), cmp.Compare(a.Version, b.Version))
	})
	return slices.Compact(versions), aliases
}

func listSchemas(r *request) any {
	var versions []*state.Version
	all, aliases := r.withAliases()
	for _, v := range all {
		if !r.query.selects(v.Deleted) || !r.allowed(v) {
			continue
		}
		if last := len(versions) - 1; last >= 0 && versions[last].Subject == v.Subject && r.query.is("latestOnly") {
			versions = versions[:last]
		}
		versions = append(versions, v)
	}
	if typ := r.query.Get("ruleType"); typ != "" {
		versions = slices.DeleteFunc(versions, func(v *state.Version) bool { return !v.HasRule(typ) })
	}
	var bodies []*schemaBody
	for _, v := range page(r.query, versions) {
		body, err := r.render(v)
		if err != nil {
			return err
		}
		body.Aliases = aliases[v.Subject]
		bodies = append(bodies, body)
	}
	return bodies
}

func listContexts(r *request) any {
	return page(r.query, slices.DeleteFunc(r.state.Contexts(), func(context string) bool {
		return !strings.HasPrefix(context, r.query.Get("contextPrefix")) || !r.seesContext(context)
	}))
}

func (r *request) seesContext(context string) bool {
	if context == state.DefaultContext || r.caller.Allowed(r.route.op, "") {
		return true
	}
	for v := range r.state.WithPrefix(state.Qualify(context, "")) {
		if r.allowed(v) {
			return true
		}
	}
	return false
}

func listVersions(r *request) any {
	versions, err := r.state.Versions(r.subject, r.query.selects(true) || r.query.is("deletedAsNegative"))
	var numbers []int32
	for _, v := range versions {
		if v.Deleted && r.query.is("deletedAsNegative") {
			numbers = append(numbers, -v.Version)
		} else if r.query.selects(v.Deleted) {
			numbers = append(numbers, v.Version)
		}
	}
	return orError(page(r.query, numbers), err)
}

func listReferrers(r *request) any {
	target, err := r.state.Version(r.subject, r.version, r.version != state.Latest || r.query.is("deleted"))
	if err != nil {
		return err
	}
	var ids []int32
	for v := range r.state.Referrers(target) {
		if r.query.selects(v.Deleted) && r.allowed(v) {
			ids = append(ids, v.ID)
		}
	}
	slices.Sort(ids)
	return page(r.query, slices.Compact(ids))
}
