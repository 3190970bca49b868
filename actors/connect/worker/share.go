package worker

import (
	"cmp"
	"slices"

	"github.com/troupe-broker/troupe/actors/mutation"
)

// lease is the right to run a task as it is configured. Another configuration of the task is another lease.
type lease struct {
	TaskID
	Version string
}

// member is a worker as it describes itself whenever it joins.
type member struct {
	ID      string  `json:"-"`
	URL     string  `json:"url"`
	Host    string  `json:"host"`    // the machine, as it calls itself
	Running []lease `json:"running"` // it may go on with them while others move
	Ending  []lease `json:"ending"`  // it was told to stop them, and has not done so yet
}

// clientID is what a member is called to the brokers, unless somebody has given it a client.id.
func (m member) clientID() string { return "connect-" + m.Host + "-" + hostOf(m.URL) }

// share gives leases to members. All have the same number of tasks, or one more; what a member runs it keeps as far as that goes, and the tasks of a connector are
// spread. What moves is first taken from the one who has it, who joins again when it has stopped, and only then given to the other: so nothing runs twice, and nothing
// stops but what moves.
//
// The tasks of a connector share its work. So none of a new configuration begins while another member still runs one of an old; one's own a worker stops first.
// held has connectors that get nothing new for now. The answer depends on the arguments alone, however members are sorted.
func share(want []lease, members []member, held func(connector string) bool) map[string][]lease {
	members = slices.SortedFunc(slices.Values(members), func(a, b member) int { return cmp.Compare(a.ID, b.ID) })
	given := map[string][]lease{}
	for i, at := range balance(want, members) {
		l, m := want[i], members[at]
		if slices.Contains(m.Running, l) || !held(l.Connector) && free(l, at, want, members) {
			given[m.ID] = append(given[m.ID], l)
		}
	}
	return given
}

// free reports whether a member may begin with a task: no other has it, or one of its connector's that nobody wants any more.
func free(l lease, at int, want []lease, members []member) bool {
	for i, m := range members {
		if mutation.Is(mutation.GiveWhileRunning) {
			m.Running = nil
		}
		for _, has := range slices.Concat(m.Running, m.Ending) {
			if i != at && has.Connector == l.Connector && (has.Task == l.Task || !slices.Contains(want, has) && !mutation.Is(mutation.MixConfigurations)) {
				return false
			}
		}
	}
	return true
}

// balance answers with the place of a member for each lease.
func balance(want []lease, members []member) []int {
	out, has := make([]int, len(want)), make([]int, len(members))
	most, more := len(want)/len(members), len(want)%len(members)
	runs := map[TaskID]int{}
	for i, m := range members {
		for _, l := range m.Running {
			runs[l.TaskID] = i
		}
	}
	for i, l := range want {
		at, ok := runs[l.TaskID]
		if out[i] = -1; !ok || has[at] > most || has[at] == most && more == 0 {
			continue
		}
		if has[at]++; has[at] > most {
			more--
		}
		out[i] = at
	}
	type part struct {
		connector string
		member    int
	}
	of := map[part]int{}
	for i, l := range want {
		if out[i] >= 0 {
			of[part{l.Connector, out[i]}]++
		}
	}
	for i, l := range want {
		if out[i] >= 0 {
			continue
		}
		for at := range members {
			if best := out[i]; best < 0 || cmp.Or(cmp.Compare(has[at], has[best]), cmp.Compare(of[part{l.Connector, at}], of[part{l.Connector, best}])) < 0 {
				out[i] = at
			}
		}
		has[out[i]]++
		of[part{l.Connector, out[i]}]++
	}
	return out
}
