package schemaregistry

import (
	"iter"
	"slices"
	"strconv"
	"uuid"

	"github.com/troupe-broker/troupe/transport/schemaregistry/state"
)

func (r *request) subjectParameter() string {
	return r.state.Target(state.Qualify(r.context, r.query.Get("subject")))
}

// holders yields the versions that have the path's ID or GUID. If the "subject" parameter names one of their
// subjects, named is its version; otherwise the parameter only selects the context.
func (r *request) holders() (all iter.Seq[*state.Version], named *state.Version) {
	if id, err := strconv.ParseInt(r.http.PathValue("id"), 10, 32); err == nil {
		subject := r.subjectParameter()
		if resource(subject) != "" {
			if named = r.state.Locate(subject, int32(id)); named != nil {
				subject = named.Subject
			}
		}
		context, _ := state.SplitSubject(subject)
		return r.state.WithID(context, int32(id)), named
	}
	if guid, err := uuid.Parse(r.http.PathValue("guid")); err == nil {
		return r.state.WithGUID(guid), nil
	}
	return slices.Values([]*state.Version{}), nil
}

// readableHolder returns a holder that the caller may read, or nil.
func (r *request) readableHolder() *state.Version {
	all, named := r.holders()
	if named != nil && r.allowed(named) {
		return named
	}
	for v := range all {
		if r.allowed(v) {
			return v
		}
	}
	return nil
}

// noHolder explains why there is no readable holder, without revealing a subject.
func (r *request) noHolder() *state.Error {
	all, _ := r.holders()
	for v := range all {
		return r.deny(r.route.op, v.Subject, "a subject that has this schema")
	}
	return fail(codeNoSchema, "Schema %.50s not found", r.http.PathValue("id")+r.http.PathValue("guid"))
}

// snapshotHolder returns a readable holder from the node's snapshot, or nil. A holder of another subject than the
// requested one is a miss: a newer state may find that subject, with a different schema, in another context.
func (r *request) snapshotHolder() *state.Version {
	r.state, _ = r.handler.Store.Snapshot().(*state.State)
	if r.state == nil ||
		r.query.is("fetchMaxId") || r.query.is("includeSubjects") {
		return nil
	}
	v, subject := r.readableHolder(), resource(r.subjectParameter())
	if v != nil && subject != "" && v.Subject != subject {
		return nil
	}
	return v
}

func getSchema(r *request) any {
	v := r.snapshotHolder()
	if v == nil {
		if err := r.sync(); err != nil {
			return err
		}
		if v = r.readableHolder(); v == nil {
			return r.noHolder()
		}
	}
	body, err := r.render(v)
	if err == nil && r.query.is("fetchMaxId") {
		context, _ := state.SplitSubject(v.Subject)
		body.MaxID = r.state.LastID(context)
	}
	if err == nil && r.query.is("includeSubjects") {
		body.Subjects = subjectsOfID(r)
	}
	return orError(body, err)
}

// listHolders responds with the distinct items of the holders that the caller may read.
func listHolders[T comparable](r *request, deleted bool, itemOf func(*state.Version) T) any {
	if r.readableHolder() == nil {
		return r.noHolder()
	}
	var items []T
	seen := map[T]bool{}
	all, _ := r.holders()
	for v := range all {
		if item := itemOf(v); !seen[item] && (deleted || !v.Deleted) && r.allowed(v) {
			items, seen[item] = append(items, item), true
		}
	}
	return page(r.query, items)
}

func subjectsOfID(r *request) any {
	return listHolders(r, r.query.is("deleted"), func(v *state.Version) string { return v.Subject })
}

func versionsOfID(r *request) any {
	type item struct {
		Subject string `json:"subject"`
		Version int32  `json:"version"`
	}
	return listHolders(r, r.query.is("deleted"), func(v *state.Version) item { return item{v.Subject, v.Version} })
}

func idsOfGUID(r *request) any {
	type item struct {
		Context string `json:"context"`
		ID      int32  `json:"id"`
	}
	return listHolders(r, true, func(v *state.Version) item {
		context, _ := state.SplitSubject(v.Subject)
		return item{context, v.ID}
	})
}
