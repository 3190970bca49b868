package diagnose

import "time"

// noon is the time of every transcript.
func noon() time.Time { return time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC) }
