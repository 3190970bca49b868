package audit

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// FuzzVerify has a file with a number of somebody's choice beside a trail of two entries. If that passes, all its lines are entries that count, behind those two.
func FuzzVerify(f *testing.F) {
	e := newEncoder()
	noted := e.add(e.add(Head{}, entry(1)), entry(2))
	trail := bytes.Clone(e.buf.Bytes())
	e.add(e.add(noted, Entry{Event: EventLost}), Entry{Event: EventDropped})
	f.Add(uint8(3), bytes.Clone(e.buf.Bytes()[len(trail):]), true)
	f.Add(uint8(0), fmt.Appendf(nil, `{"event":"forged"%s%064d%s`, hashField, 0, lineEnd), false) // passed, for having no number
	dir := f.TempDir()
	fsys, err := osenv.New().LookFS(dir)
	if err != nil {
		f.Fatal(err)
	}
	defer fsys.Close()
	if err := os.WriteFile(filepath.Join(dir, fileName(1)), trail, 0o600); err != nil {
		f.Fatal(err)
	}
	fuzztest.Run(f, func(t *testing.T, number uint8, text []byte, seal bool) {
		if number == 1 {
			return
		}
		var file []byte
		head := noted
		for line := range bytes.Lines(text) {
			if at := len(line) - tailLen; seal && at >= 0 {
				head = head.next(line[:at])
				line = fmt.Appendf(bytes.Clone(line[:at]), "%s%x%s", hashField, head.Hash, lineEnd)
			}
			file = append(file, line...)
		}
		path := filepath.Join(dir, fileName(uint64(number)))
		if err := os.WriteFile(path, file, 0o600); err != nil {
			t.Fatal(err)
		}
		defer os.Remove(path)
		if r, err := Verify(fsys, noted); err == nil && (r.First != 1 || r.Last != 2+uint64(bytes.Count(file, []byte("\n")))) {
			t.Errorf("entries %d to %d, with %q", r.First, r.Last, file)
		}
	})
}
