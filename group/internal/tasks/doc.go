// Package tasks is the rules of one streams group (KIP-1071): the threads of a Kafka Streams application say in heartbeats what they run and which tasks they have,
// and are told which they shall have.
//
// It decides who is a member and at which epoch, which tasks a topology has, which internal topics it needs, who works on which task and who keeps a copy of its
// stores, and which records say so; it knows these records' formats. It does not make topics: a heartbeat's answer names those that are missing, and the API makes
// them with the rights of the client. It is pure: a Group belongs to one actor, and changes its hard state only in Replay (group/internal/step).
//
// # Epochs
//
// They are those of consumer groups (group/internal/consumer), and members go to their target in the same steps. The group epoch grows when members come or go, run another
// topology or run elsewhere, and when topics or settings change on which the target depends. A group begins at epoch 2: with epoch 1 members wait for their first tasks.
//
// # Targets
//
// Tick computes them: streams.initial.rebalance.delay.ms after the first member of an empty group, else at once, but not twice within streams.assignment.interval.ms.
// Until then members keep what they have, and are told ASSIGNMENT_DELAYED. Heartbeats follow each other faster for as long as something moves (step.Interval).
//
// Who gets what is decided by actors/streams/sticky. Members say how far their stores are; a task that would have more than streams.acceptable.recovery.lag to restore
// where it should go is a warm-up there first, streams.num.warmup.replicas of them at a time. The heartbeat which says that one has caught up begins a new epoch.
// streams.rack.aware.assignment.tags has no effect, and nobody is told MISSING_CLIENT_TAGS.
//
// # Descriptions
//
// The steps of the topology (KIP-1331) are for people. One member at a time is asked for them, until one has answered, and again when that one has gone. They are in no
// record: members can say them again, so there is no format to keep, and nothing that an older release or Kafka would have to read.
//
// # Invariants
//
//   - An active task is in the hands of one member at most, from the record that gives it until the one in which that member does without it.
//   - No process has a task twice, whatever the roles: its threads share a directory.
//   - A target has every task once as an active one, and unless it has warm-ups no member two more of them than another.
//   - Records, whole or compacted after any prefix, give the same hard state as the steps that wrote them.
//
// # Not as in Kafka
//
//   - Another topology is taken when nobody runs the old one any more. Kafka wants the group deleted first, and its offsets with it.
//   - Warm-up tasks are part of the target. How far stores are is not in the log: a target that a new coordinator computes before members have said it again moves tasks at once.
//   - The only assignor is sticky; tags of clients are kept and shown, and change nothing.
//   - Descriptions need no plugin, and are in memory alone: a new coordinator has none until a member heartbeats, and so none of a group that is empty.
//
// Source: KIP-1071; StreamsGroup, GroupMetadataManager, CurrentAssignmentBuilder, InternalTopicManager, StreamsCoordinatorRecordHelpers of Kafka 4.4.
package tasks
