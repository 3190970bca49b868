package streams

import (
	"testing"
	"time"
)

func TestJoinWindowsThatHoldNothingAreRefused(t *testing.T) {
	for w, refused := range map[JoinWindow]bool{
		Within(-time.Second):                           true,
		Within(time.Second).Grace(-time.Second):        true,
		Within(0).Between(-time.Minute, time.Second):   true,
		Within(0).Between(-time.Second, 2*time.Second): false,
		Within(0): false,
	} {
		b := NewBuilder("app")
		Join(From(b, lefts), From(b, rights), w, "j", concat)
		if _, err := b.Build(); (err != nil) != refused {
			t.Errorf("%+v: %v", w, err)
		}
	}
}
