// Package itemstate has the states that rules decide on and that the items of a report show.
package itemstate

// State says how the target compares with the source.
type State string

// The states of items, from best to worst.
const (
	Copied  State = "copied"
	Changed State = "changed"  // on the target, with an intended difference
	LeftOut State = "left_out" // not on the target, as intended
	Pending State = "pending"  // a difference that copying or waiting resolves
	Failed  State = "failed"   // a difference that needs the operator
)
