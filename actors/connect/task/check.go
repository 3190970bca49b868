package task

import (
	"maps"

	"github.com/troupe-broker/troupe/actors/connect"
)

// Check builds what a task builds from its configuration, and returns the errors by key. It contacts no broker.
func Check(s Spec) map[string][]string {
	s = s.filled()
	wrong := map[string][]string{}
	add := func(key string, err error) {
		if err != nil {
			wrong[key] = append(wrong[key], err.Error())
		}
	}
	for _, name := range []string{"key.converter", "value.converter", "header.converter"} {
		if s.Config[name]+s.Worker[name] != "" {
			_, err := converterOf(&s, name, "")
			add(name, err)
		}
	}
	_, err := stepsOf(&s)
	add("transforms", err)
	kind := "consumer"
	if s.Plugin.Source != nil {
		kind = "producer"
		_, err = groupsOf(s.Worker, s.Config)
		add("topic.creation.groups", err)
	}
	_, err = s.client(s.overrides(kind))
	add(kind+".override", err)
	return wrong
}

// WithNullsKept returns the settings of a converter or transform with the defaults that it has for a connector.
func WithNullsKept(plugin connect.Plugin, config connect.Config) connect.Config {
	if !plugin.KeepsNulls {
		return config
	}
	kept := connect.Config{"replace.null.with.default": "false", "ignore.default.for.nullables": "true"}
	if config["replace.null.with.default"] == "" {
		kept["replace.missing.with.default"] = "true"
	}
	maps.Copy(kept, config)
	return kept
}
