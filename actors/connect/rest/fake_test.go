package rest

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/task"
	"github.com/troupe-broker/troupe/actors/connect/worker"
)

// memory is a Herder that does nothing but remember.
type memory struct {
	worker.Herder
	mu         sync.Mutex
	connectors map[string]connect.Config
	states     map[string]worker.State
	away       error  // why it is not ready
	leader     string // who decides, if it is another
	at         string // the worker that has everything
	first      bool   // it has the counters of task 0, and not those of task 1
}

func (m *memory) refuse(status int, message string) error {
	return &worker.Refusal{Status: status, Message: message}
}

func (m *memory) Server() worker.Server {
	return worker.Server{Version: "1", Commit: "c", KafkaClusterID: "k"}
}

func (m *memory) Ready() error { return m.away }

func (m *memory) Counters() map[worker.TaskID]*task.Counters {
	c := &task.Counters{}
	c.Records.Store(7)
	c.Retained.Store(new(int64(9)))
	c.Snapshot.Store(&connect.Snapshot{TablesLeft: 2, Rows: 5})
	if m.first {
		return map[worker.TaskID]*task.Counters{{Connector: "a"}: c}
	}
	return map[worker.TaskID]*task.Counters{{Connector: "a", Task: 1}: c}
}

func (m *memory) Plugins() connect.Plugins {
	return connect.Plugins{
		Connectors: []connect.Plugin{{Class: "io.Pipe", Version: "2", Settings: connect.Settings{{Name: "pin", Type: connect.Password}, {Name: "size", Type: connect.Int, Default: "5", Group: "G"}},
			Source: func() connect.Source { return nil }}},
		Converters: []connect.ConverterPlugin{{Class: "io.Text", Settings: connect.Settings{{Name: "login", Type: connect.Password}}}},
		Transforms: []connect.TransformPlugin{{Class: "io.Turn$Key", Settings: connect.Settings{{Name: "way", Type: connect.Text, Required: true}}}},
	}
}

func (m *memory) Connectors() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Sorted(maps.Keys(m.connectors))
}

func (m *memory) Info(name string) (worker.Info, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	config, found := m.connectors[name]
	if !found {
		return worker.Info{}, m.refuse(http.StatusNotFound, "Connector "+name+" not found")
	}
	return worker.Info{Name: name, Config: config, Tasks: []worker.TaskID{{Connector: name}}, Type: "source"}, nil
}

func (m *memory) Status(name string) (worker.Status, error) {
	if _, err := m.Info(name); err != nil {
		return worker.Status{}, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	a := worker.Activity{State: m.states[name], WorkerID: m.at}
	return worker.Status{Name: name, Connector: a, Tasks: []worker.TaskActivity{{ID: 0, Activity: a}}, Type: "source"}, nil
}

func (m *memory) Create(ctx context.Context, name string, config connect.Config, state worker.State) (worker.Info, error) {
	if _, err := m.Info(name); err == nil {
		return worker.Info{}, m.refuse(http.StatusConflict, "Connector "+name+" already exists")
	}
	_, _, err := m.Configure(ctx, name, config)
	if err == nil {
		err = m.Turn(ctx, name, state)
	}
	if err != nil {
		return worker.Info{}, err
	}
	return m.Info(name)
}

func (m *memory) Configure(_ context.Context, name string, config connect.Config) (worker.Info, bool, error) {
	if m.leader != "" {
		time.AfterFunc(50*time.Millisecond, func() { // it reads later what the leader has made of it
			m.mu.Lock()
			defer m.mu.Unlock()
			m.connectors[name] = config
		})
		return worker.Info{}, false, &worker.Refusal{Status: http.StatusConflict, Message: "not here", Leader: m.leader}
	}
	m.mu.Lock()
	_, found := m.connectors[name]
	m.connectors[name] = config
	m.mu.Unlock()
	info, err := m.Info(name)
	return info, !found, err
}

func (m *memory) Turn(_ context.Context, name string, to worker.State) error {
	if _, err := m.Info(name); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.states[name] = to
	return nil
}

func (m *memory) Validate(_ context.Context, class string, config connect.Config) (worker.Validation, error) {
	plugin, _ := m.Plugins().Connector(class)
	v := worker.Validation{Class: class}
	for _, s := range plugin.Settings {
		value := "resolved " + config[s.Name]
		v.Settings = append(v.Settings, worker.Validated{Setting: s, Value: &value, Shown: true})
	}
	return v, nil
}
