package rest

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// allLoggers are root and the connectors.
func (s *server) allLoggers() []string {
	return append([]string{rootLogger}, s.Herder.Connectors()...)
}

func (s *server) loggers(*http.Request) (answer, error) {
	out := map[string]Level{}
	for _, name := range s.allLoggers() {
		out[name] = s.Levels.form(name)
	}
	return ok(out), nil
}

// known is the logger that the path names.
func (s *server) known(r *http.Request) (string, error) {
	name := r.PathValue("logger")
	if !slices.Contains(s.allLoggers(), name) {
		return "", refuse(http.StatusNotFound, "Logger %s not found. Valid loggers are %s, and connector names", name, rootLogger)
	}
	return name, nil
}

func (s *server) logger(r *http.Request) (answer, error) {
	name, err := s.known(r)
	return ok(s.Levels.form(name)), err
}

func (s *server) setLogger(r *http.Request) (answer, error) {
	var wanted Level
	if err := read(r, `{"level": "DEBUG"}`, &wanted); err != nil {
		return answer{}, err
	}
	name, err := s.known(r)
	if err != nil {
		return answer{}, err
	}
	if wanted.Level == "" {
		return answer{}, refuse(http.StatusBadRequest, "Desired 'level' parameter was not specified in request.")
	}
	if !s.Levels.Set(name, wanted.Level) {
		return answer{}, refuse(http.StatusNotFound, "invalid log level '%s'.", wanted.Level)
	}
	if strings.EqualFold(r.URL.Query().Get("scope"), "cluster") {
		return answer{status: http.StatusNoContent}, s.tellOthers(r, wanted)
	}
	if name == rootLogger {
		return ok(s.allLoggers()), nil
	}
	return ok([]string{name}), nil
}

// tellOthers sets the level on every worker that does something: others write nothing of connectors. Source: KIP-976, where a topic carries it.
func (s *server) tellOthers(r *http.Request, wanted Level) error {
	workers := map[string]bool{}
	for _, name := range s.Herder.Connectors() {
		st, err := s.Herder.Status(name)
		if err != nil {
			continue // deleted meanwhile
		}
		workers[st.Connector.WorkerID] = true
		for _, t := range st.Tasks {
			workers[t.WorkerID] = true
		}
	}
	delete(workers, "")
	body, err := json.Marshal(wanted)
	for id := range workers {
		a, failed := s.ask(r, http.MethodPut, scheme(r)+id+r.URL.EscapedPath(), body)
		if failed == nil && a.status != http.StatusOK {
			failed = fmt.Errorf("worker %s responded with status %d: %s", id, a.status, a.body)
		}
		err = errors.Join(err, failed)
	}
	return err
}
