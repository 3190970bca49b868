package file

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/connecttest"
)

func appendTo(t testing.TB, path, text string) {
	f, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err == nil {
		_, err = f.WriteString(text)
	}
	if err == nil {
		err = f.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
}

func rename(t testing.TB, from, to string) {
	if err := os.Rename(from, to); err != nil {
		t.Fatal(err)
	}
}

// expect reads lines, and then nothing.
func expect(t *testing.T, s *connecttest.Source, want ...string) {
	t.Helper()
	var got []string
	for _, r := range s.Read(len(want)) {
		got = append(got, connect.TextOf(r.Value.Value))
	}
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got %q, want %q", got, want)
	}
	if more := s.Rest(2 * farewell); len(more) > 0 {
		t.Fatalf("more came than %q: %v", want, more)
	}
}

// tailing runs a test with a file and clock of its own.
func tailing(t *testing.T, test func(t *testing.T, path string, start func() *connecttest.Source)) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "app.log")
		test(t, path, func() *connecttest.Source {
			return connecttest.StartSource(t, Source, connect.Config{"file": path, "topic": "t", "batch.size": "2"})
		})
	})
}

func TestLinesComeWhenTheyEnd(t *testing.T) {
	tailing(t, func(t *testing.T, path string, start func() *connecttest.Source) {
		s := start()
		if all := s.Rest(time.Second); len(all) > 0 {
			t.Fatalf("%v of a file that is not there", all)
		}
		appendTo(t, path, "a\r\n\nb\nhal")
		expect(t, s, "a", "", "b")
		appendTo(t, path, "f\n"+strings.Repeat("x", 3*chunk)+"\n")
		expect(t, s, "half", strings.Repeat("x", 3*chunk))
		s.Restart()
		appendTo(t, path, "c\n")
		expect(t, s, "c")
	})
}

func TestAFileThatWasCutIsReadFromItsStart(t *testing.T) {
	tailing(t, func(t *testing.T, path string, start func() *connecttest.Source) {
		appendTo(t, path, "first\nsecond\n")
		s := start()
		expect(t, s, "first", "second")
		if err := os.WriteFile(path, []byte("third\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		expect(t, s, "third")
		if err := os.WriteFile(path, []byte("fourth\nand longer than it was\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		expect(t, s, "fourth", "and longer than it was")
		s.Restart()
		if err := os.WriteFile(path, []byte("fifth, while nobody looked, and longer again\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		s.Crash()
		expect(t, s, "fifth, while nobody looked, and longer again")
	})
}

func TestAQuietFileIsNotLeftAsSoonAsItIsRotated(t *testing.T) {
	tailing(t, func(t *testing.T, path string, start func() *connecttest.Source) {
		appendTo(t, path, "1\n")
		quiet(t, path, time.Hour)
		s := start()
		expect(t, s, "1")
		rename(t, path, path+".1")
		appendTo(t, path, "")
		s.Rest(farewell / 5)
		appendTo(t, path+".1", "2\n") // its program has not noticed yet
		expect(t, s, "2")
	})
}

func TestAFileThatIsRotatedBeforeItsEndIsReachedIsNotLeftAtOnce(t *testing.T) {
	tailing(t, func(t *testing.T, path string, _ func() *connecttest.Source) {
		appendTo(t, path, "1\n")
		quiet(t, path, time.Hour)
		behind := &tail{path: path}
		defer behind.close()
		if _, ok, err := behind.line(); !ok {
			t.Fatal(err)
		}
		rename(t, path, path+".1")
		appendTo(t, path, "")
		if next := behind.successor(time.Now()); next != "" {
			t.Errorf("it goes on with %s", next)
		}
		if next := behind.successor(time.Now().Add(farewell)); next != path {
			t.Errorf("later it goes on with %q", next)
		}
	})
}

// TestFilesThatWereRotatedBeforeShareTheirSeconds, or a source that is behind would not catch up with files that are rotated often.
func TestFilesThatWereRotatedBeforeShareTheirSeconds(t *testing.T) {
	tailing(t, func(t *testing.T, path string, _ func() *connecttest.Source) {
		for _, ending := range []string{".3", ".2", ""} {
			appendTo(t, path+ending, "1\n")
			quiet(t, path+ending, time.Hour)
		}
		behind := &tail{path: path}
		defer behind.close()
		goOn := func(from string, after time.Duration, want string) {
			t.Helper()
			time.Sleep(after)
			if err := behind.open(from); err != nil {
				t.Fatal(err)
			}
			if next := behind.successor(time.Now()); next != want {
				t.Errorf("behind %s comes %q, want %q", from, next, want)
			}
		}
		goOn(path+".3", 0, "")
		goOn(path+".3", farewell, path+".2")
		rename(t, path, path+".1")
		appendTo(t, path, "")
		goOn(path+".2", 0, path+".1")
		goOn(path+".1", 0, "")
		goOn(path+".1", farewell, path)
	})
}

func TestAFileThatIsRotatedWhileItsLinesWaitIsNotLeftAtOnce(t *testing.T) {
	tailing(t, func(t *testing.T, path string, start func() *connecttest.Source) {
		appendTo(t, path, "1\n")
		quiet(t, path, time.Hour)
		s := start()
		time.Sleep(2 * farewell) // nobody takes the line
		rename(t, path, path+".1")
		appendTo(t, path, "")
		s.Rest(farewell / 5)
		appendTo(t, path+".1", "2\n") // its program has not noticed yet
		expect(t, s, "2")
	})
}

func TestRotatedFilesAreReadToTheirEnds(t *testing.T) {
	tailing(t, func(t *testing.T, path string, start func() *connecttest.Source) {
		appendTo(t, path, "1\n2\n")
		s := start()
		expect(t, s, "1", "2")
		rename(t, path, path+".1")
		appendTo(t, path, "5\n")
		appendTo(t, path+".1", "3\n4") // its program has not noticed yet
		expect(t, s, "3")
		quiet(t, path+".1", 50*time.Second)
		expect(t, s, "4", "5")
		s.Restart()

		appendTo(t, path, "6\n") // and now twice while nobody reads
		rename(t, path, path+".2")
		quiet(t, path+".2", 40*time.Second)
		appendTo(t, path, "7\n")
		rename(t, path, path+"-20260102")
		quiet(t, path+"-20260102", 30*time.Second)
		appendTo(t, path, "8\n")
		s.Crash()
		expect(t, s, "6", "7", "8")
	})
}

func TestLinesThatAreLeftOutAreNotTheEndOfARotatedFile(t *testing.T) {
	tailing(t, func(t *testing.T, path string, _ func() *connecttest.Source) {
		appendTo(t, path, "1\n")
		s := connecttest.StartSource(t, Source, connect.Config{"file": path, "topic": "t", "format": "json", "errors.tolerance": "all"})
		expect(t, s, "1")
		rename(t, path, path+".1")
		appendTo(t, path, "4\n")
		expect(t, s) // for all that the source knows it was written to just now
		appendTo(t, path+".1", strings.Repeat(strings.Repeat("x", pollBytes/8)+"\n", 9)+"2\n3\n")
		quiet(t, path+".1", time.Hour)
		expect(t, s, "2", "3", "4")
	})
}

func TestFilesBehindOneThatIsGoneAreRead(t *testing.T) {
	tailing(t, func(t *testing.T, path string, start func() *connecttest.Source) {
		write := func(path, text string, since time.Duration) {
			appendTo(t, path, text)
			quiet(t, path, since)
		}
		write(path+".4", "0\n", 4*time.Hour)
		write(path, "1\n", 3*time.Hour)
		s := start()
		expect(t, s, "1")
		s.Restart()
		rename(t, path, path+".3.gz")
		write(path+".2", "2\n", 2*time.Hour)
		write(path+".1", "3\n", time.Hour)
		appendTo(t, path, "4\n")
		s.Crash()
		expect(t, s, "2", "3", "4")
	})
}

func TestRotatedFilesAreInTheOrderOfTheirNames(t *testing.T) {
	for name, c := range map[string]struct {
		endings []string // the oldest first
		hours   []int    // since they were written to
	}{
		"logrotate, all at once":  {[]string{".10", ".9", ".8"}, []int{1, 1, 1}},
		"logrotate, one touched":  {[]string{".3", ".2", ".1"}, []int{1, 3, 2}},
		"Log4j, which counts up":  {[]string{".9", ".10", ".11"}, []int{3, 2, 1}},
		"dates, in another order": {[]string{"-2026-01-01.9", "-2026-01-01.10", "-2026-01-02.1"}, []int{1, 2, 3}},
	} {
		t.Run(name, func(t *testing.T) {
			tailing(t, func(t *testing.T, path string, start func() *connecttest.Source) {
				appendTo(t, path, "first\n")
				s := start()
				expect(t, s, "first")
				s.Restart()
				rename(t, path, path+c.endings[0])
				for i, ending := range c.endings {
					appendTo(t, path+ending, fmt.Sprintln(i))
					quiet(t, path+ending, time.Duration(c.hours[i])*time.Hour)
				}
				appendTo(t, path, "last\n")
				s.Crash()
				expect(t, s, "0", "1", "2", "last")
			})
		})
	}
}

// quiet has a file be one to which nothing was written for that long.
func quiet(t *testing.T, path string, since time.Duration) {
	if err := os.Chtimes(path, time.Time{}, time.Now().Add(-since)); err != nil {
		t.Fatal(err)
	}
}

func TestOffsetsLeadToTheNextLine(t *testing.T) {
	path := filepath.Join(t.TempDir(), "app.log")
	for i := range 20 {
		appendTo(t, path, strings.Repeat(fmt.Sprint(i), 5*i)+"\n")
	}
	connecttest.ResumesAnywhere(t, Source, connect.Config{"file": path, "topic": "t", "batch.size": "7"}, 20)
}

func TestOffsetsOfKafkasConnectorAreRead(t *testing.T) {
	path := filepath.Join(t.TempDir(), "app.log")
	appendTo(t, path, "one\ntwo\n")
	s := &source{tail: tail{path: path}}
	if found, err := s.tail.resume(4, ""); !found || err != nil {
		t.Fatalf("%v, %v", found, err)
	}
	if line, ok, err := s.tail.line(); string(line) != "two" || !ok || err != nil {
		t.Errorf("%q, %v, %v", line, ok, err)
	}
	s.Stop()
}

func TestJSONLines(t *testing.T) {
	path := filepath.Join(t.TempDir(), "in")
	appendTo(t, path, `{"a":1}`+"\nnone\n[2]\n")
	s := connecttest.StartSource(t, Source, connect.Config{"file": path, "topic": "t", "format": "json", "errors.tolerance": "all"})
	if all := s.Read(2); !reflect.DeepEqual(all[0].Value.Value, map[string]any{"a": int64(1)}) || !reflect.DeepEqual(all[1].Value.Value, []any{int64(2)}) {
		t.Errorf("%v", all)
	}
	out := filepath.Join(t.TempDir(), "out")
	to := connecttest.StartSink(t, Sink, connect.Config{"file": out, "format": "json"})
	to.Put(connect.Record{Topic: "t", Value: connect.Data{Value: map[string]any{"a": int64(1)}}}, connect.Record{Topic: "t"})
	to.Flush()
	if got, _ := os.ReadFile(out); string(got) != `{"a":1}`+"\nnull\n" {
		t.Errorf("%s", got)
	}
}

func text(line string) connect.Record {
	return connect.Record{Topic: "t", Value: connect.Data{Schema: connect.StringSchema, Value: line}}
}

func TestSinkGoesOnBehindHalfLinesAndMovedFiles(t *testing.T) {
	path := filepath.Join(t.TempDir(), "out")
	appendTo(t, path, "before\nhal")
	s := connecttest.StartSink(t, Sink, connect.Config{"file": path})
	s.Put(text("a"), text("b"))
	s.Flush()
	rename(t, path, path+".1")
	s.Put(text("c"))
	s.Restart()
	s.Put(text("d"))
	s.Flush()
	old, _ := os.ReadFile(path + ".1")
	if got, err := os.ReadFile(path); string(old) != "before\nhal\na\nb\n" || string(got) != "c\nd\n" || err != nil {
		t.Errorf("%q and %q, %v", old, got, err)
	}
}

func TestTheCopyOfAFileThatWasCutIsReadToItsEnd(t *testing.T) {
	tailing(t, func(t *testing.T, path string, start func() *connecttest.Source) {
		appendTo(t, path, "1\n2\n")
		s := start()
		expect(t, s, "1", "2")
		appendTo(t, path+".1", "1\n2\n3\n") // the last line came between two looks
		quiet(t, path+".1", time.Minute)
		if err := os.WriteFile(path, []byte("4\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		expect(t, s, "3", "4")
	})
}

func TestAFailedSyncIsNotTriedAgain(t *testing.T) {
	s := &sink{}
	defer s.Stop()
	if err := s.Start(t.Context(), connect.SinkTask{Config: connect.Config{"file": "/proc/self/comm"}}); err != nil {
		t.Skipf("no file that cannot be synced: %v", err)
	}
	if _, err := s.Flush(t.Context()); err == nil || errors.Is(err, connect.ErrRetriable) {
		t.Errorf("got %v", err)
	}
}

func TestLongLinesComeFewAtATime(t *testing.T) {
	path := filepath.Join(t.TempDir(), "in")
	appendTo(t, path, strings.Repeat(strings.Repeat("x", pollBytes/2)+"\n", 3))
	s := &source{tail: tail{path: path}, batch: 2000}
	defer s.Stop()
	if records, err := s.Poll(t.Context()); len(records) != 2 {
		t.Errorf("%d lines, %v", len(records), err)
	}
}

func TestASinkCanBeStoppedWhosePipeNobodyReads(t *testing.T) {
	s := &sink{path: filepath.Join(t.TempDir(), "pipe")}
	if err := syscall.Mkfifo(s.path, 0o600); err != nil {
		t.Fatal(err)
	}
	defer s.Stop()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if err := s.Put(ctx, []connect.Record{text(strings.Repeat("x", 2<<20))}); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error(err)
	}
}
