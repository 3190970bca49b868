package client

import "github.com/troupe-broker/troupe/actors/client/internal/dispatch"

// The types in the methods of a Dispatcher.
type (
	// DispatchRules configures delivery and failure handling.
	DispatchRules = dispatch.Config
	// DispatchMode says who the handlers are.
	DispatchMode = dispatch.Mode
	// RetryPolicy says when a failed record is retried or dead-lettered.
	RetryPolicy = dispatch.Retry
	// Delivery is one attempt to have records handled.
	Delivery = dispatch.Delivery
	// Outcome describes how a delivery failed.
	Outcome = dispatch.Outcome
	// HandlerFailure reports records that wait for a retry, or one that was dead-lettered.
	HandlerFailure = dispatch.Failure
	// HandlerHung reports a handler that has not returned in time.
	HandlerHung = dispatch.Hung
	// Claim is the input of one transaction.
	Claim = dispatch.Claim
	// ClaimUnblocked says that a claim may no longer have to wait.
	ClaimUnblocked = dispatch.Unblocked
	// Partition names a partition by Topic and Partition.
	Partition = dispatch.Partition
)

// The values of DispatchMode.
const (
	DispatchToOneActor      = dispatch.OneActor
	DispatchToRouter        = dispatch.Router
	DispatchPerPartition    = dispatch.PerPartition
	DispatchPerKey          = dispatch.PerKey
	DispatchToOrderedRouter = dispatch.OrderedRouter
)

// The values of Outcome.Blame.
const (
	BlameInterrupted = dispatch.Interrupted
	BlameUnavailable = dispatch.Unavailable
	BlameFailed      = dispatch.Failed
	BlameRejected    = dispatch.Rejected
)

// The errors of a Dispatcher.
var (
	ErrAckTimeout = dispatch.ErrAckTimeout
	ErrSettled    = dispatch.ErrSettled
	ErrGap        = dispatch.ErrGap
)
