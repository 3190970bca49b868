package streams

import (
	"regexp"
	"testing"
)

func TestAnOutlineHasAllThatIsShown(t *testing.T) {
	topology := pictured(t)
	numbers := regexp.MustCompile(` #\d+`)
	again := Outlined("app", topology.Outline())
	for i, p := range again.Parts {
		for j, n := range p.nodes { // the numbers of nodes go by parts now
			n.id, n.does = topology.Parts[i].nodes[j].id, numbers.ReplaceAllString(n.does, "")
		}
	}
	if again.String() != topology.String() || again.SVG() != topology.SVG() {
		t.Errorf("%s\nbecame\n%s", topology, again)
	}
}

func TestAnOutlineThatMakesNoSenseIsShownAllTheSame(t *testing.T) {
	topology := Outlined("app", Outline{Parts: []OutlinedPart{{Number: 0}, {Number: 1, Steps: []OutlinedStep{
		{Name: "last", Sink: "out"},
		{Name: "b", Next: []string{"a", "b", "last", "nobody"}},
		{Name: "a", Next: []string{"b"}, Stores: []string{"s"}},
		{Name: "first", Sources: []string{"x", "y"}, Next: []string{"a"}},
	}}}})
	const want = "application app\n  part 1\n    0 read x -> 2\n    1 read y -> 2\n    2 a -> 3 (stores: s)\n    3 b -> 4\n    4 write out\n"
	if topology.String() != want || topology.SVG() == "" {
		t.Errorf("it is shown as\n%s", topology)
	}
}
