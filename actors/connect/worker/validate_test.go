package worker

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/convert"
	"github.com/troupe-broker/troupe/actors/connect/secret"
	"github.com/troupe-broker/troupe/actors/connect/task"
)

func TestValidationSaysWhichSettingIsWrongAndWhy(t *testing.T) {
	t.Setenv("ANSWER", "forty-two")
	secrets, err := secret.New(connect.Config{"config.providers": "env"})
	if err != nil {
		t.Fatal(err)
	}
	w := &Worker{secrets: secrets, Config: Config{Log: slog.Default(), Settings: Settings.Filled(nil), Plugins: connect.Plugins{
		Converters: convert.All,
		Connectors: []connect.Plugin{{
			Class: "org.example.DrainSinkConnector", Sink: func() connect.Sink { return nil },
			Settings: connect.Settings{{Name: "password", Type: connect.Password, Required: true, Group: "Drain"}, {Name: "size", Type: connect.Int, Default: "5"}},
			Check: func(_ context.Context, c connect.Config) map[string][]string {
				if c.Int("size") > 9 {
					return map[string][]string{"size": {"the drain is narrower, says " + c["password"]}}
				}
				return nil
			},
		}},
		Transforms: []connect.TransformPlugin{{Class: "org.example.Hoist",
			New:      func(connect.Config) (connect.Transform, error) { return nil, nil },
			Settings: connect.Settings{{Name: "field", Type: connect.Text, Required: true}}}},
	}}}
	right := connect.Config{"name": "d", "connector.class": "DrainSink", "topics": "a", "password": "${env:ANSWER}"}
	for _, c := range []struct {
		key, value, in, want string // after key is set to value, the setting in has an error with want; "": nothing is wrong
	}{
		{"", "", "", ""},
		{"size", "many", "size", "Not a number"},
		{"size", "10", "size", "says ${env:ANSWER}"},
		{"topics", "", "topics", "Must configure one"},
		{"topics.regex", ".*", "topics.regex", "mutually exclusive"},
		{"password", "${env:NOTHING}", "password", "no such variable"},
		{"transforms", "h", "transforms.h.type", "Missing required"},
		{"key.converter", "Nothing", "key.converter", "no converter"},
		{"errors.tolerance", "some", "errors.tolerance", "one of"},
		{"tasks.max", "2000000000", "tasks.max", "at most 10000"},
		{"errors.restart.limit", "-2", "errors.restart.limit", "at least"},
		{"consumer.override.group.id", "connect-cluster", "name", "conflicts"},
	} {
		config := connect.Config{}
		for k, v := range right {
			config[k] = v
		}
		if c.key != "" {
			config[c.key] = c.value
		}
		v, err := w.Validate(t.Context(), "DrainSink", config)
		if err != nil {
			t.Fatal(err)
		}
		found := false
		for _, s := range v.Settings {
			if s.Name == "password" && *s.Value != "[hidden]" {
				t.Errorf("the password is shown: %s", *s.Value)
			}
			found = found || s.Name == c.in && slices.ContainsFunc(s.Errors, func(e string) bool { return strings.Contains(e, c.want) })
		}
		if (c.want != "") != found || (c.want == "") != (v.Errors == 0) {
			t.Errorf("%s=%s: %d errors: %+v", c.key, c.value, v.Errors, v.Settings)
		}
	}
	var r *Refusal
	if _, err := w.Validate(t.Context(), "Nothing", right); !errors.As(err, &r) || r.Status != 400 || !strings.Contains(r.Message, "DrainSink") {
		t.Errorf("an unknown class: %v", err)
	}
}

func TestASinkMayNotReadItsDeadLetters(t *testing.T) {
	const queue = "errors.deadletterqueue.topic.name"
	for expression, refused := range map[string]bool{"orders.*": true, "orders": false, "(": false} {
		if wrong := new(Worker).together(connect.Plugin{}, connect.Config{"topics.regex": expression, queue: "orders-dead"}); (wrong[queue] != nil) != refused {
			t.Errorf("%s: %v", expression, wrong)
		}
	}
}

// The topic of configurations may have what was never validated.
func TestAConnectorWithTooManyTasksFails(t *testing.T) {
	config := connect.Config{"tasks.max": "10001"}
	s := task.Spec{Config: config, Plugin: connect.Plugin{Sink: func() connect.Sink { return nil }}}
	if tasks, err := tasksOf(t.Context(), s, config, secret.Hider{}); err == nil || !strings.Contains(err.Error(), "tasks.max") {
		t.Errorf("%d tasks, %v", len(tasks), err)
	}
}
