package ensemble

import (
	"cmp"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/streams"
)

// Config says how an application runs. Routes is all it needs; zero fields have the defaults named.
type Config struct {
	Routes client.Routes
	// Owner is told TaskFailed and protocol.ConsumerEnded; may be zero.
	Owner actors.PID
	// Poison decides about records that cannot be read, unless the Builder has a handler. Without either they fail
	// their task.
	Poison streams.Poison
	// StopOnDataLoss fails a task whose input was deleted before it was read, or truncated after it was read, like
	// auto.offset.reset=none. A truncated global table ends the instance. Otherwise the loss is logged, OnDataLoss is
	// called unless it is nil, and processing continues. OnDataLoss must not block.
	StopOnDataLoss bool
	OnDataLoss     func(client.DataLoss)
	// RetryAfter is how long a task that failed rests before it is tried again; 0: until it is given to somebody anew.
	RetryAfter         time.Duration
	CommitInterval     time.Duration // at least between two commits of a task that keeps up; 100 ms
	CommitRecords      int           // that a task processes for one commit at most; 10,000
	TransactionTimeout time.Duration // for which others wait for an instance that died; 10 s
	PurgeInterval      time.Duration // at least between two deletions of what is processed from a repartition topic; 30 s
	FetchBytes         int32         // of batches in one read, of which two may wait for each partition; 1 MiB
	ReplicationFactor  int16         // of internal topics; the brokers' default
	ClientID           string        // in descriptions of the group; the name of the instance's actor

	keyed *Keyed // nil for a topology
}

// TaskFailed tells the owner of an instance that a task has ended by an error, which is a *streams.RecordError if a record is the reason. It is logged, too.
type TaskFailed struct {
	Task string // the number of its part and that of its partitions: 0_3
	Err  error
}

const (
	// retryWait is the pause before something is tried again that the brokers could not do.
	retryWait = 100 * time.Millisecond
	// answerWait is how long coordinators, leaders and the controller may take to answer.
	answerWait = 10 * time.Second
)

// Perform is an instance of an application to spawn. protocol.StopConsuming has it commit, leave its group and end; stopped in any other way it leaves without committing.
func Perform(t *streams.Topology, c Config) actors.Spec {
	c.CommitInterval, c.CommitRecords = cmp.Or(c.CommitInterval, 100*time.Millisecond), cmp.Or(c.CommitRecords, 10_000)
	c.TransactionTimeout, c.PurgeInterval = cmp.Or(c.TransactionTimeout, 10*time.Second), cmp.Or(c.PurgeInterval, 30*time.Second)
	c.FetchBytes = cmp.Or(c.FetchBytes, 1<<20)
	return actors.Spec{New: func() actors.Actor { return &member{Config: &c, topology: t, tables: &tables{}} }}
}

func (c *Config) reader() client.Reader {
	return client.Reader{Routes: c.Routes, FetchBytes: c.FetchBytes}
}
