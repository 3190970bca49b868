package restore

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/group"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/partition/backup"
)

// plansMax bounds the plans that a node makes at once. Each holds a catalog in memory.
const plansMax = 4

// Config is what restores need of their node. The functions are called on any goroutine.
type Config struct {
	Node       protocol.NodeID
	Settings   *config.Broker
	Images     *cluster.Images
	Stores     *Stores
	Remote     *partition.RemoteStorage
	Table      *partition.Table
	Groups     *group.Directory
	Controller func() actors.PID
	// Secret is backup.Config.Secret.
	Secret func(topic string) bool
	// Reach returns a router of another node. It is zero without a link.
	Reach func(node protocol.NodeID, router string) actors.PID
	// Joined says that the node has current metadata.
	Joined func() bool
	// Failed stops the node, because its cluster cannot be restored.
	Failed func(error)
}

// Service is the restorer of a node. Any goroutine may use it. nil is a node without an object store.
type Service struct {
	Config
	system *actors.System
	pid    actors.PID
	// problems says what holds up each restore, by ID.
	problems atomic.Pointer[map[string]string]
}

// Start spawns the restorer. It is idle until Wake finds a restore.
func Start(system *actors.System, c Config) (s *Service, err error) {
	s = &Service{Config: c, system: system}
	s.problems.Store(&map[string]string{})
	s.pid, err = system.Spawn(actors.Spec{Name: "restorer", New: func() actors.Actor {
		return &restorer{Service: s, jobs: map[string]*job{}}
	}})
	return s, err
}

func running(r *protocol.Restore) bool { return r.Phase != protocol.RestoreDone }

// Wake must be called for every image.
func (s *Service) Wake() {
	if s != nil && slices.ContainsFunc(s.Images.Load().Restores(), running) {
		s.system.Send(s.pid, wake{})
	}
}

// RestoreTopic is that of backup.Operations.
func (s *Service) RestoreTopic(r backup.TopicRequest, by protocol.Requester, done func(*backup.Plan, protocol.Fault)) {
	s.system.Send(s.pid, &topicRequest{TopicRequest: r, by: by, done: done})
}

// Progress returns that of all restores.
func (s *Service) Progress() (all []backup.Progress) {
	if s == nil {
		return nil
	}
	img := s.Images.Load()
	for _, r := range img.Restores() {
		p := backup.Progress{
			ID: r.ID, Topic: r.Name, URL: r.URL, Series: r.Series, Point: backup.Ref{Point: r.Point, Time: r.PointTime},
			Started: r.Started, Phase: r.Phase.String(), Independent: !running(r), Warnings: r.Warnings,
			NoCopy: r.NoCopy,
		}
		if running(r) {
			p.RemainingBytes = s.borrowed(img, r).Bytes
			p.Problem = s.problem(r)
		}
		all = append(all, p)
	}
	return all
}

func (s *Service) problem(r *protocol.Restore) string {
	if problem := (*s.problems.Load())[r.ID]; problem != "" || r.Phase != protocol.RestoreCopying {
		return problem
	}
	for _, p := range s.Remote.Status(s.Table).Problems {
		if p.Topic == "" {
			return p.Reason
		} else if slices.Contains(r.Topics, p.Partition.Topic) {
			return fmt.Sprintf("partition %d of topic %s: %s", p.Partition.Partition, p.Topic, p.Reason)
		}
	}
	return ""
}

// borrowed adds up the partitions of a restore that are still tiered.
func (s *Service) borrowed(img *image.Image, r *protocol.Restore) partition.Borrowed {
	sum := partition.Borrowed{Copied: true}
	for i, id := range r.Topics {
		if t, ok := img.TopicByID(id); !ok || !awaitsHeads(t) {
			continue
		}
		for n := range r.Partitions[i] {
			b := s.Remote.Borrowed(protocol.TopicPartition{Topic: id, Partition: n})
			sum.Copied, sum.Bytes = sum.Copied && b.Copied, sum.Bytes+b.Bytes
		}
	}
	return sum
}

// imported reports whether the partitions of a restore have their heads, which all get at once.
func (s *Service) imported(img *image.Image, r *protocol.Restore) bool {
	for _, id := range r.Topics {
		if t, ok := img.TopicByID(id); ok && awaitsHeads(t) {
			return s.Remote.Borrowed(protocol.TopicPartition{Topic: id}).Imported
		}
	}
	return false
}

// awaitsHeads reports whether a restored topic has its records in tiered storage.
func awaitsHeads(t *image.Topic) bool { return config.IsTiered(t.Config) && t.RemoteGeneration == 0 }

// faultOf classifies the error of a plan.
func faultOf(err error) protocol.Fault {
	code := protocol.KafkaStorageError
	switch {
	case errors.Is(err, backup.ErrNoPoint), errors.Is(err, backup.ErrAmbiguous),
		errors.Is(err, backup.ErrSeveralTopics):
		code = protocol.InvalidRequest
	case errors.Is(err, errNotSecret):
		code = protocol.InvalidTopic
	case errors.Is(err, backup.ErrKey):
		code = protocol.InvalidConfig
	case isPermanent(err):
		code = protocol.CorruptMessage
	}
	return protocol.Fault{Code: code, Reason: err.Error()}
}

func isPermanent(err error) bool {
	return backup.IsDamage(err) || errors.As(err, &permanent{}) || errors.Is(err, ErrDamaged) ||
		errors.Is(err, backup.ErrKey) || errors.Is(err, backup.ErrNoPoint) || errors.Is(err, backup.ErrLaterFormat)
}
