package cli

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
)

const redriveLine = "topic redrive dlq.t"

func redriveScript(t *testing.T) script {
	t.Parallel()
	s := script{t, troupeAt(t)}
	s.ok("topic create dlq.t -p 2 -c errors.deadletterqueue.group.enable=true")
	return s
}

// letters writes a dead letter for each word of values. fields are its headers, after those in flags.
func (s script) letters(values, flags, kind, fields string) {
	s.Helper()
	for field := range strings.FieldsSeq(fields) {
		flags += " -H __" + kind + ".errors." + field
	}
	s.expect(0, strings.ReplaceAll(values, " ", "\n")+"\n", "produce dlq.t -p 0 "+flags)
}

func (s script) fullLetters(values, group string) {
	s.Helper()
	s.letters(values, "", "dlq", "topic:t partition:1 offset:0 group:"+group+" copy:full")
}

// holds waits until t-1 has exactly these records, each as key, value and headers.
func (s script) holds(flags, want string) {
	s.Helper()
	testkit.Eventually(s, func() error {
		got := strings.TrimSpace(s.ok("consume t -p 1 -e -f '%k%v%h{,%k=%v} ' " + flags))
		return testkit.Expect(got == want, "t-1 holds %q, want %q", got, want)
	})
}

// reject makes a share group dead-letter two records of t-1.
func (s script) reject(withCopy bool) {
	s.ok("group alter w -c share.auto.offset.reset=earliest -c errors.deadletterqueue.topic.name=dlq.t " +
		fmt.Sprint("-c errors.deadletterqueue.copy.record.enable=", withCopy))
	s.expect(0, "a\nb\n", "produce t -p 1 -k k -H h:1")
	s.ok("consume t --share w -n 2 --ack reject")
	s.ok("consume dlq.t -n 2")
}

func TestRedriveRestoresOriginalsOnce(t *testing.T) {
	s := redriveScript(t)
	s.reject(false)
	s.ok(redriveLine+" --dry-run", "t w 2 0 would be sent back")
	s.ok("group list", "!redrive")
	s.ok(redriveLine, "t w 2 0 sent back", "every group")
	s.ok(redriveLine+" --dry-run -o json", `"sent": 0`)
	s.ok(redriveLine, "0 records")
	s.holds("", "ka,h=1 kb,h=1 ka,h=1 kb,h=1")
	s.expect(3, "", "topic redrive missing", "no topic")
	s.expect(2, "", redriveLine+" --group=", "empty")
}

func TestRedriveSendsNothingForALostRecord(t *testing.T) {
	s := redriveScript(t)
	s.reject(false)
	s.ok("topic trim t -p 1 --to 1 --yes")
	for _, flags := range []string{" --dry-run", "", ""} {
		s.expect(1, "", redriveLine+flags, "offset 0 of t-1 is gone", "0 records", "--skip-failed")
	}
	s.ok(redriveLine+" --skip-failed", "is gone", "1 dead letter skipped")
	s.ok(redriveLine, "!is gone")
	s.holds("", "kb,h=1 kb,h=1")
}

func TestRedriveNoticesARecreatedTopic(t *testing.T) {
	for _, withCopy := range []bool{false, true} {
		t.Run(fmt.Sprint("copy=", withCopy), func(t *testing.T) {
			s := redriveScript(t)
			s.reject(withCopy)
			s.ok(redriveLine+" --dry-run", "t w 2 0")
			s.ok("topic delete t --yes")
			s.expect(1, "", redriveLine, `no topic "t"`)
			s.ok("topic create t -p 2")
			s.expect(0, "x\n", "produce t -p 1 -k k -H other:1")
			if withCopy {
				s.ok(redriveLine+" -o json", `"sent": 2`, `"without_headers": 2`)
				s.holds("", "kx,other=1 ka kb")
				return
			}
			s.expect(1, "", redriveLine, "newer", "0 records")
			s.expect(1, "", redriveLine+" --trust-offsets", "1 record sent", "offset 1 of t-1 is gone")
		})
	}
}

func TestRedriveDoesNotCommitAnAbortedRecord(t *testing.T) {
	s := redriveScript(t)
	clitest.WithTransactions(t, s.addr)
	s.letters("committed", "", "dlq", "topic:t partition:0 offset:1")
	s.letters("aborted", "", "dlq", "topic:t partition:0 offset:3")
	s.expect(1, "", redriveLine, "1 record sent", "aborted transaction")
}

func TestRedriveFiltersShareTheirProgress(t *testing.T) {
	s := redriveScript(t)
	for _, value := range []string{"a1", "b1", "c1", "a2"} {
		s.fullLetters(value, value[:1])
	}
	s.ok(redriveLine+" -g a", "2 dead letters of other groups")
	s.ok(redriveLine + " -g c")
	s.fullLetters("a3", "a")
	s.ok(redriveLine)
	s.ok(redriveLine+" -g b", "0 records")
	s.holds("", "a1 a2 c1 b1 a3")
}

func TestRedriveRemovesOnlyTheLatestDeadLetterHeaders(t *testing.T) {
	s := redriveScript(t)
	const own, source = "-H __dlq.errors.topic:old", "topic:t partition:1 offset:9 "
	s.letters("a", own, "dlq", source+"group:g delivery.count:3 message:m copy:full")
	s.letters("s", own, "streams", source+"exception:e")
	s.letters("c", "-H h:1", "connect", source+"connector.name:sink")
	s.letters("x", "", "dlq", "")
	s.letters("x", "", "dlq", "topic:t partition:-1 offset:0")
	s.letters("x", "", "dlq", "topic:t partition:2 offset:0")
	s.ok(redriveLine+" --skip-failed", "t connect-sink 1 0", "0 3 no header", "0 4 the headers", "no partition 2")
	s.holds("", "a,__dlq.errors.topic=old s,__dlq.errors.topic=old c,h=1")
}

func TestRedriveRepeatsNoNeighbourOfARejectedRecord(t *testing.T) {
	s := redriveScript(t)
	s.ok("topic alter t --set max.message.bytes=100")
	large := rand.Text() + rand.Text() + rand.Text()
	s.fullLetters("a "+large+" b "+large+" c", "g")
	s.expect(1, "", redriveLine, "1 record sent", "MESSAGE_TOO_LARGE")
	s.expect(1, "", redriveLine, "0 records sent", "MESSAGE_TOO_LARGE")
	s.ok(redriveLine+" --skip-failed", "2 records sent")
	s.holds("", "a b c")
	s.holds("--committed", "a b c")
}

// requestSpy shows each request before it is sent.
type requestSpy struct {
	net.Conn
	before func(key kmsg.Key)
}

func (c requestSpy) Write(request []byte) (int, error) {
	c.before(kmsg.Key(binary.BigEndian.Uint16(request[4:])))
	return c.Conn.Write(request)
}

// redrivePausing holds back the nth request with the key while meanwhile runs, and returns the exit code.
func (s script) redrivePausing(ctx context.Context, key kmsg.Key, nth int32, meanwhile func()) int {
	var seen atomic.Int32
	paused, exit := make(chan struct{}), make(chan int, 1)
	pause, resume := context.WithCancel(s.Context())
	defer resume()
	a := clitest.AppFor(s.addr, new(bytes.Buffer))
	a.WrapConn = func(c net.Conn) net.Conn {
		return requestSpy{c, func(k kmsg.Key) {
			if k == key && seen.Add(1) == nth {
				close(paused)
				<-pause.Done()
			}
		}}
	}
	go func() { exit <- runCommand(a, ctx, splitWords(redriveLine+" --timeout 1m -b "+s.addr)) }()
	select {
	case <-paused:
	case code := <-exit:
		s.Fatalf("exit %d before the request", code)
	}
	meanwhile()
	resume()
	return <-exit
}

func TestRedriveTakesOverFromAStalledRun(t *testing.T) {
	for key, nth := range map[kmsg.Key]int32{kmsg.Produce: 110, kmsg.TxnOffsetCommit: 2, kmsg.EndTxn: 1} {
		t.Run(key.Name(), func(t *testing.T) {
			s := redriveScript(t)
			values := "0"
			for i := range 120 {
				values += fmt.Sprint(" ", i+1)
			}
			s.fullLetters(values, "g")
			if code := s.redrivePausing(t.Context(), key, nth, func() { s.ok(redriveLine) }); code != 1 {
				t.Errorf("the fenced run exits with %d", code)
			}
			s.ok(redriveLine, "!every group")
			s.holds("--committed", values)
		})
	}
}

func TestRedriveCommitsAtAnInterruptAndStopsAtItsEndOffsets(t *testing.T) {
	s := redriveScript(t)
	s.fullLetters("a b c", "g")
	ctx, interrupt := context.WithCancel(t.Context())
	if code := s.redrivePausing(ctx, kmsg.Produce, 2, interrupt); code != 130 {
		t.Errorf("exit %d", code)
	}
	s.redrivePausing(t.Context(), kmsg.Fetch, 1, func() { s.fullLetters("late", "g") })
	s.holds("", "a b c")
	s.ok(redriveLine, "1 record sent")
}
