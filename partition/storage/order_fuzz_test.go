package storage

import (
	"bytes"
	"errors"
	"log/slog"
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
)

func FuzzOrderAndOrigin(f *testing.F) {
	f.Add(orderState{applied: 3, gapEnd: 70, gapEpoch: 2}.encode())
	f.Add([]byte("0\n00000000000000000000.log 7\n/var/lib/kafka\n"))
	fuzztest.Run(f, func(t *testing.T, content []byte) {
		files := newMemFS()
		err := errors.Join(ReplaceFile(files, ".", orderName, content), ReplaceFile(files, ".", OriginName, content))
		if err != nil {
			t.Fatal(err)
		}
		l := &Log{shared: &shared{files: &Files{fs: files}, dir: ".", log: slog.New(slog.DiscardHandler)}}
		s, err := l.readOrder()
		if err != nil || s != (orderState{}) && !bytes.Equal(s.encode(), content) {
			t.Errorf("%q is read as %+v, %v", content, s, err)
		}
		origin, err := ReadOrigin(files)
		if errors.Is(err, ErrCorrupt) {
			return
		}
		err = errors.Join(err, WriteOrigin(files, origin))
		again, readErr := ReadOrigin(files)
		if err != nil || again != origin {
			t.Errorf("%+v is read again as %+v, %v", origin, again, errors.Join(err, readErr))
		}
	})
}
