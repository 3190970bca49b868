package group

import (
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// This file has what only native members need: see protocol.ShareFetch.Native.

func (s *sharing) watchConnection(ctx *actors.Context, connection actors.PID) {
	if !slices.ContainsFunc(s.watched, connection.Equal) {
		s.watched = append(s.watched, connection)
		ctx.Watch(connection)
	}
}

// disconnected ends the sessions of a connection, unless the broker has closed it: see Directory.Stopping.
func (s *sharing) disconnected(ctx *actors.Context, connection actors.PID) {
	s.watched = slices.DeleteFunc(s.watched, connection.Equal)
	if s.place.Directory.stopping.Load() {
		return
	}
	for _, member := range slices.Sorted(maps.Keys(s.sessions)) {
		if s.sessions[member].connection.Equal(connection) {
			s.endSession(ctx.Mono(), member)
		}
	}
}

func (s *sharing) settings() protocol.ShareSettings {
	return protocol.ShareSettings{
		DeliveryLimit: s.config.DeliveriesMax, DeadLetters: s.config.DeadLetters, NoRenewal: s.config.NoRenewal,
		StopOnDataLoss: s.group.ShareStopOnDataLoss, KeyOrder: s.config.KeyOrder,
	}
}

// hasBatches reports whether the response has batches of a partition. A second read could break their offset order.
func (f *shareFetching) hasBatches(tp protocol.TopicPartition) bool {
	i, known := f.places[tp]
	return known && len(f.rows[i].Batches) > 0
}

// failAcks fails the acknowledgements for a partition whose state could not be saved.
func (f *shareFetching) failAcks(tp protocol.TopicPartition, code protocol.Code) {
	for i := range f.ackCodes {
		if f.Acks[i].Partition == tp {
			f.ackCodes[i] = code
		}
	}
}
