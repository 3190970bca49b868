package actortest

import "github.com/troupe-broker/troupe/actors"

// Standstill is a dispatcher that runs no actor: mailboxes fill, and a test sees what they refuse.
type Standstill struct{}

// Schedule implements actors.Dispatcher.
func (Standstill) Schedule(actors.Runnable) {}

// Turn implements actors.Dispatcher.
func (Standstill) Turn() int { return 1 }
