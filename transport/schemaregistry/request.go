package schemaregistry

import (
	"cmp"
	"net/http"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/schemaregistry/state"
)

// request is one authenticated request.
type request struct {
	handler *handler
	route   *route
	w       http.ResponseWriter
	http    *http.Request
	caller  Caller

	context string // from a base URL that ends in /contexts/{context}
	subject string // qualified; the context's scope if the path has no subject
	version int32  // 0 if the path has none
	query   query
	state   *state.State
	denied  bool // the denial has been audited
}

var operationNames = map[protocol.ACLOperation]string{
	protocol.ACLRead: "READ", protocol.ACLWrite: "WRITE", protocol.ACLDelete: "DELETE",
	protocol.ACLDescribe: "DESCRIBE", protocol.ACLDescribeConfigs: "DESCRIBE_CONFIGS",
	protocol.ACLAlterConfigs: "ALTER_CONFIGS",
}

func (r *request) run() any {
	kind := r.route.kind
	if kind == static {
		return r.route.serve(r)
	}
	err := cmp.Or(r.parsePath(), r.parseQuery())
	if err == nil && (kind == reads || kind == changes) {
		err = r.authorize(r.route.op, r.subject)
	}
	if err == nil && (kind == reads || kind == lists) {
		err = r.sync()
	}
	if err == nil && kind == reads && strings.Contains(r.route.pattern, "/subjects/{subject}") {
		err = r.follow(r.state.Target(r.subject))
	}
	if err != nil {
		return err
	}
	return r.route.serve(r)
}

// follow makes the target of an alias the request's subject. The caller needs the permission on both.
func (r *request) follow(target string) *state.Error {
	if target == r.subject {
		return nil
	}
	r.subject = target
	return r.authorize(r.route.op, target)
}

func (r *request) parsePath() *state.Error {
	context := strings.Trim(cmp.Or(r.http.PathValue("target"), r.http.PathValue("context")), ":")
	if !utf8.ValidString(r.http.URL.Path) || strings.Contains(context, ":") {
		return fail(codeInvalidSubject, "The path is not valid UTF-8, or its context contains a colon")
	}
	r.context = "." + strings.TrimPrefix(context, ".")
	r.subject = state.Qualify(r.context, r.http.PathValue("subject"))
	switch text := strings.ToLower(strings.TrimSpace(r.http.PathValue("version"))); text {
	case "":
	case "latest", "-1":
		r.version = state.Latest
	default:
		version, err := strconv.ParseInt(text, 10, 32)
		if err != nil || version < 1 {
			return fail(codeInvalidVersion, `Version %.50q is invalid; use 1 to 2147483647 or "latest"`, text)
		}
		r.version = int32(version)
	}
	return nil
}

// resource is the name under which ACLs know a scope. The scope of a whole context belongs to the registry.
func resource(scope string) string {
	if _, name := state.SplitSubject(scope); name == "" {
		return ""
	}
	return scope
}

// allowed filters lists; it audits nothing.
func (r *request) allowed(v *state.Version) bool {
	return r.caller.Allowed(r.route.op, resource(v.Subject))
}

func (r *request) authorize(op protocol.ACLOperation, scope string) *state.Error {
	switch {
	case r.caller.Allowed(op, resource(scope)):
		return nil
	case resource(scope) == "":
		return r.deny(op, scope, "the registry")
	}
	return r.deny(op, scope, "subject '"+scope+"'")
}

func (r *request) deny(op protocol.ACLOperation, scope, description string) *state.Error {
	r.denied = true
	r.caller.Audit(string(r.route.action), op, resource(scope), http.StatusForbidden)
	return fail(codeForbidden, "Not authorized: the request needs %s on %s", operationNames[op], description)
}

// sync loads a state that has every acknowledged write.
func (r *request) sync() *state.Error {
	machine, err := r.handler.Store.Sync(r.http.Context())
	if err != nil {
		return storeFailure(err)
	}
	r.state = machine.(*state.State)
	r.handler.logProblems(r.state)
	return nil
}

// write has the writer carry out the route's action on the request's subject or, if that is an alias, on its target.
func (r *request) write(c state.Command) state.Result {
	result := r.send(c)
	if result.Target == "" {
		return result
	}
	err := r.follow(result.Target)
	if err == nil {
		err = r.authorizeReferences(c) // the target may be in another context
	}
	if err != nil {
		return state.Result{Error: err}
	}
	c.Resolved = true
	return r.send(c)
}

func (r *request) send(c state.Command) state.Result {
	c.Action, c.Subject = r.route.action, r.subject
	if c.Force && c.Action == state.Register { // as much as setting compatibility NONE
		if err := r.authorize(protocol.ACLAlterConfigs, r.subject); err != nil {
			return state.Result{Error: err}
		}
	}
	response, err := r.handler.Store.Write(r.http.Context(), c.Encode())
	if err != nil {
		return state.Result{Error: storeFailure(err)}
	}
	if snapshot, loaded := r.handler.Store.Snapshot().(*state.State); loaded {
		r.handler.logProblems(snapshot)
	}
	return state.DecodeResult(response)
}

// logProblems logs each problem once.
func (h *handler) logProblems(s *state.State) {
	from := h.unlogged.Load()
	for offset, problem := range s.Problems(from) {
		if !h.unlogged.CompareAndSwap(from, offset+1) {
			return
		}
		from = offset + 1
		h.Logger.Warn("a record of _schemas is unreadable, conflicting or unsupported",
			"offset", offset, "problem", problem)
	}
}
