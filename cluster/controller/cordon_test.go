package controller

import (
	"strings"
	"testing"
)

// Else brokers that are cordoned together could not be emptied one after the other.
func TestACordonedBrokerMayKeepWhatItHas(t *testing.T) {
	s := newStage(t)
	for _, command := range []string{"join 1 member=1", "join 2 member=2", "join 3 member=3", "join 4 member=4", "create t @0=2,3", "alter broker:2 cordoned.log.dirs=* / broker:3 cordoned.log.dirs=*"} {
		s.run(command)
	}
	s.out.Reset()
	if s.run("reassign t:0=2,4"); !strings.Contains(s.out.String(), "t-0: NONE") || !s.img.Cordoned(2) {
		t.Error(s.out.String())
	}
}
