package rest

import (
	"encoding/json"
	"fmt"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/secret"
	"github.com/troupe-broker/troupe/actors/connect/worker"
)

// The JSON forms of the interface. Source: org.apache.kafka.connect.runtime.rest.entities.
type (
	// Error is the answer to what was not done.
	Error struct {
		Code    int    `json:"error_code"`
		Message string `json:"message"`
	}
	// Message says in a sentence what was done.
	Message struct {
		Message string `json:"message"`
	}
	// Server is who answers.
	Server struct {
		Version   string `json:"version"`
		Commit    string `json:"commit"`
		ClusterID string `json:"kafka_cluster_id"`
	}
	// Health is that of a worker.
	Health struct {
		Status  string `json:"status"`
		Message string `json:"message"`
	}
	// Created is a connector that somebody wants.
	Created struct {
		Name         string `json:"name"`
		Config       Config `json:"config"`
		InitialState string `json:"initial_state,omitempty"`
	}
	// Info is a connector as it was configured.
	Info struct {
		Name   string         `json:"name"`
		Config connect.Config `json:"config"`
		Tasks  []TaskID       `json:"tasks"`
		Type   string         `json:"type"`
	}
	// TaskID names a task.
	TaskID struct {
		Connector string `json:"connector"`
		Task      int    `json:"task"`
	}
	// Task is what a task was given to do.
	Task struct {
		ID     TaskID         `json:"id"`
		Config connect.Config `json:"config"`
	}
	// Status is what a connector and its tasks do.
	Status struct {
		Name      string       `json:"name"`
		Connector Activity     `json:"connector"`
		Tasks     []TaskStatus `json:"tasks"`
		Type      string       `json:"type"`
	}
	// Activity is what a connector or a task does, and where.
	Activity struct {
		State    worker.State `json:"state"`
		WorkerID string       `json:"worker_id"`
		Trace    string       `json:"trace,omitempty"`
		Version  string       `json:"version,omitempty"`
		Warning  string       `json:"warning,omitempty"` // one in each line; Kafka Connect has none
	}
	// TaskStatus is what a task does.
	TaskStatus struct {
		ID int `json:"id"`
		Activity
	}
	// Expanded is a connector in a list, as far as it was asked for.
	Expanded struct {
		Info   *Info   `json:"info,omitempty"`
		Status *Status `json:"status,omitempty"`
	}
	// Topics are those that a connector has used.
	Topics struct {
		Topics []string `json:"topics"`
	}
	// Offsets are how far a connector is.
	Offsets struct {
		Offsets []Offset `json:"offsets"`
	}
	// Offset is how far it is in a part of its system. nil forgets it.
	Offset struct {
		Partition connect.Position `json:"partition"`
		Offset    connect.Position `json:"offset"`
	}
	// Plugin is something that configurations can name.
	Plugin struct {
		Class   string `json:"class"`
		Type    string `json:"type"`
		Version string `json:"version,omitempty"`
	}
	// Setting describes a setting of a plugin.
	Setting struct {
		Name          string              `json:"name"`
		Type          connect.SettingType `json:"type"`
		Required      bool                `json:"required"`
		Default       *string             `json:"default_value"`
		Importance    connect.Importance  `json:"importance"`
		Documentation string              `json:"documentation"`
		Group         *string             `json:"group"`
		Width         string              `json:"width"`
		DisplayName   string              `json:"display_name"`
		Dependents    []string            `json:"dependents"`
		Order         int                 `json:"order_in_group"`
	}
	// Value is a setting as a configuration has it.
	Value struct {
		Name        string   `json:"name"`
		Value       *string  `json:"value"`
		Recommended []string `json:"recommended_values"`
		Errors      []string `json:"errors"`
		Visible     bool     `json:"visible"`
	}
	// Validated is a setting and its value.
	Validated struct {
		Definition Setting `json:"definition"`
		Value      Value   `json:"value"`
	}
	// Validation is what is wrong with a configuration.
	Validation struct {
		Name     string      `json:"name"`
		Errors   int         `json:"error_count"`
		Groups   []string    `json:"groups"`
		Configs  []Validated `json:"configs"`
		Warnings []string    `json:"warnings,omitempty"` // Kafka Connect has none
	}
	// Level is from which level on a logger writes, and since when, in milliseconds since 1970.
	Level struct {
		Level    string `json:"level"`
		Modified *int64 `json:"last_modified"`
	}
)

// Config is a configuration as people write it: numbers and booleans are taken for their text, and null is nil.
type Config map[string]*string

// UnmarshalJSON implements json.Unmarshaler.
func (c *Config) UnmarshalJSON(b []byte) error {
	var raw map[string]json.RawMessage
	if err := json.Unmarshal(b, &raw); err != nil {
		return fmt.Errorf("the configuration must be an object of names and values: %w", err)
	}
	*c = Config{}
	for name, value := range raw {
		switch text := string(value); {
		case text == "null":
			(*c)[name] = nil
		case value[0] == '{' || value[0] == '[':
			return fmt.Errorf("the value of %q is not a string or a number: write lists as comma-separated strings", name)
		case value[0] == '"':
			if err := json.Unmarshal(value, &text); err != nil {
				return err
			}
			fallthrough
		default:
			(*c)[name] = &text
		}
	}
	return nil
}

// Set are the settings that have a value.
func (c Config) Set() connect.Config {
	out := connect.Config{}
	for name, value := range c {
		if value != nil {
			out[name] = *value
		}
	}
	return out
}

func taskID(t worker.TaskID) TaskID { return TaskID{t.Connector, t.Task} }

func (s *server) info(i worker.Info) Info {
	out := Info{Name: i.Name, Config: s.hide(i.Config), Tasks: []TaskID{}, Type: i.Type}
	for _, t := range i.Tasks {
		out.Tasks = append(out.Tasks, taskID(t))
	}
	return out
}

func activity(a worker.Activity) Activity {
	a.Trace = secret.Masked(a.Trace)
	return Activity(a)
}

func status(st worker.Status) Status {
	out := Status{Name: st.Name, Connector: activity(st.Connector), Tasks: []TaskStatus{}, Type: st.Type}
	for _, t := range st.Tasks {
		out.Tasks = append(out.Tasks, TaskStatus{t.ID, activity(t.Activity)})
	}
	return out
}

// setting describes the one at this place of its group.
func setting(s connect.Setting, order int) Setting {
	out := Setting{
		Name: s.Name, Type: s.Type, Required: s.Required, Importance: s.Importance, Documentation: s.Doc, DisplayName: s.Name, Width: "NONE", Dependents: []string{}, Order: order,
	}
	if s.Default != "" || s.Empty {
		out.Default = &s.Default
	}
	if s.Importance == "" {
		out.Importance = connect.Medium
	}
	if s.Group != "" {
		out.Group = &s.Group
	} else {
		out.Order = -1
	}
	return out
}

// settings describes all, with their places in their groups.
func settings(all []connect.Setting) []Setting {
	out, places := []Setting{}, map[string]int{}
	for _, s := range all {
		places[s.Group]++
		out = append(out, setting(s, places[s.Group]))
	}
	return out
}
