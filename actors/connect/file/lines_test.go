package file

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/convert"
)

const utf16Lines = "\xff\xfea\x00\r\x00\n\x00\n\x00\x0a\x4e\r\x00c\x00\n\x00"

// drain returns the values of all lines that have ended, and the error that stopped it.
func drain(s *source) (out string) {
	for {
		var records []connect.Record
		line, ok, err := s.tail.line()
		if ok {
			records, err = s.add(nil, line)
		}
		if err != nil {
			return out + err.Error()
		} else if !ok {
			return out
		}
		for _, r := range records {
			out += fmt.Sprint(r.Value.Value) + "|"
		}
	}
}

func sourceOf(t *testing.T, content string) *source {
	s := &source{tail: tail{path: filepath.Join(t.TempDir(), "in")}}
	t.Cleanup(s.Stop)
	appendTo(t, s.tail.path, content)
	return s
}

func TestTailingAndRestartingAtEveryByte(t *testing.T) {
	for _, content := range []string{"\ufeffa\r\n\n上\r\ufeffc\n", utf16Lines} {
		for _, restart := range []bool{false, true} {
			s, got := sourceOf(t, ""), ""
			for i := range len(content) {
				appendTo(t, s.tail.path, content[i:i+1])
				got += drain(s)
				if restart {
					if found, err := s.tail.resume(s.tail.at, s.tail.head.sum(s.tail.at)); !found {
						t.Fatal(i, err)
					}
				}
			}
			if got != "a||上|c|" {
				t.Errorf("%q, restart %v: %q", content, restart, got)
			}
		}
	}
}

func TestAnEarlierOffsetInsideAUTF16NewlineResumes(t *testing.T) {
	s := sourceOf(t, utf16Lines)
	_, err := s.tail.resume(7, "")
	if got := drain(s); got != "|上|c|" {
		t.Error(got, err)
	}
}

func TestUndecodableJSONNamesItsLine(t *testing.T) {
	for _, bad := range []string{"\"gr\xfcn\"", `"\ud800"`} {
		s := sourceOf(t, "\ufeff1\n \n2\n"+bad+"\n")
		s.json = convert.PlainJSON()
		if got := drain(s); !strings.HasPrefix(got, "1|2|"+s.tail.path+": line 4: ") {
			t.Error(got)
		}
	}
}
