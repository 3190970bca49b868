package cli

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

func TestACommandAnswersForEachRecordOfAQueue(t *testing.T) {
	addr := testkit.Address(t)
	s, _ := startServer(t, "start", "--set", "listeners=PLAINTEXT://"+addr, "--set", "log.dirs="+t.TempDir(), "--set", "http.listener=",
		"--set", "offsets.topic.num.partitions=1", "--set", "group.share.min.record.lock.duration.ms=1000")
	s.waitFor(t, "ready")
	const work = `read job; echo $job $RECORD_TOPIC/$RECORD_PARTITION@$RECORD_OFFSET:$RECORD_DELIVERY
		case $job$RECORD_DELIVERY in poison*) exit 65;; flaky1) exit 1;; slow*) sleep 3;; esac`
	for _, step := range []struct {
		in, line, exec string
		code           int
		says           string
	}{
		{line: "topic create t -p 1"},
		{line: "topic create dlq.t -p 1 -c errors.deadletterqueue.group.enable=true"},
		{line: "group alter g -c share.auto.offset.reset=earliest -c share.record.lock.duration.ms=2000" +
			" -c errors.deadletterqueue.topic.name=dlq.t -c errors.deadletterqueue.copy.record.enable=true"},
		{line: "produce t", in: "good\nflaky\nslow\npoison\nlast\n"},
		{line: "consume t", exec: "true", code: shell.ExitUsage, says: "--share GROUP"},
		{line: "consume t --share g --ack reject", exec: "true", code: shell.ExitUsage, says: "--exec and --ack"},
		{line: "consume t --share g", exec: "if true", code: shell.ExitUsage, says: "bad --exec"},
		{line: "consume t --share g", exec: "./no-such-command", code: shell.ExitFailed, says: `offset 0 of partition 0 of "t"; the record is released`},
		{line: "consume t --share g", exec: "kill -KILL $$", code: shell.ExitFailed, says: "killed"},
		// The slow one takes longer than its lock lasts, and does not come again.
		{line: "consume t --share g -n 5", exec: work, says: "good t/0@0:3 flaky t/0@1:1 flaky t/0@1:2 slow t/0@2:1 poison t/0@3:1"},
		{line: "consume t --share g -n 1 -f %o=%v", exec: "cat", says: "4=last"},
		{line: "consume dlq.t -n 1 -f %o=%v", says: "0=poison"},
	} {
		args := splitWords(step.line)
		if step.exec != "" {
			args = append(args, "--exec", step.exec)
		}
		out, errs, code := (&session{addr: addr}).run(step.in, args)
		if code != step.code || !strings.Contains(strings.Join(strings.Fields(out+errs), " "), step.says) {
			t.Fatalf("%v: exit %d\n%s%s", args, code, out, errs)
		}
	}
}
