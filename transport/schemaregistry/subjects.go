package schemaregistry

import (
	"slices"

	"github.com/troupe-broker/troupe/transport/schemaregistry/state"
)

func register(r *request) any {
	c, err := r.decodeSchema()
	if err != nil {
		return err
	}
	c.Force = r.query.is("force")
	result := r.write(c)
	if result.Error == nil && r.query.format() != "" {
		result.Error = r.sync() // to resolve the references
	}
	if result.Error == nil && len(result.Registered.References) > 0 {
		r.warnOfIgnoredReferences(result.Registered)
	}
	return r.found(result.Registered, result.Error)
}

func (r *request) found(v *state.Version, err *state.Error) any {
	if err != nil {
		return err
	}
	return orError(r.render(v))
}

func getVersion(r *request) any {
	return r.found(r.state.Version(r.subject, r.version, r.query.is("deleted")))
}

func findSchema(r *request) any {
	c, err := r.decodeSchema()
	if err != nil {
		return err
	}
	return r.found(r.state.Find(c, r.query.is("deleted")))
}

// findByMetadata responds with the newest version that has all the given properties.
func findByMetadata(r *request) any {
	keys, values := r.query.Values["key"], r.query.Values["value"]
	if len(keys) != len(values) {
		pairs := min(len(keys), len(values))
		keys, values = keys[:pairs], values[:pairs]
		r.warn("ignored the query parameters key and value that are not in pairs")
	}
	versions, err := r.state.Versions(r.subject, r.query.is("deleted"))
	if err != nil {
		return err
	}
	for _, v := range slices.Backward(versions) {
		if v.Metadata != nil && slices.EqualFunc(keys, values, func(key, wanted string) bool {
			value, set := v.Metadata.Properties[key]
			return set && value == wanted
		}) {
			return orError(r.render(v))
		}
	}
	return fail(codeNoSchema, "Schema not found")
}

func checkCompatibility(r *request) any {
	c, err := r.decodeSchema()
	if err != nil {
		return err
	}
	c.Version = r.version
	messages, err := r.state.Check(c)
	body := map[string]any{"is_compatible": len(messages) == 0}
	if r.query.is("verbose") {
		body["messages"] = messages
	}
	return orError(body, err)
}

// deleteVersions deletes the path's version or, if it has none, the subject.
func deleteVersions(r *request) any {
	result := r.write(state.Command{Version: r.version, Permanent: r.query.is("permanent")})
	if result.Error == nil && r.query.is("permanent") {
		_ = r.sync() // drops the IDs from this node's snapshot; if that fails, the delete has still succeeded
	}
	if result.Error == nil && r.version != 0 {
		return result.Deleted[0]
	}
	return orError(result.Deleted, result.Error)
}

func deleteContext(r *request) any { return orError(nil, r.write(state.Command{}).Error) }
