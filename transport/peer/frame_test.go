package peer

import (
	"errors"
	"reflect"
	"testing"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/codec"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/protocol"
)

var messages = protocol.Table()

// FuzzFrames: whatever comes, in whatever pieces, is understood in the same way or refused, without a panic, and of a stranger with no more
// memory than its bytes justify.
func FuzzFrames(f *testing.F) {
	sys := actors.NewSystem(actors.Config{Env: osenv.New(), Workers: 1})
	message := append(append(begin(nil, kindMessage), 0, 0, 0, 0, 0, 0, 0, 1, 6), "router"...)
	message, err := messages.Encode(message, &protocol.DescribeGroup{GroupID: "g"}, 0)
	if err != nil {
		f.Fatal(err)
	}
	message = finish(message, 0)
	parts := finish(append(begin(nil, kindPart), message[4:20]...), 0)
	parts = append(parts, finish(append(begin(nil, kindLastPart), message[20:]...), 0)...)
	greeted := preface + string(greet(&hello{Lane: Bulk})) + string(greet(&proof{}))
	f.Add([]byte(greeted+string(message)+string(numbered(nil, kindPing, 7))), byte(1))
	f.Add([]byte(greeted+string(parts)), byte(5))
	f.Add([]byte(greeted+"\x07\xff\xff\xff\x01"), byte(3)) // a proof that nobody has looked at made room for 128 MiB
	f.Add([]byte(greeted+"\xff\xff\xff\xff\x01"), byte(3))
	f.Add([]byte(preface+"\x00\x00\x00\x01\x08"), byte(2))
	f.Add([]byte("GET /"), byte(1))
	fuzztest.Run(f, func(t *testing.T, b []byte, step byte) {
		_, _ = understand(sys, b, int(step)+1, false)
		whole, wholeErr := understand(sys, b, len(b), true)
		pieces, piecesErr := understand(sys, b, int(step)+1, true)
		if (wholeErr == nil) != (piecesErr == nil) || len(whole) != len(pieces) {
			t.Fatalf("%d frames, %v; in pieces %d, %v", len(whole), wholeErr, len(pieces), piecesErr)
		}
		for i := range whole {
			if whole[i].kind != pieces[i].kind || whole[i].number != pieces[i].number || reflect.TypeOf(whole[i].msg) != reflect.TypeOf(pieces[i].msg) {
				t.Fatalf("frame %d is %+v, in pieces %+v", i, whole[i], pieces[i])
			}
		}
	})
}

// understand takes b in pieces of a size.
func understand(sys *actors.System, b []byte, size int, believed bool) (out []frame, err error) {
	most := 4*len(b) + 64<<10 // bytes
	in := &inlet{sys: sys, table: messages, cut: cutter{max: greetingFrameMax}}
	if believed {
		in.cut.max = frameMax[Control] // whatever the pieces are, and not so much that every run takes long
	}
	for len(b) > 0 && err == nil {
		n := min(size, len(b))
		var a *arrived
		a, err = in.understand(b[:n])
		out = append(out, a.frames...)
		if kept := cap(in.cut.rest) + cap(in.parts); kept > most && !believed {
			panic("memory out of proportion")
		}
		b = b[n:]
	}
	return out, err
}

// Anybody can say a proof. Until it is found true, nothing more is made room for than before, and no message is decoded.
func TestAProofOpensNothingByItself(t *testing.T) {
	sys := actors.NewSystem(actors.Config{Env: osenv.New(), Workers: 1})
	defer sys.StopAll()
	greeted := preface + string(greet(&hello{Lane: Bulk})) + string(greet(&proof{}))
	for then, want := range map[string]error{
		"\x07\xff\xff\xff\x01":                   codec.ErrTooLarge,
		string(numbered(nil, kindUnanswered, 1)): codec.ErrMalformed,
		string(numbered(nil, kindPing, 1)):       nil, // which may come right behind an acceptor's
	} {
		if _, err := understand(sys, []byte(greeted+then), 1000, false); !errors.Is(err, want) {
			t.Errorf("%q: %v", then, err)
		}
	}
}
