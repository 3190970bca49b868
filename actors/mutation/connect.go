package mutation

// The mutations of Connect's workers and tasks, which the simulator does not run: the swarm of actors/connect/worker is after them. Their numbers count down, away from those of Table.
const (
	GiveWhileRunning Mutation = 255 - iota
	GiveWhileEnding
	MixConfigurations
	MixOwnConfigurations
	RevokedGoesOn
	DeafGoesOn
	GiveUpLate
	LostGoesOn
	SilenceIsDeath
	SucceedAnybody
	LeaveFirst
	StoppedUnsaid
	ChangeUnshared
	LeaseOfAnyConfiguration
	FailedForGood
	PauseUnheard
	OffsetsBesideTransaction
	OffsetsBeforeRecords
	OffsetOfFirstRecord
	StaleOffsets
	AbortedOffsets
)

// Connect lists them.
var Connect = []Entry{
	{GiveWhileRunning, "give-while-running", "a task is given to a worker before the one that has it is told to stop"},
	{GiveWhileEnding, "give-while-ending", "a worker does not tell of tasks that it is still stopping"},
	{MixConfigurations, "mix-configurations", "a task begins while another worker runs one of the configuration before"},
	{MixOwnConfigurations, "mix-own-configurations", "a task begins while its own worker still stops one of the configuration before"},
	{RevokedGoesOn, "revoked-goes-on", "a task goes on whose lease was not given again"},
	{DeafGoesOn, "deaf-goes-on", "a worker that hears nothing from the brokers keeps its tasks"},
	{GiveUpLate, "give-up-late", "such a worker waits for longer than its session lasts"},
	{LostGoesOn, "lost-goes-on", "a worker that is no member any more keeps its tasks"},
	{SilenceIsDeath, "silence-is-death", "a worker whose port does not answer is taken out of the group"},
	{SucceedAnybody, "succeed-anybody", "a worker that starts takes others of its machine for its former self"},
	{LeaveFirst, "leave-first", "a worker leaves its group before its tasks have stopped"},
	{StoppedUnsaid, "stopped-unsaid", "a worker does not join again when it has stopped a task that moves"},
	{ChangeUnshared, "change-unshared", "the leader does not have the group meet for new tasks"},
	{LeaseOfAnyConfiguration, "lease-of-any-configuration", "the lease of a task is the same whatever it is configured to do"},
	{FailedForGood, "failed-for-good", "a task that has failed is not started again"},
	{PauseUnheard, "pause-unheard", "tasks do not hear that their connector is paused"},
	{OffsetsBesideTransaction, "offsets-beside-transaction", "a source that runs exactly once writes offsets after its transaction (KIP-618)"},
	{OffsetsBeforeRecords, "offsets-before-records", "offsets are committed of records that are still on their way"},
	{OffsetOfFirstRecord, "offset-of-first-record", "of what was read at a time the first offset is kept, not the last"},
	{StaleOffsets, "stale-offsets", "a task begins at the offsets that its worker has read once"},
	{AbortedOffsets, "aborted-offsets", "offsets count whose transaction was not committed"},
}
