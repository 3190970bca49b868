package partition

import "github.com/troupe-broker/troupe/partition/internal/view"

// Waiter is a reader that waits for the next records of a partition: see Handle.Await.
type Waiter = view.Waiter
