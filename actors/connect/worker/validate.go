package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/secret"
	"github.com/troupe-broker/troupe/actors/connect/task"
)

// Validate implements Herder. Whether a system can be reached is asked only when nothing else is wrong.
func (w *Worker) Validate(ctx context.Context, class string, config connect.Config) (Validation, error) {
	if class == "" {
		return Validation{}, refuse(http.StatusBadRequest, "Connector config contains no connector type: set connector.class")
	}
	plugin, ok := w.Config.Plugins.Connector(class)
	if !ok {
		return Validation{}, refuse(http.StatusBadRequest, "Failed to find any class that implements Connector and which name matches %s, available connectors are: %s", class, strings.Join(w.classes(), ", "))
	}
	settings, wrong := everySetting(w.Config.Plugins, plugin, config)
	config = everyKey(w.Config.Plugins, plugin, config).Rename(config)
	var warnings []string
	resolved, hide, err := w.secrets.Resolve(config)
	if unresolved := (secret.Unresolved{}); errors.As(err, &unresolved) {
		for name, why := range unresolved {
			wrong[name] = append(wrong[name], why)
		}
	} else if err != nil {
		return Validation{}, err
	} else {
		merge(wrong, settings.Check(resolved))
		merge(wrong, w.together(plugin, resolved))
		for _, f := range w.review(plugin, resolved) {
			if f.Refused {
				wrong[f.Key] = append(wrong[f.Key], f.Message)
			} else {
				warnings = append(warnings, hide.Replace(f.Message))
			}
		}
		if len(wrong) == 0 {
			merge(wrong, w.checkTask(config, class))
		}
		if filled := settings.Filled(resolved); len(wrong) == 0 && plugin.Check != nil {
			merge(wrong, plugin.Check(ctx, filled))
		}
	}
	v := report(plugin.Class, settings, config, wrong, hide)
	v.Warnings = warnings
	return v, nil
}

func merge(into, more map[string][]string) {
	for name, errs := range more {
		into[name] = append(into[name], errs...)
	}
}

// everySetting are those that a configuration can have: of the connector, and of the converters, transforms and predicates that it names. wrong has what it names in vain.
func everySetting(plugins connect.Plugins, plugin connect.Plugin, config connect.Config) (all connect.Settings, wrong map[string][]string) {
	all, wrong = slices.Clone(settingsOf(plugin)), map[string][]string{}
	part := func(key, kind, group string, found bool, settings connect.Settings) {
		if !found {
			wrong[key] = append(wrong[key], fmt.Sprintf("Invalid value %s for configuration %s: there is no %s of "+
				"this name; troupe connect plugins --all lists those that are built in", config[key], key, kind))
		}
		for _, s := range settings {
			s.Default = cmp.Or(task.WithNullsKept(plugin, nil)[s.Name], s.Default)
			s.Name, s.Group = strings.TrimSuffix(key, ".type")+"."+s.Name, group
			all = append(all, s)
		}
	}
	for _, key := range converterKeys {
		if config[key] != "" {
			c, ok := plugins.Converter(config[key])
			part(key, "converter", "Common", ok, c.Settings)
		}
	}
	for _, name := range config.List("transforms") {
		key, group := "transforms."+name+".type", "Transforms: "+name
		t, ok := plugins.Transform(config[key])
		all = append(all, connect.Setting{Name: key, Type: connect.Class, Required: true, Importance: connect.High, Group: group, Doc: "The class of the transform."},
			connect.Setting{Name: "transforms." + name + ".predicate", Type: connect.Text, Group: group, Doc: "Predicate that selects the records to transform. Default: all records."},
			connect.Setting{Name: "transforms." + name + ".negate", Type: connect.Boolean, Default: "false", Group: group, Doc: "Whether to negate the predicate."})
		part(key, "transform", group, ok || config[key] == "", t.Settings)
	}
	for _, name := range config.List("predicates") {
		key, group := "predicates."+name+".type", "Predicates: "+name
		p, ok := plugins.Predicate(config[key])
		all = append(all, connect.Setting{Name: key, Type: connect.Class, Required: true, Importance: connect.High, Group: group, Doc: "The class of the predicate."})
		part(key, "predicate", group, ok || config[key] == "", p.Settings)
	}
	return all, wrong
}

// together finds what is wrong with settings beside each other. Source: SinkConnectorConfig.validate, DistributedHerder.validateSinkConnectorConfig and
// validateExactlyOnceConfigs.
func (w *Worker) together(plugin connect.Plugin, config connect.Config) map[string][]string {
	wrong := map[string][]string{}
	add := func(key, format string, args ...any) { wrong[key] = append(wrong[key], fmt.Sprintf(format, args...)) }
	if plugin.Source != nil {
		if strings.EqualFold(config["exactly.once.support"], "required") && !task.ExactlyOnce(&task.Spec{Worker: w.Settings, Config: config, Plugin: plugin}) {
			if plugin.ExactlyOnce {
				add("exactly.once.support", "This worker does not have exactly-once source support enabled.")
			} else {
				add("exactly.once.support", "The connector does not support exactly-once semantics with the provided configuration.")
			}
		}
		return wrong
	}
	both := ""
	switch topics, regex := len(config.List("topics")) > 0, config["topics.regex"] != ""; {
	case topics && regex:
		both = "topics and topics.regex are mutually exclusive options, but both are set."
	case !topics && !regex:
		both = "Must configure one of topics or topics.regex"
	}
	if both != "" {
		add("topics", "%s", both)
		add("topics.regex", "%s", both)
	}
	if queue := config["errors.deadletterqueue.topic.name"]; queue != "" && task.Reads(config, queue) {
		add("errors.deadletterqueue.topic.name", "The dead letter queue topic '%s' may not be one of the topics that the connector reads", queue)
	}
	group := config["consumer.override.group.id"]
	if group == "" {
		group = "connect-" + config["name"]
	}
	if group == w.Settings["group.id"] {
		add("name", "Consumer group %s conflicts with Connect worker group %s", group, group)
	}
	return wrong
}

// report has every setting with its value, and what is wrong with it; also what is wrong with settings that nobody knows. No secret is in it.
func report(class string, settings connect.Settings, config connect.Config, wrong map[string][]string, hide secret.Hider) Validation {
	v := Validation{Class: class}
	known := map[string]bool{}
	for _, s := range settings {
		if known[s.Name] {
			continue
		}
		known[s.Name] = true
		if !slices.Contains(v.Groups, s.Group) && s.Group != "" {
			v.Groups = append(v.Groups, s.Group)
		}
		value, set := config[s.Name]
		if !set {
			value, set = s.Default, s.Default != "" || s.Empty
		}
		out := Validated{Setting: s, Recommended: []string{}, Errors: []string{}, Shown: s.Visible == nil || s.Visible(config)}
		if set && s.Type == connect.Password {
			value = connect.Hidden
		}
		if set {
			out.Value = &value
		}
		if s.Recommend != nil {
			out.Recommended = s.Recommend(config)
		}
		v.Settings = append(v.Settings, out)
	}
	for _, name := range slices.Sorted(maps.Keys(wrong)) {
		if !known[name] {
			v.Settings = append(v.Settings, Validated{Setting: connect.Setting{Name: name, Type: connect.Text}, Recommended: []string{}, Shown: true})
		}
	}
	for i := range v.Settings {
		s := &v.Settings[i]
		for _, text := range wrong[s.Name] {
			s.Errors = append(s.Errors, hide.Replace(text))
		}
		v.Errors += len(s.Errors)
	}
	return v
}
