package worker

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// FuzzLedger has records of both topics, KEY=VALUE in each line, and a lease that a leader gives. What is wanted of them can be begun.
func FuzzLedger(f *testing.F) {
	const made = "connector-a={\"properties\":{\"k\":\"v\"}}\ntask-a-0={\"properties\":{}}\ncommit-a={\"tasks\":1}\n"
	given, _ := json.Marshal(lease{TaskID{"a", -2}, "v"})
	for _, records := range []string{
		`target-state-a={"state":"PAUSED","state.v2":"STOPPED"}`, `restart-connector-a={"include-tasks":true}`, `tasks-fencing-a={"task-count":2}`, `commit-a={"tasks":9000000000}`, "connector-a",
		`status-task-a-0={"state":"FAILED","trace":"why","worker_id":"w:1","generation":5}`, `status-connector-a={"state":"RUNNING"}`, `status-topic-t:connector-a={"topic":{"name":"t"}}`,
	} {
		f.Add(made+records, given)
	}
	fuzztest.Run(f, func(t *testing.T, records string, given []byte) {
		var l ledger
		for offset, line := range strings.Split(records, "\n") {
			key, text, some := strings.Cut(line, "=")
			var value []byte
			if some {
				value = []byte(text)
			}
			l.configure(int64(offset), key, value)
			l.tell(key, value)
		}
		for _, has := range l.wanted(never) {
			if l.at(has) == nil {
				t.Errorf("%v is wanted, and not there", has)
			}
		}
		for name, e := range l.connectors {
			e.view(name, "source")
			for _, r := range e.forgotten(name) {
				l.tell(r.key, r.value)
			}
			if len(e.statuses)+len(e.topics) > 0 || e.status.State != "" {
				t.Errorf("%q is not forgotten: %+v", name, e)
			}
		}
		var has lease
		if json.Unmarshal(given, &has) == nil {
			l.at(has)
		}
	})
}

// FuzzMembers has what two workers say of themselves when they join. Whatever they claim to run, nobody is given what is not wanted, and no two the same.
func FuzzMembers(f *testing.F) {
	want := []lease{{TaskID{"a", 0}, "v"}, {TaskID{"a", 1}, "v"}, {TaskID{"b", 0}, "v"}}
	all, _ := json.Marshal(member{URL: "http://w:1", Host: "h", Running: want, Ending: []lease{{TaskID{"a", 0}, "old"}}})
	f.Add(all, all)
	f.Add(all, []byte(`{"url":"::","running":[null]}`))
	fuzztest.Run(f, func(t *testing.T, first, second []byte) {
		members := []member{{ID: "1"}, {ID: "2"}}
		if json.Unmarshal(first, &members[0]) != nil || json.Unmarshal(second, &members[1]) != nil {
			return
		}
		members[1].clientID()
		given := share(want, members, func(string) bool { return false })
		both := slices.Concat(given["1"], given["2"])
		for i, l := range both {
			if !slices.Contains(want, l) || slices.Contains(both[:i], l) {
				t.Errorf("given: %v", given)
			}
		}
	})
}
