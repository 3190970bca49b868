package worker

import (
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/task"
)

var converterKeys = []string{"key.converter", "value.converter", "header.converter"}

// everyKey classifies the keys of a connector, and of the converters and transforms that its configuration names.
func everyKey(plugins connect.Plugins, plugin connect.Plugin, config connect.Config) connect.Keys {
	keys := slices.Concat(task.Keys, plugin.Keys)
	for _, name := range converterKeys {
		c, _ := plugins.Converter(config[name])
		keys = append(keys, c.Keys.Prefixed(name+".")...)
		if config[name] == "" {
			advice := "Set " + name + " too, or the worker's converter is used with the worker's settings."
			if plugin.Converter != "" {
				advice = "Set " + name + " too, or the connector gets the bytes."
			}
			keys = append(keys, connect.Classify(connect.KeyIgnored, advice, name+".*")...)
		}
	}
	for _, name := range config.List("transforms") {
		t, _ := plugins.Transform(config["transforms."+name+".type"])
		keys = append(keys, t.Keys.Prefixed("transforms."+name+".")...)
	}
	return keys
}

// review finds the keys that are not honoured, also among the settings of the worker's converters that are used.
func (w *Worker) review(plugin connect.Plugin, config connect.Config) []connect.Finding {
	plugins := w.Config.Plugins
	settings, _ := everySetting(plugins, plugin, config)
	found := everyKey(plugins, plugin, config).Review(settings, config)
	filled := settings.Filled(plugin.Keys.Rename(config))
	for _, name := range converterKeys {
		if c, ok := plugins.Converter(w.Settings[name]); ok && filled[name]+plugin.Converter == "" {
			for _, f := range c.Keys.Review(c.Settings, w.Settings.Under(name+".")) {
				f.Key, f.Message = name+"."+f.Key, "The worker's "+name+"."+f.Message
				found = append(found, f)
			}
		}
	}
	if plugin.Review != nil {
		found = append(found, plugin.Review(filled)...)
	}
	return found
}

// checkTask returns the errors that a task would meet when it builds its converters, transforms and clients.
func (w *Worker) checkTask(config connect.Config, class string) map[string][]string {
	config = maps.Clone(config)
	config["connector.class"] = class
	s, _, err := w.spec(config["name"], config)
	if err != nil {
		return map[string][]string{"connector.class": {err.Error()}}
	}
	return task.Check(s)
}
