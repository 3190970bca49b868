package schemaregistry

import (
	"fmt"
	"strconv"
	"sync"
)

const (
	warningsMax       = 10   // in one response
	loggedWarningsMax = 1000 // distinct ones in the life of a handler; later ones are only sent
)

// warn tells the client in a Warning header that a part of its request has no effect. A change also logs it, once.
func (r *request) warn(format string, args ...any) {
	header, text := r.w.Header(), fmt.Sprintf(format, args...)
	if len(header.Values("Warning")) == warningsMax {
		return
	}
	header.Add("Warning", "299 - "+strconv.QuoteToASCII(text))
	if r.route.kind == changes && r.handler.warned.add(r.route.pattern+text) {
		r.handler.Logger.Warn("a part of a schema registry request has no effect",
			"action", r.route.action, "subject", r.subject, "warning", text)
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
