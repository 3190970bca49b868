package dispatch

import "slices"

func (a *application) require(holds bool, violation string) {
	if !holds {
		a.Fatal(violation)
	}
}

func (a *application) checkDone(partition int32, next int64) {
	for _, r := range a.logs[partition].records[:next] {
		a.require(r.done, "an offset passes an unfinished record")
	}
}

func (a *application) checkDeliveries() {
	busy := map[*chain]bool{}
	for _, d := range a.deliveries {
		a.require((d.element != nil) == (d.running || d.Open()), "a delivery lacks its deadline, or keeps it")
		if d.running {
			a.require(!busy[d.job.chain], "a chain has two running deliveries")
			busy[d.job.chain] = true
		}
	}
	a.require(len(busy) == a.m.Running() && len(busy) <= a.m.pace.concurrency, "wrong number of running deliveries")
}

func (a *application) checkJobs() {
	jobs := map[*chain]int{}
	for _, s := range a.m.sources {
		var ahead Amount
		for j := s.first; j != nil; j = j.next {
			jobs[j.chain]++
			ahead = ahead.plus(j.behind)
			a.require(j.state < finished, "a source keeps a finished job")
			a.require(j.next == nil || j.next.prev == j && j.end <= j.next.offset(), "jobs are out of order")
			a.require((j.state == waiting) == slices.Contains(j.chain.waiting, j), "a chain and its job disagree")
			if key := j.records[0].Key; key != nil && a.m.config.Mode.Keyed() {
				a.require(s.keys[string(key)] == j.chain, "a key has two chains")
			}
		}
		a.require(ahead == s.ahead, "Ahead is not the sum over the jobs")
	}
	for c, n := range jobs {
		a.require(c.jobs == n, "a chain miscounts its jobs")
	}
}

func (a *application) checkNothingIsLeft() {
	m := a.m
	if m.draining {
		work, _ := m.Unfinished(a.now)
		a.require(work == Work{}, "a drain does not end")
		m.CloseAll()
		a.poll()
	}
	a.require(m.deliveries.Len()+m.running+m.hung == 0, "deliveries leak")
	for _, s := range m.sources {
		a.require(s.first == nil && !a.queue, "jobs or acquisitions leak")
		a.require(s.reported.Next == s.end && s.reported.Ahead == Amount{}, "credit leaks")
		a.require(s.reported.Separate == (m.config.Mode == PerPartition), "a separate credit leaks")
	}
	for _, p := range m.partitions {
		a.require(len(p.keys)+p.ordered.jobs+len(m.ready)+len(m.sleeping) == 0, "chains leak")
		a.require(len(p.failures) == 0 || m.draining, "histories leak")
	}
}
