package hold

import "slices"

// marksMax bounds a queue. Marks that are closer than this part of the wait are joined, and the later one ends early.
const marksMax = 32

// Mark says that retention has wanted to remove the records below an offset since a time, in Unix milliseconds.
type Mark struct{ Before, Since int64 }

// queue has the marks of one partition. Invariant: both fields ascend.
type queue []Mark

// want returns the queue after retention has asked to move the log start from start to wanted.
func (q queue) want(start, wanted, now, wait int64) queue {
	q = q.above(start)
	if wanted <= start {
		return nil
	}
	if i := slices.IndexFunc(q, func(m Mark) bool { return m.Before >= wanted }); i >= 0 {
		q[i].Before = wanted // it is lower if the retention was raised
		return q[:i+1]
	}
	if n := len(q); n > marksMax || n > 0 && now-q[n-1].Since < wait/marksMax {
		q[n-1].Before = wanted
		return q
	}
	return append(q, Mark{wanted, now})
}

// above drops the marks that cover no record from an offset on.
func (q queue) above(offset int64) queue {
	for len(q) > 0 && q[0].Before <= offset {
		q = q[1:]
	}
	return q
}

// overdue returns the offset below which the wait has ended, or 0.
func (q queue) overdue(now, wait int64) (before int64) {
	for _, m := range q {
		if now-m.Since >= wait {
			before = m.Before
		}
	}
	return before
}
