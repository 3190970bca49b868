package rest

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/secret"
)

func (s *server) plugins(r *http.Request) (answer, error) {
	all, out := s.Herder.Plugins(), []Plugin{}
	for _, p := range all.Connectors {
		out = append(out, Plugin{p.Class, kind(p), p.Version})
	}
	if only := r.URL.Query().Get("connectorsOnly"); only != "" && only != "true" {
		version := s.Herder.Server().Version
		for _, p := range all.Converters {
			out = append(out, Plugin{p.Class, "converter", version})
		}
		for _, p := range all.Transforms {
			out = append(out, Plugin{p.Class, "transformation", version})
		}
		for _, p := range all.Predicates {
			out = append(out, Plugin{p.Class, "predicate", version})
		}
	}
	slices.SortFunc(out, func(a, b Plugin) int { return cmp.Compare(a.Class, b.Class) })
	return ok(out), nil
}

func kind(p connect.Plugin) string {
	if p.Source != nil {
		return "source"
	}
	return "sink"
}

// pluginConfig describes the settings of a plugin; those of a connector before what every connector has.
func (s *server) pluginConfig(r *http.Request) (answer, error) {
	class, all := r.PathValue("class"), s.Herder.Plugins()
	if p, found := all.Connector(class); found {
		v, err := s.Herder.Validate(r.Context(), class, connect.Config{"connector.class": class})
		known := slices.Clone(p.Settings)
		for _, setting := range v.Settings {
			if !slices.ContainsFunc(p.Settings, func(own connect.Setting) bool { return own.Name == setting.Name }) {
				known = append(known, setting.Setting)
			}
		}
		return ok(settings(known)), err
	}
	if p, found := all.Converter(class); found {
		return ok(settings(p.Settings)), nil
	}
	if p, found := all.Transform(class); found {
		return ok(settings(p.Settings)), nil
	}
	if p, found := all.Predicate(class); found {
		return ok(settings(p.Settings)), nil
	}
	return answer{}, refuse(http.StatusNotFound, "Unknown plugin %s.", class)
}

func (s *server) validate(r *http.Request) (answer, error) {
	var wanted Config
	if err := read(r, "a configuration", &wanted); err != nil {
		return answer{}, err
	}
	class, config := r.PathValue("class"), wanted.Set()
	if own, set := config["connector.class"]; set && !s.same(own, class) {
		if _, found := s.Herder.Plugins().Connector(own); !found && strings.HasSuffix(own, "."+class) {
			_, err := s.Herder.Validate(r.Context(), own, config) // it lists the classes
			return answer{}, err
		}
		return answer{}, refuse(http.StatusBadRequest, "Included connector type %s does not match request type %s", own, class)
	}
	if config["connector.class"] == "" {
		config["connector.class"] = class
	}
	if name := config["name"]; name != "" {
		if err := s.reveal(name, config); err != nil {
			return answer{}, err
		}
	}
	v, err := s.Herder.Validate(r.Context(), class, config)
	if err != nil {
		return answer{}, err
	}
	shown := s.hide(config)
	out := Validation{Name: config["connector.class"], Errors: v.Errors, Groups: append([]string{}, v.Groups...), Configs: []Validated{}}
	out.Warnings = v.Warnings
	known := []connect.Setting{}
	for _, setting := range v.Settings {
		known = append(known, setting.Setting)
	}
	for i, definition := range settings(known) {
		got := v.Settings[i]
		value := Value{definition.Name, got.Value, append([]string{}, got.Recommended...), []string{}, got.Shown}
		if sent, set := shown[definition.Name]; set {
			value.Value = &sent
		}
		for _, text := range got.Errors {
			value.Errors = append(value.Errors, secret.Masked(text))
		}
		out.Configs = append(out.Configs, Validated{definition, value})
	}
	return ok(out), nil
}

// same reports whether two names are of one connector class.
func (s *server) same(a, b string) bool {
	all := s.Herder.Plugins()
	one, found := all.Connector(a)
	other, _ := all.Connector(b)
	return a == b || found && one.Class == other.Class
}
