package worker

import (
	"context"
	"fmt"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/task"
)

// Herder is what can be asked of a worker, and by it of all that share its group: what the REST interface and the command line are made of. The word is Kafka
// Connect's. Refusals are of type *Refusal.
type Herder interface {
	// Server is for GET /.
	Server() Server
	// Ready says why this worker has no part in its group at the moment; nil: it has.
	Ready() error
	// Connectors are the names of all, sorted.
	Connectors() []string
	Info(name string) (Info, error)
	Status(name string) (Status, error)

	// Create makes a connector; one of that name is refused. The state is StateRunning unless the caller wants otherwise.
	Create(ctx context.Context, name string, config connect.Config, state State) (Info, error)
	// Configure replaces the configuration, or makes the connector: then created is true.
	Configure(ctx context.Context, name string, config connect.Config) (info Info, created bool, err error)
	// Patch changes some settings; nil takes one away. Source: KIP-477.
	Patch(ctx context.Context, name string, changes map[string]*string) (Info, error)
	Delete(ctx context.Context, name string) error
	// Turn has a connector run, pause or stop. It is done a little later.
	Turn(ctx context.Context, name string, to State) error
	// Restart starts the connector anew, and its tasks if wanted, or only what failed. Source: KIP-745.
	Restart(ctx context.Context, name string, tasks, onlyFailed bool) (Status, error)
	RestartTask(ctx context.Context, task TaskID) error
	// Tasks are the settings of each task.
	Tasks(name string) ([]TaskInfo, error)

	// Topics are those that a connector has used since they were last forgotten. Source: KIP-558.
	Topics(name string) ([]string, error)
	ForgetTopics(ctx context.Context, name string) error

	// Offsets are how far a connector is: of a source as it keeps them; of a sink kafka_topic and kafka_partition, and kafka_offset. Source: KIP-875.
	Offsets(ctx context.Context, name string) ([]connect.SourceOffset, error)
	// AlterOffsets moves a stopped connector, an offset of nil forgets one; the answer says in a sentence what was done.
	AlterOffsets(ctx context.Context, name string, offsets []connect.SourceOffset) (string, error)
	// ResetOffsets has a stopped connector begin anew.
	ResetOffsets(ctx context.Context, name string) (string, error)

	// Counters are those of the tasks that this worker has; they go on counting.
	Counters() map[TaskID]*task.Counters

	Plugins() connect.Plugins
	// Validate checks settings for a connector class as a connector with them would be, transforms and converters included.
	Validate(ctx context.Context, class string, config connect.Config) (Validation, error)
}

// Refusal is why something was not done.
type Refusal struct {
	Status  int // as HTTP has it: 400 for what makes no sense, 404, 409 for what is not possible now, 500
	Message string
	// Leader is where to ask instead, a URL, if another worker has to decide; "" otherwise.
	Leader string
}

func (r *Refusal) Error() string { return r.Message }

func refuse(status int, format string, args ...any) *Refusal {
	return &Refusal{Status: status, Message: fmt.Sprintf(format, args...)}
}

// Server says who answers.
type Server struct {
	Version, Commit string
	KafkaClusterID  string
}

// State is what a connector or a task is doing, or should.
type State string

// States, by Kafka Connect's names. A connector can be told to be running, paused or stopped.
const (
	StateUnassigned State = "UNASSIGNED"
	StateRunning    State = "RUNNING"
	StatePaused     State = "PAUSED"
	StateStopped    State = "STOPPED"
	StateFailed     State = "FAILED"
	StateRestarting State = "RESTARTING"
	StateDestroyed  State = "DESTROYED"
)

// TaskID names a task.
type TaskID struct {
	Connector string
	Task      int // 0 is the first
}

func (t TaskID) String() string { return fmt.Sprintf("%s-%d", t.Connector, t.Task) }

// Info is a connector as it was configured.
type Info struct {
	Name   string
	Config connect.Config
	Tasks  []TaskID
	Type   string // "source" or "sink"
}

// TaskInfo is what a task was given to do.
type TaskInfo struct {
	ID     TaskID
	Config connect.Config
}

// Status is what a connector and its tasks are doing.
type Status struct {
	Name      string
	Connector Activity
	Tasks     []TaskActivity
	Type      string
}

// Activity is what something does, and where.
type Activity struct {
	State    State
	WorkerID string // host:port of its REST interface
	Trace    string // why it failed, with the coordinates of the record that was to blame
	Version  string
	// Warning has a line for each setting that is not honoured, and for each reason why data may be incomplete.
	Warning string
}

// TaskActivity is what a task does.
type TaskActivity struct {
	ID int
	Activity
}

// Validation is what is wrong with the settings of a connector, one by one.
type Validation struct {
	Class    string
	Errors   int
	Groups   []string
	Settings []Validated
	Warnings []string // keys that are accepted and have no effect
}

// Validated is a setting with its value.
type Validated struct {
	connect.Setting
	Value       *string // nil: null
	Recommended []string
	Errors      []string
	Shown       bool
}
