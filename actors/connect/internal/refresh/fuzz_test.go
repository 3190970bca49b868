package refresh

import (
	"math"
	"testing"
	"testing/synctest"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// FuzzState starts a task from a stored state, and then drops all of its tables.
func FuzzState(f *testing.F) {
	p := newPipeline(connect.Config{})
	p.Changed(orders)
	p.send(nil)
	f.Add(p.saved)
	f.Add(`{"epoch":5,"tables":{"` + p.topicOf(orders) + `":{"phase":"reading","generation":5,"after":["1"]}}}`)
	fuzztest.Usual.Plus(2<<20).Run(f, func(t *testing.T, text string) { // a task is set up twice
		synctest.Test(t, func(t *testing.T) {
			p := newPipeline(connect.Config{})
			p.offset = connect.Position{offsetField: text}
			p.restart()
			p.change(1, 1)
			p.work()
			p.work()
			for _, tb := range p.tables {
				p.deleteOfNothing(tb)
			}
			p.Capture(t.Context(), nil)
			p.send(nil)
			synctest.Wait()
			again := parseState(p.saved)
			if p.Epoch > 0 && p.Epoch < math.MaxInt64 && again.Epoch <= p.Epoch {
				t.Errorf("epoch %d follows %d", again.Epoch, p.Epoch)
			}
		})
	})
}
