package tasks

import (
	"cmp"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/streams/sticky"
)

// task is the work of a subtopology on the partitions of one number.
type task struct {
	subtopology string
	partition   int32
}

// Subtopology implements sticky.Task.
func (t task) Subtopology() string { return t.subtopology }

func compareTasks(a, b task) int {
	return cmp.Or(cmp.Compare(a.subtopology, b.subtopology), cmp.Compare(a.partition, b.partition))
}

// role is what a member does with a task.
type role = sticky.Role

const active, standby, warmup, roles = sticky.Active, sticky.Standby, sticky.Warmup, sticky.Roles

// holding are tasks of one member by role, each with the epoch of the target that gave it: a commit of an older epoch is not from this holder. The log has
// epochs of active tasks only. A holding never changes once made: members share it.
type holding [roles]map[task]int32

func (h *holding) add(r role, t task, epoch int32) {
	if h[r] == nil {
		h[r] = map[task]int32{}
	}
	h[r][t] = epoch
}

func (h holding) len() (n int) {
	for _, tasks := range h {
		n += len(tasks)
	}
	return n
}

// same compares without epochs.
func (h holding) same(o holding) bool {
	for r := range h {
		if !maps.EqualFunc(h[r], o[r], func(_, _ int32) bool { return true }) {
			return false
		}
	}
	return true
}

func (h holding) equal(o holding) bool {
	for r := range h {
		if !maps.Equal(h[r], o[r]) {
			return false
		}
	}
	return true
}

// counts is how many of the tasks that a member names are in h in the same role, and how many it names.
func (h holding) counts(named *protocol.Tasks) (in, all int) {
	for r, rows := range [roles][]protocol.TaskIDs{named.Active, named.Standby, named.Warmup} {
		for _, row := range rows {
			for _, p := range row.Partitions {
				all++
				if _, ok := h[r][task{row.Subtopology, p}]; ok {
					in++
				}
			}
		}
	}
	return in, all
}

// tasks is h as messages have it.
func (h holding) tasks() *protocol.Tasks {
	return &protocol.Tasks{Active: rowsOf(h[active]), Standby: rowsOf(h[standby]), Warmup: rowsOf(h[warmup])}
}

// rowsOf lists tasks in order, by subtopology.
func rowsOf(tasks map[task]int32) (out []protocol.TaskIDs) {
	for _, t := range slices.SortedFunc(maps.Keys(tasks), compareTasks) {
		if n := len(out); n == 0 || out[n-1].Subtopology != t.subtopology {
			out = append(out, protocol.TaskIDs{Subtopology: t.subtopology})
		}
		row := &out[len(out)-1]
		row.Partitions = append(row.Partitions, t.partition)
	}
	return out
}
