package schemaregistry

import (
	"fmt"
	"strconv"
	"sync"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/schemaregistry/state"
)

const (
	warningsMax       = 10   // in one response
	loggedWarningsMax = 1000 // distinct ones in the life of a handler; later ones are only sent
)

// warn tells the client in a Warning header that a part of its request may not do what it means. A change also logs
// it, once.
func (r *request) warn(format string, args ...any) {
	header, text := r.w.Header(), fmt.Sprintf(format, args...)
	if len(header.Values("Warning")) == warningsMax {
		return
	}
	header.Add("Warning", "299 - "+strconv.QuoteToASCII(text))
	if r.route.kind == changes && r.handler.warned.add(r.route.pattern+text) {
		r.handler.Logger.Warn("a part of a schema registry request has no effect, or two meanings",
			"action", r.route.action, "subject", r.subject, "warning", text)
	}
}

// warnOfIgnoredReferences never fails the request, whose registration has succeeded.
func (r *request) warnOfIgnoredReferences(v *state.Version) {
	if r.state == nil && r.sync() != nil {
		r.warn("the references were not checked for conflicts, because the registry's topic could not be read")
		return
	}
	for _, ref := range r.state.IgnoredReferences(v) {
		if r.caller.Allowed(protocol.ACLRead, resource(ref.Subject)) {
			r.warn("version %d of %.200q is ignored: an earlier reference binds the name %.200q to another schema",
				ref.Version, ref.Subject, ref.Name)
		} else {
			r.warn("an indirect reference is ignored: an earlier one binds its name to another schema")
		}
	}
}

// warningSet holds the warnings that were logged.
type warningSet struct {
	mu   sync.Mutex
	seen map[string]bool
}

// add reports whether the warning is new and there is room for it.
func (s *warningSet) add(text string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.seen[text] || len(s.seen) == loggedWarningsMax {
		return false
	}
	if s.seen == nil {
		s.seen = map[string]bool{}
	}
	s.seen[text] = true
	return true
}
