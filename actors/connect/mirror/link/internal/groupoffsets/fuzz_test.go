package groupoffsets

import (
	"encoding/json"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/logpair"
	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// FuzzRecord decides from a stored record. As in a failover, the source's positions are those of the record.
func FuzzRecord(f *testing.F) {
	target := clusterapi.Positions{0: {Offset: 5}}
	source := clusterapi.Positions{0: {Offset: 7, Metadata: "m"}, 1: {Offset: 1}}
	seed, err := json.Marshal(Record{Share: true, Source: source, Written: []clusterapi.Positions{target}})
	if err != nil {
		f.Fatal(err)
	}
	f.Add(seed, false)
	f.Add(seed, true)
	f.Add([]byte(`{"source":{"-1":{},"0":{"Offset":5}}}`), false)
	f.Add([]byte(`{"share":true,"source":{"-1":{}},"written":[{"-1":{}}]}`), true)
	logs := &logpair.Logs{Source: clusterapi.Bounds{End: 9}, Target: clusterapi.Bounds{End: 6}}
	logs.TargetLog.Topic = &clusterapi.Topic{}
	fuzztest.Run(f, func(t *testing.T, b []byte, moved bool) {
		facts := Facts{Target: target, Partitions: []*logpair.Logs{logs}, Moved: moved}
		if json.Unmarshal(b, &facts.Record) != nil {
			return
		}
		facts.Source = facts.Record.Source
		d := facts.Decide()
		for p, at := range d.Want {
			if p != 0 || at.Offset > logs.Target.End {
				t.Errorf("partition %d gets offset %d, which the copy lacks", p, at.Offset)
			}
		}
		facts.Difference(d.Want)
		TranslatedFacts{Facts: facts, Translated: target}.Decide()
	})
}
