package streams

import "testing"

func TestEndsOfChangelogsAreFoundByTheIDsOfTheirTopics(t *testing.T) {
	a, b, none := [16]byte{15: 1}, [16]byte{0xff}, [16]byte{}
	metadata := NoteEnd(NoteEnd(NoteEnd("", a, 7), none, 8), b, 9)
	if want := "AAAAAAAAAAAAAAAAAAAAAQ:7 _wAAAAAAAAAAAAAAAAAAAA:9"; metadata != want {
		t.Errorf("the metadata is %q, not %q", metadata, want)
	}
	for topic, want := range map[[16]byte]int64{a: 7, b: 9, none: 0, {1}: 0} {
		if got := NotedEnd(metadata, topic); got != want {
			t.Errorf("topic %x ends at %d, not at %d", topic, got, want)
		}
	}
	for _, foreign := range []string{"", "AgAAAYzKkT0A", "12", "AAAAAAAAAAAAAAAAAAAAAQ:x"} { // the second is of Kafka Streams
		if got := NotedEnd(foreign, a); got != 0 {
			t.Errorf("%q says %d", foreign, got)
		}
	}
}
