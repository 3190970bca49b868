// Package sticky decides which member of a group works on which task of a stream processor, and who keeps copies of its stores. It is the one rule for that: a
// coordinator asks it for streams groups (group/internal/tasks), and the leader of a classic group does (actors/streams/instance). It does not know how tasks get
// from one member to another. It is pure.
//
// Active tasks are spread evenly over the members. A task stays where it was as far as that allows, and else goes to somebody who has its stores. Standby copies
// go to processes that do not have the task.
//
// # Warm-ups
//
// A task whose stores are far behind where it should go would stand still while they are restored. So it stays with whoever is furthest, and the other one gets it as a
// warm-up: a copy. When that has caught up (Progress.Within) the caller asks again, and then it moves. Nothing is remembered in between: the same rule, with the same members,
// wants the task at the same place.
//
// # Invariants
//
//   - Every task is active once, and no process has a task twice, whatever the roles.
//   - Unless there is a warm-up, no member has two more active tasks than another.
//   - Who does not say how far its stores are gets no warm-up: nobody would hear of its end.
//
// Source: KIP-441, KIP-1071; StickyTaskAssignor and HighAvailabilityTaskAssignor, for what they aim at.
package sticky
