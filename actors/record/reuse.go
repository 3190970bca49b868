package record

import "time"

// reusable reports whether a coder that this goroutine has used may return to its process-wide pool.
//
// zstd's coders hold channels. The runtime ends the process when a channel created in a testing/synctest bubble is used
// outside it, for example by the application's next test. A bubble is recognised by its clock, which has no monotonic
// reading.
func reusable(codec Codec) bool {
	if codec != Zstd {
		return true
	}
	now := time.Now()
	return now != now.Round(0)
}
