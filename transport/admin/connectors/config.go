package connectors

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/rest"
	"github.com/troupe-broker/troupe/actors/connect/secret"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const classKey = "connector.class"

// Config returns a connector's configuration with its secrets hidden, which Apache Kafka's workers do not do.
func (w Worker) Config(ctx context.Context, name string) (connect.Config, error) {
	_, shown, err := w.config(ctx, name)
	return shown, err
}

func (w Worker) config(ctx context.Context, name string) (stored, shown connect.Config, _ error) {
	if err := w.Do(ctx, http.MethodGet, nil, &stored, "/connectors/%s/config", name); err != nil {
		return nil, nil, err
	}
	var settings []rest.Setting
	if err := w.Do(ctx, http.MethodGet, nil, &settings, "/connector-plugins/%s/config", stored[classKey]); err != nil {
		return nil, nil, err
	}
	shown = connect.Config{}
	for key, value := range stored {
		isPassword := func(s rest.Setting) bool { return s.Name == key && s.Type == connect.Password }
		sensitive := rest.Telling(key) || strings.HasSuffix(key, "user.info") ||
			slices.ContainsFunc(settings, isPassword)
		shown[key] = secret.Masked(value)
		if sensitive && !secret.OnlyRefers(value) {
			shown[key] = connect.Hidden
		}
	}
	return stored, shown, nil
}

// withSecrets returns config with the stored values in place of those that Config hid.
func (w Worker) withSecrets(ctx context.Context, name string, config connect.Config) (_ connect.Config, err error) {
	var stored, shown connect.Config
	out := maps.Clone(config)
	for key, value := range config {
		if !strings.Contains(value, connect.Hidden) {
			continue
		}
		if stored == nil {
			if stored, shown, err = w.config(ctx, name); err != nil {
				return nil, err
			}
		}
		if shown[key] != value {
			return nil, problem.Usage("enter the secret again", "%s changed but still contains %s", key, connect.Hidden)
		}
		out[key] = stored[key]
	}
	return out, nil
}

// Configure replaces a connector's configuration. Values that Config hid stay as they are.
func (w Worker) Configure(ctx context.Context, name string, config connect.Config) error {
	config, err := w.withSecrets(ctx, name, config)
	if err != nil {
		return err
	}
	return w.Do(ctx, http.MethodPut, config, nil, "/connectors/%s/config", name)
}

// Validate returns the settings of a configuration's plugin with their errors, and without their values.
func (w Worker) Validate(ctx context.Context, config connect.Config) (v rest.Validation, _ error) {
	config, err := w.withSecrets(ctx, config["name"], config)
	if err != nil {
		return v, err
	}
	err = w.Do(ctx, http.MethodPut, config, &v, "/connector-plugins/%s/config/validate", config[classKey])
	for i, setting := range v.Configs {
		v.Configs[i].Value.Value = nil
		for j, text := range setting.Value.Errors {
			setting.Value.Errors[j] = secret.Masked(text)
		}
	}
	return v, err
}
