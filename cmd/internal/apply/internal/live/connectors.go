package live

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/rest"
	"github.com/troupe-broker/troupe/actors/connect/secret"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/manifest"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/plan"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const classKey = "connector.class"

func (c *Cluster) readConnectors(ctx context.Context, q Query, s *plan.State) error {
	var listed map[string]rest.Expanded
	if err := c.Worker.Do(ctx, http.MethodGet, nil, &listed, "/connectors?expand=info&expand=status"); err != nil {
		p := *problem.Explain(err)
		p.Next = "check --worker or $TROUPE_CONNECT"
		if p.Kind == problem.Auth {
			p.Next = "put them in $TROUPE_CONNECT, as https://USER:PASSWORD@HOST:PORT"
		}
		return &p
	}
	s.Connectors = map[string]plan.Connector{}
	for name, e := range listed {
		id := manifest.ID{Kind: manifest.KindConnector, Name: name}
		if e.Info == nil || !q.Want.Declares(id) && (!q.All[id.Kind] || !q.InScope(name)) {
			continue
		}
		connector := plan.Connector{Config: plan.Config{}, State: "unassigned"}
		if e.Status != nil {
			connector.State = strings.ToLower(string(e.Status.Connector.State))
		}
		for key, value := range e.Info.Config { // Apache Kafka's workers return secrets
			isSecret, err := c.isSecret(ctx, e.Info.Config[classKey], key)
			if err != nil {
				return err
			}
			connector.Config[key] = plan.Setting{Value: value, Secret: isSecret && !secret.OnlyRefers(value)}
		}
		delete(connector.Config, "name")
		s.Connectors[name] = connector
	}
	for _, want := range q.Want.Connectors {
		if err := c.markSecrets(ctx, q.Want, want); err != nil {
			return err
		}
	}
	return nil
}

// markSecrets marks the declared values that only the plugin knows to be secrets, so that no plan shows them.
func (c *Cluster) markSecrets(ctx context.Context, m *manifest.Manifest, want manifest.Connector) error {
	for key, value := range want.Config {
		isSecret, err := c.isSecret(ctx, want.Config[classKey].Text, key)
		if err != nil {
			return err
		}
		if isSecret && !value.Secret && !secret.OnlyRefers(value.Text) {
			value.Secret = true
			want.Config[key], m.Quotable = value, append(m.Quotable, value.Text)
		}
	}
	return nil
}

func (c *Cluster) isSecret(ctx context.Context, class, key string) (bool, error) {
	settings, ok := c.plugins[class]
	if !ok && class != "" {
		err := c.Worker.Do(ctx, http.MethodGet, nil, &settings, "/connector-plugins/%s/config", class)
		// Validation reports a class that the worker lacks.
		unknown := []problem.Kind{problem.NotFound, problem.Invalid}
		if err != nil && !slices.Contains(unknown, problem.Explain(err).Kind) {
			return false, err
		}
		if c.plugins == nil {
			c.plugins = map[string][]rest.Setting{}
		}
		c.plugins[class] = settings
	}
	isPassword := func(s rest.Setting) bool { return s.Name == key && s.Type == connect.Password }
	return manifest.Sensitive(manifest.KindConnector, key) || slices.ContainsFunc(settings, isPassword), nil
}

func (c *Cluster) alterConnector(ctx context.Context, change plan.Change, dry bool) error {
	op, put := change.Op.(plan.PutConnector)
	switch {
	case dry && op.Config != nil:
		return c.validateConnector(ctx, change, op)
	case dry:
		return nil
	case !put:
		return c.Worker.Do(ctx, http.MethodDelete, nil, nil, "/connectors/%s", change.Name)
	case change.Action == plan.Create:
		body := map[string]any{"name": change.Name, "config": op.Config}
		if op.State != manifest.Running { // workers before Kafka 3.7 refuse the field
			body["initial_state"] = strings.ToUpper(op.State)
		}
		return c.Worker.Do(ctx, http.MethodPost, body, nil, "/connectors")
	}
	verbs := map[string]string{manifest.Running: "resume", manifest.Paused: "pause", manifest.Stopped: "stop"}
	steps := []struct {
		wanted bool
		body   any
		path   string
	}{{op.Config != nil, op.Config, "config"}, {op.State != "", nil, verbs[op.State]}}
	if op.StateFirst {
		slices.Reverse(steps)
	}
	for _, step := range steps {
		if !step.wanted {
			continue
		}
		err := c.Worker.Do(ctx, http.MethodPut, step.body, nil, "/connectors/%s/"+step.path, change.Name)
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *Cluster) validateConnector(ctx context.Context, change plan.Change, op plan.PutConnector) error {
	v, err := c.Worker.Validate(ctx, op.Config)
	if err != nil {
		p := *problem.Explain(err)
		if before, _, found := strings.Cut(p.What, ", available connectors are"); found { // pages of text follow
			p.What = before
		}
		if strings.Contains(p.What, "Failed to find any class") {
			p.Kind, p.Next = problem.Invalid, "troupe connect plugins"
		}
		return &p
	}
	var errs []error
	for _, setting := range v.Configs {
		for _, text := range setting.Value.Errors {
			at := cmp.Or(op.Declared[setting.Value.Name].At, change.At)
			errs = append(errs, located{at.Errorf("%v: %s: %s", change.ID, setting.Value.Name, text)})
		}
	}
	for _, text := range v.Warnings {
		c.Warn(change.At.Sprintf("%v: %s", change.ID, text))
	}
	return errors.Join(errs...)
}
