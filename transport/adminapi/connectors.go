package adminapi

import (
	"context"
	"errors"
	"net/http"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/rest"
	"github.com/troupe-broker/troupe/actors/connect/secret"
	"github.com/troupe-broker/troupe/actors/connect/worker"
	"github.com/troupe-broker/troupe/transport/admin/connectors"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// A configuration can send any topic anywhere, so writing one counts as showing contents. Validation makes the worker
// connect to the hosts that the configuration names, so the switches treat it like creation.
func connectorRoutes() []route {
	const connector = "/connectors/{name}"
	return []route{
		get("/connectors", "List connectors", inWorker(listConnectors)),
		post("/connectors", "Create a connector", inWorker(createConnector)).showsContents(),
		get(connector, "Show a connector's tasks, topics and configuration", inWorker(getConnector)),
		put(connector, "Replace a configuration; [hidden] keeps a secret", inWorker(editConnector)).showsContents(),
		del(connector, "Delete a connector, keeping its topics and offsets", inWorker(deleteConnector)),
		post(connector+"/{action}", "Pause, resume or restart a connector", inWorker(controlConnector)),
		get("/connector-plugins", "List connector plugins", inWorker(listPlugins)),
		post("/connector-plugins/validate", "Validate a configuration", inWorker(validateConnector)).showsContents(),
		get("/mirrors", "List the mirrors into this cluster", listMirrors),
		post("/mirrors/{source}/{action}", "Pause or resume a flow of troupe mirror", controlMirror),
	}
}

func inWorker[I, O any](h func(context.Context, *caller, connectors.Worker, *I) (O, error)) handler[I, O] {
	return func(ctx context.Context, c *caller, in *I) (out O, _ error) {
		w, err := c.worker(ctx)
		if err != nil {
			return out, err
		}
		return h(ctx, c, w, in)
	}
}

// redactTraces prepares the errors and warnings of tasks, which can quote records, for this user.
func (c *caller) redactTraces(traces ...*string) {
	for _, trace := range traces {
		*trace = secret.Masked(*trace)
		if *trace != "" && c.hidesContents() {
			*trace = "The message is hidden because it can quote record contents."
		}
	}
}

func listConnectors(ctx context.Context, c *caller, w connectors.Worker, in *Paging,
) (out page[connectors.Connector], _ error) {
	type row = connectors.Connector
	all, err := w.List(ctx)
	if err != nil {
		return out, err
	}
	for i := range all {
		c.redactTraces(&all[i].Error, &all[i].Warning)
	}
	return paginate(*in, all, func(r row) string { return r.Connector }, columns[row]{
		"state": by(func(r row) worker.State { return r.State }),
	})
}

type connectorDetail struct {
	Summary connectors.Connector `json:"summary"`
	Status  rest.Status          `json:"status"`
	Config  connect.Config       `json:"config,omitempty" doc:"Secrets are shown as [hidden]."`
	Topics  []string             `json:"topics"`
	Missing []string             `json:"missing,omitempty"`
}

type connectorName struct {
	Name string `path:"name" json:"name"`
}

func getConnector(ctx context.Context, c *caller, w connectors.Worker, in *connectorName,
) (out connectorDetail, err error) {
	s := &out.Status
	if err := w.Do(ctx, http.MethodGet, nil, s, "/connectors/%s/status", in.Name); err != nil {
		return out, err
	}
	c.redactTraces(&s.Connector.Trace, &s.Connector.Warning)
	for i := range s.Tasks {
		c.redactTraces(&s.Tasks[i].Trace, &s.Tasks[i].Warning)
	}
	out.Config, err = w.Config(ctx, in.Name)
	if err != nil {
		c.warn("the configuration: " + err.Error())
	}
	out.Topics, err = w.Topics(ctx, in.Name)
	if err != nil {
		c.warn("the topics: " + err.Error())
	}
	out.Summary, out.Missing = connectors.Summarize(out.Config, s), c.missing()
	return out, nil
}

type connectorConfig struct {
	Body connect.Config `doc:"The settings, including name and connector.class."`
}

func createConnector(ctx context.Context, _ *caller, w connectors.Worker, in *connectorConfig,
) (out connectorName, _ error) {
	err := w.Do(ctx, http.MethodPost, map[string]any{"name": in.Body["name"], "config": in.Body}, &out, "/connectors")
	return out, err
}

func editConnector(ctx context.Context, _ *caller, w connectors.Worker, in *struct {
	Name string `path:"name"`
	Body connect.Config
}) (connectorName, error) {
	return connectorName{in.Name}, w.Configure(ctx, in.Name, in.Body)
}

func deleteConnector(ctx context.Context, c *caller, w connectors.Worker, in *struct {
	Destructive
	Name string `path:"name"`
}) (connectorDetail, error) {
	plan, err := getConnector(ctx, c, w, &connectorName{in.Name})
	if err == nil && !in.DryRun {
		err = w.Do(ctx, http.MethodDelete, nil, nil, "/connectors/%s", in.Name)
	}
	return plan, err
}

func controlConnector(ctx context.Context, _ *caller, w connectors.Worker, in *struct {
	Name   string `path:"name"`
	Action string `path:"action" enum:"pause,resume,restart"`
}) (connectorName, error) {
	method, path := http.MethodPut, "/connectors/%s/%s"
	if in.Action == "restart" {
		method, path = http.MethodPost, path+"?includeTasks=true"
	}
	return connectorName{in.Name}, w.Do(ctx, method, nil, nil, path, in.Name, in.Action)
}

func listPlugins(ctx context.Context, _ *caller, w connectors.Worker, _ *struct{}) (out []rest.Plugin, _ error) {
	err := w.Do(ctx, http.MethodGet, nil, &out, "/connector-plugins")
	return out, err
}

func validateConnector(ctx context.Context, _ *caller, w connectors.Worker, in *connectorConfig,
) (rest.Validation, error) {
	return w.Validate(ctx, in.Body)
}

func listMirrors(ctx context.Context, c *caller, in *Paging) (page[connectors.Mirror], error) {
	all, missing := connectors.Mirrors(ctx, c.Client)
	if c.server.config.Connect.url() != "" {
		var more []connectors.Mirror
		w, err := c.worker(ctx)
		if err == nil {
			more, err = w.Mirrors(ctx)
		}
		if err != nil && c.explain(err).Status == http.StatusForbidden {
			err = nil // like topics, the connectors that the user may not see are left out
		}
		all, missing = append(all, more...), errors.Join(missing, err)
	}
	for i := range all {
		m := &all[i]
		missing = errors.Join(missing, m.ReadLags(ctx, c.Client))
		for i := range m.Activities {
			c.redactTraces(&m.Activities[i].Error)
		}
	}
	out, err := paginate(*in, all, func(m connectors.Mirror) string { return m.Source + " " + m.Connector }, nil)
	if missing != nil {
		for _, each := range problem.Split(missing) {
			out.Missing = append(out.Missing, each.Error())
		}
	}
	return out, err
}

type mirrorTarget struct {
	State worker.State `json:"state" doc:"The state that the flow will reach."`
}

func controlMirror(ctx context.Context, c *caller, in *struct {
	Source string `path:"source"`
	Action string `path:"action" enum:"pause,resume"`
}) (mirrorTarget, error) {
	to := worker.StateRunning
	if in.Action == "pause" {
		to = worker.StatePaused
	}
	return mirrorTarget{to}, connectors.SetMirrorState(ctx, c.Client, in.Source, to)
}
