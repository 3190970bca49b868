package step

import "time"

// Heartbeat intervals of groups that the broker assigns something; group/internal/consumer says why they are not always the configured one.
const (
	waitingIntervalMin = 100 * time.Millisecond // of members that wait for something
	waitingPerMember   = time.Millisecond       // so that a group causes at most 1,000 heartbeats a second
	settledIntervalMin = 250 * time.Millisecond // of members that have all they should
	settledPerMember   = 2500 * time.Microsecond
	quietShare         = 16 // the longer nothing changed, the longer the interval: by a sixteenth of that time
)

// Interval is what a member is told to wait until its next heartbeat, at most what is configured. waits says that it needs something of the group, quiet how long
// nothing changed there.
func Interval(members int, waits bool, quiet, configured time.Duration) time.Duration {
	interval := max(settledIntervalMin, settledPerMember*time.Duration(members))
	if waits {
		interval = max(waitingIntervalMin, waitingPerMember*time.Duration(members))
	}
	for interval < configured && interval*2 <= quiet/quietShare { // in steps: clients restart their timer at each change
		interval *= 2
	}
	return min(interval, configured)
}
