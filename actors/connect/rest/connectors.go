package rest

import (
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/worker"
)

func ok(body any) answer { return answer{status: http.StatusOK, body: body} }

func (s *server) root(*http.Request) (answer, error) {
	w := s.Herder.Server()
	return ok(Server{w.Version, w.Commit, w.KafkaClusterID}), nil
}

// Starting answers while there is no worker yet. Source: KIP-1017.
func Starting(w http.ResponseWriter, r *http.Request) {
	starting(w, r, "Worker is still starting up.")
}

// StartingBecause is Starting with the reason for a delay.
func StartingBecause(why string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) { starting(w, r, "Worker is still starting up: "+why) }
}

func starting(w http.ResponseWriter, r *http.Request, message string) {
	if r.URL.Path == "/health" {
		write(w, answer{status: http.StatusServiceUnavailable, body: Health{"starting", message}})
		return
	}
	write(w, failed(http.StatusServiceUnavailable, message))
}

func (s *server) health(*http.Request) (answer, error) {
	if err := s.Herder.Ready(); err != nil {
		return answer{status: http.StatusInternalServerError, body: Health{"unhealthy", err.Error()}}, nil
	}
	return ok(Health{"healthy", "Worker has completed startup and is ready to handle requests."}), nil
}

func (s *server) list(r *http.Request) (answer, error) {
	names, wanted := s.Herder.Connectors(), r.URL.Query()["expand"]
	if len(wanted) == 0 {
		return ok(append([]string{}, names...)), nil
	}
	out := map[string]Expanded{}
	for _, name := range names {
		var e Expanded
		if slices.Contains(wanted, "info") {
			if i, err := s.Herder.Info(name); err == nil {
				info := s.info(i)
				e.Info = &info
			}
		}
		if slices.Contains(wanted, "status") {
			if st, err := s.Herder.Status(name); err == nil {
				status := status(st)
				e.Status = &status
			}
		}
		if e != (Expanded{}) { // else it was deleted meanwhile
			out[name] = e
		}
	}
	return ok(out), nil
}

func (s *server) create(r *http.Request) (answer, error) {
	var wanted Created
	if err := read(r, "a connector name and config", &wanted); err != nil {
		return answer{}, err
	}
	state := worker.State(strings.ToUpper(wanted.InitialState))
	if state == "" {
		state = worker.StateRunning
	}
	if !slices.Contains([]worker.State{worker.StateRunning, worker.StatePaused, worker.StateStopped}, state) {
		return answer{}, refuse(http.StatusBadRequest, "Invalid initial_state %q: must be RUNNING, PAUSED or STOPPED", wanted.InitialState)
	}
	name := strings.TrimSpace(wanted.Name)
	config, err := s.settled(name, wanted.Config.Set())
	if err != nil {
		return answer{}, err
	}
	info, err := s.Herder.Create(r.Context(), name, config, state)
	return s.created(r, info), err
}

// settled is a configuration that somebody sent, with the connector's name, and with the secrets that were hidden from him.
func (s *server) settled(name string, config connect.Config) (connect.Config, error) {
	if own, set := config["name"]; set && own != name {
		return nil, refuse(http.StatusBadRequest, "Connector name configuration (%s) doesn't match connector name in the URL (%s)", own, name)
	}
	if name == "" {
		return nil, refuse(http.StatusBadRequest, "The connector has no name")
	}
	config["name"] = name
	return config, s.reveal(name, config)
}

// scheme is how workers are asked: each as this one was.
func scheme(r *http.Request) string {
	if r.TLS != nil {
		return "https://"
	}
	return "http://"
}

func (s *server) created(r *http.Request, info worker.Info) answer {
	return answer{status: http.StatusCreated, location: scheme(r) + r.Host + "/connectors/" + url.PathEscape(info.Name), body: s.info(info)}
}

func (s *server) describe(r *http.Request) (answer, error) {
	info, err := s.Herder.Info(r.PathValue("name"))
	return ok(s.info(info)), err
}

func (s *server) delete(r *http.Request) (answer, error) {
	return answer{status: http.StatusNoContent}, s.Herder.Delete(r.Context(), r.PathValue("name"))
}

func (s *server) config(r *http.Request) (answer, error) {
	info, err := s.Herder.Info(r.PathValue("name"))
	return ok(s.hide(info.Config)), err
}

func (s *server) configure(r *http.Request) (answer, error) {
	var wanted Config
	if err := read(r, "a configuration", &wanted); err != nil {
		return answer{}, err
	}
	name := r.PathValue("name")
	config, err := s.settled(name, wanted.Set())
	if err != nil {
		return answer{}, err
	}
	info, created, err := s.Herder.Configure(r.Context(), name, config)
	if created {
		return s.created(r, info), err
	}
	return ok(s.info(info)), err
}

func (s *server) patch(r *http.Request) (answer, error) {
	var changes Config
	if err := read(r, "settings to change", &changes); err != nil {
		return answer{}, err
	}
	set := changes.Set()
	if err := s.reveal(r.PathValue("name"), set); err != nil {
		return answer{}, err
	}
	for name, value := range set {
		changes[name] = &value
	}
	info, err := s.Herder.Patch(r.Context(), r.PathValue("name"), changes)
	return ok(s.info(info)), err
}

func (s *server) status(r *http.Request) (answer, error) {
	st, err := s.Herder.Status(r.PathValue("name"))
	return ok(status(st)), err
}

func (s *server) restart(r *http.Request) (answer, error) {
	tasks, failed := isTrue(r, "includeTasks"), isTrue(r, "onlyFailed")
	st, err := s.Herder.Restart(r.Context(), r.PathValue("name"), tasks, failed)
	if !tasks && !failed {
		return answer{status: http.StatusNoContent}, err
	}
	return answer{status: http.StatusAccepted, body: status(st)}, err
}

func isTrue(r *http.Request, name string) bool {
	return strings.EqualFold(r.URL.Query().Get(name), "true")
}

func (s *server) turn(to worker.State, done int) func(*http.Request) (answer, error) {
	return func(r *http.Request) (answer, error) {
		return answer{status: done}, s.Herder.Turn(r.Context(), r.PathValue("name"), to)
	}
}

func (s *server) tasks(r *http.Request) (answer, error) {
	tasks, err := s.Herder.Tasks(r.PathValue("name"))
	out := []Task{}
	for _, t := range tasks {
		out = append(out, Task{taskID(t.ID), s.hide(t.Config)})
	}
	return ok(out), err
}

// taskIn is the one that the path names.
func taskIn(r *http.Request) (worker.TaskID, error) {
	n, err := strconv.Atoi(r.PathValue("task"))
	if err != nil {
		return worker.TaskID{}, refuse(http.StatusNotFound, "Invalid task ID %q: task IDs are numbers starting at 0", r.PathValue("task"))
	}
	return worker.TaskID{Connector: r.PathValue("name"), Task: n}, nil
}

func (s *server) taskStatus(r *http.Request) (answer, error) {
	id, err := taskIn(r)
	if err != nil {
		return answer{}, err
	}
	st, _ := s.Herder.Status(id.Connector) // without the connector there is no task either
	for _, t := range status(st).Tasks {
		if t.ID == id.Task {
			return ok(t), nil
		}
	}
	return answer{}, refuse(http.StatusNotFound, "No status found for task %s", id)
}

func (s *server) restartTask(r *http.Request) (answer, error) {
	id, err := taskIn(r)
	if err != nil {
		return answer{}, err
	}
	return answer{status: http.StatusNoContent}, s.Herder.RestartTask(r.Context(), id)
}

func (s *server) topics(r *http.Request) (answer, error) {
	name := r.PathValue("name")
	topics, err := s.Herder.Topics(name)
	return ok(map[string]Topics{name: {append([]string{}, topics...)}}), err
}

func (s *server) forgetTopics(r *http.Request) (answer, error) {
	return answer{status: http.StatusAccepted}, s.Herder.ForgetTopics(r.Context(), r.PathValue("name"))
}

func (s *server) offsets(r *http.Request) (answer, error) {
	offsets, err := s.Herder.Offsets(r.Context(), r.PathValue("name"))
	out := Offsets{[]Offset{}}
	for _, o := range offsets {
		out.Offsets = append(out.Offsets, Offset(o))
	}
	return ok(out), err
}

func (s *server) alterOffsets(r *http.Request) (answer, error) {
	var wanted Offsets
	if err := read(r, `{"offsets": [{"partition": …, "offset": …}]}`, &wanted); err != nil {
		return answer{}, err
	}
	if len(wanted.Offsets) == 0 {
		return answer{}, refuse(http.StatusBadRequest, "Partitions / offsets need to be provided for an alter offsets request")
	}
	var offsets []connect.SourceOffset
	for _, o := range wanted.Offsets {
		offsets = append(offsets, connect.SourceOffset(o))
	}
	said, err := s.Herder.AlterOffsets(r.Context(), r.PathValue("name"), offsets)
	return ok(Message{said}), err
}

func (s *server) resetOffsets(r *http.Request) (answer, error) {
	said, err := s.Herder.ResetOffsets(r.Context(), r.PathValue("name"))
	return ok(Message{said}), err
}
