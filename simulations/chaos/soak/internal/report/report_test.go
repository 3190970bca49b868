package report

import (
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/simulations/chaos/soak/internal/growth"
	"github.com/troupe-broker/troupe/simulations/chaos/soak/internal/pairs"
)

func TestThePageScalesItsChartsAndEscapesFindings(t *testing.T) {
	operations := []string{"restart"}
	covered := pairs.New(operations, func(pairs.Pair) bool { return true })
	line := []growth.Point{{At: 0, Value: 0}, {At: time.Hour, Value: 40}}
	var page strings.Builder
	err := Run{
		Length: 2 * time.Hour, Findings: []string{"<script>"}, Operations: operations, Covered: covered, Total: covered,
		Steps:  []Span{{From: time.Hour, To: 2 * time.Hour, Label: "restart", Kind: "operation"}},
		Charts: []Chart{{Title: "Heap", Lines: map[string][]growth.Point{"node": line}}},
	}.Write(&page)
	if err != nil {
		t.Fatal(err)
	}
	wants := []string{"&lt;script&gt;", `x="500" width="500"`, "0.0,100.0 500.0,2.0", `<td class="missing">`}
	for _, want := range wants {
		if !strings.Contains(page.String(), want) {
			t.Errorf("the page lacks %s", want)
		}
	}
}
